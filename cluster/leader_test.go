package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// The Raft library may find a leader before watchLeader has registered its observer. Whoever
// waits for a leader must be woken then, too.
func TestWatchLeader_AnnouncesEarlyLeader(t *testing.T) {
	simulate(t, 1, nil, func(s *sim) {
		n := s.leader().node
		synctest.Wait()
		sameLeader := n.untilLeaderChanges()
		n.tasks.Go(func() { n.watchLeader(n.raft.Load()) })
		synctest.Wait()
		if sameLeader.Err() == nil {
			t.Error("nobody learns of the leader")
		}
	})
}

func TestUntilLeaderChanges_EndsOnClosedNode(t *testing.T) {
	ctx, closeNode := context.WithCancel(t.Context())
	c := &core{ctx: ctx}
	c.announceLeader()
	closeNode()
	c.announceLeader() // a late change of the Raft library
	if c.untilLeaderChanges().Err() == nil {
		t.Error("a request would wait for the next change")
	}
}

func TestChange_LimitsCallsWaitingForLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		one := s.others(s.leader().id)[0]
		s.isolate(one.id)
		time.Sleep(2 * time.Second)
		rejected := make(chan error, maxOperatorCalls+1)
		for range cap(rejected) {
			go func() {
				ctx, cancel := context.WithTimeout(context.Background(), time.Second)
				defer cancel()
				_, err := one.node.Change(ctx, Change{Verb: VerbDemote, ID: one.id, DryRun: true})
				rejected <- err
			}()
		}
		if err := <-rejected; !errors.Is(err, ErrOverloaded) {
			t.Errorf("one call too many: %v", err)
		}
		for range maxOperatorCalls {
			if err := <-rejected; !errors.Is(err, ErrNoLeader) {
				t.Errorf("without a leader: %v", err)
			}
		}
	})
}

func (s *sim) election(one *simNode) Election {
	s.t.Helper()
	e, ok := one.node.Election()
	if !ok {
		s.t.Fatalf("%s does not lead", one.id)
	}
	return e
}

func TestElection_ReplacesDeadLeaderAtOnce(t *testing.T) {
	for _, size := range []int{3, 5} {
		simulate(t, size, nil, func(s *sim) {
			for range 2 {
				former := s.leader()
				term := s.election(former).Term
				time.Sleep(10 * time.Second)
				killed := time.Now()
				s.kill(former.id)
				next := s.election(s.leader(former.id))
				if took := time.Since(killed); took > electionTimeout/2 || next.Term != term+1 {
					t.Errorf("%d nodes: it took %s and %d terms", size, took, next.Term-term)
				}
				s.start(former.id)
			}
		})
	}
}

func TestElection_ReportsFormerLeaderAndPause(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		first := s.leader()
		if e := s.election(first); e.Former != "" || e.HandedOver || e.Pause != 0 || e.Term == 0 || time.Since(e.At).Abs() > time.Second {
			t.Errorf("the first leader: %+v", e)
		}
		to := s.others(first.id)[0]
		if e, ok := to.node.Election(); ok {
			t.Errorf("a follower has won an election: %+v", e)
		}
		time.Sleep(10 * time.Second)
		s.mustChange(first, Change{Verb: VerbTransfer, ID: to.id})
		if e := s.election(s.leader(first.id)); s.leader() != to || e.Former != first.id || !e.HandedOver || e.Pause > electionTimeout/4 {
			t.Errorf("%s leads after a transfer to %s: %+v", s.leader().id, to.id, e)
		}
		time.Sleep(10 * time.Second)
		killed := time.Now()
		s.kill(to.id)
		e := s.election(s.leader(to.id))
		took := time.Since(killed)
		// A heartbeat may be older than the death by 2 * electionTimeout / 10.
		if e.Former != to.id || e.HandedOver || e.Pause < took-10*time.Millisecond || e.Pause > took+electionTimeout/5 {
			t.Errorf("%s led first, %s crashed, and %s leads after %s: %+v", first.id, to.id, s.leader(to.id).id, took, e)
		}
	})
}

func TestElection_PauseCountsTimeWithoutMajority(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		s.mustSet(leader, "k", "v")
		time.Sleep(10 * time.Second)
		cut := time.Now()
		for _, one := range s.others(leader.id) {
			s.isolate(one.id)
		}
		time.Sleep(time.Minute)
		if leader.node.Leading() {
			t.Fatal("it leads without a majority")
		}
		for _, one := range s.others(leader.id) {
			s.net.Reject(leader.id, one.id) // drops the heartbeats in transit: see Election.Pause
		}
		s.net.HealAll()
		next := s.leader()
		e, took := s.election(next), time.Since(cut)
		if e.Former != leader.id || e.HandedOver || (e.Pause-took).Abs() > time.Second {
			t.Errorf("%s leads after %s: %+v", next.id, took, e)
		}
	})
}

func TestPhase_DiffersAmongVoters(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.converge()
		for i, id := range s.ids {
			if got, want := s.nodes[id].node.Phase(), float64(i)/3; got != want {
				t.Errorf("%s has phase %v, want %v", id, got, want)
			}
		}
	})
}

// The leader's machine closes its connections, is silent while it reboots, and only then refuses new ones.
func TestDeadLeader_LateRefusalDeposesNoSuccessor(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.converge()
		s.mustChange(s.leader(), Change{Verb: VerbTransfer, ID: "n3"})
		time.Sleep(time.Second)
		s.net.CutOneWay("n1", "n3")
		s.net.Kill("n3")
		s.kill("n3")
		s.mustSet(s.leader(), "k", "v")
		term := s.term()
		time.Sleep(5 * time.Second)
		s.net.HealAll()
		time.Sleep(time.Second)
		if now := s.term(); now != term {
			s.t.Errorf("the term rose from %d to %d", term, now)
		}
	})
}
