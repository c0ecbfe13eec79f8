package redis_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// libraryScripts has, for the SHA-1 of each library's script, a script for Redis that does the same.
var libraryScripts = []struct{ name, sha, equivalent string }{
	{"release (phpredis)", "b70c2384248f88e6b75b9f89241a180f856ad852", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"release (Laravel)", "647c65a442733a1aa440f99908d249d13b4d6c4a", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"release (redislock 0.9)", "cf0e94b2e9ffc7e04395cf88f7583fc309985910", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"release (redis-py)", "c3f8721cbb97f72bc19e972846bd7aaf91901658", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"extend (redis-py)", "a4e8783852e6b949f9ef3a97212805108459a890", ifHeld + `
		local old, ms = redis.call('PTTL', KEYS[1]), tonumber(ARGV[2])
		if old < 0 then return 0 end
		return redis.call('PEXPIRE', KEYS[1], ARGV[3] == '0' and old + ms or ms)`},
	{"refresh (redis-py)", "1cac51482acf5858da00f6d685d68f886cd6b6b2", ifHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"refresh (redislock 0.9)", "a7aba3bc5d6e99b3003da8b9d80a63b9f4092ecf", ifHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"TTL (redislock 0.9)", "6484da7d58920897fdc22b7f9afd1a3d47524ea8", strings.Replace(ifHeld, "return 0", "return -3", 1) + `return redis.call('PTTL', KEYS[1])`},
	{"take (redislock 0.9)", "80a1b5f2cfccec3b7119ba7721d2127682b691a7", take},
	{"take (redislock 0.10)", "eb0c00d98f6f33b4262419a509002884540f30be", take},
	{"TTL (redislock 0.10)", "66e1084c2d842a7e8c271925aae90219fac4e129", ifAllHeld + `
		local least = 0
		for _, k in ipairs(KEYS) do
			local ms = redis.call('PTTL', k)
			if ms > 0 then least = least == 0 and ms or math.min(ms, least) end
		end
		return least`},
	{"refresh (redislock 0.10)", "5a22d7e8431313862816d4416b5e46dd70fc340d", ifAllHeld + `
		for _, k in ipairs(KEYS) do redis.call('PEXPIRE', k, ARGV[2]) end
		return {ok = 'OK'}`},
	{"release (redislock 0.10)", "9470c810040e272ee6c579d8d4331aaf6332a7b1", ifAllHeld + `
		for _, k in ipairs(KEYS) do redis.call('DEL', k) end
		return {ok = 'OK'}`},
	{"acquire (redlock)", "e5a322e2634ef59a516e8ea150cb085afafee684", `
		return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) and 1 or 0`},
	{"refresh (redlock)", "ce46f80993d5dac20dd066eb301a4e37994bdbed", ifHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"release (redlock)", "0f0f23b9048b36752b5be114f357ba083449f908", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"acquire (Spring)", "175897a4e379e99e79a54937be09226f76cdcfe5", `
		if (redis.call('GET', KEYS[1]) or ARGV[1]) ~= ARGV[1] then return false end
		redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
		return 1`},
	{"refresh (Spring)", "879e0f7b8d83c3266d4e996627438c05dbda0b89", ifAllHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"release (Spring)", "f0f9038aa2b6d6c3436c72d147573ea2a58f0ef2", ifAllHeld + `return redis.call('DEL', KEYS[1])`},
	{"refresh (Laravel)", "d5f94f1848f0c54fff99d99dbc4d54184a157c02", ifHeld + `
		if ARGV[2] == '0' then redis.call('PERSIST', KEYS[1]) else redis.call('EXPIRE', KEYS[1], ARGV[2]) end
		return 1`},
	{"release (redsync 4.10)", "00583931c4e4d483f6233879c133c71ed5393f9d", ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"release (redsync)", "e950836ed1e694540c503ef9972b8de518044d3b", `if redis.call('EXISTS', KEYS[1]) == 0 then return -1 end ` + ifHeld + `return redis.call('DEL', KEYS[1])`},
	{"refresh (redsync)", "d75bb8b5bd13532ddedd17762e772346e39b321e", ifHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"acquire or refresh (redsync)", "b6b55c439e02c6f52ffb8be7ec8c0d0ac816ea79", `if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1 end ` + ifHeld + `return redis.call('PEXPIRE', KEYS[1], ARGV[2])`},
	{"DECRBY (Nextcloud)", "720b40cb66cef1579f2ef16ec69b3da8c85510e9", `if redis.call('EXISTS', KEYS[1]) == 0 then return 'NEX' end return redis.call('DECRBY', KEYS[1], ARGV[1])`},
	{"swap (Nextcloud)", "94eac401502554c02b811e3199baddde62d976d4", ifHeld + `redis.call('SET', KEYS[1], ARGV[2]) return 1`},
	{"delete another value (Nextcloud)", "75526f8048b13ce94a41b58eee59c664b4990ab2", `return redis.call('GET', KEYS[1]) == ARGV[1] and 0 or redis.call('DEL', KEYS[1])`},
	{"refresh (Nextcloud)", "fa4acbc946d23ef41d7d3910880b60e6e4972d72", ifHeld + `redis.call('EXPIRE', KEYS[1], ARGV[2]) return 1`},
	{"add (Laravel)", "a08c9c69b7c07ae2485190873b90d128a23e502d", `return redis.call('SET', KEYS[1], ARGV[1], 'EX', ARGV[2], 'NX')`},
	{"GETDEL (better-auth)", "0775ac0b9041d23a100b54ce39e3010003a22726", `return redis.call('GETDEL', KEYS[1])`},
	{"INCR (better-auth)", "ebd3cc05b1e73798b9e59a5db2d6c5dc10c862cc", `
		local n = redis.call('INCRBY', KEYS[1], 1)
		if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end
		return n`},
	{"INCRBY of a key that exists (django-redis)", "f4a7da3e5d8ea3b46642af08427151cae0190400", `
		return redis.call('TYPE', KEYS[1]).ok ~= 'none' and redis.call('INCRBY', KEYS[1], ARGV[1])`},
	{"INCRBY (django-redis)", "4d15273b16b10c15e1d9202cbe93c959ab7d250b", `return redis.call('INCRBY', KEYS[1], ARGV[1])`},
	{"set (ASP.NET Core)", "241ff9be272d2cc7ea3ff7a9c556b75e143d4c26", storeEntry},
	{"set by HMSET (ASP.NET Core)", "2cf3a5ca51adf9b3b3500002e73e176dc3c54e26", storeEntry},
}

const (
	ifHeld    = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end `
	ifAllHeld = `for _, k in ipairs(KEYS) do if redis.call('GET', k) ~= ARGV[1] then return false end end `
	take      = `
		local free, n = redis.call('EXISTS', unpack(KEYS)) == 0, tonumber(ARGV[2])
		for _, k in ipairs(KEYS) do
			if not free and string.sub(redis.call('GET', k) or '', 1, n) ~= string.sub(ARGV[1], 1, n) then return false end
		end
		for _, k in ipairs(KEYS) do redis.call('SET', k, ARGV[1], 'PX', ARGV[3]) end
		return {ok = 'OK'}`
	storeEntry = `
		redis.call('HMSET', KEYS[1], 'data', ARGV[4], 'sldexp', ARGV[2], 'absexp', ARGV[1])
		if ARGV[3] ~= '-1' then redis.call('EXPIRE', KEYS[1], ARGV[3]) end
		return 1`
)

func TestScripts_LibraryScriptsMatchRedis(t *testing.T) {
	redis, ours := connect(t, "unix", redisServer(t)), serve(t, nil).dial(t)
	redis.want("OK", "AUTH", password)
	before := [][]string{
		nil, {"SET", "k", "7"}, {"SET", "k", "7", "PX", "100000"}, {"SET", "k", "8", "PX", "100000"}, {"SET", "k", "text"}, {"SET", "k", "0"}, {"HSET", "k", "f", "1"},
	}
	for _, script := range libraryScripts {
		t.Run(script.name, func(t *testing.T) {
			ours.t, redis.t = t, t
			for _, setup := range before {
				for _, args := range [][]string{{"7", "5000", "200000", "data"}, {"7x", "1", "200000", "data"}, {"7", "0", "200000", "data"}, {"7", "9000", "0", "data"}, {"8", "9000", "-1", "data"}} {
					if expiresAtOnce(script.name, args) {
						continue
					}
					var results [2]string
					for i, c := range []*connection{redis, ours} {
						c.want("OK", "FLUSHDB")
						if setup != nil {
							c.do(setup...)
						}
						command := []string{"EVAL", script.equivalent}
						if c == ours {
							command = []string{"EVALSHA", script.sha}
						}
						reply := c.do(append(append(command, "1", "k"), args...)...)
						reply, _, _ = strings.Cut(reply, " script: ") // Redis adds where the script has failed
						results[i] = rounded(reply) + " " + c.do("TYPE", "k") + " " + rounded(c.do("PTTL", "k"))
						if c.do("TYPE", "k") == "string" {
							results[i] += " " + c.do("GET", "k")
						} else {
							results[i] += " " + c.do("HMGET", "k", "absexp", "sldexp", "data")
						}
					}
					if results[0] != results[1] {
						t.Errorf("after %q with %q:\nRedis %s\n  got %s", setup, args, results[0], results[1])
					}
				}
			}
		})
	}
}

// expiresAtOnce reports whether a script would take a lock that is gone before the test looks at it.
func expiresAtOnce(script string, args []string) bool {
	verb, _, _ := strings.Cut(script, " ")
	switch verb {
	case "take":
		return args[2] != "200000"
	case "acquire", "add":
		return len(args[1]) < 4
	}
	return false
}

func TestScripts_RedlockReleasesOnlyOwnLocks(t *testing.T) {
	const acquire, extend, release = "e5a322e2634ef59a516e8ea150cb085afafee684", "ce46f80993d5dac20dd066eb301a4e37994bdbed", "0f0f23b9048b36752b5be114f357ba083449f908"
	c := serve(t, nil).dial(t)
	c.want("(integer) 2", "EVALSHA", acquire, "2", "a", "b", "me", "60000")
	c.want("(integer) 0", "EVALSHA", acquire, "2", "b", "c", "you", "60000")
	c.want("(integer) 0", "EXISTS", "c")
	c.want("(integer) 2", "EVALSHA", extend, "2", "a", "b", "me", "60000")
	c.want("OK", "SET", "b", "you")
	c.want("(integer) 0", "EVALSHA", extend, "2", "a", "b", "me", "60000")
	c.want("(integer) 1", "EVALSHA", release, "2", "a", "b", "me")
	c.want(`[(nil) "you"]`, "MGET", "a", "b")
}

// rounded rounds a number of milliseconds to tens of seconds, because a busy machine may pause between two commands. Up to
// three seconds do not change the result.
func rounded(reply string) string {
	if n, err := strconv.Atoi(strings.TrimPrefix(reply, "(integer) ")); err == nil && n > 100 {
		return strconv.Itoa((n + 8000) / 10000)
	}
	return reply
}

func TestScripts_MatchedRegardlessOfFormatting(t *testing.T) {
	c := serve(t, nil).dial(t)
	for _, text := range []string{
		"if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end",
		"-- release\r\n\tif redis.call(\"get\", KEYS[1]) == ARGV[1] then --[[ ours ]] return redis.call(\"del\", KEYS[1]);\nelse\n\treturn 0\nend -- the end",
		// redsync's release script, with and without spaces around the assignment
		`local val = redis.call("GET", KEYS[1]) if val == ARGV[1] then return redis.call("DEL", KEYS[1]) elseif val == false then return -1 else return 0 end`,
		`local val=redis.call("GET", KEYS[1]) if val == ARGV[1] then return redis.call("DEL", KEYS[1]) elseif val == false then return -1 else return 0 end`,
	} {
		c.want("OK", "SET", "lock", "me")
		c.want("(integer) 0", "EVAL", text, "1", "lock", "you")
		c.want("(integer) 1", "EVAL", text, "1", "lock", "me")
		sha := must.Get(c.Do("SCRIPT", "LOAD", text))(t)
		c.want("[(integer) 1 (integer) 0]", "SCRIPT", "EXISTS", sha.Text, strings.Repeat("0", 40))
		c.want("OK", "SET", "lock", "me")
		c.want("(integer) 1", "EVALSHA", sha.Text, "1", "lock", "me")
	}
	for _, text := range []string{"return 1", "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[2]) else return 0 end", "'", "--[["} {
		c.want("(error) ERR this script is not supported: Holdfast runs the scripts of common session layers and locks, and no other Lua", "EVAL", text, "1", "k")
	}
}
