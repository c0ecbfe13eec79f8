package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestCompaction_CountsEntriesFromBeforeRestart(t *testing.T) {
	simulate(t, 1, func(c *Config) { c.SnapshotBytes, c.TrailingBytes = 30_000, 10_000 }, func(s *sim) {
		only := s.leader()
		for range 10 {
			for range 20 {
				s.mustSet(only, "key", strings.Repeat("x", 1000))
			}
			time.Sleep(2 * time.Second)
			s.kill(only.id)
			s.start(only.id)
			s.leader()
		}
		if kept := must.Get(only.stores.LastIndex())(t) - must.Get(only.stores.FirstIndex())(t); kept > 70 {
			t.Errorf("the log has %d entries", kept)
		}
	})
}
