package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func suffrage(n *Node, id string) (raft.ServerSuffrage, bool) {
	for _, s := range n.configuration().Servers {
		if string(s.ID) == id {
			return s.Suffrage, true
		}
	}
	return 0, false
}

func TestWipedNode_IsPromotedAfterKeepingUp(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		for i := range 20 {
			s.mustSet(s.nodes["n1"], fmt.Sprint("k", i), "v")
		}
		leader := s.leader()
		wiped := s.others(leader.id)[0]
		s.kill(wiped.id)
		s.wipe(wiped.id)
		s.mustSet(leader, "while", "away")
		s.start(wiped.id)
		s.eventually(5*time.Second, "the wiped node is a non-voter", func() bool {
			kind, ok := suffrage(leader.node, wiped.id)
			return ok && kind == raft.Nonvoter
		})
		s.mustRead(wiped, "while", "away", 0, true)
		if kind, _ := suffrage(leader.node, wiped.id); kind != raft.Nonvoter {
			t.Error("promoted before the stable time")
		}
		s.eventually(10*time.Second, "the wiped node is promoted", s.isVoter(wiped.id))
		// The promoted node counts towards the majority, so the cluster works without the third
		// node.
		s.kill(s.others(wiped.id)[0].id)
		s.mustSet(wiped, "k", "v")
	})
}

func TestWipedNode_RunsNoRaftBeforeRejoining(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		for _, id := range s.ids {
			s.kill(id)
		}
		// n1 has lost its data and n3 is down. Only n2 still has the log, so no leader may be
		// elected.
		s.wipe("n1")
		s.start("n1")
		s.start("n2")
		time.Sleep(30 * time.Second)
		if s.nodes["n1"].node.raft.Load() != nil {
			t.Fatal("a wiped node runs Raft")
		}
		if s.nodes["n2"].node.Leading() {
			t.Fatal("a wiped node has voted")
		}
		s.start("n3")
		s.mustRead(s.nodes["n1"], "k", "v", 0, true)
		s.converge()
	})
}

// A node whose data was deleted may already have voted in the current term. So it must
// reject a vote request of this term that arrives late.
func TestWipedNode_NeverVotesTwiceInTerm(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		wiped, candidate := s.others(leader.id)[0], s.others(leader.id)[1]
		s.kill(wiped.id)
		s.wipe(wiped.id)
		s.start(wiped.id)
		s.eventually(10*time.Second, "the wiped node is let in", func() bool { return wiped.node.raft.Load() != nil })
		term := leader.node.raft.Load().CurrentTerm()
		var response raft.RequestVoteResponse
		err := candidate.node.transport.Load().RequestVote(raft.ServerID(wiped.id), raft.ServerAddress(wiped.id), &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate.id), Addr: []byte(candidate.id)},
			Term:      term, LastLogIndex: 1 << 40, LastLogTerm: term, LeadershipTransfer: true,
		}, &response)
		if err != nil || response.Granted {
			t.Errorf("%+v, %v", response, err)
		}
	})
}

// While a follower is cut off, a cluster of three gets two more voters. The follower still
// believes that two votes make it the leader, and its log is outdated. Another node loses
// its data and joins again, so it cannot tell that the follower's log is outdated. It must
// not vote for the follower.
func TestWipedNode_ElectsNoStaleLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		wiped, behind := s.others(leader.id)[0], s.others(leader.id)[1]
		for _, id := range []string{"n4", "n5"} {
			s.add(id)
			s.isolate(behind.id)
			s.start(id)
			s.eventually(20*time.Second, id+" has a vote", s.isVoter(id))
		}
		s.mustSet(leader, "k", "v")
		s.kill(wiped.id)
		s.wipe(wiped.id)
		s.start(wiped.id)
		for deadline := time.Now().Add(20 * time.Second); wiped.node.raft.Load() == nil; time.Sleep(10 * time.Microsecond) {
			if time.Now().After(deadline) {
				t.Fatal("the wiped node is not let in")
			}
		}
		// The wiped node now hears only from the outdated node, and not yet from the leader.
		s.isolate(wiped.id)
		s.net.Heal(wiped.id, behind.id)
		t.Logf("its log ends at %d", wiped.node.raft.Load().LastIndex())
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			if behind.node.raft.Load().State() == raft.Leader {
				t.Fatalf("%s leads without an acknowledged write", behind.id)
			}
		}
		s.net.HealAll()
		s.converge()
	})
}

// The log begins with a configuration in which n1 is the only voter. n1 has lost its
// data, joins again, and receives the log from the beginning. It must not elect itself
// when it reads the old configuration.
func TestWipedNode_DoesNotLeadWhileCatchingUp(t *testing.T) {
	configure := func(c *Config) {
		if c.BootstrapExpect = 0; c.NodeID == "n1" {
			c.BootstrapExpect = 1
		}
	}
	simulate(t, 1, configure, func(s *sim) {
		for i := range 300 { // many appends
			s.mustSet(s.leader(), fmt.Sprint("k", i), "v")
		}
		for _, id := range []string{"n2", "n3"} {
			s.add(id)
			s.start(id)
			s.eventually(20*time.Second, id+" has a vote", s.isVoter(id))
		}
		s.kill("n1")
		s.wipe("n1")
		last := s.leader().node.mark.applied()
		s.net.Delay("n1", s.leader().id, 10*time.Millisecond)
		s.start("n1")
		began := s.nodes["n1"]
		s.eventually(10*time.Second, "the wiped node receives entries", func() bool { return began.node.mark.applied() > 0 })
		s.isolate("n1")
		if reached := began.node.mark.applied(); reached >= last {
			t.Fatalf("it is at %d of %d: this tests nothing", reached, last)
		}
		s.kill("n1") // it must not lead after a restart either
		s.start("n1")
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			if began.node.raft.Load().State() == raft.Leader {
				t.Fatal("it leads alone, and the others have another leader")
			}
		}
		s.net.HealAll()
		s.converge()
	})
}

func TestSnapshot_LaggingFollowerCatchesUp(t *testing.T) {
	small := func(c *Config) {
		c.SnapshotBytes, c.TrailingEntries = 4<<10, 4
	}
	simulate(t, 3, small, func(s *sim) {
		leader := s.leader()
		behind := s.others(leader.id)[0]
		s.mustSet(leader, "before", "x")
		s.kill(behind.id)
		for i := range 200 {
			s.mustSet(leader, fmt.Sprint("k", i), "v")
		}
		time.Sleep(3 * time.Second)
		first, err := leader.node.logs.FirstIndex()
		if err != nil || first < 50 {
			t.Fatalf("the leader's log still begins at %d: %v", first, err)
		}
		s.start(behind.id)
		s.mustRead(behind, "k199", "v", 0, true)
		if behind.node.counts.Installed.Load() == 0 {
			t.Error("no archive was installed")
		}
		s.converge()
		// After a restart, the node must catch up again from the state on its disk.
		s.kill(behind.id)
		s.mustSet(leader, "later", "x")
		s.start(behind.id)
		s.mustRead(behind, "later", "x", 0, true)
		s.mustRead(behind, "k0", "v", 0, true)
		s.converge()
	})
}

func TestSnapshot_SlowTransferUnderLoadIsNotRepeated(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.SnapshotBytes, c.TrailingEntries = 4<<10, 50 }, func(s *sim) {
		leader := s.leader()
		behind := s.others(leader.id)[0]
		writeFor := func(d time.Duration) {
			for range d / (50 * time.Millisecond) {
				s.mustSet(leader, "k", strings.Repeat("v", 500))
				time.Sleep(50 * time.Millisecond)
			}
		}
		s.kill(behind.id)
		writeFor(5 * time.Second)
		leader.disk.mu.Lock()
		leader.disk.exportTakes = 10 * time.Second
		leader.disk.mu.Unlock()
		s.start(behind.id)
		writeFor(40 * time.Second)
		if sent := leader.node.counts.Exported.Load(); sent != 1 {
			t.Errorf("the leader sent %d snapshots, want 1", sent)
		}
		if first, last, err := leader.node.logs.Bounds(); err != nil || last-first > 100 {
			t.Errorf("long after the transfer, the leader still keeps entries %d to %d: %v", first, last, err)
		}
		s.converge()
	})
}

func TestStateHash_DivergedNodeStops(t *testing.T) {
	t.Run("follower", func(t *testing.T) {
		simulate(t, 3, nil, func(s *sim) {
			leader := s.leader()
			s.spoil(s.others(leader.id)[0])
			s.mustSet(leader, "k", "v")
			s.mustStop(s.others(leader.id)[0], ErrDiverged)
			s.mustSet(leader, "k", "w")
		})
	})
	t.Run("leader", func(t *testing.T) {
		simulate(t, 3, nil, func(s *sim) {
			leader := s.leader()
			s.spoil(leader)
			s.mustSet(s.others(leader.id)[0], "k", "v")
			s.mustStop(leader, ErrDiverged)
			s.mustSet(s.others(leader.id)[1], "k", "w")
		})
	})
}

func (s *sim) spoil(one *simNode) {
	one.machine.mu.Lock()
	defer one.machine.mu.Unlock()
	one.machine.spoil = true
}

func TestStateMachine_HangReplacesLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		goOn := leader.machine.pause()
		began := time.Now()
		s.mustSet(s.others(leader.id)[0], "k", "v")
		if took := time.Since(began); took > 7*time.Second {
			t.Errorf("a new leader took %s", took)
		}
		if !errors.Is(leader.node.Err(), ErrDisk) {
			t.Errorf("it stopped because of %v", leader.node.Err())
		}
		goOn()
	})
}

// A command may change so much that the nodes need longer than DiskTimeout to apply it.
// This must not stop them: the command would take as long on every node, and after every
// restart.
func TestStateMachine_LongApplyStopsNoNode(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		hold := make(chan struct{})
		for _, n := range s.nodes {
			n.machine.mu.Lock()
			n.machine.hold, n.machine.works = hold, true
			n.machine.mu.Unlock()
		}
		written := make(chan error, 1)
		go func() {
			_, err := s.set(s.leader(), "k", "v", time.Minute)
			written <- err
		}()
		time.Sleep(30 * time.Second)
		close(hold)
		if err := <-written; err != nil {
			t.Error(err)
		}
		for id, n := range s.nodes {
			if err := n.node.Err(); err != nil {
				t.Errorf("%s stopped because of %v", id, err)
			}
		}
		s.converge()
	})
}

func TestStatus_ReportsDownMember(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		time.Sleep(time.Second)
		status, err := s.nodes["n2"].node.Status(s.t.Context())
		if err != nil || !status.Healthy || status.FailureTolerance != 1 || len(status.Members) != 3 || status.Cluster == "0000000000000000" {
			t.Fatalf("%+v, %v", status, err)
		}
		down := s.others(s.leader().id)[0]
		s.kill(down.id)
		status, err = s.leader().node.Status(s.t.Context())
		if err != nil || status.Healthy || status.FailureTolerance != 0 {
			t.Fatalf("%+v, %v", status, err)
		}
		for _, m := range status.Members {
			if (m.State == "down") != (m.ID == down.id) {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestStateMachine_PanicStopsNodeCleanly(t *testing.T) {
	simulate(t, 1, nil, func(s *sim) {
		only := s.leader()
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		// The state machine of these tests panics at a command that it does not know.
		if _, _, err := only.node.Propose(ctx, []byte("r0 spoil k v")); !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("propose: %v", err)
		}
		s.mustStop(only, ErrMachine)
		if _, err := s.read(only, "k", 0, false, time.Second); err == nil {
			t.Error("a node that has stopped is read")
		}
	})
}

// The leader fails right after it has promoted a node. A follower that does not know about
// the promotion must vote for the new voter, because no other node can be elected.
func TestPromote_SurvivesImmediateLeaderLoss(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		promoted, behind := s.others(leader.id)[0], s.others(leader.id)[1]
		s.mustChange(leader, Change{Verb: VerbDemote, ID: promoted.id})
		s.mustSet(leader, "k", "v")
		s.converge()
		s.net.CutOneWay(leader.id, behind.id)
		must.Do(t, leader.node.membership.addVoter(raft.ServerID(promoted.id)).Error())
		s.eventually(time.Second, "the new voter knows that it is one", func() bool {
			kind, ok := suffrage(promoted.node, promoted.id)
			return ok && kind == raft.Voter
		})
		if kind, _ := suffrage(behind.node, promoted.id); kind != raft.Nonvoter {
			t.Fatal("the other one knows it as well: this tests nothing")
		}
		s.kill(leader.id)
		if next := s.leader(); next != promoted {
			t.Errorf("%s leads, and does not know the whole log", next.id)
		}
		s.mustSet(behind, "k", "w")
	})
}
