package node

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// starting is a node that starts. The times count from its start; never stands for what does not happen.
type starting struct {
	began         time.Time
	leader, ready time.Duration
}

const never = time.Duration(1<<63 - 1)

func (s starting) Leader() (string, bool) { return "n2", time.Since(s.began) >= s.leader }

func (s starting) Ready() error {
	if time.Since(s.began) < s.ready {
		return errors.New("no proof of freshness yet")
	}
	return nil
}

func TestStartup_RejectsClientsWhileCatchingUp(t *testing.T) {
	for _, test := range []struct {
		name                string
		leader, ready, want time.Duration
	}{
		{"it has missed nothing", 0, 0, 0},
		{"it applies what it has missed", time.Second, 14 * time.Second, 14 * time.Second},
		{"it waits for a majority", never, never, leaderWait},
		{"it cannot catch up", 0, never, catchUpWait},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				awaitCaughtUp(t.Context(), starting{began, test.leader, test.ready})
				if took := time.Since(began); took != test.want {
					t.Errorf("it refuses clients for %s, want %s", took, test.want)
				}
			})
		})
	}
}
