package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// maxVoteEcho limits how long a node still counts as voting after a write. That's enough for its vote to reach the candidate, and
// for the winner's first heartbeat to come back.
const maxVoteEcho = 300 * time.Millisecond

// failoverSyncs is about how many syncs in series lie between the loss of a leader and the next write: twelve for the election, and
// the rest for the new leader's first entries. From slowFailoverSync on, that takes ten seconds.
const failoverSyncs, slowFailoverSync = 20, 500 * time.Millisecond

// slowFailover warns about a voter whose disk would make a failover slow. A comparison can't find it if all disks are as slow.
func slowFailover(sync time.Duration) clusterstatus.Finding {
	return clusterstatus.Finding{
		Level: clusterstatus.Warn, Subject: "member", Remedy: clusterstatus.SlowRemedy(clusterstatus.SlowDisk),
		Text: fmt.Sprintf("its disk is slow: a sync takes %s, so losing the leader can stop writes for about %s",
			rounded(sync), rounded((failoverSyncs * sync).Round(time.Second))),
	}
}

// elections implements raftnet.Elections.
type elections struct{ *core }

// Voting stays true after a write for as long as the write took, so a healthy disk delays no election.
func (e elections) Voting() bool {
	recent, ended, running := e.voteTimes.runs()
	return running || time.Since(ended) < min(recent[0], e.cfg.scaled(maxVoteEcho))
}

// SyncTime takes the fastest of the latest writes, because a large append or a busy moment doesn't make a disk slow.
func (e elections) SyncTime() time.Duration {
	appends, appended, _ := e.appendTimes.runs()
	votes, voted, _ := e.voteTimes.runs()
	if voted.After(appended) {
		return votes[0] / 2 // a transaction has two syncs
	}
	return slices.Min(appends[:])
}

// SuspendTimeout raises the heartbeat timeout by a nanosecond first, because a running candidate only notices a new election
// timeout when the heartbeat timeout falls.
func (e elections) SuspendTimeout(suspend bool) {
	e.reconfigure(func(c *raft.ReloadableConfig) {
		c.HeartbeatTimeout++
		c.ElectionTimeout = max(c.ElectionTimeout, c.HeartbeatTimeout)
	}, func(c *raft.ReloadableConfig) {
		c.HeartbeatTimeout--
		c.ElectionTimeout = c.HeartbeatTimeout
		if suspend {
			c.ElectionTimeout = noElection
		}
	})
}

// reconfigure changes Raft's configuration in the given steps. All changes must be made here, or they could overwrite each other.
func (c *core) reconfigure(steps ...func(*raft.ReloadableConfig)) {
	r := c.raft.Load()
	if r == nil {
		return
	}
	c.reconfiguring.Lock()
	defer c.reconfiguring.Unlock()
	config := r.ReloadableConfig()
	for _, change := range steps {
		change(&config)
		if err := r.ReloadConfig(config); err != nil {
			c.log.Warn("could not reload the raft configuration", "error", err)
		}
	}
}
