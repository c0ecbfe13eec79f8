package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// addressedPeers is a fake of gossip that knows an address for every node.
type addressedPeers struct{ memPeers }

func (*addressedPeers) Address(id string) (string, bool) { return id + ".example.com:7001", true }

func TestFormation_NamesUnreachableAddresses(t *testing.T) {
	fo := formation{core: &core{peers: &addressedPeers{}}}
	err := fo.describeUnreachable(map[string]error{
		"n3": fmt.Errorf("call n3: %w", context.DeadlineExceeded),
		"n2": fmt.Errorf("call n2: %w", wire.ErrBusy),
	})
	want := "cannot reach n2 at n2.example.com:7001 (call n2: too many calls are waiting), n3 at n3.example.com:7001 (no answer): " +
		"open this TCP port between the nodes in all firewalls, and make sure that --advertise-addr is an address that the other nodes can reach"
	if err.Error() != want {
		t.Errorf("%s\nwant %s", err, want)
	}
	if err := fo.describeUnreachable(nil); err != nil {
		t.Errorf("all nodes answer, and it says: %v", err)
	}
}

func TestFormation_ResumesAfterFirstNodeCrashes(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		// n1 has formed the cluster, and crashed before it could tell the other nodes. After its
		// restart, its calls do not reach them at first.
		s.net.CutOneWay("n1", "n2")
		s.net.CutOneWay("n1", "n3")
		one := s.nodes["n1"]
		stable := raftstore.NewVoteStore(one.stores, raftstore.NewWatchdog(time.Hour, nil), nil)
		must.Do(t, raft.BootstrapCluster(s.config(one).withDefaults().raftConfig(nil), one.stores, stable,
			raft.NewDiscardSnapshotStore(), nil, bootstrapConfiguration(s.ids)))
		s.start("n2")
		s.start("n3")
		time.Sleep(10 * time.Second)
		if s.nodes["n2"].node.raft.Load() != nil {
			t.Fatal("two of three formed a cluster")
		}
		s.start("n1")
		time.Sleep(5 * time.Second)
		s.net.HealAll()
		s.leader()
		s.mustSet(s.nodes["n3"], "k", "v")
		s.converge()
	})
}

func TestFormation_ResumesAfterTornBootstrap(t *testing.T) {
	for _, size := range []int{1, 3} {
		bubble(t, size, nil, func(s *sim) {
			stable := raftstore.NewVoteStore(s.nodes["n1"].stores, raftstore.NewWatchdog(time.Hour, nil), nil)
			must.Do(s.t, stable.SetUint64(raftstore.KeyCurrentTerm, 1)) // n1 crashed before it stored the first entry
			s.startAll()
			s.mustSet(s.leader(), "k", "v")
			s.converge()
		})
	}
}

func TestJoin_RejectsNodeOfOtherCluster(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		one := s.others(s.leader().id)[0]
		s.kill(one.id)
		// Replace the node's disk with one from another cluster, where a node had the same id.
		one.disk.table.Cluster = 4711
		one.disk.table.Index, one.disk.table.Term = 1, 1
		one.disk.table.Conf = raft.EncodeConfiguration(bootstrapConfiguration(s.ids))
		s.start(one.id)
		time.Sleep(10 * time.Second)
		if _, err := s.read(one, "k", 0, false, time.Second); err == nil {
			t.Error("it serves")
		}
	})
}

func TestFormation_TwoSoloNodesFormNothing(t *testing.T) {
	alone := map[string]int{"n1": 1, "n2": 1}
	bubble(t, 2, func(c *Config) { c.BootstrapExpect = alone[c.NodeID] }, func(s *sim) {
		s.startAll()
		time.Sleep(time.Minute)
		for _, id := range s.ids {
			if s.nodes[id].node.raft.Load() != nil {
				t.Errorf("%s has begun a cluster of its own", id)
			}
		}
		s.kill("n2")
		alone["n2"] = 0
		s.start("n2")
		s.mustSet(s.leader(), "k", "v")
		s.mustRead(s.nodes["n2"], "k", "v", 0, true)
	})
}

func TestFormation_HealedNodeNeverBootstraps(t *testing.T) {
	for _, expect := range []int{1, 3} {
		bubble(t, 3, func(c *Config) { c.BootstrapExpect = expect }, func(s *sim) {
			healed := s.nodes["n2"]
			must.Do(t, os.WriteFile(filepath.Join(healed.dir, RejoinFile), nil, 0o600))
			s.start(healed.id)
			time.Sleep(time.Minute)
			first := raft.EncodeConfiguration(bootstrapConfiguration(s.ids))
			if err := healed.node.formation.serveForm("n1", first); err == nil || expect == 3 && !errors.Is(err, errRejoins) || healed.node.raft.Load() != nil {
				t.Errorf("it may have voted in that cluster, and has forgotten it: %v", err)
			}
		})
	}
}

// The node that formed the cluster has been down since, and returns while another one has an empty disk.
func TestFormation_LateFounderFormsNoSecondCluster(t *testing.T) {
	returnLateFounder(t, "node n2 is not empty", func(s *sim) { s.net.Cut("n1", "n2") })
}

// The same happens while nobody reaches the only node that has the data.
func TestProbe_KeeperAway(t *testing.T) {
	returnLateFounder(t, "cannot reach n2", func(s *sim) { s.isolate("n2") })
}

func returnLateFounder(t *testing.T, wantReason string, cut func(*sim)) {
	bubble(t, 3, nil, func(s *sim) {
		s.startAll()
		keeper := s.nodes["n2"]
		s.eventually(10*time.Second, "the cluster is formed", func() bool {
			return keeper.node.raft.Load() != nil && s.nodes["n3"].node.raft.Load() != nil
		})
		s.kill("n1")
		s.mustRead(keeper, "k", "v", s.mustSet(s.leader(), "k", "v"), true)
		s.kill("n3")
		s.wipe("n3")
		empty := s.start("n3")
		time.Sleep(5 * time.Second)
		cut(s)
		s.start("n1")
		time.Sleep(8 * time.Second)
		if reason := empty.report().Waits; !strings.Contains(reason, wantReason) {
			t.Errorf("n3 waits because of %q, want %q", reason, wantReason)
		}
		s.net.HealAll()
		time.Sleep(20 * time.Second)
		for _, one := range s.nodes {
			s.mustRead(one, "k", "v", 0, true)
		}
	})
}
