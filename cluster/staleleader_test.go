package cluster

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// This tests the workaround for a fault of the Raft library. A node fails to take over the
// leadership, and then hears from the old leader once more. The library records the old
// leader again, but the node stays a candidate. If the old leader now fails, the library
// never lets this node vote for another one.
func TestElection_CandidateForgetsOldLeader(t *testing.T) {
	onlyGuarded(t, "it votes for the next leader", votesAfterAFailedTransfer)
}

// startFollower starts n1 as a follower of n2. Neither n2 nor n3 grants votes.
func startFollower(t *testing.T, transport transportOf) (n1 *bareNode, n2, n3 *elector) {
	t.Helper()
	n := simnet.New()
	n2, n3 = newElector(t, n, "n2", false), newElector(t, n, "n3", false)
	t.Cleanup(n2.close)
	t.Cleanup(n3.close)
	n1 = startBare(t, n, Config{NodeID: "n1"}, transport, nil, "n1", "n2", "n3")
	t.Cleanup(n1.close)
	must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1}))
	return n1, n2, n3
}

func votesAfterAFailedTransfer(t *testing.T, transport transportOf) bool {
	n1, n2, n3 := startFollower(t, transport)
	must.Do(t, n2.TimeoutNow("n1", "n1", &raft.TimeoutNowRequest{RPCHeader: n2.header()}, new(raft.TimeoutNowResponse)))
	synctest.Wait()
	must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 1}))
	time.Sleep(time.Minute)
	if leader, _ := n1.raft.LeaderWithID(); n1.raft.State() != raft.Candidate || leader != "n2" {
		t.Fatalf("%s of %q: this tests nothing", n1.raft.State(), leader)
	}
	return n3.asksForVotes(t, n1)
}

// In the Raft library, a follower may need up to three election timeouts to notice that
// its leader is silent. Until then it doesn't vote for other nodes. The transport of
// raftnet lets it vote after one election timeout.
func TestElection_FollowerVotesAfterOneTimeout(t *testing.T) {
	onlyGuarded(t, "it votes for who has noticed first", func(t *testing.T, transport transportOf) bool {
		return votesAfterSilence(t, transport, electionTimeout)
	})
	synctest.Test(t, func(t *testing.T) {
		if votesAfterSilence(t, guardedTransport, electionTimeout-time.Millisecond) {
			t.Error("it votes for somebody else while it hears its leader")
		}
	})
}

func votesAfterSilence(t *testing.T, transport transportOf, silence time.Duration) bool {
	n1, _, n3 := startFollower(t, transport)
	time.Sleep(silence)
	if leader, _ := n1.raft.LeaderWithID(); n1.raft.State() != raft.Follower || leader != "n2" {
		t.Fatalf("%s of %q: this tests nothing", n1.raft.State(), leader)
	}
	return n3.asksForVotes(t, n1)
}

// The Raft library handles no vote while it reads a snapshot, and it reads without a deadline.
func TestElection_FollowerVotesDuringStalledSnapshot(t *testing.T) {
	onlyGuarded(t, "it votes for the next leader", func(t *testing.T, transport transportOf) bool {
		n1, n2, n3 := startFollower(t, transport)
		n2.sendStalledSnapshot(t)
		time.Sleep(raftnet.CallTimeout)
		request := &raft.RequestVoteRequest{RPCHeader: n3.header(), Term: n1.raft.CurrentTerm() + 5, LastLogIndex: 9, LastLogTerm: 3}
		var vote raft.RequestVoteResponse
		return n3.RequestVote("n1", "n1", request, &vote) == nil && vote.Granted
	})
}

func TestSnapshot_HeartbeatsKeepStalledTransferAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n1, n2, _ := startFollower(t, guardedTransport)
		n2.sendStalledSnapshot(t)
		for range 10 {
			must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{Term: 2}))
			time.Sleep(raftnet.CallTimeout / 2)
		}
		if state := n1.raft.State(); state != raft.Follower { // its main loop would have missed the heartbeats
			t.Errorf("the transfer was aborted: n1 is %s", state)
		}
	})
}

// sendStalledSnapshot begins to send n1 a snapshot, whose rest never arrives.
func (e *elector) sendStalledSnapshot(t *testing.T) {
	rest, never := io.Pipe()
	t.Cleanup(func() { _ = never.Close() })
	request := &raft.InstallSnapshotRequest{
		RPCHeader: e.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: 2, LastLogIndex: 5, LastLogTerm: 2, Size: 1 << 30,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}),
	}
	go func() {
		_ = e.InstallSnapshot("n1", "n1", request, new(raft.InstallSnapshotResponse), io.MultiReader(bytes.NewReader(make([]byte, 1<<20)), rest))
	}()
	synctest.Wait()
}

// asksForVotes requests a pre-vote and then a vote in the next term, with a longer log
// than that of any other node. It reports whether the vote was granted.
func (e *elector) asksForVotes(t *testing.T, of *bareNode) bool {
	t.Helper()
	term := of.raft.CurrentTerm() + 1
	id, address := raft.ServerID(of.transport.LocalAddr()), of.transport.LocalAddr()
	var pre raft.RequestPreVoteResponse
	must.Do(t, e.RequestPreVote(id, address, &raft.RequestPreVoteRequest{
		RPCHeader: e.header(), Term: term, LastLogIndex: 9, LastLogTerm: 3,
	}, &pre))
	var vote raft.RequestVoteResponse
	must.Do(t, e.RequestVote(id, address, &raft.RequestVoteRequest{
		RPCHeader: e.header(), Term: term, LastLogIndex: 9, LastLogTerm: 3,
	}, &vote))
	if pre.Granted != vote.Granted {
		t.Errorf("pre-vote %v, vote %v", pre.Granted, vote.Granted)
	}
	return vote.Granted
}

// lateAppend sends what the Raft library can still send after a term: an append of that term, built from the node's current log and
// commit index. The library does that only by chance.
func (s *sim) lateAppend(from, to *simNode, term, after, last uint64) {
	args := &raft.AppendEntriesRequest{
		RPCHeader: from.header(), Term: term, PrevLogEntry: after, PrevLogTerm: term, LeaderCommitIndex: from.node.raft.Load().CommitIndex(),
	}
	for index := after + 1; index <= last; index++ {
		entry := new(raft.Log)
		must.Do(s.t, from.node.logs.GetLog(index, entry))
		args.Entries = append(args.Entries, entry)
	}
	_ = from.node.transport.Load().AppendEntries(raft.ServerID(to.id), raft.ServerAddress(to.id), args, new(raft.AppendEntriesResponse))
}

func (n *simNode) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id), Addr: []byte(n.id)}
}

// An older release can send a commit index that is its successor's. It says nothing about entries beyond the append.
func TestFormerLeader_CommitsNoReplacedEntry(t *testing.T) {
	onlyGuarded(t, "it applies only what was compared", func(t *testing.T, transport transportOf) bool {
		n1, n2, _ := startFollower(t, transport)
		entries := []*raft.Log{{Index: 2, Term: 2, Data: []byte("kept")}, {Index: 3, Term: 2, Data: []byte("replaced")}}
		must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entries}))
		must.Do(t, n2.append("n1", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 2, PrevLogTerm: 2, LeaderCommitIndex: 5}))
		synctest.Wait()
		return n1.fsm.has("kept") && !n1.fsm.has("replaced")
	})
}

func TestFormerLeader_SendsNoEntriesOfALaterTerm(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		former, term := s.leader(), s.term()
		victim, next := s.others(former.id)[0], s.others(former.id)[1]
		common := s.mustSet(former, "k", "1")
		s.converge()
		s.isolate(victim.id)
		s.mustChange(former, Change{Verb: VerbTransfer, ID: next.id})
		later := s.mustSet(next, "k", "2")
		s.net.Heal(former.id, victim.id)
		s.lateAppend(former, victim, term, common, later)
		if r := victim.node.report(); r.LastTerm > r.Term { // it couldn't start again
			t.Errorf("a node in term %d has an entry of term %d", r.Term, r.LastTerm)
		}
	})
}
