package redis_test

import (
	"context"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// heap returns the bytes that are in use.
func heap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// countingStore counts the values that are read from it, and their bytes.
type countingStore struct {
	redis.Store
	read, bytes atomic.Int64
	requests    atomic.Int64 // reads that succeeded
}

func (s *countingStore) ReadValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	s.read.Add(int64(len(r.Keys)))
	found, err := s.Store.ReadValues(ctx, r)
	if err == nil {
		s.requests.Add(1)
		for i := range found.Values {
			s.bytes.Add(int64(found.Values[i].ReadSize()))
		}
	}
	return found, err
}

// exec sends commands as a transaction, and leaves the reply to EXEC unread.
func (c *connection) exec(commands ...[]string) {
	c.want("OK", "MULTI")
	for _, command := range commands {
		c.want("QUEUED", command...)
	}
	c.Send("EXEC")
	must.Do(c.t, c.Flush())
}

func times(n int, command ...string) [][]string { return slices.Repeat([][]string{command}, n) }

func TestTransaction_ReadsEachValueOnce(t *testing.T) {
	keys := slices.Repeat([]string{"string"}, 100)
	for name, commands := range map[string][][]string{
		"set":                    times(100, "SISMEMBER", "set", "a"),
		"hash":                   times(100, "HGETALL", "hash"),
		"MGET":                   times(5, append([]string{"MGET"}, keys...)...),
		"script":                 times(5, slices.Concat([]string{"EVALSHA", "9470c810040e272ee6c579d8d4331aaf6332a7b1", "100"}, keys, []string{"other"})...),
		"reads and writes":       append(times(100, "SMEMBERS", "set"), []string{"SADD", "set", "b"}),
		"writes without changes": times(100, "SADD", "set", "a"),
	} {
		t.Run(name, func(t *testing.T) {
			var store countingStore
			c := serve(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }).dial(t)
			c.do("SADD", "set", "a")
			c.do("HSET", "hash", "a", "1")
			c.do("SET", "string", "a")
			store.read.Store(0)
			c.exec(commands...)
			// A write first looks twice whether it changes anything.
			if reply := c.next(); strings.Contains(reply, "error") || store.read.Load() > 3 {
				t.Errorf("read %d values for %.100s", store.read.Load(), reply)
			}
		})
	}
}

func TestTransaction_DoesNotKeepItsReplies(t *testing.T) {
	const size, reads = 500_000, 200
	c := serve(t, nil).dial(t)
	c.do("HSET", "hash", "f", strings.Repeat("x", size))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c.exec([]string{"INCR", "n"}, append([]string{"HMGET", "hash"}, slices.Repeat([]string{"f"}, reads)...))
	buffer := make([]byte, 1<<16)
	for received := 0; received < size*reads; {
		n := must.Get(c.Conn.Read(buffer))(t)
		if received == 0 && buffer[0] != '*' {
			t.Fatalf("got %q", buffer[:n])
		}
		received += n
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 20*size {
		t.Errorf("allocated %d bytes", after.TotalAlloc-before.TotalAlloc)
	}
}

func TestTransaction_CountsEmptyArguments(t *testing.T) {
	c := serve(t, nil).dial(t)
	c.want("OK", "MULTI")
	var reply string
	for range 18 {
		reply = c.do(append([]string{"HMGET", "hash"}, make([]string, 60_000)...)...)
	}
	if !strings.Contains(reply, "the transaction is too large") {
		t.Errorf("got %s", reply)
	}
}

// fill stores n strings of a size, and returns their keys.
func (s *served) fill(t *testing.T, n, size int) (keys []string) {
	for i := range n {
		keys = append(keys, "a-key-that-is-as-long-as-a-session's-"+strconv.Itoa(i))
		op := session.ValueOp{Kind: session.SetValue, Key: keys[i], Data: make([]byte, size)}
		must.Get(s.store.ChangeValues(t.Context(), session.ChangeValues{Namespace: "n0", Ops: []session.ValueOp{op}}))(t)
	}
	return keys
}

func with(name string, keys []string) []string { return append([]string{name}, keys...) }

func TestRead_LoadsOnlyWhatItNeeds(t *testing.T) {
	var store countingStore
	c := serve(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }).dial(t)
	large := strings.Repeat("x", 10_000)
	c.do("SET", "string", large)
	c.do("HSET", "hash", "a", "1", "b", large)
	c.do("SADD", "set", "a", large)
	for _, row := range [][2]string{
		{"EXISTS string hash set, TOUCH string, TYPE set, TTL set, PTTL hash", "(integer) 3, (integer) 1, set, (integer) -1, (integer) -1"},
		{"STRLEN string, HLEN hash, SCARD set", "(integer) 10000, (integer) 2, (integer) 2"},
		{"SISMEMBER set a, SMISMEMBER set b a, SCARD set", "(integer) 1, [(integer) 0 (integer) 1], (integer) 2"},
		{"HGET hash a, HEXISTS hash c, MGET hash set, GET set", `"1", (integer) 0, [(nil) (nil)], (error) WRONGTYPE`},
		{"SADD set a, SREM set b, HSET hash a 1, HDEL hash c, SETNX string v", strings.Repeat("(integer) 0, ", 4) + "(integer) 0"},
		{"WATCH hash, MULTI, EXPIRE set 60, SCARD set, EXEC", "OK, OK, QUEUED, QUEUED, [(integer) 1 (integer) 2]"},
		{"EXPIRE string 60, DEL string, UNLINK hash set", "(integer) 1, (integer) 1, (integer) 2"},
	} {
		store.bytes.Store(0)
		if c.wantPipeline(row[0], row[1]); store.bytes.Load() > 1000 {
			t.Errorf("%s: loaded %d bytes", row[0], store.bytes.Load())
		}
	}
}

func TestRead_LimitsOnlyTransactionsAndScripts(t *testing.T) {
	var store countingStore
	inFakeTime(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }, func(t *testing.T, s *served, p *pipes) {
		c, keys := p.dial(t), s.fill(t, 129, session.MaxValueBytes)
		c.Client = resp.NewClient(c.Conn, 128<<20)
		tooLarge := "(error) ERR the value or the command is too large: " + session.ErrReadTooLarge.Detail
		c.exec(with("MGET", keys), []string{"INCR", "n"})
		if got := c.next(); got != tooLarge {
			t.Errorf("a transaction got %.100s", got)
		}
		c.want(tooLarge, slices.Concat([]string{"EVALSHA", "9470c810040e272ee6c579d8d4331aaf6332a7b1", "129"}, keys, []string{"owner"})...)
		if store.bytes.Load() > 0 {
			t.Errorf("the rejected commands loaded %d bytes", store.bytes.Load())
		}
		c.want("(integer) 129", with("EXISTS", append(keys, "n"))...)
		for n, atomic := range map[int]bool{128: true, 129: false} {
			store.requests.Store(0)
			values := must.Get(c.Do(with("MGET", keys[:n])...))(t).List
			if len(values) != n || len(values[n-1].Text) != session.MaxValueBytes || (store.requests.Load() == 1) != atomic {
				t.Errorf("MGET of %d keys: %d values from %d requests", n, len(values), store.requests.Load())
			}
		}
	})
}

// fewChanges is a store whose values are so large that a change can have only 100 of them.
type fewChanges struct{ redis.Store }

func (s fewChanges) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	if len(c.Ops) > 100 {
		return nil, session.ErrPayloadTooLarge
	}
	return s.Store.ChangeValues(ctx, c)
}

func TestParts_HandleManyKeys(t *testing.T) {
	inFakeTime(t, func(cfg *redis.Config) { cfg.Store = fewChanges{cfg.Store} }, func(t *testing.T, s *served, p *pipes) {
		c, keys := p.dial(t), s.fill(t, 70_000, 1)
		c.want("(error) ERR the key is too long: at most 1024 bytes are allowed", append(with("DEL", keys), strings.Repeat("k", 1025))...)
		c.exec(with("DEL", keys[:200]))
		if got := c.next(); !strings.Contains(got, "16 MiB") {
			t.Errorf("a transaction got %s", got)
		}
		c.want("(integer) 200", with("DEL", keys[:200])...)
		c.want("(integer) 69800", with("EXISTS", keys)...)
		values := must.Get(c.Do(with("MGET", keys)...))(t).List
		if len(values) != len(keys) || values[199].Kind != resp.NullKind || values[200].Text != "\x00" {
			t.Errorf("got %d values", len(values))
		}
		c.want("(integer) 69800", with("UNLINK", keys)...)

		reads := 0
		s.store.Fail = func(string) error {
			if reads++; reads > 1 {
				return session.ErrNoLeader
			}
			return nil
		}
		if reply, err := c.Do(with("MGET", keys[:2000])...); err == nil {
			t.Errorf("an MGET that failed halfway got %.100s", show(reply))
		}
	})
}

func TestParts_DeletePreparesOnePartAtATime(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		c, command := p.dial(t), with("DEL", slices.Repeat([]string{"k"}, 60_000))
		before, during := heap(), int64(0)
		s.store.Fail = func(string) error {
			if during == 0 {
				during = heap()
			}
			return nil
		}
		if c.want("(integer) 0", command...); during-before > 5<<20 {
			t.Errorf("the delete holds %d bytes", during-before)
		}
	})
}

func TestPattern_WorkIsLimited(t *testing.T) {
	const rejected = "the pattern takes too long"
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) { // so that a busy machine causes no timeout
		c := p.dial(t)
		c.do("SADD", "set", strings.Repeat("a", 400_000))
		c.do("SET", strings.Repeat("a", 1000), "value")
		longSet := "*[" + strings.Repeat("b", 100_000) + "]"
		for _, command := range [][]string{{"SSCAN", "set", "0", "MATCH", "*" + strings.Repeat("a", 1000) + "b"}, {"SCAN", "0", "MATCH", longSet}, {"KEYS", longSet}} {
			if got := c.do(command...); !strings.Contains(got, rejected) {
				t.Errorf("%s: got %.100s", command[0], got)
			}
		}
		c.exec(times(200, "SSCAN", "set", "0", "MATCH", "*b")...)
		if replies := must.Get(c.Receive())(t).List; replies[0].Kind == resp.ErrorKind || !strings.Contains(replies[199].Text, rejected) {
			t.Errorf("the first reply is %s, and the last %s", show(replies[0]), show(replies[199]))
		}
	})
}
