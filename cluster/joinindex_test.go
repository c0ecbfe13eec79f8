package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
)

// simulateAt is like simulate, with a cluster that has reached the given feature level.
func simulateAt(t *testing.T, level uint16, size int, test func(s *sim)) {
	t.Helper()
	bubble(t, size, nil, func(s *sim) {
		for _, one := range s.nodes {
			one.disk.reached, one.disk.known = level, level
		}
		s.startAll()
		s.leader()
		test(s)
	})
}

// joinAgain starts a node with an empty disk, and waits until it has its vote again. It returns
// a function that gives the stopped node its old disk back.
func (s *sim) joinAgain(one *simNode) (restore func()) {
	s.t.Helper()
	old := *one
	s.kill(one.id)
	s.wipe(one.id)
	one.disk.reached, one.disk.known = old.disk.reached, old.disk.known
	s.start(one.id)
	s.eventually(20*time.Second, one.id+" has its vote again", func() bool { return one.node.Ready() == nil && s.isVoter(one.id)() })
	return func() { one.stores, one.disk, one.dir = old.stores, old.disk, old.dir }
}

// A node joins again with an empty disk, and acknowledges a write that a minority of the others
// lacks. Then all nodes fail, and the node starts with its old disk, which lacks the write as well.
func TestJoinIndex_OlderDiskElectsNoStaleLeader(t *testing.T) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			simulateAt(t, journalLevel, size, func(s *sim) {
				leader := s.leader()
				swapped, others := s.others(leader.id)[0], s.others(leader.id)[1:]
				s.mustSet(leader, "before", "x")
				s.converge()
				behind := others[:size/2]
				if size == 5 {
					s.isolate(behind[0].id) // it does not learn that the node has joined again
				}
				restore := s.joinAgain(swapped)
				for _, one := range behind {
					s.kill(one.id)
				}
				s.mustSet(leader, "k", "v")
				for _, id := range s.ids {
					s.kill(id)
				}
				s.net.HealAll()

				restore()
				for _, one := range append(behind, swapped) {
					s.start(one.id)
				}
				for range 300 {
					time.Sleep(100 * time.Millisecond)
					for _, one := range append(behind, swapped) {
						if one.node.raft.Load().State() == raft.Leader {
							t.Fatalf("%s leads without an acknowledged write", one.id)
						}
					}
				}

				for _, id := range s.ids {
					if s.nodes[id].node == nil {
						s.start(id)
					}
				}
				s.mustRead(behind[0], "k", "v", 0, true)
				<-swapped.node.Done()
				if err := swapped.node.Err(); !errors.Is(err, ErrRemoved) || !strings.Contains(err.Error(), "heal --force --yes --keep --data-dir "+swapped.dir) {
					t.Errorf("the node with the older disk stopped because of %v", err)
				}
				s.joinAgain(swapped)
				s.mustRead(swapped, "k", "v", 0, true)
				s.converge()
			})
		})
	}
}

func TestJoinIndex_StaysInAddress(t *testing.T) {
	simulateAt(t, journalLevel, 3, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		s.joinAgain(one)
		want := raftnet.Address(one.id, one.node.joinIndex.Load())
		check := func(when string) {
			t.Helper()
			servers := leader.node.configuration().Servers
			if i := slices.IndexFunc(servers, func(m raft.Server) bool { return string(m.ID) == one.id }); servers[i].Address != want {
				t.Errorf("%s: the address is %s, want %s", when, servers[i].Address, want)
			}
		}
		check("joined")
		s.mustChange(leader, Change{Verb: VerbDemote, ID: one.id})
		s.mustChange(leader, Change{Verb: VerbPromote, ID: one.id})
		check("promoted")
		s.mustChange(leader, Change{Verb: VerbTransfer, ID: one.id})
		s.mustSet(leader, "k", "v")
		if s.leader() != one {
			t.Error("it does not lead")
		}
		check("leads")
		s.kill(one.id)
		s.start(one.id)
		s.eventually(10*time.Second, "it takes part after a restart", func() bool { return one.node.Ready() == nil })
	})
}
