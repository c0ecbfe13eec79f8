package redis

import (
	"bytes"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// script is a Lua script of a library, and the function that does the same. It either reads and changes values (run), or
// only changes them (change and respond).
type script struct {
	tokens  string   // SHA-1 of luaTokens of the script
	shas    []string // SHA-1 of the script, as the library writes it
	run     func(e *evaluation)
	change  func(e *evaluation) (fault string)
	respond func(w *resp.Writer, st *step)
}

// knownScripts lists the scripts. Unless stated otherwise, a lock is a string with a secret of its owner, KEYS[1] is the
// lock and ARGV[1] the secret.
var knownScripts = []script{
	{ // phpredis, Laravel, redislock 0.9 and most other locks: delete the lock if it is ours
		tokens: "8f4d42e76cbb4fad0f45e575441b8a269ebc173c",
		shas: []string{
			"b70c2384248f88e6b75b9f89241a180f856ad852", "647c65a442733a1aa440f99908d249d13b4d6c4a", "cf0e94b2e9ffc7e04395cf88f7583fc309985910",
		},
		run: releaseLock,
	},
	{ // redis-py: the same
		tokens: "6013ae0c95eeba7b3e33a88fc8d25a77f4b550fe", shas: []string{"c3f8721cbb97f72bc19e972846bd7aaf91901658"}, run: releaseLock,
	},
	{ // redis-py: add ARGV[2] milliseconds to the lock's life; if ARGV[3] is not "0", replace it
		tokens: "d8a398966e7abc78a880ed5663c322deb19842b9", shas: []string{"a4e8783852e6b949f9ef3a97212805108459a890"}, run: extendLock,
	},
	{ // redis-py: let the lock live for ARGV[2] milliseconds
		tokens: "c71cad0a6ec0d7d5ebef9ee0a7da090bd349b10e", shas: []string{"1cac51482acf5858da00f6d685d68f886cd6b6b2"}, run: refreshLock,
	},
	{ // redislock 0.9: the same
		tokens: "dc8ad6110baa7f60ed379b4db40a165d3c7e1ae1", shas: []string{"a7aba3bc5d6e99b3003da8b9d80a63b9f4092ecf"}, run: refreshLock,
	},
	{ // redislock 0.9: how long the lock will live, or -3
		tokens: "30cd4ff7ff9dea263f0fc63566fdf123fef27591", shas: []string{"6484da7d58920897fdc22b7f9afd1a3d47524ea8"},
		run: func(e *evaluation) {
			if held, ok := e.held(); ok && held {
				e.w.Int(e.remaining(0))
			} else if ok {
				e.w.Int(-3)
			}
		},
	},
	{ // redislock 0.9: take the lock for ARGV[3] milliseconds if it is free, or if its first ARGV[2] bytes are ours
		tokens: "b19c94448ea1aebe54aa951eff3aac50ccb31f4e", shas: []string{"80a1b5f2cfccec3b7119ba7721d2127682b691a7"}, run: takeLocks,
	},
	{ // redislock 0.10: the same for several locks
		tokens: "f7aa619eb92739677049bfbe12341195c3a5cccc", shas: []string{"eb0c00d98f6f33b4262419a509002884540f30be"}, run: takeLocks,
	},
	{ // redislock 0.10: the shortest life of several locks
		tokens: "394acbf37721c0c10e33d05f9cf5f4fedd69d29a", shas: []string{"66e1084c2d842a7e8c271925aae90219fac4e129"},
		run: func(e *evaluation) {
			e.ifHeld(func() {
				shortest := int64(0)
				for i := range e.keys {
					if ms := e.remaining(i); ms > 0 && (shortest == 0 || ms < shortest) {
						shortest = ms
					}
				}
				e.w.Int(shortest)
			})
		},
	},
	{ // redislock 0.10: let several locks live for ARGV[2] milliseconds
		tokens: "0a8311e71106eda9ec023fd68b05c891e02e07a4", shas: []string{"5a22d7e8431313862816d4416b5e46dd70fc340d"},
		run: func(e *evaluation) {
			e.ifHeld(func() {
				if e.expireAll(1, time.Millisecond) {
					e.w.Simple("OK")
				}
			})
		},
	},
	{ // redislock 0.10: delete several locks
		tokens: "de763e30c39a72305ff2f0515efc7811226eedaa", shas: []string{"9470c810040e272ee6c579d8d4331aaf6332a7b1"},
		run: func(e *evaluation) {
			e.ifHeld(func() {
				e.deleteAll()
				e.w.Simple("OK")
			})
		},
	},
	{ // redlock 4 and 5: take several locks for ARGV[2] milliseconds if all are free
		tokens: "ac8ebd377ea580fc4c09132a44e6ef8232ecc74a",
		shas:   []string{"e5a322e2634ef59a516e8ea150cb085afafee684", "96da70f7716f27d278a5218544df37fd8b0a5e4c"},
		run:    func(e *evaluation) { setLocks(e, e.free()) },
	},
	{ // redlock 4 and 5: let several locks live for ARGV[2] milliseconds
		tokens: "c7f6c5c6ca5364fbc13470f6ed147a8f6b7473a7",
		shas: []string{
			"1d48b4c6fea2cdadc46b3346de5c2eaf121c7bb3", "ce46f80993d5dac20dd066eb301a4e37994bdbed", "aed6f382e410db8ba7926d4e5e9aab410bf2a78a",
		},
		run: func(e *evaluation) {
			if held, ok := e.held(); ok {
				setLocks(e, held)
			}
		},
	},
	{ // redlock 4 and 5: delete those of several locks that are ours
		tokens: "d170c1b6d0d1e4e4392607d9d8789dc336c35116",
		shas: []string{
			"517e7ed95f00c0c4a209c6a7afcc6ab797d30b85", "0f0f23b9048b36752b5be114f357ba083449f908", "e4612211c9f8f51c257e26e056b0a654b3187242",
		},
		run: func(e *evaluation) {
			deleted := int64(0)
			for i, key := range e.keys {
				switch v := e.value(i); {
				case v.Kind.Conflicts(session.StringValue):
					e.w.Error(errWrongType)
					return
				case v.Kind == session.StringValue && bytes.Equal(v.Data, e.arg(0)):
					e.v.change(session.ValueOp{Kind: session.DeleteValue, Key: key})
					deleted++
				}
			}
			e.w.Int(deleted)
		},
	},
	{ // Spring Integration: take the lock for ARGV[2] milliseconds if it is free or ours
		tokens: "0d20c5ad7349c4468e22e291e221d1c3b42bc72e", shas: []string{"175897a4e379e99e79a54937be09226f76cdcfe5"},
		run: func(e *evaluation) {
			held, ok := e.held()
			if ok && !held && !e.free() {
				e.w.Null()
			} else if ok && e.setAll(1) {
				e.w.Int(1)
			}
		},
	},
	{ // Spring Integration: let the lock live for ARGV[2] milliseconds
		tokens: "56c487b6f218d999cbec41c1843058ab6804fc24", shas: []string{"879e0f7b8d83c3266d4e996627438c05dbda0b89"},
		run: func(e *evaluation) {
			e.ifHeld(func() {
				if e.expireAll(1, time.Millisecond) {
					e.w.Int(1)
				}
			})
		},
	},
	{ // Spring Integration: delete the lock
		tokens: "b6f40696fd8cf8d1ac1977b5260ca14e58e1afbe", shas: []string{"f0f9038aa2b6d6c3436c72d147573ea2a58f0ef2"},
		run: func(e *evaluation) {
			e.ifHeld(func() {
				e.deleteAll()
				e.w.Int(1)
			})
		},
	},
	{ // Laravel 12 and 13: let the lock live for ARGV[2] seconds, or forever if that is 0
		tokens: "f619cc7fd7260da97c40f6be7792523ea6483901", shas: []string{"d5f94f1848f0c54fff99d99dbc4d54184a157c02"},
		run: func(e *evaluation) {
			held, ok := e.held()
			if !ok {
				return
			}
			if seconds, ok := parseInt(e.arg(1)); held && ok && seconds <= 0 {
				e.v.change(session.ValueOp{Kind: session.ExpireValue, Key: e.keys[0], Expiry: session.ValueExpiry{Mode: session.NeverExpires}})
			} else if held && !e.expireAll(1, time.Second) {
				return
			}
			e.w.Int(oneIf(held))
		},
	},
	{ // Laravel's Cache::add: SETEX if there is no such key
		tokens: "01b05c6bf89c7d7be88a5abac8291672d3648b37", shas: []string{"a08c9c69b7c07ae2485190873b90d128a23e502d"},
		change: func(e *evaluation) string {
			expiry, fault := e.expiry(1, time.Second)
			e.st.ops = []session.ValueOp{{Kind: session.SetValue, Key: e.keys[0], Data: e.arg(0), Expiry: expiry, If: session.IfNoValue}}
			return fault
		},
		respond: respondToSet,
	},
	{ // better-auth: GETDEL
		tokens: "c6b47fa812be78e7bdde78426c1f9acb22a2a27d", shas: []string{"0775ac0b9041d23a100b54ce39e3010003a22726"},
		run: func(e *evaluation) {
			if writeString(e.w, e.value(0)) {
				e.deleteAll()
			}
		},
	},
	{ // better-auth: INCR, and EXPIRE by ARGV[1] seconds if the result is 1
		tokens: "b1db51bdfbbfc7a3b4e3a49392ecdc1189e1bd5b", shas: []string{"ebd3cc05b1e73798b9e59a5db2d6c5dc10c862cc"},
		run: func(e *evaluation) {
			if sum, ok := e.change(session.ValueOp{Kind: session.AddToValue, Key: e.keys[0], By: 1}); ok && (sum != 1 || e.expireAll(0, time.Second)) {
				e.w.Int(sum)
			}
		},
	},
	{ // django-redis: INCRBY if the key exists
		tokens: "5ee990a0de766838f636650cfac03af6473c8c04", shas: []string{"f4a7da3e5d8ea3b46642af08427151cae0190400"},
		run: func(e *evaluation) {
			if e.value(0).Kind == session.NoValue {
				e.w.Null()
				return
			}
			by, ok := parseInt(e.arg(0))
			if !ok {
				e.w.Error(errNotInteger)
				return
			}
			if sum, ok := e.change(session.ValueOp{Kind: session.AddToValue, Key: e.keys[0], By: by}); ok {
				e.w.Int(sum)
			}
		},
	},
	{ // django-redis: INCRBY
		tokens: "8b1953094770cb44aabec74723484ed760929c41", shas: []string{"4d15273b16b10c15e1d9202cbe93c959ab7d250b"},
		change: func(e *evaluation) string {
			by, ok := parseInt(e.arg(0))
			if !ok {
				return errNotInteger
			}
			e.st.ops = []session.ValueOp{{Kind: session.AddToValue, Key: e.keys[0], By: by}}
			return ""
		},
		respond: respondWithSum,
	},
	{ // ASP.NET Core up to version 8: HSET of three fields, and EXPIRE by ARGV[3] seconds unless it is -1
		tokens: "cb1b9cb36bd2458866dbe5a3985388bf1bb89b6f",
		shas:   []string{"241ff9be272d2cc7ea3ff7a9c556b75e143d4c26", "3915ee22fda531a1d5661f2523d0443fd35ff0a4"},
		run:    storeCacheEntry,
	},
	{ // the same with HMSET
		tokens: "1a33e860e378d80133ce93cd9982b1659431d96d",
		shas:   []string{"19d6145c6bb04ad20392ffe92c1a0d333ed7564e", "2cf3a5ca51adf9b3b3500002e73e176dc3c54e26"},
		run:    storeCacheEntry,
	},
}

func releaseLock(e *evaluation) {
	held, ok := e.held()
	if !ok {
		return
	}
	if held {
		e.deleteAll()
	}
	e.w.Int(oneIf(held))
}

func refreshLock(e *evaluation) {
	if held, ok := e.held(); ok && (!held || e.expireAll(1, time.Millisecond)) {
		e.w.Int(oneIf(held))
	}
}

func extendLock(e *evaluation) {
	held, ok := e.held()
	if !ok {
		return
	}
	left := e.remaining(0)
	if !held || left < 0 {
		e.w.Int(0)
		return
	}
	ms, ok := parseInt(e.arg(1))
	if !ok {
		e.w.Error(errNotInteger)
		return
	}
	if string(e.arg(2)) == "0" {
		ms += left
	}
	e.v.change(session.ValueOp{Kind: session.ExpireValue, Key: e.keys[0], Expiry: expiryAfter(ms, time.Now())})
	e.w.Int(1)
}

func takeLocks(e *evaluation) {
	n, ok := parseInt(e.arg(1))
	if !ok {
		e.w.Error(errNotInteger)
		return
	}
	free := e.free()
	secret := e.arg(0)
	own := secret[:min(max(n, 0), int64(len(secret)))]
	for i := range e.keys {
		switch v := e.value(i); {
		case free:
		case v.Kind.Conflicts(session.StringValue):
			e.w.Error(errWrongType)
			return
		case !bytes.Equal(v.Data[:min(len(own), len(v.Data))], own):
			e.w.Null()
			return
		}
	}
	if e.setAll(2) {
		e.w.Simple("OK")
	}
}

// setLocks takes all locks for ARGV[2] milliseconds if that is allowed, and responds with how many it has taken.
func setLocks(e *evaluation, allowed bool) {
	if !allowed {
		e.w.Int(0)
	} else if e.setAll(1) {
		e.w.Int(int64(len(e.keys)))
	}
}

func storeCacheEntry(e *evaluation) {
	fields := []session.ValueField{{Name: "absexp", Data: e.arg(0)}, {Name: "sldexp", Data: e.arg(1)}, {Name: "data", Data: e.arg(3)}}
	_, ok := e.change(session.ValueOp{Kind: session.SetFields, Key: e.keys[0], Fields: fields})
	if ok && (string(e.arg(2)) == "-1" || e.expireAll(2, time.Second)) {
		e.w.Int(1)
	}
}
