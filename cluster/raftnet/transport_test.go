package raftnet

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func newTestGuard(t *testing.T, n *simnet.Network, id string, cluster uint64, foreign func(string, uint64)) *Transport {
	t.Helper()
	s := must.Get(Listen(id, n.Node(id), func() uint64 { return cluster }, foreign))(t)
	owned := new(wire.Tasks)
	g := New(s, Config{
		Timeout: time.Second, Logger: hclog.NewNullLogger(), Tasks: owned, Applied: func() uint64 { return 0 }, CatchingUp: func() bool { return false },
		Elections: disk{},
	})
	t.Cleanup(func() {
		if err := g.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
		s.Wait()
		owned.Close()
		owned.Wait()
	})
	return g
}

func TestHeartbeat_FastPathOnlyIfNothingChanges(t *testing.T) {
	const term = 7
	for _, c := range []struct {
		name  string
		cmd   any
		state raft.RaftState
		want  bool
	}{
		{"current term", &raft.AppendEntriesRequest{Term: term}, raft.Follower, true},
		{"later term", &raft.AppendEntriesRequest{Term: term + 1}, raft.Follower, false},
		{"earlier term", &raft.AppendEntriesRequest{Term: term - 1}, raft.Follower, false},
		{"no heartbeat", &raft.RequestVoteRequest{Term: term}, raft.Follower, false},
		{"on a leader", &raft.AppendEntriesRequest{Term: term}, raft.Leader, false},
		{"on a candidate", &raft.AppendEntriesRequest{Term: term}, raft.Candidate, false},
	} {
		if got := changesNothing(c.cmd, c.state, term); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestTransport_RejectsOtherCluster(t *testing.T) {
	n := simnet.New()
	rejected := make(chan uint64, 1)
	a := newTestGuard(t, n, "a", 1, nil)
	newTestGuard(t, n, "b", 2, func(_ string, cluster uint64) { rejected <- cluster })
	err := a.RequestVote("b", "b", &raft.RequestVoteRequest{Term: 1}, &raft.RequestVoteResponse{})
	if err == nil {
		t.Error("a vote was answered")
	}
	if got := <-rejected; got != 1 {
		t.Errorf("refused %d", got)
	}
}

func TestTransport_AcceptsNodeWithoutCluster(t *testing.T) {
	n := simnet.New()
	a := newTestGuard(t, n, "a", 0, nil)
	b := newTestGuard(t, n, "b", 2, func(string, uint64) { t.Error("refused") })
	go func() {
		rpc := <-b.Consumer()
		rpc.Respond(&raft.RequestVoteResponse{Term: 7}, nil)
	}()
	var response raft.RequestVoteResponse
	if err := a.RequestVote("b", "b", &raft.RequestVoteRequest{Term: 1}, &response); err != nil || response.Term != 7 {
		t.Errorf("%+v, %v", response, err)
	}
}

// A node's data directories have different join indexes. An address without one belongs to all of them.
func TestTransport_RequiresMatchingJoinIndex(t *testing.T) {
	for _, c := range []struct {
		address         raft.ServerAddress
		heard, replaced bool
	}{
		{"b", true, false},
		{"b#20", true, false},
		{"b#10", false, false}, // the sender's configuration is outdated
		{"b#30", false, true},
		{"b#x", false, false},
	} {
		t.Run(string(c.address), func(t *testing.T) {
			n := simnet.New()
			a, b := newTestGuard(t, n, "a", 2, nil), newTestGuard(t, n, "b", 2, nil)
			replaced := false
			b.stream.joinIndex = 20
			b.stream.replaced = func(peer string, cluster uint64) { replaced = peer == "a" && cluster == 2 }
			go func() {
				for {
					select {
					case rpc := <-b.Consumer():
						rpc.Respond(&raft.RequestVoteResponse{Term: 7}, nil)
					case <-b.stop:
						return
					}
				}
			}()
			var response raft.RequestVoteResponse
			err := a.RequestVote("b", c.address, &raft.RequestVoteRequest{Term: 1}, &response)
			if heard := err == nil && response.Term == 7; heard != c.heard || replaced != c.replaced {
				t.Errorf("heard %v (%v), replaced %v", heard, err, replaced)
			}
		})
	}
}

// On a full link, a handshake takes longer than the leader's lease. So even a new leader's heartbeats must not need one.
func TestHeartbeat_NeedsNoNewConnectionDuringAppend(t *testing.T) {
	n := simnet.New()
	a, b := newTestGuard(t, n, "a", 2, nil), newTestGuard(t, n, "b", 2, nil)
	respond := func() { rpc := <-b.Consumer(); rpc.Respond(&raft.AppendEntriesResponse{}, nil) }
	go respond()
	if err := a.RequestVote("b", "b", &raft.RequestVoteRequest{Term: 1}, new(raft.RequestVoteResponse)); err != nil {
		t.Fatal(err)
	}
	a.tasks.Go(func() {
		_ = a.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1}}}, new(raft.AppendEntriesResponse))
	})
	<-b.Consumer()                // the append gets no response
	_ = b.stream.listener.Close() // and no further connection is accepted
	go respond()
	if err := a.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse)); err != nil {
		t.Error(err)
	}
}
