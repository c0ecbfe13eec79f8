package redis

import (
	"slices"
	"strings"
)

const (
	hexDigits      = "0123456789abcdef"
	lowerAndDigits = "0123456789abcdefghijklmnopqrstuvwxyz"
	base64URL      = lowerAndDigits + "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_"
)

// keyForm is how a framework names its sessions: a prefix, and then a random ID.
type keyForm struct {
	prefix     string
	namespaced bool // the application may put a namespace and a colon before the prefix
	idLength   int
	alphabet   string
}

// finalForms are the keys whose deletion is final by default. Each of these frameworks draws a new ID when it finds no
// session, so only a late request writes a deleted key again. Before you add a form, check that in every release that
// produces it. Flask-Session 0.6, PHP, and Django's cached_db all reuse keys, and would lose logins.
var finalForms = []keyForm{
	{prefix: "sess:", idLength: 32, alphabet: base64URL}, // connect-redis
	{prefix: "scs:session:", idLength: 43, alphabet: base64URL},
	{prefix: "django.contrib.sessions.cache", namespaced: true, idLength: 32, alphabet: lowerAndDigits},
	{prefix: "2::", namespaced: true, idLength: 64, alphabet: hexDigits}, // Rails and redis-rack
}

func (f keyForm) matches(key string) bool {
	start := max(len(key)-f.idLength, 0)
	namespace, found := strings.CutSuffix(key[:start], f.prefix)
	if !found || namespace != "" && !(f.namespaced && strings.HasSuffix(namespace, ":")) {
		return false
	}
	id := key[start:]
	// A random ID in base64 is never all hexadecimal. Such an ID may be the hash of a name, which comes up again.
	if f.alphabet == base64URL && consistsOf(id, hexDigits+"ABCDEF") {
		return false
	}
	return consistsOf(id, f.alphabet)
}

func consistsOf(text, alphabet string) bool { return strings.TrimLeft(text, alphabet) == "" }

// FinalKeys returns a function that reports whether deletions of a key are final, given the glob patterns of
// Config.FinalDelete. It returns nil if that is true of no key.
func FinalKeys(patterns []string) func(key string) bool {
	switch {
	case slices.Equal(patterns, []string{"none"}):
		return nil
	case len(patterns) > 0:
		return func(key string) bool {
			return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, key) })
		}
	}
	return func(key string) bool {
		return slices.ContainsFunc(finalForms, func(f keyForm) bool { return f.matches(key) })
	}
}

func (s *Server) deletesFinally(key string) bool { return s.finalKey != nil && s.finalKey(key) }
