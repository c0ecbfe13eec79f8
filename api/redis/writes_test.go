package redis_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestWrite_SkippedIfNothingChanges(t *testing.T) {
	inFakeTime(t, func(c *redis.Config) { c.ExpireSlack = time.Minute }, func(t *testing.T, s *served, p *pipes) {
		c := p.dial(t)
		for _, step := range []struct {
			after   time.Duration
			command []string
			reply   string
			writes  int
		}{
			{0, []string{"SET", "k", "v", "EX", "3600"}, "OK", 1},
			{0, []string{"TTL", "k"}, "(integer) 3600", 0},
			{0, []string{"SET", "k", "w", "NX"}, "(nil)", 0},
			{0, []string{"SETNX", "k", "w"}, "(integer) 0", 0},
			{0, []string{"DEL", "none", "nothing"}, "(integer) 0", 0},
			{0, []string{"EXPIRE", "none", "3600"}, "(integer) 0", 0},
			{0, []string{"SET", "k", "v", "EX", "3600"}, "OK", 0},
			{0, []string{"EXPIRE", "k", "30"}, "(integer) 1", 1},
			{10 * time.Second, []string{"TTL", "k"}, "(integer) 20", 0},
			{0, []string{"EXPIRE", "k", "30"}, "(integer) 1", 1},
			{0, []string{"PERSIST", "k"}, "(integer) 1", 1},
			{0, []string{"PERSIST", "k"}, "(integer) 0", 0},
			{0, []string{"HMSET", "h", "a", "1", "b", "2"}, "OK", 1},
			{0, []string{"HMSET", "h", "b", "2", "a", "1"}, "OK", 0},
			{0, []string{"HSETNX", "h", "a", "2"}, "(integer) 0", 0},
			{0, []string{"HDEL", "h", "c"}, "(integer) 0", 0},
			{0, []string{"DEL", "h"}, "(integer) 1", 1},
		} {
			time.Sleep(step.after)
			before := s.store.Writes()
			c.want(step.reply, step.command...)
			if wrote := s.store.Writes() - before; wrote != step.writes {
				t.Errorf("%q: %d writes, want %d", step.command, wrote, step.writes)
			}
		}
	})
}

func TestExpiry_AbsoluteTimesAreTrueTimes(t *testing.T) {
	const gap = 2 * time.Hour
	inFakeTime(t, func(c *redis.Config) { c.ClockGap = func() time.Duration { return gap } }, func(t *testing.T, _ *served, p *pipes) {
		c, at := p.dial(t), time.Now().Add(time.Minute-gap)
		seconds, ms := fmt.Sprint(at.Unix()), fmt.Sprint(at.UnixMilli())
		for _, command := range [][]string{
			{"SET", "k", "w", "EXAT", seconds, "OK"},
			{"SET", "k", "w", "PXAT", ms, "OK"},
			{"SET", "k", "w", "EX", "60", "OK"},
			{"GETEX", "k", "EXAT", seconds, `"v"`},
			{"GETEX", "k", "PXAT", ms, `"v"`},
			{"EXPIREAT", "k", seconds, "(integer) 1"},
			{"PEXPIREAT", "k", ms, "LT", "(integer) 1"},
		} {
			c.want("OK", "SET", "k", "v")
			c.want(command[len(command)-1], command[:len(command)-1]...)
			c.want("OK", "RENAME", "k", "renamed")
			c.want("(integer) 60", "TTL", "renamed")
			c.want("(integer) "+seconds, "EXPIRETIME", "renamed")
			c.want("(integer) "+ms, "PEXPIRETIME", "renamed")
		}
		c.want("(integer) 1", "PEXPIREAT", "renamed", fmt.Sprint(int64(math.MaxInt64)))
		c.want("(integer) 1", "EXISTS", "renamed")
		c.want("(integer) 1", "EXPIREAT", "renamed", fmt.Sprint(at.Unix()-61))
		c.want("(integer) 0", "EXISTS", "renamed")
	})
}

func TestPipeline_BatchesWrites(t *testing.T) {
	s := serve(t, nil)
	c := s.dial(t)
	const n = 500
	for i := range n {
		c.Send("SET", "k"+strconv.Itoa(i), strconv.Itoa(i))
		c.Send("HINCRBY", "h", "f", "1")
		if i == 7 {
			c.Send("INCR", "h")
			c.Send("NOTHING")
		}
	}
	c.Send("EXPIRE", "h", "100")
	must.Do(t, c.Flush())
	for i := range n {
		if ok, sum := c.next(), c.next(); ok != "OK" || sum != fmt.Sprintf("(integer) %d", i+1) {
			t.Fatalf("replies %d are %s and %s", i, ok, sum)
		}
		if i == 7 {
			if wrong, unknown := c.next(), c.next(); wrong[:17] != "(error) WRONGTYPE" || unknown[:19] != "(error) ERR unknown" {
				t.Errorf("%s; %s", wrong, unknown)
			}
		}
	}
	if last := c.next(); last != "(integer) 1" {
		t.Error(last)
	}
	// The commands arrive in pieces, and each piece is at least one write.
	if writes := s.store.Writes(); writes > 10 {
		t.Errorf("%d commands made %d writes", 2*n, writes)
	}
	for i := range n {
		c.Send("GET", "k"+strconv.Itoa(i))
	}
	c.Send("HGET", "h", "f")
	must.Do(t, c.Flush())
	for i := range n {
		if got := c.next(); got != fmt.Sprintf("%q", strconv.Itoa(i)) {
			t.Fatalf("k%d is %s", i, got)
		}
	}
	if got := c.next(); got != `"500"` {
		t.Error(got)
	}
}

func TestLimits_DelAndMGetAcceptManyKeys(t *testing.T) {
	c := serve(t, nil).dial(t)
	const n = 3000
	del, mget := []string{"DEL"}, []string{"MGET"}
	for i := range n {
		key := "k" + strconv.Itoa(i)
		c.Send("SET", key, "v")
		del, mget = append(del, key), append(mget, key)
	}
	must.Do(t, c.Flush())
	for range n {
		c.next()
	}
	if reply, err := c.Do(mget...); err != nil || len(reply.List) != n || reply.List[n-1].Text != "v" {
		t.Errorf("%d values, %v", len(reply.List), err)
	}
	c.want("(integer) 3000", del...)
	c.want("(integer) 0", "DBSIZE")
}

func TestCommand_WaitsForLeader(t *testing.T) {
	for _, command := range [][]string{{"GET", "k"}, {"SET", "k", "v"}, {"GETDEL", "k"}, {"DBSIZE"}, {"SCAN", "0"}} {
		inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
			c := p.dial(t)
			want := c.do(command...)
			c.do("DEL", "k")
			var down atomic.Bool
			down.Store(true)
			s.store.Fail = func(string) error {
				if down.Load() {
					return session.ErrNoLeader
				}
				return nil
			}
			time.AfterFunc(3*time.Second, func() { down.Store(false) })
			began := time.Now()
			c.want(want, command...)
			if took := time.Since(began); took < 3*time.Second || took > 3200*time.Millisecond {
				t.Errorf("%q took %v", command, took)
			}
			down.Store(true)
			c.want("(error) LOADING Redis is loading the dataset in memory", command...)
			if took := time.Since(began); took < 8*time.Second || took > 9*time.Second {
				t.Errorf("%q gave up after %v", command, took)
			}
			down.Store(false)
		})
	}
}

func TestWrite_UnknownOutcomeIsNotRetried(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		c := p.dial(t)
		tries := 0
		s.store.Fail = func(method string) error {
			if method != "ChangeValues" {
				return nil
			}
			tries++
			return session.ErrOutcomeUnknown
		}
		for i, command := range [][]string{{"INCR", "n"}, {"SET", "n", "1"}, {"GETSET", "n", "1"}} {
			if got := c.do(command...); got[:15] != "(error) ERR the" {
				t.Errorf("%q: %s", command, got)
			}
			if tries != i+1 {
				t.Errorf("%q was tried %d times", command, tries-i)
			}
		}
		s.store.Fail = func(string) error { return session.ErrDiskLow }
		c.want("(error) OOM command not allowed when used memory > 'maxmemory'.", "SET", "n", "1")
	})
}

func TestWrite_ScriptsAndTransactionsLoseNoUpdates(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		const clients, rounds = 6, 30
		var running sync.WaitGroup
		for range clients {
			c := p.dial(t)
			running.Go(func() {
				for range rounds {
					if got := c.do("EVALSHA", "ebd3cc05b1e73798b9e59a5db2d6c5dc10c862cc", "1", "script", "100"); got[:9] != "(integer)" {
						t.Error(got)
					}
					for done := false; !done; {
						c.want("OK", "WATCH", "watched")
						reply, err := c.Do("GET", "watched")
						if err != nil {
							t.Error(err)
							return
						}
						c.want("OK", "MULTI")
						c.want("QUEUED", "SET", "watched", strconv.FormatInt(reply.Int()+1, 10))
						done = c.do("EXEC") != "(nil)"
					}
				}
			})
		}
		running.Wait()
		c := p.dial(t)
		c.want(`"180"`, "GET", "script")
		c.want(`"180"`, "GET", "watched")
		c.want("(integer) 100", "TTL", "script")
	})
}

func TestFinalDelete_IgnoresLateWrites(t *testing.T) {
	inFakeTime(t, func(c *redis.Config) { c.FinalDelete = []string{"sess:*"} }, func(t *testing.T, s *served, p *pipes) {
		c := p.dial(t)
		for _, key := range []string{"sess:1", "other"} {
			c.want("OK", "SET", key, "v", "EX", "1000")
			c.want("(integer) 1", "DEL", key)
			c.want("OK", "SET", key, "late", "EX", "1000")
		}
		c.want("(nil)", "GET", "sess:1")
		c.want(`"late"`, "GET", "other")
		c.want("OK", "MULTI")
		c.want("QUEUED", "GET", "sess:1")
		c.want("QUEUED", "EXISTS", "sess:1")
		c.want("[(nil) (integer) 0]", "EXEC")
		time.Sleep(session.FinalDeleteKept)
		c.want("OK", "SET", "sess:1", "new")
		c.want(`"new"`, "GET", "sess:1")
		synctest.Wait()
	})
}

// expressKey has the form of connect-redis's keys.
const expressKey = "sess:kT3-x9Qz_7bVn2LpR8sYw4HdJ6mCf1Ge"

func TestFinalDelete_ChoosesKeys(t *testing.T) {
	id := func(length int) string { return strings.Repeat("k3x9q0z7", 8)[:length] }
	hex := func(length int) string { return strings.Repeat("0a1b2c3d", 8)[:length] }
	for _, row := range []struct {
		patterns      []string
		final, reused []string
	}{
		{
			final: []string{
				expressKey, "scs:session:" + id(43),
				":1:django.contrib.sessions.cache" + id(32), "shop:eu:2:django.contrib.sessions.cache" + id(32),
				"2::" + hex(64), "_session_id:2::" + hex(64), "shop:production:_session_id:2::" + hex(64),
			},
			reused: []string{
				"", "sess:", "sess:42", "sess:" + hex(32), "sess:" + strings.ToUpper(hex(32)), "sess:" + id(20) + "@example.com",
				expressKey + "_LOCK", "lock:" + expressKey, "sess:" + id(33), "page12::" + hex(64), "2::" + id(64),
				":1:django.contrib.sessions.cached_db" + id(32), "session:" + id(43), "sf_s" + hex(32), "PHPREDIS_SESSION:" + id(32),
			},
		},
		{patterns: []string{"session:*", "sf_s*"}, final: []string{"session:1", "sf_s1"}, reused: []string{expressKey}},
		{patterns: []string{"none"}, reused: []string{expressKey, "none"}},
	} {
		inFakeTime(t, func(c *redis.Config) { c.FinalDelete = row.patterns }, func(t *testing.T, _ *served, p *pipes) {
			c := p.dial(t)
			for reply, keys := range map[string][]string{"(nil)": row.final, `"second"`: row.reused} {
				for _, key := range keys {
					c.want("OK", "SET", key, "first")
					c.want("(integer) 1", "DEL", key)
					c.want("OK", "SET", key, "second")
					c.want(reply, "GET", key)
				}
			}
		})
	}
}

func TestExpiry_OnlyRenewedSessionsGetSlack(t *testing.T) {
	// Each key has the value v, and was set to live for 3600 s, 10 s before the first command.
	for _, row := range []struct {
		commands       string
		session, other int // the TTL afterward
		sessionWrites  int
	}{
		{"GET KEY", 3590, 3590, 0},
		{"EXPIRE KEY 3600", 3660, 3600, 1},
		{"SET KEY v EX 3600", 3660, 3600, 1},
		{"GETEX KEY EX 3600", 3660, 3600, 1},
		{"EXPIREAT KEY IN_AN_HOUR", 3660, 3600, 1},
		{"MULTI; EXPIRE KEY 3600; EXEC", 3660, 3600, 1},
		{"EXPIRE KEY 3600; EXPIRE KEY 3630; SET KEY v EX 3600; GETEX KEY EX 3600", 3660, 3600, 1},
		{"EXPIRE KEY 3530", 3590, 3530, 0},
		{"EXPIRE KEY 3529", 3529, 3529, 1},
		{"EXPIRE KEY 3580 LT", 3580, 3580, 1},
		{"EXPIRE KEY 3600 GT", 3600, 3600, 1},
		{"EXPIRE KEY 30; EXPIRE KEY 599", 599, 599, 2},
		{"SET KEY changed EX 3600", 3600, 3600, 1},
		{"PERSIST KEY; EXPIRE KEY 3600", 3600, 3600, 2},
		{"EXPIRE KEY 0", -2, -2, 1},
	} {
		inFakeTime(t, func(c *redis.Config) { c.ExpireSlack = time.Minute }, func(t *testing.T, s *served, p *pipes) {
			c := p.dial(t)
			for key, ttl := range map[string]int{expressKey: row.session, "PHPREDIS_SESSION:1": row.session, "code": row.other} {
				c.want("OK", "SET", key, "v", "EX", "3600")
				time.Sleep(10 * time.Second)
				before := s.store.Writes()
				words := strings.NewReplacer("KEY", key, "IN_AN_HOUR", fmt.Sprint(time.Now().Unix()+3600))
				for command := range strings.SplitSeq(words.Replace(row.commands), ";") {
					c.do(strings.Fields(command)...)
				}
				got, wrote := c.do("TTL", key), s.store.Writes()-before
				if got != fmt.Sprint("(integer) ", ttl) || key != "code" && wrote != row.sessionWrites {
					t.Errorf("%s, for %s: the TTL is %s after %d writes", row.commands, key, got, wrote)
				}
				time.Sleep(time.Duration(ttl) * time.Second)
				c.want("(nil)", "GET", key)
			}
		})
	}
}

// Many clients send the commands of all users over one connection, so renewals are proposed along with other writes.
func TestExpiry_SlackSurvivesPipelines(t *testing.T) {
	inFakeTime(t, func(c *redis.Config) { c.ExpireSlack = time.Minute }, func(t *testing.T, _ *served, p *pipes) {
		c := p.dial(t)
		c.want("OK", "SET", expressKey, "v", "EX", "3600")
		for _, ttl := range []string{"3660", "3650"} {
			time.Sleep(10 * time.Second)
			c.Send("INCR", "visits")
			c.Send("EXPIRE", expressKey, "3600")
			must.Do(t, c.Flush())
			c.next()
			c.next()
			c.want("(integer) "+ttl, "TTL", expressKey)
		}
	})
}

// To save a value but keep its expiry, many applications write it back with the TTL that they have read.
func TestExpiry_CopiedTTLRunsOut(t *testing.T) {
	for read, option := range map[string]string{"TTL": "EX", "PTTL": "PX"} {
		inFakeTime(t, func(c *redis.Config) { c.ExpireSlack = time.Minute }, func(t *testing.T, _ *served, p *pipes) {
			c := p.dial(t)
			c.want("OK", "SET", expressKey, "v", "EX", "900")
			for range 89 {
				time.Sleep(10 * time.Second)
				ttl := strings.TrimPrefix(c.do(read, expressKey), "(integer) ")
				time.Sleep(time.Millisecond)
				c.want("OK", "SET", expressKey, "v", option, ttl)
			}
			time.Sleep(11 * time.Second)
			c.want("(integer) -2", read, expressKey)
		})
	}
}
