package redis_test

import (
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
