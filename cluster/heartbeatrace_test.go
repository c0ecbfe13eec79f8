package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// This tests the workaround for hashicorp/raft#695. The library handles heartbeats
// outside its main loop, so a heartbeat can change the term while the main loop appends
// an entry.
//
// In this test, n1 has won an election and has not yet appended its first entry when n2,
// the leader of the next term, sends a heartbeat. With the library's own transport, n1
// then stores its own entry with n2's term. Later n1 mistakes this entry for n2's entry
// at the same index, and never applies n2's.
func TestHeartbeat_KeepsTermDuringAppend(t *testing.T) {
	onlyGuarded(t, "n1 has applied the leader's entry", appliesWhatTheNextLeaderSends)
}

// onlyGuarded checks that the given function returns true with the transport of raftnet,
// and false with the library's own transport.
func onlyGuarded(t *testing.T, what string, try func(*testing.T, transportOf) bool) {
	for _, c := range []struct {
		name      string
		transport transportOf
		want      bool
	}{
		{"the library alone", bareTransport, false},
		{"with its guard", guardedTransport, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := try(t, c.transport); got != c.want {
					t.Errorf("%s: %v, want %v", what, got, c.want)
				}
			})
		})
	}
}

func guardedTransport(s *raftnet.Connections) raft.Transport {
	return raftnet.New(s, raftnet.Config{
		Timeout: raftnet.CallTimeout, Logger: newRaftLogger(Config{}.withDefaults().Logger), Tasks: new(wire.Tasks),
		Applied: func() uint64 { return 0 }, CatchingUp: func() bool { return false }, Elections: elections{new(core)},
	})
}

func appliesWhatTheNextLeaderSends(t *testing.T, transport transportOf) bool {
	n, notices := simnet.New(), make(chan bool)
	n2 := newElector(t, n, "n2", true)
	defer n2.close()
	n1 := startBare(t, n, Config{NodeID: "n1"}, transport, notices, "n1", "n2")
	defer n1.close()
	time.Sleep(2 * time.Second) // n1 is elected, and its main loop blocks until the test receives from the channel "notices"
	synctest.Wait()
	term := n1.raft.CurrentTerm()
	if last := n1.raft.LastIndex(); n1.raft.State() != raft.Leader || last != 1 {
		t.Fatalf("%s with a log up to %d: this tests nothing", n1.raft.State(), last)
	}
	heartbeat := make(chan error, 1)
	go func() { heartbeat <- n2.append("n1", &raft.AppendEntriesRequest{Term: term + 1}) }()
	synctest.Wait()
	go func() {
		for range notices {
		}
	}()
	defer close(notices) // ends the goroutine above
	must.Do(t, <-heartbeat)
	synctest.Wait()
	must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{
		Term: term + 1, PrevLogEntry: 1, PrevLogTerm: 1, LeaderCommitIndex: 2,
		Entries: []*raft.Log{{Index: 2, Term: term + 1, Data: []byte("of n2")}},
	}))
	synctest.Wait()
	return n1.fsm.has("of n2")
}

// elector is a fake node that grants every vote or none. It can also send requests as a
// leader.
type elector struct {
	*raft.NetworkTransport
	stream *raftnet.Connections
	done   chan struct{}
}

func newElector(t *testing.T, n *simnet.Network, id string, votes bool) *elector {
	t.Helper()
	s := must.Get(raftnet.Listen(id, n.Node(id), func() uint64 { return 0 }, nil))(t)
	e := &elector{NetworkTransport: bareTransport(s).(*raft.NetworkTransport), stream: s, done: make(chan struct{})}
	go func() {
		for {
			select {
			case <-e.done:
				return
			case rpc := <-e.Consumer():
				switch ask := rpc.Command.(type) {
				case *raft.RequestPreVoteRequest:
					rpc.Respond(&raft.RequestPreVoteResponse{Term: ask.Term, Granted: votes}, nil)
				case *raft.RequestVoteRequest:
					rpc.Respond(&raft.RequestVoteResponse{Term: ask.Term, Granted: votes}, nil)
				default:
					rpc.Respond(nil, errors.New("an elector follows nobody"))
				}
			}
		}
	}()
	return e
}

// append sends an AppendEntries request. It returns an error if the request is rejected.
func (e *elector) append(to raft.ServerID, args *raft.AppendEntriesRequest) error {
	args.RPCHeader = e.header()
	var response raft.AppendEntriesResponse
	err := e.AppendEntries(to, raft.ServerAddress(to), args, &response)
	if err == nil && !response.Success {
		err = errors.New("refused")
	}
	return err
}

func (e *elector) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(e.LocalAddr()), Addr: []byte(e.LocalAddr())}
}

func (e *elector) close() {
	close(e.done)
	_ = e.Close()
	e.stream.Wait()
}
