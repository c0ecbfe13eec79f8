package redis

import (
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/api/redis/resp"
)

// scripts finds the scripts that the server can execute. It has no interpreter: each script is a function, which is found
// by the tokens of the client's script or by its SHA-1.
type scripts struct {
	byTokens map[string]*script // by the SHA-1 of luaTokens
	bySHA    map[string]*script // the same on every node

	mu       sync.Mutex
	variants map[string]*script // scripts with another layout that clients have sent to this node
}

func newScripts() *scripts {
	s := &scripts{byTokens: make(map[string]*script), bySHA: make(map[string]*script), variants: make(map[string]*script)}
	all := slices.Concat(knownScripts, lockScripts)
	for i := range all {
		known := &all[i]
		s.byTokens[known.tokens] = known
		for _, sha := range known.shas {
			s.bySHA[sha] = known
		}
	}
	return s
}

// scriptSHA returns the SHA-1 of a text in hexadecimal digits.
func scriptSHA(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// load returns the function for a script and remembers its SHA-1. It returns nil if the script is not known.
func (s *scripts) load(text string) (found *script, sha string) {
	sha = scriptSHA(text)
	if found = s.bySHA[sha]; found != nil {
		return found, sha
	}
	if found = s.byTokens[scriptSHA(luaTokens(text))]; found == nil {
		return nil, sha
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.variants) < maxVariants {
		s.variants[sha] = found
	}
	return found, sha
}

// find returns the function for the script with a SHA-1, or nil.
func (s *scripts) find(sha string) *script {
	sha = strings.ToLower(sha)
	if found := s.bySHA[sha]; found != nil {
		return found
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.variants[sha]
}

const errUnknownScript = "ERR this script is not supported: Holdfast runs the scripts of common session layers and locks, and no other Lua"

func scriptCommands() []*command {
	return []*command{
		{name: "eval", arity: -3, change: func(st *step) string {
			found, _ := st.srv.scripts.load(string(st.args[1]))
			return changeEval(st, found, errUnknownScript)
		}},
		{name: "evalsha", arity: -3, change: func(st *step) string {
			if len(st.args[1]) != 2*sha1.Size {
				return errNoScript
			}
			return changeEval(st, st.srv.scripts.find(string(st.args[1])), errNoScript)
		}},
		group("script", map[string]subcommand{
			"load": {3, func(c *conn, args [][]byte) {
				found, sha := c.srv.scripts.load(string(args[2]))
				if found == nil {
					c.noteScript(sha)
					c.out.Error(errUnknownScript)
					return
				}
				c.out.String(sha)
			}},
			"exists": {-3, func(c *conn, args [][]byte) {
				c.out.Array(len(args) - 2)
				for _, sha := range args[2:] {
					c.out.Int(oneIf(c.srv.scripts.find(string(sha)) != nil))
				}
			}},
		}),
	}
}

// changeEval checks EVAL and EVALSHA: EVAL script numkeys key... arg...
func changeEval(st *step, found *script, notFound string) string {
	n, ok := parseInt(st.args[2])
	switch {
	case !ok:
		return errNotInteger
	case n > int64(len(st.args)-3):
		return "ERR Number of keys can't be greater than number of args"
	case n < 0:
		return "ERR Number of keys can't be negative"
	case found == nil:
		return notFound
	case n == 0:
		return "ERR Lua redis lib command arguments must be strings or integers"
	}
	st.keys = keyRange{3, 2 + int(n), 1}
	e := &evaluation{st: st, args: st.args[3+n:]}
	for _, key := range st.args[3 : 3+n] {
		e.keys = append(e.keys, string(key))
	}
	if found.change != nil {
		st.respond = found.respond
		return found.change(e)
	}
	st.transact = func(v *view, w *resp.Writer, _ *step) {
		e.v, e.w = v, w
		found.run(e)
	}
	return ""
}
