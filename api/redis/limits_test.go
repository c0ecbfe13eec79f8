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
	"github.com/holdfastdb/holdfast/api/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// countingStore counts the values that are read from it.
type countingStore struct {
	redis.Store
	read atomic.Int64
}

func (s *countingStore) ReadValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	s.read.Add(int64(len(r.Keys)))
	return s.Store.ReadValues(ctx, r)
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

func TestRead_LimitsOnlyScripts(t *testing.T) {
	s := serve(t, nil)
	c, value := s.dial(t), make([]byte, session.MaxValueBytes)
	exists := []string{"EXISTS"}
	for i := range session.MaxValueReadBytes/len(value) + 1 {
		exists = append(exists, strconv.Itoa(i))
		op := session.ValueOp{Kind: session.SetValue, Key: strconv.Itoa(i), Data: value}
		must.Get(s.store.ChangeValues(t.Context(), session.ChangeValues{Namespace: "n0", Ops: []session.ValueOp{op}}))(t)
	}
	c.want("(integer) 129", exists...)
	c.exec(exists, []string{"INCR", "n"})
	if got := c.next(); !strings.Contains(got, "129") {
		t.Errorf("a transaction got %s", got)
	}
	release := slices.Concat([]string{"EVALSHA", "9470c810040e272ee6c579d8d4331aaf6332a7b1", "129"}, exists[1:], []string{"owner"})
	c.want("(error) ERR "+session.ErrReadTooLarge.Detail, release...)
	for _, key := range exists[1:] {
		c.Send("STRLEN", key)
	}
	must.Do(t, c.Flush())
	for range exists[1:] {
		if got := c.next(); got != "(integer) 524288" {
			t.Fatalf("got %s", got)
		}
	}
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
