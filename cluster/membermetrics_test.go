package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// series returns the values of a node's own metrics. Each key is the name of a metric,
// with the values of its labels in braces.
func series(t *testing.T, n *Node) map[string]float64 {
	t.Helper()
	registry := prometheus.NewRegistry()
	for _, c := range n.metrics.all {
		must.Do(t, registry.Register(c))
	}
	families := must.Get(registry.Gather())(t)
	all := make(map[string]float64)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += "{" + l.GetValue() + "}"
			}
			all[name] = valueOf(m)
		}
	}
	return all
}

// valueOf returns the count of a histogram, or the value of any other metric.
func valueOf(m *dto.Metric) float64 {
	if h := m.GetHistogram(); h != nil {
		return float64(h.GetSampleCount())
	}
	return m.GetGauge().GetValue() + m.GetCounter().GetValue()
}

func TestMetrics_SameLeaderIsNoChange(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		const changes = "holdfast_cluster_leader_changes_total"
		other := s.others(s.leader().id)[0]
		s.mustSet(other, "k", "v")
		before := series(s.t, other.node)[changes]
		s.isolate(other.id)
		s.eventually(10*time.Second, "it has lost the leader", func() bool { return series(s.t, other.node)["holdfast_cluster_leader_known"] == 0 })
		s.net.HealAll()
		s.mustSet(other, "k", "w")
		if after := series(s.t, other.node)[changes]; after != before {
			s.t.Errorf("%v leader changes, want %v", after, before)
		}
	})
}

func TestMetrics_ShowMembersAndWritePause(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		other := s.others(leader.id)[0]
		s.eventually(10*time.Second, "both have a leader, as who never had one measures no pause", func() bool {
			return leader.node.freshness.lastProof.Load() != nil && other.node.freshness.lastProof.Load() != nil
		})
		s.mustSet(other, "k", "v")
		s.eventually(10*time.Second, "all are heard of", func() bool {
			return series(s.t, leader.node)["holdfast_cluster_failure_tolerance"] == 1
		})
		before := series(s.t, other.node)
		for name, want := range map[string]float64{
			"holdfast_cluster_members": 3, "holdfast_cluster_voters": 3, "holdfast_cluster_leading": 0,
			"holdfast_cluster_leader_known": 1, "holdfast_cluster_member": 1, "holdfast_cluster_commit_duration_seconds": 1,
			"holdfast_cluster_write_pause_seconds_total": 0, "holdfast_cluster_failed_proposals_total{no_leader}": 0,
		} {
			if got, ok := before[name]; !ok || got != want {
				s.t.Errorf("%s is %v (there: %v), want %v", name, got, ok, want)
			}
		}
		if _, shown := before["holdfast_cluster_failure_tolerance"]; shown {
			s.t.Error("a follower shows the leader's view")
		}

		// Wait until the node has applied the entry. Otherwise it might still wait for the entry
		// when the leader is lost, and would not notice that there is no leader.
		s.mustRead(other, "k", "v", 0, true)
		s.isolate(leader.id)
		lost := time.Now()
		next := s.leader(leader.id)
		s.mustSet(other, "k", "w")
		took := time.Since(lost).Seconds()
		after := series(s.t, other.node)
		// The node is idle, so its pause only begins with its next question to the leader. The test notices the end a little late.
		least := took - freshnessInterval.Seconds() - 0.05
		if got := after["holdfast_cluster_write_pause_seconds_total"]; got == 0 || got < least || got > took+0.2 {
			s.t.Errorf("a pause of %.3f s was measured as %.3f s", took, got)
		}
		if after["holdfast_cluster_leader_changes_total"] <= before["holdfast_cluster_leader_changes_total"] {
			s.t.Error("the new leader was not counted")
		}
		s.eventually(10*time.Second, "the old leader is down", func() bool {
			seen := series(s.t, next.node)
			return seen["holdfast_cluster_member_up{"+leader.id+"}"] == 0 && seen["holdfast_cluster_member_up{"+next.id+"}"] == 1 &&
				seen["holdfast_cluster_failure_tolerance"] == 0 && seen["holdfast_cluster_healthy_voters"] == 2
		})
		// The isolated leader also measures for how long it could not write. It notices
		// this only after a second in which no majority has confirmed that it leads.
		s.eventually(2*time.Second, "the leader that was cut off says for how long it could not write", func() bool {
			return series(s.t, leader.node)["holdfast_cluster_write_pause_seconds_total"] >= took/2
		})
		s.net.HealAll()
		s.eventually(20*time.Second, "all are up again", func() bool {
			return series(s.t, s.leader().node)["holdfast_cluster_failure_tolerance"] == 1
		})
	})
}

func TestStateHash_MismatchIsCountedOnce(t *testing.T) {
	var f followers
	f.reset()
	var ours hashes
	ours.record(5, 50)
	ours.record(6, 60)
	for _, hash := range []uint64{51, 51, 51} {
		f.update("a", askBody{applied: 5, hashIndex: 5, hash: hash}, 5, &ours, time.Hour)
	}
	f.update("b", askBody{applied: 6, hashIndex: 6, hash: 60}, 6, &ours, time.Hour)
	if got := f.mismatches.Load(); got != 1 {
		t.Errorf("%d mismatches", got)
	}
	if got := f.comparisons.Load(); got != 4 {
		t.Errorf("%d comparisons", got)
	}
}

func TestMetrics_CountNoSlowVoter(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		w.converge()
		leader := w.leader()
		slowDisk(700*time.Millisecond)(w, w.others(leader.id)[0].id)
		done := make(chan *crowd)
		go func() { done <- w.browse(leader, 10, 100, 30*time.Second) }()
		time.Sleep(10 * time.Second)
		differed := 0
		for range 50 {
			time.Sleep(370 * time.Millisecond)
			status := must.Get(leader.node.Status(w.t.Context()))(w.t)
			if series(w.t, leader.node)["holdfast_cluster_failure_tolerance"] > float64(status.FailureTolerance) {
				differed++
			}
		}
		<-done
		if differed > 0 {
			w.t.Errorf("the metric tolerated more than the status in %d of 50 samples", differed)
		}
	})
}

// The voter gets no entries, but still calls the leader to learn whether it was removed.
func TestMetrics_VoterThatTheLeaderCannotDialIsNotHealthy(t *testing.T) {
	var blocked atomic.Value
	var delay atomic.Int64
	simulate(t, 3, func(c *Config) { c.Network = firewall{c.Network, c.NodeID, &blocked, &delay} }, func(s *sim) {
		s.converge()
		leader := s.leader()
		id := s.others(leader.id)[0].id
		s.kill(id)
		blocked.Store([2]string{leader.id, id})
		s.start(id)
		s.mustSet(leader, "k", "v")
		time.Sleep(30500 * time.Millisecond)
		s.expectTolerance(leader, 0)
	})
}
