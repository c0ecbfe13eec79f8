package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// mustApply calls Applied on one node and returns how long the call took. It checks that
// the given members, and no others, have not applied the entry.
func (s *sim) mustApply(through *simNode, index uint64, missing ...string) time.Duration {
	s.t.Helper()
	want := slices.DeleteFunc(slices.Clone(s.ids), func(id string) bool { return slices.Contains(missing, id) })
	began := time.Now()
	on, not, err := through.node.Applied(s.t.Context(), index)
	if err != nil || !slices.Equal(on, want) || !slices.Equal(not, missing) {
		s.t.Errorf("%v have applied %d and %v have not: %v; want %v and %v", on, index, not, err, want, missing)
	}
	return time.Since(began)
}

func TestApplied_CutOffNodeServesNoStaleReads(t *testing.T) {
	for _, who := range []string{"a follower", "the leader", "a member that is removed"} {
		t.Run(who, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				cut := s.leader()
				if who != "the leader" {
					cut = s.others(cut.id)[0]
				}
				s.mustApply(cut, s.mustSet(cut, "k", "old"))
				s.mustRead(cut, "k", "old", 0, false)
				s.isolate(cut.id)
				leader := s.leader(cut.id)
				if who == "a member that is removed" {
					s.mustChange(leader, Change{Verb: VerbRemove, ID: cut.id, Force: true})
				}
				index := s.mustSet(leader, "k", "new")
				if who != "the leader" {
					s.mustRead(cut, "k", "old", 0, false)
				}
				if _, _, err := leader.node.Applied(s.t.Context(), index); err != nil {
					t.Error(err)
				}
				if got, err := s.read(cut, "k", 0, false, time.Second); !errors.Is(err, ErrStale) {
					t.Errorf("the node that is cut off still answers %q, %v", got, err)
				}
			})
		})
	}
}

func TestApplied_SkipsANodeThatCannotBeFresh(t *testing.T) {
	for name, leave := range map[string]func(s *sim, through, gone *simNode){
		"closed": func(s *sim, _, gone *simNode) { must.Do(s.t, gone.node.Close()) },
		"cut off a while ago": func(s *sim, through, gone *simNode) {
			s.isolate(gone.id)
			s.mustApply(through, s.mustSet(through, "k", "new"), gone.id)
		},
	} {
		simulate(t, 3, nil, func(s *sim) {
			leader := s.leader()
			through, gone := s.others(leader.id)[0], s.others(leader.id)[1]
			s.mustRead(gone, "k", "old", s.mustSet(leader, "k", "old"), true)
			leave(s, through, gone)
			for _, from := range []*simNode{leader, through} {
				if took := s.mustApply(from, s.mustSet(from, "k", "newer"), gone.id); took > 100*time.Millisecond {
					t.Errorf("%s: Applied on %s took %s", name, from.id, took)
				}
			}
		})
	}
}

func TestApplied_WaitsForNodeRejectingConnections(t *testing.T) {
	for _, restarted := range []bool{false, true} { // the message that the last process stopped must not count for the next
		simulate(t, 3, nil, func(s *sim) {
			leader := s.leader()
			hidden := s.others(leader.id)[0]
			index := s.mustSet(leader, "k", "old")
			s.mustRead(hidden, "k", "old", index, true)
			if restarted {
				must.Do(t, hidden.node.Close())
				s.kill(hidden.id)
				s.start(hidden.id)
				s.mustRead(hidden, "k", "old", index, true)
			}
			for _, other := range s.others(hidden.id) {
				s.net.Reject(hidden.id, other.id)
			}
			s.mustApply(leader, s.mustSet(leader, "k", "new"), hidden.id)
			if got, err := s.read(hidden, "k", 0, false, time.Second); !errors.Is(err, ErrStale) {
				t.Errorf("restarted %t: the node still reads %q, %v", restarted, got, err)
			}
		})
	}
}

func TestApplied_TimeoutNamesMissingNodes(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		slow := s.others(leader.id)[0]
		defer slow.machine.pause()()
		index := s.mustSet(leader, "k", "v")
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		on, missing, err := leader.node.Applied(ctx, index)
		if !errors.Is(err, context.DeadlineExceeded) || len(on) != 2 || !slices.Equal(missing, []string{slow.id}) {
			t.Errorf("%v have applied it, %v have not: %v", on, missing, err)
		}
	})
}

func TestApplied_UnknownMemberServesNoStaleReads(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		through, other := s.others(leader.id)[0], s.others(leader.id)[1]
		s.mustSet(leader, "k", "old")
		s.isolate(through.id)
		s.add("n4")
		s.net.CutOneWay("n4", through.id)
		s.net.CutOneWay(through.id, "n4")
		s.start("n4")
		s.eventually(20*time.Second, "n4 answers local reads", func() bool {
			got, err := s.read(s.nodes["n4"], "k", 0, false, time.Second)
			return err == nil && got == "old"
		})
		s.isolate("n4")
		index := s.mustSet(leader, "k", "new")
		if through.node.configured("n4") {
			t.Fatal("it has heard of n4: this tests nothing")
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			s.mustApply(through, index, "n4")
		}()
		s.net.Heal(through.id, leader.id)
		s.net.Heal(through.id, other.id)
		<-done
		if got, err := s.read(s.nodes["n4"], "k", 0, false, time.Second); !errors.Is(err, ErrStale) {
			t.Errorf("n4 still answers %q, %v", got, err)
		}
	})
}

func tinyLog(c *Config) { c.TrailingEntries, c.SnapshotBytes = 1, 1000 }

// restartWithSnapshot makes a node miss a change, and learn of it from a snapshot.
func (s *sim) restartWithSnapshot(one *simNode, change func()) {
	compact := func() {
		for range 3 {
			s.mustSet(s.leader(), "filler", strings.Repeat("x", 2000))
			time.Sleep(2 * time.Second)
		}
	}
	compact()
	s.kill(one.id)
	compact()
	change()
	compact()
	s.start(one.id)
	time.Sleep(time.Minute)
	if one.node.counts.Installed.Load() == 0 {
		s.t.Fatal("it got no snapshot: this tests nothing")
	}
}

func TestApplied_ForgetsANodeThatASnapshotRemoved(t *testing.T) {
	simulate(t, 4, tinyLog, func(s *sim) {
		leader := s.leader()
		late, gone := s.others(leader.id)[0], s.others(leader.id)[1]
		s.restartWithSnapshot(late, func() {
			s.mustChange(leader, Change{Verb: VerbRemove, ID: gone.id})
			s.kill(gone.id)
		})
		index, began := s.mustSet(late, "k", "v"), time.Now()
		if _, _, err := late.node.Applied(s.t.Context(), index); err != nil || time.Since(began) > time.Second {
			s.t.Errorf("Applied took %s: %v", time.Since(began), err)
		}
	})
}

func TestApplied_WaitsForARemovedNodeThatASnapshotAdded(t *testing.T) {
	simulate(t, 3, tinyLog, func(s *sim) {
		leader := s.leader()
		late, added := s.others(leader.id)[0], s.add("n4")
		s.restartWithSnapshot(late, func() {
			s.start(added.id)
			s.eventually(time.Minute, "it votes", s.isVoter(added.id))
		})
		s.mustRead(added, "k", "old", s.mustSet(leader, "k", "old"), true)
		s.isolate(added.id)
		s.mustChange(leader, Change{Verb: VerbRemove, ID: added.id})
		_, missing, err := late.node.Applied(s.t.Context(), s.mustSet(late, "k", "new"))
		if got, _ := s.read(added, "k", 0, false, time.Millisecond); got == "old" {
			s.t.Errorf("the removed node serves the old value after Applied returned %v, %v", missing, err)
		}
	})
}

func TestApplied_WaitsForANodeRemovedJustBeforeARestart(t *testing.T) {
	simulate(t, 4, nil, func(s *sim) {
		leader := s.leader()
		through, gone := s.others(leader.id)[0], s.others(leader.id)[1]
		restartAndApply := func(value string) time.Duration {
			index := s.mustSet(leader, "k", value)
			s.mustRead(through, "k", value, index, true)
			must.Do(t, through.machine.Flush(0, 0))
			s.kill(through.id)
			began := time.Now()
			_, _, err := s.start(through.id).Applied(s.t.Context(), index)
			must.Do(t, err)
			return time.Since(began)
		}
		if took := restartAndApply("old"); took > 100*time.Millisecond {
			t.Errorf("without a removal, Applied took %s", took)
		}
		s.mustRead(gone, "k", "old", 0, true)
		s.isolate(gone.id)
		s.mustChange(leader, Change{Verb: VerbRemove, ID: gone.id})
		restartAndApply("new")
		if got, _ := s.read(gone, "k", 0, false, time.Millisecond); got == "old" {
			t.Error("the removed node serves the old value after Applied has returned")
		}
	})
}

func TestApplied_WaitsForANodeThatHasJustLeft(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		leaving := s.others(leader.id)[0]
		s.mustSet(leader, "k", "old")
		time.Sleep(10*time.Second + time.Millisecond)
		s.mustChange(leaving, Change{Verb: VerbLeave, ID: leaving.id})
		s.isolate(leaving.id)
		s.mustApply(leader, s.mustSet(leader, "k", "new"), leaving.id)
		if got, _ := s.read(leaving, "k", 0, false, time.Millisecond); got == "old" {
			s.t.Error("it serves the old value after Applied has returned")
		}
	})
}

// A restarted node asks all members for recent removals. One that has long been silent must not delay the result.
func TestApplied_RestartedNodeSkipsASilentMember(t *testing.T) {
	for _, multiplier := range []int{1, 5} {
		t.Run(fmt.Sprint(multiplier), func(t *testing.T) {
			simulate(t, 5, func(c *Config) { c.RaftMultiplier = multiplier }, func(s *sim) {
				s.converge()
				leader := s.leader()
				one, silent := s.others(leader.id)[0], s.others(leader.id)[1]
				s.isolate(silent.id)
				time.Sleep(20 * time.Second)
				must.Do(s.t, one.machine.Flush(0, 0))
				s.kill(one.id)
				s.start(one.id)
				index, began := s.mustSet(one, "k", "v"), time.Now()
				_, missing, err := one.node.Applied(s.t.Context(), index)
				if err != nil || !slices.Equal(missing, []string{silent.id}) || time.Since(began) > 500*time.Millisecond {
					s.t.Errorf("it took %s, although %s has been silent for 20s; missing: %v, error: %v", time.Since(began), silent.id, missing, err)
				}
			})
		})
	}
}
