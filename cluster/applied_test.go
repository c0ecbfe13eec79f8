package cluster

import (
	"context"
	"errors"
	"slices"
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
