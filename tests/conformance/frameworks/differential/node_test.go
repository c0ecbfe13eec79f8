package differential

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

const (
	unawaited = "unawaited"
	throws    = "throws"
	rejects   = "rejects"
)

// destroyAll ends each of the user's sessions with `store.destroy`, which names no request.
var destroyAll = call{name: "destroy-all", effects: revokes | leaves}

var unawaitedRace = difference{
	"a reload or key change that isn't awaited races with the next call, and any store may finish either one first",
	func(f finding) bool {
		if len(f.program) != 2 || f.program[0].variant != unawaited || f.aspect == oldCookie || f.aspect == loginAgain {
			return false
		}
		first, second := f.program[:1], f.program[1:]
		replacesSession := first.has(reload, logout) || first.does(changesKey)
		return replacesSession && (second.has(logout) || second.does(changesKey|revokes))
	},
}

func TestDifferential_Express(t *testing.T) {
	calls := []call{write, endOthers, endAll, destroyAll}
	for _, c := range []call{save, rekey, remove} { // the store gets these callbacks without a wrapper
		calls = append(calls, c.with(unawaited, throws, rejects))
	}
	for _, c := range []call{reload, login, loginOther, logout} {
		calls = append(calls, c.with(unawaited, throws))
	}
	framework{
		start:        startExpress,
		calls:        calls,
		hasCallbacks: true,
		// express-session throws instead of calling back if a reload finds nothing, and the request no longer has a session.
		hangs: func(c testCase) bool { return strings.HasPrefix(c.String(), "no cookie: reload:unawaited delete") },
		doubleClicks: slices.Concat(
			doubleClick(noCookie, login), doubleClick(guest, login), doubleClick(loggedIn, login),
			doubleClick(loggedIn, endOthers, login), doubleClick(loggedIn, login, endAll), doubleClick(loggedIn, endAll, login),
		),
		differences: []difference{{
			"a replaced key gets no new session for five seconds",
			func(f finding) bool {
				return f.aspect == oldWrite && f.got == "200 user= note=" && (f.program.does(changesKey) || f.program.has(logout))
			},
		}, {
			"a deleted key that a browser has stays deleted, so a save after the request has ended its own session is lost",
			func(f finding) bool {
				endsOwn := f.start == loggedIn && f.program.has(endAll, destroyAll)
				saves := f.program.has(write, save, logout) || f.program.has(reload) && f.during.has(write)
				return endsOwn && f.actor != secondClick && saves && hasLostSession(f)
			},
		}, {
			"a key change that isn't awaited deletes a key that the response may still name, and that key stays deleted",
			func(f finding) bool {
				races := slices.ContainsFunc(f.program, func(c call) bool { return c.variant == unawaited && c.effects&changesKey != 0 })
				return races && len(f.program) > 1 && hasLostSession(f)
			},
		}, unawaitedRace, {
			"a second click that comes after the key change is a guest's, and a login that it ends stays ended",
			func(f finding) bool { return f.actor == secondClick && f.program.String() == "end-others login pause" },
		}, {
			"an app's own loop over `store.destroy` can't find a login between `regenerate` and its first save",
			func(f finding) bool {
				before := f.program.beforePause()
				return f.aspect == revocation && f.during.has(destroyAll) && before.has(rekey)
			},
		}},
	}.test(t)
}

// hasLostSession reports whether a finding shows a guest, or the error of a reload that finds no session.
func hasLostSession(f finding) bool {
	if f.aspect == status {
		return f.got == "500" && f.program.has(reload)
	}
	return f.aspect == nextUser && f.got == "" || strings.Contains(f.got, "user= ")
}

func startExpress(t *testing.T, s settings) string {
	socket := filepath.Join(s.dir, "redis")
	if s.store == usual {
		nodes.Run(t, s.dir, nil, "redis-server", "--port", "0", "--unixsocket", socket, "--save", "")
	}
	return s.run(t, "node", []string{"REDIS_SOCKET=" + socket}, tool(t, "node"), "express.js")
}

func TestDifferential_Fastify(t *testing.T) {
	calls := []call{write, login, loginOther, endOthers, endAll}
	for _, c := range []call{save, reload, rekey, remove, logout} {
		calls = append(calls, c.with(unawaited))
	}
	framework{
		start:        func(t *testing.T, s settings) string { return s.run(t, "node", nil, tool(t, "node"), "fastify.js") },
		calls:        calls,
		hasCallbacks: true,
		doubleClicks: slices.Concat(doubleClick(noCookie, login), doubleClick(guest, login), doubleClick(loggedIn, login)),
		differences: []difference{{
			"the password recipe keeps this browser logged in",
			func(f finding) bool {
				renewal := slices.IndexFunc(f.program, func(c call) bool { return c.effects&changesKey != 0 })
				isRecipe := renewal >= 0 && f.program[renewal:].has(endAll)
				return isRecipe && !slices.Contains([]aspect{oldCookie, oldWrite, otherPage, revocation}, f.aspect)
			},
		}, unawaitedRace, {
			"the plugin clears the cookie if a second click has regenerated the session first, as it does with its own store",
			func(f finding) bool {
				return f.actor == secondClick && f.start != noCookie && len(f.program.beforePause()) == 0
			},
		}},
	}.test(t)
}
