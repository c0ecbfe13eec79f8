package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestDemote_SurvivesInFlightProofRequest(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		time.Sleep(10 * time.Second) // the follower has now kept up long enough to be promoted
		s.mustChange(leader, Change{Verb: VerbDemote, ID: follower.id})
		for range 20 {
			n := leader.node
			n.membership.followers.update(follower.id, askBody{applied: n.mark.applied(), wantsVote: true}, n.mark.applied(), &n.hashes, time.Second)
			if n.membership.earnedVote(follower.id) {
				t.Fatal("it is to be promoted")
			}
			time.Sleep(100 * time.Millisecond)
		}
		if s.isVoter(follower.id)() {
			t.Fatal("it was promoted")
		}
		s.mustChange(leader, Change{Verb: VerbPromote, ID: follower.id})
		if leader.node.membership.followers.get(follower.id).demoted {
			t.Error("it is still recorded as demoted after its promotion")
		}
	})
}

func TestPromote_UndoesPartialDemotion(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		must.Do(t, follower.node.setNonVoter(true))
		if e := s.mustChange(leader, Change{Verb: VerbPromote, ID: follower.id}); !e.Changed || e.Voters != 3 {
			t.Errorf("%+v", e)
		}
		if !follower.node.wantsVote() {
			t.Error("it will not be given a vote again")
		}
	})
}

func TestAutopilot_DoesNotPromoteRemovedNode(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		s.add("n4")
		s.start("n4")
		s.eventually(10*time.Second, "n4 is a member", func() bool { return leader.node.configured("n4") })
		must.Do(t, leader.node.membershipLock.Acquire(leader.node.ctx, 1))
		s.eventually(10*time.Second, "n4 is to be promoted", func() bool { return leader.node.membership.earnedVote("n4") })
		time.Sleep(time.Second) // autopilot now waits for the lock
		must.Do(t, leader.node.membership.carryOut(t.Context(), Change{Verb: VerbRemove, ID: "n4"}))
		leader.node.membershipLock.Release(1)
		time.Sleep(time.Second)
		if leader.node.configured("n4") {
			t.Error("it is a member again")
		}
	})
}

func TestChange_IsDroppedAfterTimeout(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		must.Do(t, leader.node.membershipLock.Acquire(leader.node.ctx, 1))
		ctx, cancel := context.WithTimeout(leader.node.ctx, 2*time.Second)
		defer cancel()
		began := time.Now()
		remove := Change{Verb: VerbRemove, ID: follower.id, Force: true}
		if _, err := leader.node.Change(ctx, remove); !errors.Is(err, ErrImpossible) || time.Since(began) > 3*time.Second {
			t.Errorf("behind another change: %v after %s", err, time.Since(began))
		}
		dry := remove
		dry.DryRun = true
		s.mustChange(leader, dry) // a dry run does not wait for membershipLock
		leader.node.membershipLock.Release(1)
		// The lock is free now, but the context has ended. So the change must still be rejected.
		if _, err := leader.node.membership.changeMemberAsLeader(ctx, remove); !errors.Is(err, ErrImpossible) {
			t.Errorf("too late: %v", err)
		}
		if _, err := leader.node.membership.planChange(ctx, remove); !errors.Is(err, ErrImpossible) {
			t.Errorf("planned without having heard the members: %v", err)
		}
		time.Sleep(5 * time.Second)
		if kind, ok := suffrage(leader.node, follower.id); !ok || kind != raft.Voter {
			t.Error("it was carried out")
		}
	})
}

func TestRemove_NodeRunsUntilItsRemovalIsCommitted(t *testing.T) {
	inWard(t, 4, nil, func(w *ward) {
		leader := w.leader()
		leaving, other := w.others(leader.id)[0], w.others(leader.id)[1]
		time.Sleep(time.Second)
		narrowLinks(100_000)(w, leader.id)
		_, _ = w.set(leader, "k", strings.Repeat("x", 100_000), time.Millisecond) // the removal waits behind this entry
		go func() { _, _ = w.change(leader, Change{Verb: VerbRemove, ID: leaving.id}) }()
		time.Sleep(300 * time.Millisecond)
		w.isolate(leader.id)
		w.kill(leader.id)
		time.Sleep(time.Minute)
		if !other.node.configured(leaving.id) {
			w.t.Fatal("the removal has arrived: this tests nothing")
		}
		if err := leaving.node.Err(); err != nil {
			w.t.Errorf("%s is still a voter, but has stopped: %v", leaving.id, err)
		}
		w.mustSet(other, "k", "v")
	})
}

// A node that knows that it has lost its vote never runs for leader. If it alone had that entry, it would also refuse to vote for the
// others, who still need its vote.
func TestChange_LeaderDiesAfterReachingOnlyTheLeavingVoter(t *testing.T) {
	for _, verb := range []Verb{VerbRemove, VerbDemote} {
		t.Run(string(verb), func(t *testing.T) {
			inWard(t, 4, nil, func(w *ward) {
				leader := w.leader()
				leaving, rest := w.others(leader.id)[0], w.others(leader.id)[1:]
				time.Sleep(time.Second)
				goOn := w.logs[leader.id].hang()
				go func() { _, _ = w.change(leader, Change{Verb: verb, ID: leaving.id}) }()
				time.Sleep(10 * time.Millisecond)
				for _, one := range rest {
					w.net.Cut(leader.id, one.id)
				}
				goOn()
				time.Sleep(time.Millisecond)
				w.net.Kill(leader.id)
				w.kill(leader.id)
				time.Sleep(time.Minute)
				w.mustSet(rest[0], "k", "v")
			})
		})
	}
}

func TestChange_LeavingVoterLearnsOfItOnceCommitted(t *testing.T) {
	for _, size := range []int{2, 3} {
		simulate(t, size, nil, func(s *sim) {
			leader := s.leader()
			leaving := s.others(leader.id)[0]
			s.mustChange(leader, Change{Verb: VerbDemote, ID: leaving.id})
			s.mustRead(leaving, "k", "v", s.mustSet(leader, "k", "v"), true)
			s.mustChange(leader, Change{Verb: VerbRemove, ID: leaving.id})
			s.mustStop(leaving, ErrRemoved)
		})
	}
}
