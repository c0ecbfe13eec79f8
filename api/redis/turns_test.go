package redis_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

const loading = "(error) LOADING Redis is loading the dataset in memory"

// overload makes each change take a second, and sends a SET of almost 512 KiB on each of n connections. Four of them fill a turn.
func overload(t *testing.T, s *served, p *pipes, n int, fault error) (waiting []*connection) {
	s.store.Fail = func(method string) error {
		if method != "ChangeValues" {
			return nil
		}
		if fault == nil {
			time.Sleep(time.Second)
		}
		return fault
	}
	value := strings.Repeat("x", 512<<10-len("big")-10)
	for range n {
		c := p.dial(t)
		c.send("SET", "big", value)
		waiting = append(waiting, c)
	}
	return waiting
}

// send sends a command, and returns when the server has done all that it can do immediately.
func (c *connection) send(args ...string) {
	c.Send(args...)
	must.Do(c.t, c.Flush())
	synctest.Wait()
}

func TestTurns_OnlyGrowingChangesWait(t *testing.T) {
	const increment = "ebd3cc05b1e73798b9e59a5db2d6c5dc10c862cc"
	for name, c := range map[string]struct {
		commands [][]string
		reply    string // to the first command that writes
		took     time.Duration
	}{
		"SET":            {[][]string{{"SET", "k", "w"}}, "OK", 8 * time.Second},
		"script":         {[][]string{{"EVALSHA", increment, "1", "n", "100"}}, "(integer) 1", 8 * time.Second},
		"GETSET":         {[][]string{{"GETSET", "k", "w"}}, `"v"`, 8 * time.Second},
		"MULTI":          {[][]string{{"MULTI"}, {"SET", "k", "w"}, {"EXEC"}}, "[OK]", 8 * time.Second},
		"DEL":            {[][]string{{"DEL", "k"}}, "(integer) 1", time.Second},
		"GETDEL":         {[][]string{{"GETDEL", "k"}}, `"v"`, time.Second},
		"MULTI with DEL": {[][]string{{"MULTI"}, {"DEL", "k"}, {"EXEC"}}, "[(integer) 1]", time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
				client := p.dial(t)
				client.want("OK", "SET", "k", "v")
				others, began, reply := overload(t, s, p, 28, nil), time.Now(), ""
				for _, command := range c.commands {
					reply = client.do(command...)
				}
				if took := time.Since(began).Round(time.Second); reply != c.reply || took != c.took {
					t.Errorf("got %s after %v", reply, took)
				}
				for _, other := range others {
					if reply := other.next(); reply != "OK" {
						t.Errorf("a waiting SET got %s", reply)
					}
				}
			})
		})
	}
}

func TestTurns_LimitSparesPipelinedDeletion(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		c := p.dial(t)
		c.want("OK", "SET", "k", "v")
		overload(t, s, p, 128, nil)
		c.Send("SET", "other", strings.Repeat("x", 8<<10))
		c.send("DEL", "k")
		if set, del := c.next(), c.next(); set != loading || del != "(integer) 1" {
			t.Errorf("SET got %s, and DEL got %s", set, del)
		}
		time.Sleep(time.Minute)
	})
}

func TestTurns_OutageTakesOneTimeout(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		began := time.Now()
		for _, c := range overload(t, s, p, 20, session.ErrNoLeader) {
			if reply := c.next(); reply != loading || time.Since(began) > 6*time.Second {
				t.Errorf("got %s after %v", reply, time.Since(began))
			}
		}
	})
}

func TestTurns_AbandonedChangeIsDropped(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		overload(t, s, p, 12, nil)
		gone, patient := p.dial(t), p.dial(t)
		gone.send("SET", "gone", "v")
		gone.Close()
		patient.send("SET", "kept", "v")
		patient.send("EXISTS", "gone", "kept") // arrives while the SET waits
		if set, found := patient.next(), patient.next(); set != "OK" || found != "(integer) 1" {
			t.Errorf("SET got %s, and EXISTS got %s", set, found)
		}
		time.Sleep(time.Second)
		patient.want("PONG", "PING")
	})
}
