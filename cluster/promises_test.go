package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestPropose_AcknowledgedWritesSurviveLeaderLoss(t *testing.T) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			simulate(t, size, nil, func(s *sim) {
				acked := make(map[string]string)
				for round := range 6 {
					leader := s.leader()
					for i := range 5 {
						key, value := fmt.Sprintf("k%d-%d", round, i), fmt.Sprint(i)
						through := s.others(leader.id)[i%(size-1)]
						s.mustSet(through, key, value)
						acked[key] = value
					}
					s.kill(leader.id)
					for _, one := range s.others(leader.id) {
						key := fmt.Sprintf("after%d-%s", round, one.id)
						s.mustSet(one, key, "x")
						acked[key] = "x"
					}
					s.start(leader.id)
				}
				s.leader()
				for _, id := range s.ids {
					for key, value := range acked {
						s.mustRead(s.nodes[id], key, value, 0, true)
					}
				}
				s.converge()
			})
		})
	}
}

// The node applies the write late: while the read still waits for the index, and after the read has
// asked the leader how long its log is. Raft's applied index includes the entry by then, because the
// state machine has received it.
func TestRead_WaitsForRequestedIndex(t *testing.T) {
	for _, late := range []time.Duration{indexWait / 2, 10 * indexWait} {
		simulate(t, 3, nil, func(s *sim) {
			leader := s.leader()
			follower := s.others(leader.id)[0]
			before := s.mustSet(leader, "k", "old")
			s.mustRead(follower, "k", "old", before, false)
			goOn := follower.machine.pause()
			index := s.mustSet(leader, "k", "new")
			s.mustRead(follower, "k", "old", before, false)
			time.AfterFunc(late, goOn)
			s.mustRead(follower, "k", "new", index, false)
		})
	}
}

func TestRead_MinorityRejectsAfterMaxStaleness(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		cut := s.others(leader.id)[0]
		index := s.mustSet(leader, "k", "old")
		s.mustRead(cut, "k", "old", index, false)
		s.isolate(cut.id)
		time.Sleep(time.Second)
		if _, err := s.read(cut, "k", index, false, time.Second); err != nil {
			t.Errorf("within max staleness: %v", err)
		}
		s.mustSet(s.leader(cut.id), "k", "new")
		if _, err := s.read(cut, "k", 0, true, time.Second); !errors.Is(err, ErrStale) && !errors.Is(err, ErrNoLeader) {
			t.Errorf("strong read in a minority: %v", err)
		}
		time.Sleep(5 * time.Second)
		for _, atLeast := range []uint64{0, index} {
			if _, err := s.read(cut, "k", atLeast, false, time.Second); !errors.Is(err, ErrStale) {
				t.Errorf("after max staleness with index %d: %v", atLeast, err)
			}
		}
		if cut.node.Ready() == nil {
			t.Error("a stale node says that it is ready")
		}
		if _, err := s.set(cut, "k", "lost", time.Second); !errors.Is(err, ErrNoLeader) {
			t.Errorf("write in a minority that was never sent: %v", err)
		}
		s.net.HealAll()
		s.eventually(time.Second, "the node is ready", func() bool { return cut.node.Ready() == nil })
		s.mustRead(cut, "k", "new", 0, true)
		s.converge()
	})
}

func TestRead_IgnoresIndexBeyondLog(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		for _, id := range s.ids {
			began := time.Now()
			s.mustRead(s.nodes[id], "k", "v", 1<<60, false)
			if took := time.Since(began); took > time.Second {
				t.Errorf("%s waited %s for an index that does not exist", id, took)
			}
		}
	})
}

func TestHandover_FailsNoRequest(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		for range 5 {
			leader := s.leader()
			done := make(chan error, 100)
			for i := range cap(done) {
				s.request++
				command := fmt.Appendf(nil, "r%d set k%d v", s.request, i)
				go func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					_, _, err := s.nodes[s.ids[i%3]].node.Propose(s.t.Context(), command)
					done <- err
				}()
			}
			time.Sleep(20 * time.Millisecond)
			began := time.Now()
			if err := leader.node.Drain(s.t.Context()); err != nil {
				t.Errorf("drain: %v", err)
			}
			if took := time.Since(began); took > 250*time.Millisecond {
				t.Errorf("a transfer took %s", took)
			}
			if leader.node.Leading() || leader.node.Ready() == nil {
				t.Error("a drained node still leads or is ready")
			}
			for range cap(done) {
				if err := <-done; err != nil {
					t.Errorf("propose: %v", err)
				}
			}
			leader.node.draining.Store(false)
		}
		s.converge()
	})
}
