package cluster

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// install restarts nodes with a release that knows this feature level.
func (s *sim) install(known uint16, ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		s.kill(id)
		s.nodes[id].disk.known = known
		s.start(id)
		s.eventually(time.Minute, id+" is ready", func() bool { return s.nodes[id].node.Ready() == nil })
	}
}

// age makes nodes seem to have run for longer, because simulating a day of a cluster's heartbeats is slow.
func (s *sim) age(by time.Duration, ids ...string) {
	for _, id := range ids {
		n := s.nodes[id].node
		n.began.Store(new(n.began.Load().Add(-by)))
	}
	s.leader().node.membership.windowCheck = time.Time{}
}

// wantLevel checks which level the leader allows once it has heard from the members.
func (s *sim) wantLevel(when string, want uint16) {
	s.t.Helper()
	time.Sleep(5 * time.Second)
	if got := s.leader().node.MemberLevel(); got != want {
		s.t.Errorf("%s: the leader allows level %d, want %d", when, got, want)
	}
}

// wantRollback checks for how much longer a node's status promises a rollback.
func (s *sim) wantRollback(when string, want time.Duration) {
	s.t.Helper()
	status := must.Get(s.nodes["n1"].node.Status(s.t.Context()))(s.t)
	var left time.Duration
	if status.RollbackUntil != "" {
		left = time.Until(must.Get(time.Parse(time.RFC3339, status.RollbackUntil))(s.t))
	}
	if left.Round(time.Hour) != want || (status.NextLevel != 0) != (want != 0) {
		s.t.Errorf("%s: level %d waits for %v, want %v", when, status.NextLevel, left, want)
	}
}

func TestRollbackWindow_EndsAfterADayOfEveryMember(t *testing.T) {
	simulateAt(t, 1, 3, func(s *sim) {
		s.install(2, "n1", "n2")
		s.age(48*time.Hour, "n1", "n2")
		s.wantLevel("with one member of the old release", 1)
		s.wantRollback("with one member of the old release", 0)

		s.install(2, "n3")
		s.wantLevel("after the last member's upgrade", 1)
		s.wantRollback("after the last member's upgrade", 24*time.Hour)

		s.age(23*time.Hour, "n3")
		s.wantLevel("after 23 hours", 1)
		s.wantRollback("after 23 hours", time.Hour)

		s.install(2, "n2")
		s.age(time.Hour, "n3")
		s.wantLevel("after another member's restart", 1)
		s.wantRollback("after another member's restart", 24*time.Hour)

		s.age(24*time.Hour, "n2")
		s.wantLevel("after a day", 2)
		s.kill(s.leader().id)
		s.wantLevel("with a member that is down", 0)
	})
}

func TestRollbackWindow_FollowsTheNodesClock(t *testing.T) {
	slow := func(c *Config) { c.RaftMultiplier, c.MaxStaleness = 20, time.Minute }
	bubble(t, 1, slow, func(s *sim) {
		s.nodes["n1"].disk.reached = 1
		s.install(1, "n1")
		s.install(2, "n1")
		time.Sleep(23*time.Hour + 55*time.Minute)
		s.wantLevel("just before the day ends", 1)
		time.Sleep(6 * time.Minute)
		s.wantLevel("after the day", 2)
	})
}

func TestRollbackWindow_BeginsWhenTheLastOldMemberIsRemoved(t *testing.T) {
	simulateAt(t, 1, 4, func(s *sim) {
		s.install(2, "n1", "n2", "n3")
		s.age(48*time.Hour, s.ids...)
		s.kill("n4")
		s.mustChange(s.leader(), Change{Verb: VerbRemove, ID: "n4", Force: true})
		s.wantLevel("after the removal", 1)
		s.wantRollback("after the removal", 24*time.Hour)
	})
}

func TestRollbackWindow_NewClusterHasNone(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		for _, one := range s.nodes {
			one.disk.reached, one.disk.known = 1, 2
		}
		s.startAll()
		s.wantLevel("in a new cluster", 2)
		s.wantRollback("in a new cluster", 0)
	})
}

func TestRollbackWindow_EndsWhenTheNextUpgradeBegins(t *testing.T) {
	simulateAt(t, 1, 3, func(s *sim) {
		s.install(2, s.ids...)
		s.install(3, "n3")
		s.wantLevel("with one member of the next release", 2)
	})
}

func TestRollbackWindow_SurvivesARecovery(t *testing.T) {
	simulateAt(t, 1, 3, func(s *sim) {
		s.install(2, "n1")
		must.Get(s.survivor("n1").Recover())(t)
		s.start("n1")
		s.wantLevel("after the recovery", 1)
		s.wantRollback("after the recovery", 24*time.Hour)
	})
}
