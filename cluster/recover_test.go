package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// recovery opens the data of a stopped node for a recovery.
func (s *sim) recovery(one *simNode) (*Recovery, error) {
	one.machine = openTestMachine(one.disk)
	return newRecovery(one.id, one.machine, one.stores, one.stores, func() error { return nil })
}

// survivor stops all nodes and opens the data of one of them for a recovery.
func (s *sim) survivor(id string) *Recovery {
	s.t.Helper()
	s.converge()
	for _, id := range s.ids {
		s.kill(id)
	}
	r := must.Get(s.recovery(s.nodes[id]))(s.t)
	return r
}

func TestRecover_SurvivorKeepsWholeLog(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		for i := range 30 {
			s.mustSet(s.leader(), fmt.Sprint("k", i), "v")
		}
		one, old := s.nodes["n2"], s.leader().machine.Cluster()
		r := s.survivor(one.id)
		words := r.Summary()
		if !slices.Equal(words.Voters, s.ids) || words.Cluster != old || words.Index < 30 || words.Time.IsZero() {
			t.Errorf("%+v", words)
		}
		if words.Confirms("n1:1:1") == nil || words.Confirms(words.Confirmation()) != nil {
			t.Error("any confirmation will do")
		}
		cluster, err := r.Recover()
		if err != nil || cluster == old || cluster == 0 {
			t.Fatalf("cluster %x, %v", cluster, err)
		}
		s.start(one.id)
		s.eventually(10*time.Second, "it leads alone", one.node.Leading)
		if got := one.machine.Cluster(); got != cluster {
			t.Errorf("it is of cluster %x, not %x", got, cluster)
		}
		for i := range 30 {
			s.mustRead(one, fmt.Sprint("k", i), "v", 0, true)
		}
		s.mustSet(one, "new", "v")
		// A node with the old data cannot join the recovered cluster. It stops and reports the
		// reason.
		old1 := s.start("n1")
		time.Sleep(20 * time.Second)
		if one.node.configured("n1") || !one.node.Leading() {
			t.Error("an old node has got in")
		}
		if err := old1.Err(); !errors.Is(err, ErrSuperseded) || !strings.Contains(err.Error(), fmt.Sprintf("cluster %016x was recovered; its leader is node n2", cluster)) {
			t.Errorf("the old node says %v", err)
		}
		// After its data is deleted, the node can join.
		s.kill("n1")
		s.wipe("n1")
		s.start("n1")
		s.mustRead(s.nodes["n1"], "new", "v", 0, true)
		s.eventually(30*time.Second, "it has a vote", s.isVoter("n1"))
		s.converge()
	})
}

func TestRecover_NodeLeadsAfterInterruption(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.leader(), "k", "v")
		one := s.nodes["n1"]
		r := s.survivor(one.id)
		r.stable = brokenStable{one.stores} // the recovery fails after it has written the state machine's data
		if _, err := r.Recover(); err == nil || !strings.Contains(err.Error(), "term") {
			t.Fatal(err)
		}
		if now := must.Get(s.recovery(one))(t).Summary(); !now.RecoveredBy(r.Summary().Confirmation()) {
			t.Errorf("the half that was done is not seen: %+v", now)
		}
		s.start(one.id)
		s.eventually(10*time.Second, "it leads alone", one.node.Leading)
		s.mustRead(one, "k", "v", 0, true)
		s.mustSet(one, "k", "w")
	})
}

func TestRecover_LaggingNodeLeads(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.leader(), "k", "v")
		one := s.nodes["n1"]
		r := s.survivor(one.id)
		must.Do(t, r.stable.SetUint64(raftstore.KeyJoinIndex, 1<<40))
		must.Get(r.Recover())(t)
		s.start(one.id)
		s.mustSet(s.leader(), "k", "w")
	})
}

type brokenStable struct{ raft.StableStore }

func (brokenStable) SetUint64([]byte, uint64) error { return errors.New("no room") }

func TestRecover_ExplainsDamagedOrEmptyLog(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.leader(), "k", "v")
		s.converge()
		s.kill("n1")
		one := s.nodes["n1"]
		last := must.Get(one.stores.LastIndex())(t)
		var l raft.Log
		must.Do(t, one.stores.GetLog(last, &l))
		l.Data = slices.Clone(l.Data)
		l.Data[len(l.Data)-1] ^= 1
		must.Do(t, one.stores.StoreLog(&l))
		if _, err := s.recovery(one); !errors.Is(err, ErrCorrupt) {
			t.Errorf("a rotten entry: %v", err)
		}
		s.wipe("n1")
		if _, err := s.recovery(one); err == nil || !strings.Contains(err.Error(), "empty") {
			t.Errorf("an empty log: %v", err)
		}
	})
}

// An operator may recover a node by mistake while the other nodes still have a majority.
// These nodes must keep running.
func TestRecover_MistakeLeavesMajorityRunning(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.leader(), "k", "v")
		s.converge()
		s.kill("n3")
		time.Sleep(3 * time.Second) // the other nodes have a leader again
		r := must.Get(s.recovery(s.nodes["n3"]))(t)
		must.Get(r.Recover())(t)
		s.start("n3")
		s.eventually(10*time.Second, "the recovered node leads alone", s.nodes["n3"].node.Leading)
		leader := s.leader("n3")
		time.Sleep(3 * supersededAfter)
		s.kill(leader.id) // the other node of the majority has no leader until this one restarts
		time.Sleep(time.Second)
		s.start(leader.id)
		s.mustSet(s.leader("n3"), "k", "w")
		time.Sleep(3 * supersededAfter)
		for _, id := range []string{"n1", "n2"} {
			if err := s.nodes[id].node.Err(); err != nil {
				t.Errorf("%s ended: %v", id, err)
			}
			s.mustRead(s.nodes[id], "k", "w", 0, true)
		}
	})
}

func TestRecover_ClusterIDShowsAncestry(t *testing.T) {
	const first = 0x0123456789_abcdef
	second := drawSuccessor(first)
	third, sibling := drawSuccessor(second), drawSuccessor(first)
	for _, c := range []struct {
		name         string
		newer, older uint64
		want         bool
	}{
		{"the recovered cluster", second, first, true},
		{"the one of before", first, second, false},
		{"a cluster that was recovered twice", third, first, true},
		{"itself", second, second, false},
		{"another recovery of the same cluster", sibling, second, false},
		{"a foreign cluster", 0x1123456789_abcdef, first, false},
		{"a recovery after 255 others", 0x01234567_00_000001, 0x01234567_ff_000001, true},
		{"no cluster yet", first, 0, false},
	} {
		if got := Succeeds(c.newer, c.older); got != c.want {
			t.Errorf("%s: %t for %016x and %016x", c.name, got, c.newer, c.older)
		}
	}
	if second == sibling {
		t.Error("two recoveries have one id")
	}
	if drawSuccessor(0) == 0 {
		t.Error("a cluster without an id")
	}
}

// A reader, which never votes, may have more log entries than all surviving voters. So it
// must be possible to recover a reader.
func TestRecover_ReaderLeadsAndAdmitsOthers(t *testing.T) {
	configure := func(c *Config) {
		if c.NodeID == "n4" {
			c.Role, c.BootstrapExpect = RoleReader, 0
		}
	}
	simulate(t, 3, configure, func(s *sim) {
		s.add("n4")
		s.start("n4")
		s.mustSet(s.leader(), "k", "v")
		reader := s.nodes["n4"]
		must.Get(s.survivor(reader.id).Recover())(t)
		s.start("n4")
		s.eventually(10*time.Second, "it leads alone", reader.node.Leading)
		s.wipe("n1")
		s.start("n1")
		s.eventually(30*time.Second, "another node has a vote", s.isVoter("n1"))
		s.mustRead(s.nodes["n1"], "k", "v", 0, true)
		s.mustSet(s.nodes["n1"], "k", "w")
	})
}

// A former leader has imported a snapshot, and its log has uncommitted entries beyond it. They can have any term.
func TestRecover_IgnoresEntriesReplacedBySnapshot(t *testing.T) {
	for _, c := range []struct {
		term      uint64
		restarted bool
	}{{2, false}, {2, true}, {99, false}, {99, true}} {
		simulate(t, 3, nil, func(s *sim) {
			old := s.leader()
			last := s.mustSet(old, "k", "first")
			s.kill(old.id)
			files := must.Get(s.recovery(old))(t)
			must.Do(t, files.stable.SetUint64(raftstore.KeyCurrentTerm, 99))
			lost := raftstore.EncodeBatch(0, [][]byte{[]byte("lost set k never-committed")})
			for i := range uint64(30) {
				must.Do(t, files.logs.StoreLog(&raft.Log{Index: last + 1 + i, Term: c.term, Data: lost}))
			}
			next := s.leader()
			index := s.mustSet(next, "k", "acknowledged")
			old.disk.table = next.machine.snapshot()
			if c.restarted {
				s.isolate(old.id)
				s.start(old.id)
			}
			r := s.survivor(old.id)
			if r.Summary().Index != index {
				t.Errorf("%+v: the summary ends at %d, want %d", c, r.Summary().Index, index)
			}
			must.Get(r.Recover())(t)
			s.start(old.id)
			s.mustRead(s.leader(), "k", "acknowledged", 0, true)
		})
	}
}
