package raftnet

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// watchLeader starts an election as soon as the leader's process has ended. Without it, the
// followers would wait for the election timeout. The system closes the connections of a
// process that has ended, and refuses new ones. A leader whose machine has failed or is cut
// off is still replaced after the election timeout.
//
// A node with a slow disk waits for that timeout too. Its request for votes wouldn't arrive before
// the next follower starts its election, and without a pre-vote, they would split the votes.
func (g *Transport) watchLeader() {
	for {
		select {
		case peer := <-g.stream.ended:
			if g.follows(peer) && !g.hasSlowDisk() && g.hasEnded(peer) && g.staggerElection(peer) {
				g.startElection()
			}
		case <-g.stop:
			return
		}
	}
}

// startElection makes Raft a candidate without a pre-vote. The other nodes vote although they may
// still follow the dead leader. startElection waits until Raft has stopped following. Otherwise the
// leader's next closed connection could start a second election, which would depose the winner.
func (g *Transport) startElection() {
	started := make(chan raft.RPCResponse, 1)
	now := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	select {
	case g.consume <- raft.RPC{Command: now, RespChan: started}:
	case <-time.After(g.stagger): // Raft is busy, perhaps with a snapshot, and a late election would depose the next leader
		return
	case <-g.stop:
		return
	}
	select {
	case <-started:
	case <-g.stop:
	}
}

// follows reports whether this node follows the given leader, and may become the leader itself.
func (g *Transport) follows(leader string) bool {
	r := g.raft.Load()
	if r == nil || r.State() != raft.Follower || g.catchingUp() || !slices.Contains(g.voters(), g.stream.id) {
		return false
	}
	_, id := r.LeaderWithID()
	return string(id) == leader
}

// hasEnded reports whether the process of another node has certainly ended.
func (g *Transport) hasEnded(id string) bool {
	for range 5 {
		ctx, cancel := context.WithTimeout(g.stream.ctx, CallTimeout)
		conn, err := g.stream.network.Dial(ctx, id, wire.ProtocolRaft)
		cancel()
		if err == nil {
			_ = conn.Close()
			return false
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			return true
		}
		if !g.sleep(5 * time.Millisecond) { // the system closes the sockets of a process one after another
			return false
		}
	}
	return false
}

// staggerElection lets the followers start their elections one after another. If they started at
// the same time, each would vote for itself. It reports false if this node has meanwhile
// begun to vote for another one or heard from a new leader, or if the transport was closed.
func (g *Transport) staggerElection(leader string) bool {
	began := time.Now()
	others := slices.DeleteFunc(g.voters(), func(id string) bool { return id == leader })
	slices.Sort(others)
	r := g.raft.Load()
	delay := g.stagger + VoteSyncs*g.elections.SyncTime()
	waited := g.sleep(time.Duration(slices.Index(others, g.stream.id)) * delay)
	if _, id := r.LeaderWithID(); id != "" && string(id) != leader {
		return false
	}
	return waited && r.State() == raft.Follower && !r.LastContact().After(began) && !g.elections.Voting()
}

// sleep waits for the given time. It returns false if the transport is closing.
func (g *Transport) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-g.stop:
		return false
	}
}
