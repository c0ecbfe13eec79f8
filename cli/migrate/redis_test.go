package migrate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/redistest"
	"github.com/holdfastdb/holdfast/session"
)

// migration returns options that copy from one server to another.
func migration(t *testing.T, from, to *miniredis.Miniredis) *Redis {
	t.Helper()
	r := &Redis{From: "redis://" + from.Addr(), To: "redis://" + to.Addr() + "/0", Output: "table"}
	if err := r.Check(); err != nil {
		t.Fatal(err)
	}
	return r
}

// node starts a server that says that it is a node.
func node(t *testing.T) *miniredis.Miniredis {
	t.Helper()
	to := miniredis.RunT(t)
	beforeCommands(to, func(*server.Peer, string) bool { return false })
	return to
}

// beforeCommands has a node call a function before each command. The function reports whether it has responded.
func beforeCommands(to *miniredis.Miniredis, respond func(c *server.Peer, command string) bool) {
	to.Server().SetPreHook(func(c *server.Peer, command string, _ ...string) bool {
		if command == "INFO" {
			c.WriteBulk("holdfast_version:test\r\n")
			return true
		}
		return respond(c, command)
	})
}

func run(t *testing.T, r *Redis) *Result {
	t.Helper()
	result, err := r.Run(t.Context(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// check compares the counts of a result. Groups are compared by their numbers of keys.
func check(t *testing.T, got *Result, want string) {
	t.Helper()
	groups := func(all map[string]*Group) (text string) {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			text += fmt.Sprintf(" %s=%d", name, all[name].Keys)
		}
		return text
	}
	text := fmt.Sprintf("strings=%d hashes=%d unchanged=%d kept=%d%s%s", got.Strings, got.Hashes, got.Unchanged, got.Kept, groups(got.LeftOut), groups(got.Refused))
	if text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

func TestMigration_CopiesStringsHashesAndExpiry(t *testing.T) {
	from, to := miniredis.RunT(t), node(t)
	const sessions = 2500 // several pages of SCAN
	for i := range sessions {
		key := fmt.Sprintf("sess:%d", i)
		must(t, from.Set(key, strings.Repeat("x", i%1000)))
		from.SetTTL(key, time.Hour)
	}
	must(t, from.Set("forever", "\x00\r\n\xff"))
	from.HSet("spring:1", "a", "1", "b", "2")
	from.SetTTL("spring:1", 30*time.Minute)
	r := migration(t, from, to)

	r.DryRun = true
	check(t, run(t, r), "strings=2501 hashes=1 unchanged=0 kept=0")
	if keys := to.Keys(); len(keys) > 0 {
		t.Errorf("a dry run has written %d keys", len(keys))
	}
	r.DryRun = false
	check(t, run(t, r), "strings=2501 hashes=1 unchanged=0 kept=0")
	check(t, run(t, r), "strings=0 hashes=0 unchanged=2502 kept=0")

	for _, key := range from.Keys() {
		if differs := to.TTL(key) - from.TTL(key); differs > 0 || differs < -10*time.Second {
			t.Errorf("%s lives for %s, and in the cluster for %s", key, from.TTL(key), to.TTL(key))
		}
	}
	if got, err := to.Get("forever"); got != "\x00\r\n\xff" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if got, err := to.Get("sess:999"); len(got) != 999 || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if a, b := to.HGet("spring:1", "a"), to.HGet("spring:1", "b"); a != "1" || b != "2" {
		t.Errorf("the hash has %q and %q", a, b)
	}
}

func TestMigration_RerunWritesOnlyNewerValues(t *testing.T) {
	for _, c := range []struct {
		name             string
		from, to         string
		fromTTL, toTTL   time.Duration // 0: the key never expires
		overwrite        bool
		want, wantResult string
	}{
		{"saved in Redis since", "new", "old", time.Hour, 50 * time.Minute, false, "new", "strings=1 hashes=0 unchanged=0 kept=0"},
		{"saved in Redis some seconds later", "new", "old", time.Hour, time.Hour - 5*time.Second, false, "new", "strings=1 hashes=0 unchanged=0 kept=0"},
		{"saved in the cluster since", "old", "new", 50 * time.Minute, 61 * time.Minute, false, "new", "strings=0 hashes=0 unchanged=0 kept=1"},
		{"saved in the cluster, but replaced", "old", "new", 50 * time.Minute, 61 * time.Minute, true, "old", "strings=1 hashes=0 unchanged=0 kept=0"},
		{"used in Redis since", "same", "same", time.Hour, 50 * time.Minute, false, "same", "strings=1 hashes=0 unchanged=0 kept=0"},
		{"with a fixed end", "old", "new", time.Hour, time.Hour, false, "new", "strings=0 hashes=0 unchanged=0 kept=1"},
		{"both for ever", "a", "b", 0, 0, false, "b", "strings=0 hashes=0 unchanged=0 kept=1"},
		{"for ever in Redis", "a", "b", 0, time.Hour, false, "a", "strings=1 hashes=0 unchanged=0 kept=0"},
		{"for ever in the cluster", "a", "b", time.Hour, 0, false, "b", "strings=0 hashes=0 unchanged=0 kept=1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			from, to := miniredis.RunT(t), node(t)
			must(t, from.Set("k", c.from))
			must(t, to.Set("k", c.to))
			if c.fromTTL > 0 {
				from.SetTTL("k", c.fromTTL)
			}
			if c.toTTL > 0 {
				to.SetTTL("k", c.toTTL)
			}
			r := migration(t, from, to)
			r.Overwrite = c.overwrite
			check(t, run(t, r), c.wantResult)
			if got, _ := to.Get("k"); got != c.want {
				t.Errorf("the cluster has %q, want %q", got, c.want)
			}
		})
	}
}

func TestMigration_ReplacesHashWithoutDeleting(t *testing.T) {
	from, to := miniredis.RunT(t), node(t)
	from.HSet("h", "a", "new", "b", "2")
	to.HSet("h", "a", "old", "gone", "3")
	from.SetTTL("h", time.Hour)
	to.SetTTL("h", time.Minute)
	beforeCommands(to, func(_ *server.Peer, command string) bool {
		if command == "DEL" {
			t.Error("the hash is deleted: a node may remember that, and ignore the write")
		}
		return false
	})
	check(t, run(t, migration(t, from, to)), "strings=0 hashes=1 unchanged=0 kept=0")
	if fields, err := to.HKeys("h"); err != nil || !slices.Equal(fields, []string{"a", "b"}) || to.HGet("h", "a") != "new" {
		t.Errorf("%q, %v", fields, err)
	}
}

func TestMigration_ReportsSkippedKeysWithoutSecrets(t *testing.T) {
	from, to := miniredis.RunT(t), node(t)
	for i := range 3 {
		if _, err := from.Lpush(fmt.Sprintf("queue:secret%d", i), "x"); err != nil {
			t.Fatal(err)
		}
	}
	for _, key := range []string{"DataProtection-Keys", "queues:default", "secret-1"} {
		if _, err := from.ZAdd(key, 1, "x"); err != nil {
			t.Fatal(err)
		}
	}
	must(t, from.Set("big:1", strings.Repeat("x", 512<<10+1)))
	must(t, from.Set(strings.Repeat("k", 1025), "x"))
	from.HSet("h", "a", "1")
	must(t, to.Set("h", "a string"))
	must(t, from.Set("sess:1", "x"))
	result := run(t, migration(t, from, to))
	check(t, result, "strings=1 hashes=0 unchanged=0 kept=0 list=3 zset=3 the cluster has a string with this name=1 too large=2")
	var text strings.Builder
	result.Print(&text)
	if !strings.Contains(text.String(), "type list: queue:*") || !strings.Contains(text.String(), "type zset: DataProtection-Keys queues:default *") ||
		strings.Contains(text.String(), "secret") {
		t.Error(text.String())
	}
}

// TestMigration_DryRunMatchesRealRun copies to the Redis port of a node, with all of its limits.
func TestMigration_DryRunMatchesRealRun(t *testing.T) {
	port, err := redis.New(redis.Config{Store: redistest.NewStore(), Credentials: redistest.NewKeys("key", "shop").Grant})
	must(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	go func() { _ = port.Serve(ln) }()
	t.Cleanup(func() { _ = port.Shutdown(context.Background()) })

	from := miniredis.RunT(t)
	long := strings.Repeat("k", session.MaxValueKeyBytes-1)
	for i := range 40 {
		size := session.MaxValueBytes + 1 - 200*i // around the limits with and without the key
		must(t, from.Set(fmt.Sprint("sess:", i), strings.Repeat("x", size)))
		must(t, from.Set(long+string(rune('A'+i)), strings.Repeat("x", size)))
		from.HSet(fmt.Sprint("hash:", i), "field", strings.Repeat("x", size-len("field")))
	}
	for i := range 300 { // more fields than one transaction may have
		for field := range 20 {
			from.HSet(fmt.Sprint("spring:", i), fmt.Sprint(field), "x")
		}
	}
	r := &Redis{From: "redis://" + from.Addr(), To: "redis://:key@" + ln.Addr().String(), Output: "table", DryRun: true}
	must(t, r.Check())
	said := run(t, r)
	r.DryRun = false
	did := run(t, r)
	did.DryRun = true
	if !reflect.DeepEqual(said, did) || did.Hashes < 300 {
		t.Errorf("the dry run says %+v, and the run %+v", said, did)
	}
}

func TestMigration_RejectsRedisAsTarget(t *testing.T) {
	from, to := node(t), miniredis.RunT(t)
	must(t, from.Set("sess:1", "x"))
	_, err := migration(t, from, to).Run(t.Context(), io.Discard)
	if err == nil || !strings.Contains(err.Error(), to.Addr()) || len(to.Keys()) > 0 {
		t.Errorf("%d keys are written: %v", len(to.Keys()), err)
	}
}

func TestMigration_SelectsDatabaseAndPattern(t *testing.T) {
	for _, database := range []string{"/3", "?db=3", "/?db=3"} {
		t.Run(database, func(t *testing.T) { selectDatabase(t, database) })
	}
}

func selectDatabase(t *testing.T, database string) {
	from, to := miniredis.RunT(t), node(t)
	from.RequireUserAuth("reader", "p:ss")
	to.RequireAuth("hfr_key")
	must(t, from.DB(3).Set("sess:1", "x"))
	must(t, from.DB(3).Set("cache:1", "x"))
	must(t, from.Set("sess:2", "x"))
	r := &Redis{From: "redis://reader:p%3Ass@" + from.Addr() + database, To: "redis://:hfr_key@" + to.Addr() + "/1", Match: "sess:*", Output: "table"}
	must(t, r.Check())
	check(t, run(t, r), "strings=1 hashes=0 unchanged=0 kept=0")
	if keys := to.DB(1).Keys(); !slices.Equal(keys, []string{"sess:1"}) {
		t.Errorf("database 1 has %q", keys)
	}
}

func TestMigration_SurvivesFailoverAndConcurrentWrite(t *testing.T) {
	for name, trouble := range map[string]func(*miniredis.Miniredis, *server.Peer){
		"the connection ends": func(_ *miniredis.Miniredis, c *server.Peer) { c.Close() },
		"no leader":           func(_ *miniredis.Miniredis, c *server.Peer) { c.WriteError("LOADING there is no leader") },
		"a client saves the session": func(to *miniredis.Miniredis, _ *server.Peer) {
			must(t, to.Set("sess:1", "newest"))
			to.SetTTL("sess:1", 2*time.Hour)
		},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := miniredis.RunT(t), node(t)
			must(t, from.Set("sess:1", "x"))
			from.SetTTL("sess:1", time.Hour)
			once := false
			beforeCommands(to, func(c *server.Peer, command string) bool {
				if command != "EXEC" || once {
					return false
				}
				once = true
				trouble(to, c)
				return name != "a client saves the session"
			})
			result := run(t, migration(t, from, to))
			want, value := "strings=1 hashes=0 unchanged=0 kept=0", "x"
			if name == "a client saves the session" {
				want, value = "strings=0 hashes=0 unchanged=0 kept=1", "newest"
			}
			check(t, result, want)
			if got, _ := to.Get("sess:1"); got != value {
				t.Errorf("the cluster has %q", got)
			}
		})
	}
}

func TestMigration_TellsFinalDeleteFromExpiry(t *testing.T) {
	for ttl, deleted := range map[time.Duration]int{0: 1, time.Hour: 1, 20 * time.Millisecond: 0} {
		from, to := miniredis.RunT(t), node(t)
		must(t, from.Set("sess:1", "x"))
		if ttl > 0 {
			from.SetTTL("sess:1", ttl)
		}
		beforeCommands(to, func(_ *server.Peer, command string) bool {
			if command == "EXISTS" {
				to.Del("sess:1")
			}
			return false
		})
		if result := run(t, migration(t, from, to)); result.Deleted != deleted {
			t.Errorf("with a lifetime of %s, the warnings are %q", ttl, result.Warnings())
		}
	}
}

func TestMigration_RejectsBadURLAndHidesPassword(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "from is required",
		"redis://:secret%zz@h/0":     "is not a URL",
		"http://:secret@h":           "must begin with redis://",
		"h:6379":                     "must begin with redis://",
		"redis://:secret@/0":         "has no host",
		"redis://:secret@h/sessions": "may have only the number of a database after the host",
		"redis://h/0?db=3":           "may have only",
		"redis://h?db=3&secret=1":    "may have only",
		"redis://user:12?secret@h/0": "may have only",
		"redis://user:12#secret@h/0": "may have only",
		"redis://user:12/secret@h/0": "may have only",
		"redis://:secret@h:port/0":   "is not a URL",
	} {
		r := &Redis{From: text, To: "redis://h", Output: "table"}
		if err := r.Check(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMigration_MergesSetsAndWarnsAboutWhatIsMissing(t *testing.T) {
	from, to := miniredis.RunT(t), node(t)
	members := func(server *miniredis.Miniredis, key string, names ...string) {
		_, err := server.SetAdd(key, names...)
		must(t, err)
	}
	members(from, "user:1", "old", "both")
	members(to, "user:1", "both", "new")
	members(from, "index:all", strings.Repeat("x", 512<<10+1))
	result := run(t, migration(t, from, to))
	got, err := to.Members("user:1")
	if warnings := result.Warnings(); err != nil || strings.Join(got, " ") != "both new old" || len(result.Refused) > 0 || len(warnings) != 1 || !strings.Contains(warnings[0], "index:all") {
		t.Errorf("the set has %v (%v), and the warnings are %q", got, err, warnings)
	}
	if again := run(t, migration(t, from, to)); again.Sets != 0 {
		t.Errorf("a second run copies %d sets", again.Sets)
	}
}

func TestMigration_AdvisesRetryOnlyIfItCanHelp(t *testing.T) {
	for reply, want := range map[string]string{
		"NOAUTH Authentication required.": "redis://:PASSWORD@HOST", "NOPERM no": "until that is fixed", "LOADING wait": "again",
	} {
		from := miniredis.RunT(t)
		from.SetError(reply)
		r := migration(t, from, node(t))
		_, err := r.Run(t.Context(), io.Discard)
		if said := r.Explain(err).Error(); !strings.Contains(said, want) || strings.Contains(said, "again") != (want == "again") {
			t.Errorf("%s: %s", reply, said)
		}
	}
}
