package web

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

const (
	// indexLifetime is how long a browser keeps the index of its last write. By then every node that serves reads has
	// applied the write, so the index is no longer needed.
	indexLifetime = time.Minute

	hostPrefix   = "__Host-"
	securePrefix = "__Secure-"
	indexSuffix  = "-index"  // suffix of the index cookie's name
	actingSuffix = "-acting" // suffix of the cookie in which a JavaScript frontend keeps an impersonation
)

// maxOtherTokens limits how many additional sessions one logout ends, because each costs a write.
const maxOtherTokens = 8

// UntilBrowserCloses is the value of Cookie.MaxAge for cookies that last until the browser is closed.
const UntilBrowserCloses time.Duration = -1

// Cookie configures the cookies in which browsers keep their logins. The zero value suits an application with a single
// host. If browsers also send requests to the nodes, configure the nodes with the same values.
type Cookie struct {
	// Name is the name of the token cookie. Default: __Host-holdfast, or holdfast with InsecureCookies.
	Name string
	// Domain makes browsers send the cookies to all hosts of this domain. It needs a Name without __Host-. Default:
	// browsers send them only to the host that set them.
	Domain string
	// Path is the path prefix for which browsers send the cookies. Default: "/". Any other path needs a Name without
	// __Host-.
	Path string
	// SameSite controls whether browsers send the cookies with requests from other sites. Default: http.SameSiteLaxMode.
	SameSite http.SameSite
	// Partitioned makes browsers that block third-party cookies keep the cookies of a page in a frame on another site,
	// separately for each such site. It needs http.SameSiteNoneMode.
	Partitioned bool
	// MaxAge limits how long a browser keeps its token. Default: as long as the session can last.
	// NewSession.Remember decides for one login whether the cookie outlives the browser.
	MaxAge time.Duration
	// FormerName is the previous value of Name. Tokens in cookies with this name are still accepted, so that a change of
	// Name logs nobody out.
	FormerName string
}

// withDefaults returns the configuration with defaults for the empty fields.
func (k Cookie) withDefaults(insecure bool) Cookie {
	if k.Name == "" {
		k.Name = hostPrefix + "holdfast"
		if insecure {
			k.Name = "holdfast"
		}
	}
	if k.Path == "" {
		k.Path = "/"
	}
	if k.SameSite == 0 {
		k.SameSite = http.SameSiteLaxMode
	}
	return k
}

// validate returns an error for every setting with which browsers would silently refuse the cookies.
func (k Cookie) validate(insecure bool) error {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf("web: "+format, args...)) }
	k = k.withDefaults(insecure)
	for _, name := range []string{k.Name, k.FormerName} {
		if insecure && (hasPrefixFold(name, hostPrefix) || hasPrefixFold(name, securePrefix)) {
			fault("browsers reject the cookie %s without Secure: choose another name, or leave out InsecureCookies", name)
		}
	}
	if err := (&http.Cookie{Name: k.Name, Domain: k.Domain, Path: k.Path}).Valid(); err != nil {
		fault("the cookie %q cannot be set: %w", k.Name, err)
	}
	if k.FormerName != "" && (&http.Cookie{Name: k.FormerName}).Valid() != nil || k.FormerName == k.Name {
		fault("the former name of the cookie %s cannot be %q", k.Name, k.FormerName)
	}
	if k.Path[0] != '/' {
		fault("the path of a cookie must begin with /, and %q does not", k.Path)
	}
	if hasPrefixFold(k.Name, hostPrefix) && (k.Domain != "" || k.Path != "/") {
		fault("browsers reject the cookie %s with a domain, or another path than /: choose a name without %s, such as __Secure-holdfast", k.Name, hostPrefix)
	}
	if insecure && k.SameSite == http.SameSiteNoneMode {
		fault("browsers reject a cookie with SameSite=None and without Secure: leave out InsecureCookies")
	}
	if k.Partitioned && k.SameSite != http.SameSiteNoneMode {
		fault("browsers send a partitioned cookie to frames on other sites only with SameSite: http.SameSiteNoneMode")
	}
	return errors.Join(faults...)
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

// cookies reads and sets the token cookie and the index cookie. Nodes use the same names. If a name begins with
// __Host-, browsers require Secure, Path=/ and no Domain, so that another host of the same domain cannot set the
// cookie.
type cookies struct {
	Cookie
	secure bool
}

func newCookies(k Cookie, insecure bool) cookies { return cookies{k.withDefaults(insecure), !insecure} }

// token returns the session token from the browser's cookies, or "". The second result is true if the browser may have
// further token cookies.
//
// There may be several cookies, for example one for the host and one for its domain, a partitioned one and an older one,
// or one with the name FormerName. The result is then the token of the newest session, because it belongs to the user's
// last login.
func (c cookies) token(r *http.Request) (token string, more bool) {
	own, former := r.CookiesNamed(c.Name), r.CookiesNamed(c.FormerName)
	switch {
	case len(own)+len(former) == 0:
		return "", false
	case len(own) == 1 && len(former) == 0:
		// This cookie may have been set before Domain, Path or Partitioned was configured. A new cookie does not replace such an old
		// one: the browser would send both tokens, and using the old one would end the session. So report that there
		// may be further cookies, which setToken then deletes.
		return own[0].Value, c.special()
	}
	if hasPrefixFold(c.Name, hostPrefix) {
		// Prefer these cookies to former ones: their name begins with __Host-, so no other host can have set them.
		if token := newestToken(own); token != "" {
			return token, true
		}
	}
	return newestToken(slices.Concat(former, own)), true
}

// acting returns the token of a frontend's impersonation, or "". With one, the token cookie is the staff member's.
func (c cookies) acting(r *http.Request) string {
	sent := r.CookiesNamed(c.Name + actingSuffix)
	if c.FormerName != "" {
		sent = append(sent, r.CookiesNamed(c.FormerName+actingSuffix)...)
	}
	for _, cookie := range sent {
		if cookie.Value != "" {
			return cookie.Value
		}
	}
	return ""
}

// newestToken returns the token of the newest session in these cookies, or "".
func newestToken(cookies []*http.Cookie) (token string) {
	newest := ""
	for _, cookie := range cookies {
		// Session ids begin with the creation time, so the newest session has the highest id. Of two tokens of one session
		// the last is used, because browsers send older cookies first.
		if id := sessionOf(cookie); id != "" && id >= newest {
			token, newest = cookie.Value, id
		}
	}
	return token
}

// others returns the browser's session tokens, except those of the session to which the given token belongs.
func (c cookies) others(r *http.Request, token string) (others []string) {
	own := sessionOf(&http.Cookie{Value: token})
	for _, cookie := range slices.Concat(r.CookiesNamed(c.Name), r.CookiesNamed(c.FormerName)) {
		if id := sessionOf(cookie); id != "" && id != own && len(others) < maxOtherTokens {
			others = append(others, cookie.Value)
		}
	}
	return others
}

// sessionOf returns the session id of the token in a cookie, or "" if there is no token.
func sessionOf(cookie *http.Cookie) string {
	text, ok := strings.CutPrefix(cookie.Value, "hfs_")
	id, _, secret := strings.Cut(text, ".")
	if !ok || !secret || len(id) != 36 || strings.Trim(id, "0123456789abcdef-") != "" {
		return ""
	}
	return id
}

// indexes returns options that make a request see the browser's previous writes.
func (c cookies) indexes(r *http.Request) (options []holdfast.Option) {
	for _, name := range []string{c.FormerName, c.Name} {
		if name == "" {
			continue
		}
		for _, cookie := range r.CookiesNamed(name + indexSuffix) {
			options = append(options, holdfast.WithIndex(cookie.Value))
		}
	}
	return options
}

// setToken sets the token cookie. A lifetime of 0 deletes it. If the user has made no choice, remember is nil. If the
// argument "more" is true, it also deletes token cookies that were set under another configuration.
func (c cookies) setToken(w http.ResponseWriter, token string, lifetime time.Duration, remember *bool, more bool) {
	remove(w, c.Name, c.FormerName)
	if more {
		c.removeOthers(w)
	}
	if c.MaxAge > 0 {
		lifetime = min(lifetime, c.MaxAge)
	}
	cookie := c.own(c.Name, token, lifetime)
	if outlives := remember == nil && c.MaxAge >= 0 || remember != nil && *remember; !outlives && lifetime > 0 {
		cookie.MaxAge = 0 // no attribute Max-Age: the cookie lasts until the browser is closed
	}
	c.add(w, cookie)
}

// special reports whether the cookies are partitioned, or have a domain or a path other than /. They do not overwrite a
// cookie that was set before that was configured.
func (c cookies) special() bool { return c.Partitioned || c.isShared() }

// isShared reports whether the cookies have a domain or a path other than /.
func (c cookies) isShared() bool { return c.Domain != "" || c.Path != "/" }

// removeOthers deletes token cookies that were set under another configuration. Call it before adding the new cookie.
// Some clients treat the old and the new cookie as the same one, and would otherwise delete the new one.
func (c cookies) removeOthers(w http.ResponseWriter) {
	if c.special() {
		c.add(w, http.Cookie{Name: c.Name, Path: "/", MaxAge: -1})
	}
	if c.FormerName != "" {
		c.add(w, http.Cookie{Name: c.FormerName, Path: "/", MaxAge: -1})
		if c.special() && !(c.isShared() && hasPrefixFold(c.FormerName, hostPrefix)) {
			c.add(w, c.own(c.FormerName, "", 0))
		}
	}
}

// setIndex stores the index of the browser's last write in a cookie; "" deletes the cookie.
func (c cookies) setIndex(w http.ResponseWriter, index string) {
	remove(w, c.Name+indexSuffix)
	lifetime := indexLifetime
	if index == "" {
		lifetime = 0
	}
	c.add(w, c.own(c.Name+indexSuffix, index, lifetime))
}

func (c cookies) own(name, value string, lifetime time.Duration) http.Cookie {
	cookie := http.Cookie{
		Name: name, Value: value, Path: c.Path, Domain: c.Domain, Partitioned: c.Partitioned, MaxAge: int(lifetime / time.Second),
	}
	if cookie.MaxAge <= 0 {
		cookie.MaxAge = -1 // deletes the cookie
	}
	return cookie
}

func (c cookies) add(w http.ResponseWriter, cookie http.Cookie) {
	cookie.Secure, cookie.HttpOnly, cookie.SameSite = c.secure, true, c.SameSite
	w.Header().Add("Set-Cookie", cookie.String())
	hideCookiesFromCaches(w.Header())
}

// remove removes cookies with these names from the response.
func remove(w http.ResponseWriter, names ...string) {
	header := w.Header()
	header["Set-Cookie"] = slices.DeleteFunc(header["Set-Cookie"], func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains(names, name)
	})
}
