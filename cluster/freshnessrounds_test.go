package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestFreshness_FollowerAndLeaderFormMajority(t *testing.T) {
	for size, wanted := range map[int]bool{2: true, 3: true, 4: false, 5: false} {
		simulate(t, size, nil, func(s *sim) {
			leader := s.leader()
			follower := s.others(leader.id)[0]
			term := leader.node.leadingTerm()
			if got := follower.node.followedTerm(leader.id); got != term {
				t.Fatalf("the follower follows in term %d, the leader leads in %d", got, term)
			}
			if got := leader.node.followedTerm(leader.id); got != 0 {
				t.Errorf("the leader follows itself in term %d", got)
			}
			for asked, want := range map[uint64]bool{term: true, term - 1: false, term + 1: false, 0: false} {
				if got := follower.node.freshness.serveConfirm(asked, leader.id); got != want {
					t.Errorf("a follower in term %d confirms a leader of term %d: %t", term, asked, got)
				}
			}
			if follower.node.freshness.serveConfirm(term, follower.id) {
				t.Error("a follower confirms a node that does not lead")
			}
			for _, c := range []struct {
				voter string
				term  uint64
				want  bool
			}{{follower.id, term, wanted}, {follower.id, term - 1, false}, {follower.id, term + 1, false}, {follower.id, 0, false}, {"n9", term, false}} {
				if _, ok := leader.node.freshness.proveTo(c.voter, c.term); ok != c.want {
					t.Errorf("of %d nodes, %s in term %d gets a proof at once: %t", size, c.voter, c.term, ok)
				}
			}
			if _, ok := follower.node.freshness.proveTo(leader.id, term); ok {
				t.Error("a follower has given a proof")
			}
		})
	}
}

// The reads of a follower need no round. So they go on while the leader waits for the responses of a round.
func TestStrongRead_FollowerNeedsNoRound(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		s.mustSet(leader, "k", "v")
		goOn := make(chan struct{})
		hook := func() { <-goOn }
		leader.node.freshness.roundTaken.Store(&hook)
		defer leader.node.freshness.roundTaken.Store(nil)
		defer close(goOn)
		time.Sleep(time.Second) // the leader's own question waits
		synctest.Wait()
		follower := s.others(leader.id)[0]
		s.mustRead(follower, "k", "v", 0, true)

		// A follower of another term, or of a release without terms, must wait for a round.
		term := leader.node.leadingTerm()
		for asked, want := range map[uint64]bool{term: true, term - 1: false, term + 1: false, 0: false} {
			ctx, cancel := context.WithTimeout(s.t.Context(), 100*time.Millisecond)
			q := askBody{applied: leader.node.mark.applied(), level: 1, store: follower.node.store, term: asked}
			if _, err := leader.node.serveAsk(ctx, follower.id, q); (err == nil) != want {
				t.Errorf("the leader of term %d answers a follower of term %d: %v", term, asked, err)
			}
			cancel()
		}
	})
}

// The leader has committed an entry but is slow to apply it. Another node has applied the
// entry and shows it to a reader. Every linearizable read that begins afterwards must see the
// entry too, on any node. Three nodes need no round for a follower's read, five need one.
func TestStrongRead_IsMonotonicAcrossNodes(t *testing.T) {
	for _, size := range []int{3, 5} {
		simulate(t, size, nil, func(s *sim) {
			leader := s.leader()
			others := s.others(leader.id)
			fast, slow := others[0], []*simNode{leader, others[1]}
			s.mustSet(leader, "k", "old")
			s.converge()
			hold := make(chan struct{})
			for _, one := range slow {
				one.machine.mu.Lock()
				one.machine.hold = hold
				one.machine.mu.Unlock()
			}
			written := make(chan error, 1)
			go func() {
				_, err := s.set(fast, "k", "new", 10*time.Second)
				written <- err
			}()
			s.eventually(time.Second, "a follower applies the entry before the leader", func() bool {
				return fast.machine.get("k") == "new"
			})
			s.mustRead(fast, "k", "new", 0, true)
			for _, one := range slow {
				if got, err := s.read(one, "k", 0, true, 500*time.Millisecond); err == nil {
					t.Errorf("of %d nodes, %s reads %q after another node has read %q", size, one.id, got, "new")
				}
			}
			close(hold)
			if err := <-written; err != nil {
				t.Error(err)
			}
			for _, one := range slow {
				s.mustRead(one, "k", "new", 0, true)
			}
		})
	}
}

// A proof contains the leader's commit index. If the last committed entry did not reach the
// state machines, reads would wait until somebody writes.
func TestStrongRead_NeedsNoWriteAfterPromotion(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		s.mustSet(leader, "k", "v")
		s.mustChange(leader, Change{Verb: VerbDemote, ID: follower.id})
		s.mustChange(leader, Change{Verb: VerbPromote, ID: follower.id})
		for _, id := range s.ids {
			s.mustRead(s.nodes[id], "k", "v", 0, true)
		}
	})
}

func TestFreshness_NextRoundAsksTheVotersThatJustResponded(t *testing.T) {
	simulate(t, 2, nil, func(s *sim) {
		leader := s.leader()
		time.Sleep(time.Second)
		for round := range 2000 {
			if _, err := leader.node.freshness.rounds.join(s.t.Context()); err != nil {
				s.t.Fatalf("round %d: %v", round, err)
			}
		}
	})
}
