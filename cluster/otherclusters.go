package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
)

// otherClusterInterval is how often a node checks for nodes of other clusters.
const otherClusterInterval = 5 * time.Second

// reportOtherCluster logs that a node has the same cluster key but another cluster's log.
func (fo *formation) reportOtherCluster(peer string, cluster uint64) {
	if !fo.otherClusters.Allow(peer, time.Now()) {
		return
	}
	addr, _ := fo.peers.Address(peer)
	own := fo.machine.Cluster()
	message, do := "rejected a node of another cluster that has the same cluster key", "give each cluster a key of its own, and correct --join"
	switch {
	case Succeeds(own, cluster):
		message = "rejected a node that has data from before this cluster was recovered"
		do = "on that node, stop the server, run holdfast heal --force --yes --keep, and start it again"
	case Succeeds(cluster, own):
		message = "met a cluster that was recovered from this one"
		do = "two clusters must not serve the same users: stop the nodes of one of them"
	}
	fo.log.Error(message, "node", peer, "addr", addr,
		"cluster", fmt.Sprintf("%016x", cluster), "own_cluster", fmt.Sprintf("%016x", own), "do", do)
}

// watchOtherClusters looks for nodes of other clusters that have the same cluster key.
// Gossip connects all nodes with the same key. So watchOtherClusters goes through the nodes
// that gossip has found, and asks those that are not members for the id of their cluster.
func (fo *formation) watchOtherClusters() {
	for range every(fo.ctx, fo.cfg.scaled(otherClusterInterval)) {
		if own := fo.machine.Cluster(); own != 0 {
			fo.askUnknownNodes(own)
		}
	}
}

func (fo *formation) askUnknownNodes(own uint64) {
	members := fo.configuredIDs()
	strangers := slices.DeleteFunc(fo.members(), func(id string) bool { return slices.Contains(members, id) })
	if len(members) == 0 || len(strangers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(fo.ctx, fo.cfg.scaled(time.Second))
	defer cancel()
	reports, _ := fo.reports(ctx, strangers)
	for _, r := range reports {
		if r.Cluster != 0 && r.Cluster != own {
			fo.reportOtherCluster(r.ID, r.Cluster)
		}
	}
}

// An operator can recover a cluster from one node after the majority was lost for good.
// The id of the new cluster shows from which cluster it was recovered. So a node with
// older data can distinguish the new cluster from an unrelated one that has the same
// cluster key. These are the bits of the id:
//
//	63..32  family      kept by every recovery
//	31..24  generation  one more with every recovery, modulo 256
//	23..0   random      distinguishes two recoveries of the same cluster
//
// The id of a cluster that was not recovered is random in all 64 bits.
const (
	familyShift     = 32
	generationShift = 24
	randomMask      = 1<<generationShift - 1
)

// drawSuccessor returns a random id for a cluster that is recovered from the one with the
// given id.
func drawSuccessor(old uint64) uint64 {
	if old == 0 {
		return randomID()
	}
	generation := uint64(generationOf(old) + 1)
	for {
		id := old>>familyShift<<familyShift | generation<<generationShift | randomID()&randomMask
		if id != 0 {
			return id
		}
	}
}

func generationOf(cluster uint64) uint8 { return uint8(cluster >> generationShift) }

// Succeeds reports whether the first of two clusters was recovered from the second,
// directly or in several steps. The arguments are the ids of the clusters. The result is
// false if one of them is 0, which means that the cluster is unknown.
func Succeeds(newer, older uint64) bool {
	return newer != 0 && older != 0 && newer>>familyShift == older>>familyShift &&
		int8(generationOf(newer)-generationOf(older)) > 0
}

// otherCluster returns the error of a node that meets the leader of another cluster.
func otherCluster(ours, theirs uint64, leader string) error {
	if Succeeds(theirs, ours) {
		return fmt.Errorf("%w: it belongs to cluster %016x, from which cluster %016x was recovered; its leader is node %s",
			ErrSuperseded, ours, theirs, leader)
	}
	return fmt.Errorf("%w: it belongs to cluster %016x, but leader %s to %016x", ErrOtherCluster, ours, leader, theirs)
}

// supersededBy returns an error if a report shows that the cluster was recovered without
// this node's data, and nil otherwise.
func (fo *formation) supersededBy(reports []report) error {
	ours := fo.ownCluster()
	for _, r := range reports {
		if r.Leader != "" && Succeeds(r.Cluster, ours) {
			return otherCluster(ours, r.Cluster, r.Leader)
		}
	}
	return nil
}

// ownCluster returns the id of this node's cluster. The leader of the first term wrote it
// into the log. Until the state machine has applied that entry, ownCluster reads the id
// from the log.
func (fo *formation) ownCluster() uint64 {
	if id := fo.machine.Cluster(); id != 0 {
		return id
	}
	first, last, err := fo.logs.Bounds()
	for index := first; err == nil && index <= last && index > 0; index++ {
		var l raft.Log
		if err = fo.logs.ReadFile(index, &l); err != nil || l.Type != raft.LogCommand {
			continue
		}
		if e, err := raftstore.DecodeEntry(l.Data); err == nil && e.Kind == raftstore.KindOpening {
			return e.Cluster
		}
	}
	return 0
}
