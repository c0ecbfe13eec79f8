package raftnet

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// disk implements Elections with fixed results.
type disk struct {
	voting bool
	sync   time.Duration
}

func (d disk) Voting() bool            { return d.voting }
func (d disk) SyncTime() time.Duration { return d.sync }
func (disk) SuspendTimeout(bool)       {}

func TestPreVote_RejectedOnlyDuringAnElection(t *testing.T) {
	for _, c := range []struct {
		name               string
		disk               disk
		candidate, opposed bool
		rejected, rival    bool
	}{
		{name: "an idle node"},
		{name: "an idle node with a slow disk", disk: disk{sync: time.Second}},
		{name: "a voter", disk: disk{voting: true}, rejected: true},
		{name: "a candidate", candidate: true, rejected: true, rival: true},
		{name: "a fast candidate that a voter has rejected", candidate: true, opposed: true},
		{name: "a slow one", disk: disk{sync: time.Second}, candidate: true, opposed: true, rejected: true, rival: true},
	} {
		g := &Transport{elections: c.disk, turn: 100 * time.Millisecond, campaign: campaign{suspended: c.candidate, opposed: c.opposed}}
		responses := make(chan raft.RPCResponse, 1)
		rejected := g.rejectPreVote(raft.RPC{RespChan: responses}, &raft.RequestPreVoteRequest{Term: 2})
		if rival := rejected && (<-responses).Error == errCampaigning; rejected != c.rejected || rival != c.rival {
			t.Errorf("%s: rejected is %t, and rival is %t", c.name, rejected, rival)
		}
	}
}
