package migrate

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
)

// serverWithInfo starts a server that responds to INFO with this text.
func serverWithInfo(t *testing.T, info string) *miniredis.Miniredis {
	t.Helper()
	s := miniredis.RunT(t)
	s.Server().SetPreHook(func(c *server.Peer, command string, _ ...string) bool {
		if command == "INFO" {
			c.WriteBulk(info)
		}
		return command == "INFO"
	})
	return s
}

func standalone(t *testing.T) *miniredis.Miniredis {
	t.Helper()
	return serverWithInfo(t, "redis_mode:standalone")
}

func wayBack(t *testing.T, from, to *miniredis.Miniredis) *Redis {
	t.Helper()
	r := migration(t, from, to)
	r.ToRedis, r.Match = true, "sess:*"
	return r
}

func TestCopyBack_CopiesEveryTypeWithItsExpiry(t *testing.T) {
	from, to := node(t), standalone(t)
	for i := range 2500 { // several pages of SCAN
		must(t, from.Set(fmt.Sprint("sess:", i), "\x00\r\n\xff"))
	}
	for _, name := range []string{"expiring", "lasting"} {
		from.HSet("sess:hash:"+name, "a", "1", "b", "")
		_, err := from.SetAdd("sess:set:"+name, "a", "b")
		must(t, err)
	}
	for _, key := range []string{"sess:1", "sess:hash:expiring", "sess:set:expiring"} {
		from.SetTTL(key, time.Hour)
	}
	must(t, from.Set("lock", "x"))
	must(t, to.Set("cache", "x"))
	r := wayBack(t, from, to)
	for _, r.DryRun = range []bool{true, false} { // if the dry run wrote a key, the second run would fail
		if got := run(t, r); got.Strings != 2500 || got.Hashes != 2 || got.Sets != 2 {
			t.Errorf("the result is %+v", got)
		}
	}
	if !from.Del("lock") || !to.Del("cache") || from.Dump() != to.Dump() {
		t.Error("the two servers differ in more than the keys that don't match")
	}
	for _, key := range from.Keys() {
		if lost := from.TTL(key) - to.TTL(key); lost < 0 || lost > time.Minute {
			t.Errorf("%s lives for %s, and in Redis for %s", key, from.TTL(key), to.TTL(key))
		}
	}
}

func TestCopyBack_RejectsWrongServers(t *testing.T) {
	used := standalone(t)
	must(t, used.Set("sess:logged-out", "x"))
	for _, c := range []struct {
		name, match string
		from, to    *miniredis.Miniredis
		want        string
	}{
		{"swapped addresses", "", standalone(t), node(t), "is not a node"},
		{"no node", "", standalone(t), standalone(t), "is not a node"},
		{"two nodes", "", node(t), node(t), "is a node"},
		{"Redis Cluster", "", node(t), serverWithInfo(t, "server_mode:cluster"), "Redis Cluster"},
		{"an old session", "sess:*", node(t), used, "redis-cli -u redis://" + used.Addr() + "/0 --scan --pattern 'sess:*'"},
		{"any key without a pattern", "", node(t), used, "select only the sessions with --match"},
	} {
		t.Run(c.name, func(t *testing.T) {
			must(t, c.from.Set("sess:1", "x"))
			before := c.to.Dump()
			r := wayBack(t, c.from, c.to)
			r.Match = c.match
			if _, err := r.Run(t.Context(), io.Discard); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if after := c.to.Dump(); after != before {
				t.Errorf("the target has changed:\n%s", after)
			}
		})
	}
}

func TestCopyBack_NeverMistakesAnErrorForAnExpiredKey(t *testing.T) {
	for _, failing := range []string{"SCAN", "TYPE", "PTTL", "SMEMBERS"} {
		t.Run(failing, func(t *testing.T) {
			from := node(t)
			_, err := from.SetAdd("sess:set", "a")
			must(t, err)
			beforeCommands(from, func(c *server.Peer, command string) bool {
				if command == failing {
					c.WriteError("LOADING there is no leader")
				}
				return command == failing
			})
			if _, err := wayBack(t, from, standalone(t)).Run(t.Context(), io.Discard); err == nil || !strings.Contains(err.Error(), failing+": LOADING") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestCopyBack_SkipsKeyThatExpiresDuringTheCopy(t *testing.T) {
	for _, moment := range []string{"TYPE", "PTTL", "GET"} {
		t.Run(moment, func(t *testing.T) {
			from, to := node(t), standalone(t)
			must(t, from.Set("sess:1", "x"))
			from.SetTTL("sess:1", time.Minute)
			beforeCommands(from, func(_ *server.Peer, command string) bool {
				if command == moment {
					from.FastForward(time.Minute)
				}
				return false
			})
			if result := run(t, wayBack(t, from, to)); result.Found() > 0 || len(to.Keys()) > 0 {
				t.Errorf("Redis has %q after %+v", to.Keys(), result)
			}
		})
	}
}

func TestCopyBack_KeepsKeyThatExpiresInCenturies(t *testing.T) {
	const century = 100 * 365 * 24 * time.Hour
	from, to := node(t), standalone(t)
	must(t, from.Set("sess:1", "x"))
	beforeCommands(from, func(c *server.Peer, command string) bool {
		if command == "PTTL" {
			c.WriteRaw(fmt.Sprintf(":%d\r\n", 3*century.Milliseconds())) // more than a time.Duration holds
		}
		return command == "PTTL"
	})
	if run(t, wayBack(t, from, to)); to.TTL("sess:1") < century {
		t.Errorf("the key expires in %s", to.TTL("sess:1"))
	}
}

func TestCopyBack_FailsIfRedisRejectsAWrite(t *testing.T) {
	from, to := node(t), standalone(t)
	from.HSet("sess:1", "a", "1")
	beforeCommands(from, func(_ *server.Peer, command string) bool {
		if command == "HGETALL" {
			must(t, to.Set("sess:1", "from an application that still runs"))
		}
		return false
	})
	if result, err := wayBack(t, from, to).Run(t.Context(), io.Discard); err == nil || result.Found() > 0 {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestCopyBack_TellsEvictionFromExpiry(t *testing.T) {
	for ttl, evicted := range map[time.Duration]bool{0: true, time.Hour: true, time.Millisecond: false} {
		from, to := node(t), miniredis.RunT(t)
		must(t, from.Set("sess:stays", "x"))
		from.HSet("sess:goes", "a", "1")
		if ttl > 0 {
			from.SetTTL("sess:goes", ttl)
		}
		to.Server().SetPreHook(func(c *server.Peer, command string, _ ...string) bool {
			switch command {
			case "INFO", "CONFIG":
				c.WriteError("NOPERM this user has no permissions")
				return true
			case "EXISTS":
				to.Del("sess:goes")
			}
			return false
		})
		result, err := wayBack(t, from, to).Run(t.Context(), io.Discard)
		if (err != nil) != evicted || evicted && (!strings.Contains(err.Error(), "1 of the 2 keys") || result.Hashes != 0 || result.Strings != 1) {
			t.Errorf("with a lifetime of %s: got %+v, %v", ttl, result, err)
		}
	}
}

func TestCopyBack_WorksWithShardedServer(t *testing.T) {
	from, to := node(t), miniredis.RunT(t)
	from.HSet("sess:1", "a", "1")
	from.HSet("sess:2", "a", "1")
	var keys map[string]bool // of the open transaction
	to.Server().SetPreHook(func(c *server.Peer, command string, args ...string) bool {
		switch command {
		case "INFO":
			c.WriteError("ERR unknown command 'INFO'")
		case "MULTI":
			keys = map[string]bool{}
		case "HSET", "PERSIST":
			if keys[args[0]] = true; len(keys) > 1 {
				t.Errorf("one transaction has the keys %v", keys)
			}
		}
		return command == "INFO"
	})
	check(t, run(t, wayBack(t, from, to)), "strings=0 hashes=2 unchanged=0 kept=0")
}

func TestCopyBack_RemedyNamesDatabaseButNotPassword(t *testing.T) {
	r := &Redis{From: "redis://n1", To: "rediss://:secret@old?db=3", Match: "it's:*", ToRedis: true, Output: "table"}
	must(t, r.Check())
	if got, want := r.Remedy(), `-u rediss://default:PASSWORD@old:6379/3 --scan --pattern 'it'\''s:*' | tr '\n' '\0' | xargs -0 -r redis-cli`; !strings.Contains(got, want) || strings.Contains(got, "secret") {
		t.Errorf("got %s, want %s", got, want)
	}
}
