package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRequestVote_RedialsRestartedNode(t *testing.T) {
	onlyGuarded(t, "connections to its former process do not count as a refusal", votesAfterARestart)
}

func votesAfterARestart(t *testing.T, transport transportOf) bool {
	n := simnet.New()
	s := must.Get(raftnet.Listen("n1", n.Node("n1"), func() uint64 { return 0 }, nil))(t)
	n1 := transport(s)
	defer n1.(raft.WithClose).Close()
	ask := func() bool {
		var vote raft.RequestVoteResponse
		return n1.RequestVote("n2", "n2", new(raft.RequestVoteRequest), &vote) == nil && vote.Granted
	}
	former := newElector(t, n, "n2", true)
	var asked sync.WaitGroup
	for range raftnet.PooledConnections {
		asked.Go(func() {
			if !ask() {
				t.Error("there is no vote before the restart")
			}
		})
	}
	asked.Wait()
	former.close()
	next := newElector(t, n, "n2", true)
	defer next.close()
	return ask()
}

// rejecting is a network on which every connection ends during its handshake.
type refusing struct {
	wire.Network
	dialled int
}

func (r *refusing) Dial(context.Context, string, string) (net.Conn, error) {
	r.dialled++
	return nil, fmt.Errorf("handshake: %w", io.EOF)
}

func TestRequestVote_TriesNewConnectionOnce(t *testing.T) {
	refuses := &refusing{Network: simnet.New().Node("n1")}
	s := must.Get(raftnet.Listen("n1", refuses, func() uint64 { return 0 }, nil))(t)
	n1 := guardedTransport(s)
	defer n1.(raft.WithClose).Close()
	if err := n1.RequestVote("n2", "n2", new(raft.RequestVoteRequest), new(raft.RequestVoteResponse)); err == nil || refuses.dialled != 1 {
		t.Errorf("%d connections, %v", refuses.dialled, err)
	}
}
