package cluster

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
)

// A node whose data was deleted joins with an empty log and gets all entries again. Its
// join index is the last index in the leader's log before the leader adds the node. Until the
// node has reached the join index, it lacks entries that it once acknowledged. Its vote could
// help to elect a leader that lacks these entries too, and they would be lost. So before the
// node has reached its join index, it gives no vote and starts no election.
//
// The old data may come back, for example if their disk was only not mounted. They lack the
// entries that the node has acknowledged since it joined again, so they must not vote either.
// Therefore the configuration contains the join index (raftnet.Address). For Raft, the old and
// the new data directory are then two servers, and the old one was removed before the new one
// was added:
//
//   - If the old one is a candidate, it loses, because its log ends before the new one was added.
//   - If a candidate knows that the new one was added, the old one rejects its connections.
//   - Any other candidate does not ask the old one, or lacks the entry that removed it. A
//     majority of the other voters has this entry, and rejects a candidate that lacks it.

// noElection is an election timeout that no node reaches while it catches up.
const noElection = 365 * 24 * time.Hour

// catchingUp reports whether this node has not yet reached its join index.
func (c *core) catchingUp() bool {
	at := c.joinIndex.Load()
	if c.mark.applied() >= at {
		return false
	}
	last, err := c.logs.LastIndex()
	return err != nil || last < at
}

// joined implements Node.Joined.
func (c *core) joined() bool {
	return c.machine.Cluster() != 0 && c.mark.applied() >= c.joinIndex.Load()
}

// disableElections sets election timeouts that a node does not reach while it catches up.
// Node.tuneRaft resets them afterwards.
func (c *core) disableElections(config *raft.Config) {
	if c.catchingUp() {
		config.HeartbeatTimeout, config.ElectionTimeout = noElection, noElection
	}
}

// saveJoin stores the response of the leader that added this node: the leader's term and
// the join index, which this node must reach before it may vote. saveJoin also stores that
// this node voted for this leader in that term. So the node accepts no entries from earlier
// leaders. And if it voted in that term before its data was deleted, it cannot vote a second
// time. The caller must have locked formation.starting.
func (c *core) saveJoin(leader string, response []byte) error {
	if len(response) < 16 {
		return errMalformed
	}
	if c.raft.Load() != nil {
		return nil
	}
	term, at := binary.BigEndian.Uint64(response), binary.BigEndian.Uint64(response[8:])
	if err := c.setJoinIndex(at); err != nil {
		return err
	}
	return c.stable.SaveVote(term, term, []byte(leader))
}

func (c *core) setJoinIndex(at uint64) error {
	if c.joinIndex.Load() == at {
		return nil
	}
	if err := c.stable.SetUint64(raftstore.KeyJoinIndex, at); err != nil {
		return err
	}
	c.joinIndex.Store(at)
	return nil
}

// readJoinIndex reads the join index, which a new node must reach before it may vote.
func (c *core) readJoinIndex() error {
	at, err := c.stable.GetUint64(raftstore.KeyJoinIndex)
	if err != nil && !raftstore.NotFound(err) {
		return fmt.Errorf("read the join index: %w", err)
	}
	c.joinIndex.Store(at)
	return nil
}

// stopReplaced is called when another member expects a newer data directory of this node. It
// stops this node. If the other member does not know its cluster's id yet, it may belong to
// another cluster, so this node only rejects the connection.
func (fo *formation) stopReplaced(peer string, cluster uint64) {
	err := fmt.Errorf("%w and has joined again with another data directory, and %[2]s is older than that one: "+
		"the other nodes have everything that is in it; run holdfast heal --force --yes --keep --data-dir %[2]s and start this node, "+
		"so that it joins again; if the newer directory is on a disk that is not mounted, mount that disk instead", ErrRemoved, fo.cfg.DataDir)
	if cluster != 0 && cluster == fo.ownCluster() {
		fo.stop(err)
	} else if fo.otherClusters.Allow(peer, time.Now()) {
		fo.log.Warn("rejected a node that expects newer data on this one", "node", peer, "error", err)
	}
}
