package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	// removalInterval is how often a node without a leader asks the others whether they have
	// a leader.
	removalInterval = time.Second
	// A node stops if the cluster was recovered without it and it has had no leader for
	// supersededAfter. If a cluster is recovered by mistake while a majority of it still
	// runs, this majority elects a leader much sooner, so its nodes do not stop.
	supersededAfter = 5 * time.Second
)

// watchRemoval checks whether this node was removed from the cluster while it was down. The
// members do not send the new configuration to a removed node. In its own configuration the
// node is still a voter, so it would start elections for ever.
func (fo *formation) watchRemoval() {
	led := time.Now()
	for range every(fo.ctx, fo.cfg.scaled(removalInterval)) {
		_, ok := fo.leader()
		if ok {
			led = time.Now()
		}
		if !ok || fo.catchingUp() { // while it catches up, a node may still name a leader that is gone
			fo.askReportedLeader(time.Since(led))
		}
	}
}

// askReportedLeader calls the leader that other nodes report. If this node was removed, the
// response makes it stop. If the cluster was recovered without this node, the node stops once
// it has had no leader for supersededAfter.
func (fo *formation) askReportedLeader(leaderless time.Duration) {
	ctx, cancel := context.WithTimeout(fo.ctx, fo.cfg.scaled(2*time.Second))
	defer cancel()
	reports, _ := fo.reports(ctx, fo.members())
	if err := fo.supersededBy(reports); err != nil {
		if leaderless >= fo.cfg.scaled(supersededAfter) {
			fo.stop(err)
		}
		reports = slices.DeleteFunc(reports, func(r report) bool { return r.Cluster != fo.machine.Cluster() })
	}
	var newest report
	for _, r := range reports {
		if r.Leader != "" && r.Leader != fo.cfg.NodeID && r.Term > newest.Term && fo.sameCluster(r) {
			newest = r
		}
	}
	if newest.Leader == "" {
		return
	}
	if _, err := fo.callAsk(ctx, newest.Leader, 0); err != nil {
		fo.log.Debug("the leader that other nodes report does not respond", "leader", newest.Leader, "error", err)
	}
}

// sameCluster reports whether a report is from this node's cluster. A node that has applied
// nothing does not know its cluster's id; it then accepts reports from the members of its
// configuration. Before its first entry or snapshot, it accepts any report, unless it hears from a leader.
func (fo *formation) sameCluster(r report) bool {
	if ours := fo.machine.Cluster(); ours != 0 {
		return r.Cluster == ours
	}
	if len(fo.configuredIDs()) == 0 {
		return time.Since(fo.raft.Load().LastContact()) > fo.cfg.scaled(removalInterval)
	}
	return fo.configured(r.ID)
}

// checkVerdict returns an error if the leader's response means that this node must stop.
func (c *core) checkVerdict(leader string, a askResponse) error {
	switch ours := c.machine.Cluster(); {
	case ours != 0 && a.cluster != 0 && ours != a.cluster:
		return otherCluster(ours, a.cluster, leader)
	case a.verdict&verdictRemoved != 0:
		return fmt.Errorf("%w: leader %s, term %d", ErrRemoved, leader, a.term)
	case a.verdict&verdictDiverged != 0:
		return fmt.Errorf("%w: leader %s compared the state hashes",
			ErrDiverged, leader)
	}
	return nil
}
