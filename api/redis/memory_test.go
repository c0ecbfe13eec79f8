package redis_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

const loading = "(error) LOADING Redis is loading the dataset in memory"

// send sends a command, and returns when the server has done all that it can do immediately.
func (c *connection) send(args ...string) {
	c.Send(args...)
	must.Do(c.t, c.Flush())
	synctest.Wait()
}

// sendLater sends commands from another goroutine, because the server may leave them in the socket.
func (c *connection) sendLater(commands ...[]string) {
	var all []byte
	for _, command := range commands {
		w := resp.Writer{Bytes: all}
		w.Array(len(command))
		for _, arg := range command {
			w.String(arg)
		}
		all = w.Bytes
	}
	go func() { _, _ = c.Conn.Write(all) }()
	synctest.Wait()
}

// withSlotsTaken runs a test in fake time, after taking all slots of the budget for one kind and some sizes.
func withSlotsTaken(t *testing.T, kind budget.Kind, sizes []int, test func(t *testing.T, s *served, p *pipes, release func())) {
	var shares []*budget.Share
	inFakeTime(t, func(cfg *redis.Config) {
		cfg.Budget = budget.New()
		for _, size := range sizes {
			for share := (&budget.Share{Budget: cfg.Budget, Kind: kind}); share.Fits(size); share = new(budget.Share{Budget: cfg.Budget, Kind: kind}) {
				shares = append(shares, share)
			}
		}
	}, func(t *testing.T, s *served, p *pipes) {
		test(t, s, p, func() {
			for _, share := range shares {
				share.Release()
			}
		})
	})
}

func TestMemory_CommandsWaitOnlyForTheirLike(t *testing.T) {
	large, keys := strings.Repeat("x", 100_000), slices.Repeat([]string{"k"}, 1000)
	const key = "a-key-that-is-as-long-as-a-session's-0"
	for name, c := range map[string]struct {
		full     budget.Kind
		commands [][]string
		want     string // the last reply, if the command gets its slot
		waits    bool
	}{
		"large SET":             {budget.Saves, [][]string{{"SET", "k", large}}, "OK", true},
		"large SET in MULTI":    {budget.Saves, [][]string{{"MULTI"}, {"SET", "k", large}, {"DEL", key}, {"EXEC"}}, "[OK (integer) 1]", true},
		"small SET":             {budget.Saves, [][]string{{"SET", "k", large[:16_000]}}, "OK", false},
		"DEL of many keys":      {budget.Saves, [][]string{with("DEL", keys)}, "(integer) 0", false},
		"large GET and saves":   {budget.Saves, [][]string{{"GET", key}}, `"`, false},
		"oversized SET":         {budget.Saves, [][]string{{"SET", "k", strings.Repeat(large, 50)}}, "(error) ERR the value", false},
		"many keys":             {budget.Others, [][]string{with("EXISTS", keys)}, "(integer) 0", true},
		"long transaction":      {budget.Saves, slices.Concat(times(1, "MULTI"), times(300, "INCR", "n"), times(1, "EXEC")), "[(integer) 1 ", true},
		"long pipeline":         {budget.Saves, times(1000, "INCR", "n"), "(integer) 1000", false},
		"deletes in MULTI":      {budget.Saves, slices.Concat(times(1, "MULTI"), times(300, "DEL", "k"), times(1, "EXEC")), "[(integer) 0 ", false},
		"large GET":             {budget.Results, [][]string{{"GET", key}}, `"`, true},
		"KEYS":                  {budget.Results, [][]string{{"KEYS", "*"}}, `["` + key, true},
		"DEL of a large value":  {budget.Results, [][]string{{"DEL", key}}, "(integer) 1", false},
		"SET of a large string": {budget.Results, [][]string{{"SET", key, large, "XX"}}, "OK", false},
	} {
		for _, freed := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/freed=", freed), func(t *testing.T) {
				sizes := []int{256 << 10, 1 << 20, 4 << 20}
				if c.full != budget.Results {
					sizes = append(sizes, 64<<10)
				}
				withSlotsTaken(t, c.full, sizes, func(t *testing.T, s *served, p *pipes, release func()) {
					s.fill(t, 1, len(large))
					if freed {
						time.AfterFunc(7*time.Second, release)
					}
					client, began, reply := p.dial(t), time.Now(), ""
					client.sendLater(c.commands...)
					for range c.commands {
						reply = client.next()
					}
					want, took := c.want, time.Duration(0)
					if c.waits {
						took = 7 * time.Second
					}
					if c.waits && !freed {
						want, took = loading, 16*time.Second
					}
					if !strings.HasPrefix(reply, want) || time.Since(began).Round(time.Second) != took {
						t.Errorf("got %.100s after %v", reply, time.Since(began))
					}
					if want == loading {
						client.want("(integer) 1", "EXISTS", key, "k", "n")
					}
				})
			})
		}
	}
}

func TestMemory_WaitingCommandsHoldLittle(t *testing.T) {
	large := strings.Repeat("x", 500_000)
	for name, request := range map[string]string{
		"SET":               "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500001\r\n" + large,
		"open transaction":  "MULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000\r\n" + large + "\r\n",
		"MGET of many keys": "*60001\r\n$4\r\nMGET\r\n" + strings.Repeat("$1\r\nk\r\n", 59_999),
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
				raw, before := []byte(request), heap()
				for range 100 {
					c := p.dial(t)
					go func() { _, _ = c.Conn.Write(raw) }()
					go func() { _, _ = io.Copy(io.Discard, c.Conn) }()
				}
				if synctest.Wait(); heap()-before > 16<<20 {
					t.Errorf("100 connections hold %d MiB", (heap()-before)>>20)
				}
			})
		})
	}
}

func TestMemory_SlowClientsLoseTheirSlotsOnlyToOthers(t *testing.T) {
	large := strings.Repeat("x", 500_000)
	const key = "a-key-that-is-as-long-as-a-session's-0"
	for name, c := range map[string]struct {
		stalled string
		command []string
	}{
		"doesn't read":   {"GET " + strconv.Quote(key) + "\r\n", []string{"GET", key}},
		"doesn't send":   {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000\r\n", []string{"SET", "k", large}},
		"stays in MULTI": {"MULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000\r\n" + large + "\r\n", []string{"SET", "k", large}},
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
				s.fill(t, 1, len(large))
				for range map[string]int{"GET": 16, "SET": 8}[c.command[0]] + 33 { // the slots and the overflow pool
					slow := p.dial(t)
					if name != "doesn't read" {
						go func() { _, _ = io.Copy(io.Discard, slow.Conn) }()
					}
					go func() { _, _ = io.WriteString(slow.Conn, c.stalled) }()
				}
				time.Sleep(5*time.Second + time.Millisecond) // nobody needs their slots yet
				began := time.Now()
				if got := p.dial(t).do(c.command...); strings.Contains(got, "error") || time.Since(began) != 99*time.Millisecond {
					t.Errorf("got %.100s after %v", got, time.Since(began))
				}
			})
		})
	}
}

func TestMemory_SlowLinkLosesNoCommand(t *testing.T) {
	large := strings.Repeat("x", 500_000)
	set := "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000\r\n" + large + "\r\n"
	for name, c := range map[string]struct{ command, reply string }{
		"saves": {set, "+OK\r\n"},
		"reads": {"GET k\r\n", "$500000\r\n" + large + "\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
				p.dial(t).do("SET", "k", large)
				var clients sync.WaitGroup
				for range 60 { // more than the slots and the overflow pool hold
					client := p.dial(t)
					clients.Go(func() {
						go func() { _, _ = io.Copy(client.Conn, slowReader{strings.NewReader(c.command)}) }()
						got := make([]byte, len(c.reply))
						if _, err := io.ReadFull(slowReader{client.Conn}, got); string(got) != c.reply {
							t.Errorf("got %.20q and %v", got, err)
						}
					})
				}
				clients.Wait()
			})
		})
	}
}

// slowReader delivers 100 KB per second.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), 4000)])
	time.Sleep(time.Duration(n) * 10 * time.Microsecond)
	return n, err
}

func TestMemory_PipelineGivesItsSlotBack(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
		const head, key = "*70000\r\n$6\r\nEXISTS\r\n", "$1\r\nk\r\n"
		first, second := p.dial(t), p.dial(t)
		must.Get(first.Write([]byte(head + strings.Repeat(key, 69_998))))(t)
		second.sendLater(with("EXISTS", slices.Repeat([]string{"k"}, 70_000)))
		began := time.Now()
		must.Get(first.Write([]byte(key + head)))(t)
		if got := first.next() + second.next(); got != "(integer) 0(integer) 0" || time.Since(began) > 0 {
			t.Errorf("got %s after %v", got, time.Since(began))
		}
		must.Get(first.Write([]byte(strings.Repeat(key, 69_999))))(t)
		if got := first.next(); got != "(integer) 0" {
			t.Errorf("the second command got %s", got)
		}
	})
}

// queuedStore rejects growing changes until a certain time, as a node does whose queue is full.
type queuedStore struct {
	redis.Store
	until time.Time
}

func (s *queuedStore) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	if !session.ValuesGrow(c.Ops) || !time.Now().Before(s.until) {
		return s.Store.ChangeValues(ctx, c)
	}
	time.Sleep(session.MaxQueueTime)
	return nil, session.ErrQueueTooLong
}

func TestQueue_WritesLineUpAgain(t *testing.T) {
	for name, c := range map[string]struct {
		overload, took time.Duration
		stale          bool
		want           string
	}{
		"longer than the timeout": {10 * time.Second, 10 * time.Second, false, "OK"},
		"too long":                {time.Hour, 16 * time.Second, false, loading},
		"outage":                  {time.Hour, 6 * time.Second, true, loading},
	} {
		t.Run(name, func(t *testing.T) {
			var began time.Time
			inFakeTime(t, func(cfg *redis.Config) {
				began = time.Now()
				cfg.Store = &queuedStore{cfg.Store, began.Add(c.overload)}
				cfg.Stale = func() bool { return c.stale && time.Since(began) > 5*time.Second }
			}, func(t *testing.T, _ *served, p *pipes) {
				if got := p.dial(t).do("SET", "k", "v"); got != c.want || time.Since(began).Round(time.Second) != c.took {
					t.Errorf("got %s after %v", got, time.Since(began))
				}
			})
		})
	}
}

func TestQueue_PipelinedDeletionDoesNotShareTheWait(t *testing.T) {
	var store queuedStore
	inFakeTime(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }, func(t *testing.T, _ *served, p *pipes) {
		c := p.dial(t)
		c.want("OK", "SET", "k", "v")
		store.until = time.Now().Add(time.Hour)
		for range 5 {
			p.dial(t).send("SET", "big", strings.Repeat("x", 500_000))
		}
		c.Send("SET", "other", "v")
		c.send("DEL", "k")
		if set, del := c.next(), c.next(); set != loading || del != "(integer) 1" {
			t.Errorf("SET got %s, and DEL got %s", set, del)
		}
		time.Sleep(time.Minute)
	})
}

func TestQueue_AbandonedChangeIsDropped(t *testing.T) {
	var store queuedStore
	inFakeTime(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }, func(t *testing.T, _ *served, p *pipes) {
		store.until = time.Now().Add(3 * time.Second)
		gone, staying := p.dial(t), p.dial(t)
		gone.send("SET", "gone", "v")
		gone.Close()
		staying.send("SET", "kept", "v")
		staying.send("EXISTS", "gone", "kept") // arrives while the SET waits
		if set, found := staying.next(), staying.next(); set != "OK" || found != "(integer) 1" {
			t.Errorf("SET got %s, and EXISTS got %s", set, found)
		}
		time.Sleep(time.Second)
		staying.want("PONG", "PING")
	})
}

func TestQueue_AbandonedUploadIsDropped(t *testing.T) {
	withSlotsTaken(t, budget.Saves, []int{100_000}, func(t *testing.T, _ *served, p *pipes, release func()) {
		time.AfterFunc(3*time.Second, release)
		gone := p.dial(t)
		gone.Send("SET", "gone", strings.Repeat("x", 100_000))
		must.Do(t, gone.Flush())
		gone.Close()
		time.Sleep(time.Second)
		p.dial(t).want("(integer) 0", "EXISTS", "gone")
	})
}

func TestMemory_FlaskLogoutDoesNotWait(t *testing.T) {
	withSlotsTaken(t, budget.Results, []int{256 << 10}, func(t *testing.T, _ *served, p *pipes, _ func()) {
		c, value := p.dial(t), flaskValue+strings.Repeat("x", 100_000)
		c.want("OK", "SET", flaskKey, value, "EX", "3600")
		began := time.Now()
		if c.want("(integer) 1", "DEL", flaskKey); time.Since(began) > 0 {
			t.Errorf("the logout took %v", time.Since(began))
		}
		c.want("OK", "SET", flaskKey, value, "EX", "3600") // a late save
		c.want("(integer) 0", "EXISTS", flaskKey)
	})
}

func TestMemory_SmallPipelinedReadsDoNotWait(t *testing.T) {
	withSlotsTaken(t, budget.Results, []int{256 << 10}, func(t *testing.T, _ *served, p *pipes, _ func()) {
		c := p.dial(t)
		var gets [][]string
		for i := range 40 {
			c.want("OK", "SET", fmt.Sprint(i), strings.Repeat("x", 4000))
			gets = append(gets, []string{"GET", fmt.Sprint(i)})
		}
		began := time.Now()
		c.sendLater(gets...)
		var last string
		for range gets {
			last = c.next()
		}
		if len(last) < 4000 || time.Since(began) > 0 {
			t.Errorf("got %.30s after %v", last, time.Since(began))
		}
	})
}

func TestMemory_DeletesDoNotWaitForPipelinedSaves(t *testing.T) {
	var store queuedStore
	inFakeTime(t, func(cfg *redis.Config) { store.Store, cfg.Store = cfg.Store, &store }, func(t *testing.T, _ *served, p *pipes) {
		c := p.dial(t)
		c.want("OK", "SET", "k", "v")
		store.until = time.Now().Add(10 * time.Second)
		for range 128 {
			other := p.dial(t)
			go func() { _, _ = io.Copy(io.Discard, other.Conn) }()
			other.sendLater(slices.Concat(times(20, "PING"), times(50, "SET", "other", "v"))...)
		}
		began := time.Now()
		c.sendLater(with("DEL", slices.Repeat([]string{"k"}, 300)))
		if got := c.next(); got != "(integer) 1" || time.Since(began) > 0 {
			t.Errorf("the deletes took %v", time.Since(began))
		}
		time.Sleep(time.Minute)
	})
}
