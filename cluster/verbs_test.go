package cluster

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func (s *sim) change(one *simNode, c Change) (Effect, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	return one.node.Change(ctx, c)
}

func (s *sim) mustChange(one *simNode, c Change) Effect {
	s.t.Helper()
	e, err := s.change(one, c)
	if err != nil {
		s.t.Fatalf("%s %s through %s: %v", c.Verb, c.ID, one.id, err)
	}
	return e
}

func (s *sim) isVoter(id string) func() bool {
	return func() bool {
		kind, ok := suffrage(s.leader().node, id)
		return ok && kind == raft.Voter
	}
}

func TestDemote_LastsUntilManualPromotion(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		follower := s.others(s.leader().id)[0]
		through := s.others(s.leader().id)[1]
		s.mustSet(through, "k", "v")
		if e := s.mustChange(through, Change{Verb: VerbDemote, ID: follower.id}); !e.Changed || e.Voters != 2 || e.Tolerance != 0 {
			t.Errorf("%+v", e)
		}
		s.kill(follower.id) // the node must still know after a restart that it was demoted
		s.start(follower.id)
		time.Sleep(15 * time.Second)
		if s.isVoter(follower.id)() {
			t.Fatal("it was promoted")
		}
		s.mustRead(follower, "k", "v", 0, false)
		if e := s.mustChange(through, Change{Verb: VerbPromote, ID: follower.id}); !e.Changed || e.Voters != 3 || e.Tolerance != 1 {
			t.Errorf("%+v", e)
		}
		if !s.isVoter(follower.id)() {
			t.Error("it has no vote")
		}
		if e := s.mustChange(through, Change{Verb: VerbPromote, ID: follower.id}); e.Changed {
			t.Errorf("promoted twice: %+v", e)
		}
	})
}

func TestChange_LeaderHandsOverFirst(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		first := s.leader()
		through := s.others(first.id)[0]
		s.mustChange(through, Change{Verb: VerbDemote, ID: first.id})
		second := s.leader()
		if second.id == first.id || s.isVoter(first.id)() {
			t.Fatalf("%s leads, and %s has its vote", second.id, first.id)
		}
		s.mustChange(first, Change{Verb: VerbPromote, ID: first.id})
		s.mustChange(first, Change{Verb: VerbRemove, ID: second.id})
		s.mustStop(second, ErrRemoved)
		if _, err := s.read(second, "k", 0, false, time.Second); !errors.Is(err, ErrStale) {
			t.Errorf("a removed node answers %v", err)
		}
		s.mustSet(first, "k", "v")
	})
}

func TestLeave_NoVoteUntilRestart(t *testing.T) {
	var lost sync.Map
	simulate(t, 3, func(c *Config) {
		id := c.NodeID
		c.Details = func() clusterstatus.Details {
			fault, _ := lost.Load(id)
			text, _ := fault.(string)
			return clusterstatus.Details{StorageLost: text}
		}
	}, func(s *sim) {
		first := s.leader()
		second := s.others(first.id)[0]
		lost.Store(first.id, "deleted")
		lost.Store(second.id, "deleted")
		if err := first.node.Leave(s.t.Context()); !errors.Is(err, ErrImpossible) {
			t.Errorf("two of three have no storage, and one may leave: %v", err)
		}
		lost.Delete(second.id)
		must.Do(t, first.node.Leave(s.t.Context()))
		first.node.BeginDrain()
		time.Sleep(10 * time.Second)
		if s.isVoter(first.id)() {
			t.Error("it has its vote back before it has ended")
		}
		lost.Delete(first.id)
		s.kill(first.id)
		s.start(first.id)
		s.eventually(10*time.Second, "it has its vote back", s.isVoter(first.id))
	})
}

func TestGiveWay_RequiresSuccessorWithDiskSpace(t *testing.T) {
	room := map[string]*atomic.Int64{"n1": {}, "n2": {}, "n3": {}}
	simulate(t, 3, func(c *Config) {
		free := room[c.NodeID]
		c.Disk = func() (int64, int64) { return free.Load(), 1000 }
	}, func(s *sim) {
		first := s.leader()
		if err := first.node.GiveWay(s.t.Context(), 100); !errors.Is(err, errNoSuccessor) || s.leader() != first {
			t.Errorf("where no disk has room %s leads after %s: %v", s.leader().id, first.id, err)
		}
		for _, one := range s.others(first.id) {
			for _, free := range room {
				free.Store(0)
			}
			room[one.id].Store(100)
			if err := s.leader().node.GiveWay(s.t.Context(), 100); err != nil || s.leader() != one {
				t.Errorf("%s leads, and %s has room: %v", s.leader().id, one.id, err)
			}
		}
	})
}

func TestRemove_DownNodeStopsOnReturn(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		gone := s.others(leader.id)[0]
		s.kill(gone.id)
		s.eventually(10*time.Second, "it is seen to be down", func() bool {
			e, err := s.change(leader, Change{Verb: VerbRemove, ID: gone.id, DryRun: true})
			return err == nil && e.ToleranceBefore == 0
		})
		s.mustChange(leader, Change{Verb: VerbRemove, ID: gone.id})
		term := leader.node.raft.Load().CurrentTerm()
		s.start(gone.id)
		s.mustStop(gone, ErrRemoved)
		if now := leader.node.raft.Load().CurrentTerm(); now != term || !leader.node.Leading() {
			t.Errorf("the term went from %d to %d", term, now)
		}
		// With an empty data directory, the node can join again under the same id.
		s.kill(gone.id)
		s.wipe(gone.id)
		s.start(gone.id)
		s.eventually(20*time.Second, "it has a vote again", s.isVoter(gone.id))
	})
}

func TestRemove_NodeWithEmptyTableStops(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		s.startAll()
		s.eventually(10*time.Second, "the cluster is formed", func() bool {
			return !slices.ContainsFunc(s.ids, func(id string) bool { return s.nodes[id].node.raft.Load() == nil })
		})
		gone := s.nodes["n2"]
		s.isolate(gone.id)
		leader := s.leader(gone.id)
		s.eventually(10*time.Second, "it is seen to be down", func() bool {
			e, err := s.change(leader, Change{Verb: VerbRemove, ID: gone.id, DryRun: true})
			return err == nil && e.ToleranceBefore == 0
		})
		s.mustChange(leader, Change{Verb: VerbRemove, ID: gone.id})
		if gone.machine.Cluster() != 0 {
			t.Fatal("it knows its cluster")
		}
		time.Sleep(30 * time.Second) // by then the leader no longer tries to reach the removed node
		s.net.HealAll()
		s.mustStop(gone, ErrRemoved)
	})
}

func TestDrain_StartsOnceOnNamedNode(t *testing.T) {
	asked := make(chan string, 9)
	configure := func(c *Config) { c.OnDrain = func() { asked <- c.NodeID } }
	simulate(t, 3, configure, func(s *sim) {
		one := s.others(s.leader().id)[0]
		for range 2 { // the second request must not drain the node again
			s.mustChange(s.leader(), Change{Verb: VerbDrain, ID: one.id})
		}
		if len(asked) != 1 || <-asked != one.id {
			t.Error("another drains, or it drains twice")
		}
		// The draining node counts as unhealthy at once, although it still serves requests.
		if _, err := s.change(one, Change{Verb: VerbDrain, ID: s.others(one.id)[0].id}); !errors.Is(err, ErrUnsafe) {
			t.Errorf("a second drain: %v", err)
		}
		s.mustSet(one, "k", "v")
	})
}

func TestReader_ServesReadsAndNeverVotes(t *testing.T) {
	configure := func(c *Config) {
		if c.NodeID == "n4" {
			c.Role, c.BootstrapExpect = RoleReader, 0
		}
	}
	bubble(t, 3, configure, func(s *sim) {
		s.startAll()
		s.mustSet(s.leader(), "k", "v")
		reader := s.add("n4")
		s.start(reader.id)
		s.mustRead(reader, "k", "v", 0, true)
		time.Sleep(15 * time.Second)
		s.mustRead(reader, "k", "v", 0, false)
		if s.isVoter(reader.id)() {
			t.Error("it has a vote")
		}
		if _, err := s.change(reader, Change{Verb: VerbPromote, ID: reader.id}); !errors.Is(err, ErrImpossible) {
			t.Errorf("promoted: %v", err)
		}
		// The reader has no vote, so two of the three voters are still a majority.
		s.kill(s.others(s.leader().id)[0].id)
		s.mustSet(reader, "k", "w")
	})
}

func TestReader_StaysOutOfFormation(t *testing.T) {
	for _, voters := range []int{1, 3} {
		configure := func(c *Config) {
			c.BootstrapExpect = voters // all nodes have the same flags
			if c.NodeID == "n2" {
				c.Role = RoleReader
			}
		}
		bubble(t, voters+1, configure, func(s *sim) {
			s.startAll()
			s.mustSet(s.leader(), "k", "v")
			s.eventually(30*time.Second, "the reader joins", func() bool { return s.leader().node.configured("n2") })
			s.mustRead(s.nodes["n2"], "k", "v", 0, true)
			if got := len(s.leader().node.voters()); got != voters || s.isVoter("n2")() {
				t.Errorf("%d voters, want %d", got, voters)
			}
		})
	}
}

func TestAutopilot_RemovesDeadNodesAboveClusterSize(t *testing.T) {
	configure := func(c *Config) {
		c.DeadServerAfter, c.ClusterSize = time.Minute, 3
		if len(c.NodeID) == 2 && c.NodeID > "n3" {
			c.BootstrapExpect = 0
		}
	}
	bubble(t, 3, configure, func(s *sim) {
		s.startAll()
		s.leader()
		for _, id := range []string{"n4", "n5"} {
			s.add(id)
			s.start(id)
			s.eventually(30*time.Second, id+" has a vote", s.isVoter(id))
		}
		voters := func() int { return len(s.leader().node.voters()) }
		dead := s.others(s.leader().id)[:2]
		for _, one := range dead {
			s.kill(one.id)
			s.peers.lose(one.id)
		}
		s.mustSet(s.leader(), "k", "v")
		time.Sleep(50 * time.Second)
		if n := voters(); n != 5 {
			t.Fatalf("%d voters before the time is over", n)
		}
		time.Sleep(20 * time.Second)
		if n := voters(); n != 3 {
			t.Fatalf("%d voters after it", n)
		}
		third := s.others(s.leader().id)[0]
		s.kill(third.id)
		s.peers.lose(third.id)
		time.Sleep(80 * time.Second)
		if n := voters(); n != 3 || !slices.Contains(s.leader().node.voters(), third.id) {
			t.Errorf("%d voters, below the intended size", n)
		}
		s.mustSet(s.leader(), "k", "w")
	})
}

func TestAutopilot_KeepsNodeThatGossipSees(t *testing.T) {
	configure := func(c *Config) { c.DeadServerAfter, c.ClusterSize = time.Minute, 1 }
	simulate(t, 3, configure, func(s *sim) {
		cut := s.others(s.leader().id)[0]
		s.isolate(cut.id) // gossip still reports the node as alive
		time.Sleep(80 * time.Second)
		if len(s.leader(cut.id).node.voters()) != 3 {
			t.Error("removed though gossip sees it")
		}
	})
}

func TestJoin_RejectsLowerFeatureLevel(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		for _, id := range s.ids {
			s.nodes[id].disk.reached, s.nodes[id].disk.known = 2, 2
		}
		s.startAll()
		leader := s.leader()
		s.eventually(5*time.Second, "all announce level 2", func() bool { return leader.node.MemberLevel() == 2 })
		old := s.add("n4")
		old.disk.known = 1
		s.start(old.id)
		term := leader.node.raft.Load().CurrentTerm()
		time.Sleep(10 * time.Second)
		if leader.node.configured(old.id) {
			t.Fatal("it was let in")
		}
		if now := leader.node.raft.Load().CurrentTerm(); now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
		s.kill(old.id)
		old.disk.known = 2
		s.start(old.id)
		s.eventually(20*time.Second, "it is a voter", s.isVoter(old.id))
		s.kill(old.id)
		s.eventually(5*time.Second, "a member is silent", func() bool { return leader.node.MemberLevel() == 0 })
	})
}

func TestJoin_StopsProcessWithDuplicateID(t *testing.T) {
	var log testlog.Log
	configure := func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		s.kill(one.id)
		s.wipe(one.id)
		s.start(one.id)
		s.eventually(20*time.Second, "the second directory has the ID", func() bool {
			return one.node.Ready() == nil && s.isVoter(one.id)()
		})
		ask := func(store uint64) byte {
			t.Helper()
			a := must.Get(leader.node.serveAsk(s.t.Context(), one.id, askBody{applied: leader.node.mark.applied(), store: store}))(t)
			return a.verdict
		}
		_, err := leader.node.membership.serveJoin(s.t.Context(), one.id, encodeJoin(math.MaxUint16, one.node.store+1, nil))
		if err == nil || !strings.Contains(err.Error(), "already running") || !s.isVoter(one.id)() {
			t.Errorf("a second process has joined, or the first has lost its vote: %v", err)
		}
		if ask(one.node.store+1)&verdictRemoved == 0 || log.Count("asked to join") != 1 || log.Count("told to stop") != 1 {
			t.Error("the first goes on, or the log does not say why it was refused")
		}
		if ask(one.node.store) != 0 {
			t.Error("the second is told to stop")
		}
		s.mustSet(one, "k", "v")
		// A later leader does not know which data directory joined under this id, so it accepts
		// every process with the id.
		s.mustChange(one, Change{Verb: VerbTransfer, ID: one.id})
		s.mustSet(leader, "k", "w")
	})
}

// firewalled is a network in which a node may be unable to open connections, but still accepts them.
type firewalled struct {
	wire.Network
	blocked *atomic.Bool
}

func (f firewalled) Dial(ctx context.Context, id, protocol string) (net.Conn, error) {
	if f.blocked.Load() {
		return nil, os.ErrDeadlineExceeded
	}
	return f.Network.Dial(ctx, id, protocol)
}

func TestAutopilot_PromotesNoNodeThatItCannotReach(t *testing.T) {
	var blocked atomic.Bool
	role := RoleReader
	simulate(t, 2, func(c *Config) {
		if c.NodeID == "n1" {
			c.BootstrapExpect, c.Network = 1, firewalled{c.Network, &blocked}
		} else {
			c.BootstrapExpect, c.Role = 0, role
		}
	}, func(s *sim) {
		leader := s.leader()
		s.mustRead(s.nodes["n2"], "k", "v", s.mustSet(leader, "k", "v"), true)
		s.kill("n2")
		role = RoleVoter
		blocked.Store(true)
		s.start("n2")
		time.Sleep(30 * time.Second)
		s.mustSet(leader, "k", "w")
		blocked.Store(false)
		s.eventually(10*time.Second, "it has a vote", s.isVoter("n2"))
	})
}

// A node has an empty log until its first snapshot is complete.
func TestRemove_NodeWithEmptyLogStops(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		leader, joining := w.leader(), w.add("n4")
		w.net.Delay(leader.id, joining.id, 50*time.Millisecond)
		w.start(joining.id)
		w.eventually(10*time.Second, "it has joined", func() bool { return joining.node.raft.Load() != nil })
		w.kill(joining.id)
		if last, _ := joining.stores.LastIndex(); last != 0 {
			w.t.Fatal("it has entries: this tests nothing")
		}
		w.mustChange(leader, Change{Verb: VerbRemove, ID: joining.id})
		time.Sleep(10 * time.Second)
		w.start(joining.id)
		w.mustStop(joining, ErrRemoved)
	})
}
