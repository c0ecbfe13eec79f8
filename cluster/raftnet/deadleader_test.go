package raftnet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// A dead leader's connections end one after another. A second request for an election could reach
// this node after it has won the first one, and would depose it.
func TestDeadLeader_CausesOneElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGuard(t, simnet.New(), "b", 1, nil)
		r, deliver := followerOf(t, "a", "b")
		g.SetRaft(r)
		g.stream.ended <- "a"
		g.stream.ended <- "a"

		first := <-g.Consumer()
		time.Sleep(time.Second) // Raft has received the request, but is slow to handle it
		first.Respond(nil, deliver.TimeoutNow("b", "b", first.Command.(*raft.TimeoutNowRequest), new(raft.TimeoutNowResponse)))

		select {
		case second := <-g.Consumer():
			t.Errorf("Raft is a %s, and gets another %T", r.State(), second.Command)
		case <-time.After(time.Second):
		}
	})
}

// followerOf starts a Raft node that follows a leader, and returns a transport that sends to it.
func followerOf(t *testing.T, leader, id string) (*raft.Raft, raft.Transport) {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = raft.ServerID(id), hclog.NewNullLogger()
	config.HeartbeatTimeout, config.ElectionTimeout = time.Hour, time.Hour
	address, own := raft.NewInmemTransport(raft.ServerAddress(id))
	leaderAddress, sender := raft.NewInmemTransport(raft.ServerAddress(leader))
	sender.Connect(address, own)
	store := raft.NewInmemStore()
	r := must.Get(raft.NewRaft(config, nil, store, store, raft.NewInmemSnapshotStore(), own))(t)
	t.Cleanup(func() { must.Do(t, r.Shutdown().Error()) })
	voters := []raft.Server{{ID: raft.ServerID(leader), Address: leaderAddress}, {ID: config.LocalID, Address: address}}
	must.Do(t, r.BootstrapCluster(raft.Configuration{Servers: voters}).Error())
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(leader)}
	must.Do(t, sender.AppendEntries(config.LocalID, address, &raft.AppendEntriesRequest{RPCHeader: header, Term: 2}, new(raft.AppendEntriesResponse)))
	return r, sender
}
