package redis

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// lockScripts lists the scripts of redsync, which Gitea uses, and those of Nextcloud. See knownScripts.
var lockScripts = []script{
	{ // redsync up to 4.10: delete the lock if it is ours
		tokens: "14e396436945a8ca7627dafa2bdf6d2f70fac93b", shas: []string{"00583931c4e4d483f6233879c133c71ed5393f9d"},
		run: releaseLock,
	},
	{ // redsync: the same, but -1 if it has expired
		tokens: "8807fbbe8c701fd11b791f76dc1074b72b85e448", shas: []string{"e950836ed1e694540c503ef9972b8de518044d3b"},
		run: func(e *evaluation) {
			if e.free() {
				e.w.Int(-1)
				return
			}
			releaseLock(e)
		},
	},
	{ // redsync: let the lock live for ARGV[2] milliseconds
		tokens: "3f7a7ee4aa716cdda1bf85ea6cda675ac05eabc5", shas: []string{"d75bb8b5bd13532ddedd17762e772346e39b321e"},
		run: refreshLock,
	},
	{ // redsync: the same, or take it again if it has expired
		tokens: "884eaf08653b1fa2fb874d3e1884a801ab2b37a5", shas: []string{"b6b55c439e02c6f52ffb8be7ec8c0d0ac816ea79"},
		run: func(e *evaluation) {
			if e.free() {
				setLocks(e, true)
				return
			}
			refreshLock(e)
		},
	},
	{ // Nextcloud: DECRBY if the key exists
		tokens: "ef2a196b0e0d1833c00eaa83cf86526755601a96", shas: []string{"720b40cb66cef1579f2ef16ec69b3da8c85510e9"},
		run: func(e *evaluation) {
			by, ok := parseInt(e.arg(0))
			switch {
			case e.free():
				e.w.String("NEX")
			case !ok || by == math.MinInt64:
				e.w.Error(errNotInteger)
			default:
				if sum, ok := e.change(session.ValueOp{Kind: session.AddToValue, Key: e.keys[0], By: -by}); ok {
					e.w.Int(sum)
				}
			}
		},
	},
	{ // Nextcloud: replace the value ARGV[1] by ARGV[2]
		tokens: "fd8065316019da408809db4369a04556eb4d950f", shas: []string{"94eac401502554c02b811e3199baddde62d976d4"},
		run: func(e *evaluation) {
			held, ok := e.held()
			if ok && held {
				_, ok = e.change(session.ValueOp{Kind: session.SetValue, Key: e.keys[0], Data: e.arg(1), Expiry: session.ValueExpiry{Mode: session.NeverExpires}})
			}
			if ok {
				e.w.Int(oneIf(held))
			}
		},
	},
	{ // Nextcloud: delete the key unless it holds ARGV[1]
		tokens: "98a2de8dd5d04bc133d144ca3cd292b76588dd64", shas: []string{"75526f8048b13ce94a41b58eee59c664b4990ab2"},
		run: func(e *evaluation) {
			held, ok := e.held()
			if !ok {
				return
			}
			other := !held && !e.free()
			if other {
				e.deleteAll()
			}
			e.w.Int(oneIf(other))
		},
	},
	{ // Nextcloud: let the key live for ARGV[2] seconds if it holds ARGV[1]
		tokens: "5532626916439facc93f593a273c781c8af139bc", shas: []string{"fa4acbc946d23ef41d7d3910880b60e6e4972d72"},
		run: func(e *evaluation) {
			if held, ok := e.held(); ok && (!held || e.expireAll(1, time.Second)) {
				e.w.Int(oneIf(held))
			}
		},
	},
}
