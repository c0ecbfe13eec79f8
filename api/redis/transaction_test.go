package redis_test

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

// An array tells a client that the transaction was executed. EXECABORT and null tell it that it wasn't.
func TestExec_FailsAsAWhole(t *testing.T) {
	for want, err := range map[string]error{
		"LOADING": session.ErrNoLeader, "OOM": session.ErrDiskLow, "ERR the write was sent": session.ErrOutcomeUnknown,
	} {
		inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
			c := p.dial(t)
			for commands, failing := range map[string]string{
				"GET a, SET a 1": "ChangeValues", "DEL a, SET b 1": "ChangeValues", "PING, INCR a": "ChangeValues",
				"GET a, GET b": "ReadValues",
			} {
				s.store.Fail = func(method string) error { return map[string]error{failing: err}[method] }
				c.wantPipeline("MULTI, "+commands+", EXEC, PING", "OK, QUEUED, QUEUED, (error) "+want+", PONG")
			}
		})
	}
}

func TestMulti_RepliesKeepTheirOrder(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
		p.dial(t).wantPipeline("MULTI, LPUSH a 1, SET b 1, EXEC", "OK, (error) ERR unknown, QUEUED, (error) EXECABORT")
	})
}

// A missing key has no revision, so its creation and deletion leave nothing to compare.
func TestWatch_NoticesAValueThatCameAndWent(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
		c, other := p.dial(t), p.dial(t)
		for _, look := range []string{"GET k", "MGET a k", "SETNX k 2", "INCR k", "GETDEL k", "DEL k"} {
			c.want("OK", "WATCH", "k")
			other.want("OK", "SET", "k", "1")
			c.do(strings.Fields(look)...)
			other.do("DEL", "k")
			c.wantPipeline("WATCH k, MULTI, "+look+", EXEC", "OK, OK, QUEUED, (nil)")
		}
		c.wantPipeline("WATCH k, GET k, SET a 1, DEL k, GET a", `OK, (nil), OK, (integer) 0, "1"`)
		c.wantPipeline("MULTI, SET k 2, EXEC", "OK, QUEUED, [OK]")
	})
}

func TestWatch_AbortsInAnotherDatabase(t *testing.T) {
	for between, want := range map[string]string{
		"SELECT 1":                    "(error) EXECABORT, (nil)",
		"AUTH n1 " + password:         "(error) EXECABORT, (nil)",
		"SELECT 1, WATCH k, SELECT 0": "(error) EXECABORT, (nil)",
		"SELECT 0":                    `[OK], "1"`,
		"SELECT 1, UNWATCH":           `[OK], "1"`,
		"SELECT 1, SET k v, SELECT 0": `[OK], "1"`,
	} {
		inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
			c, oks := p.dial(t), strings.Repeat("OK, ", 3+strings.Count(between, ","))
			c.wantPipeline("WATCH k, "+between+", MULTI, SET a 1, EXEC, GET a", oks+"QUEUED, "+want)
			c.wantPipeline("MULTI, SET a 2, EXEC", "OK, QUEUED, [OK]")
		})
	}
}
