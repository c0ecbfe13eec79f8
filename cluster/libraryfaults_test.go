package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// This tests the workaround for hashicorp/raft#503. If the leader's disk hangs, another
// node must become the leader.
func TestElection_ReplacesLeaderWithHungDisk(t *testing.T) {
	logs := make(map[string]*hangingLog)
	configure := func(c *Config) {
		logs[c.NodeID] = &hangingLog{LogStore: c.Logs}
		c.Logs = logs[c.NodeID]
	}
	onBoth(t, 3, configure, func(h *herd) bool {
		old := h.leader(10 * time.Second)
		goOn := logs[old].hang()
		defer goOn()
		h.raft(old).Apply(h.entry("hung"), 0)
		return h.leader(30*time.Second, old) != ""
	})
}

// This tests the workaround for hashicorp/raft#614. A leader whose disk fails gives up the
// leadership, but the other nodes still regard it as their leader and vote for it again.
// This repeats until another node starts an election first. In this test n1 has the bad
// disk, and it is always the first to start an election.
func TestElection_SkipsLeaderThatCannotWrite(t *testing.T) {
	disks := make(map[string]*mount)
	configure := func(c *Config) {
		disks[c.NodeID] = &mount{LogStore: c.Logs}
		c.Logs = disks[c.NodeID]
		if c.NodeID != "n1" {
			c.RaftMultiplier = slowNodes
		}
	}
	errFailing := errors.New("input/output error")
	onBoth(t, 3, configure, func(h *herd) bool {
		if first := h.leader(10 * time.Second); first != "n1" {
			t.Fatalf("%s leads first: this tests nothing", first)
		}
		disks["n1"].fault.Store(&errFailing)
		if err := h.raft("n1").Apply(h.entry("failed"), 0).Error(); !errors.Is(err, errFailing) {
			t.Errorf("the append ended with %v", err)
		}
		before := h.raft("n1").CurrentTerm()
		next := h.leader(time.Minute, "n1")
		if terms := h.raft("n1").CurrentTerm() - before; next == "" && terms < 20 {
			t.Errorf("n1 was elected %d times: something else is wrong", terms)
		}
		return next != ""
	})
}

// cutOffTail isolates the leader, which then appends entries that no other node has. The
// other nodes elect a new leader, commit entries and compact their logs. Then they change
// the leader again, so that the last leader knows nothing about the log of the first one.
// The arguments say how many entries the isolated leader and the other nodes append. The
// results are the first and the last leader.
func cutOffTail(h *herd, tail, more int) (old, next string) {
	h.t.Helper()
	old = h.leader(10 * time.Second)
	h.apply(old, "common")
	h.isolate(old)
	for i := range tail {
		h.raft(old).Apply(h.entry(fmt.Sprint("stale", i)), 0)
	}
	next = h.leader(20*time.Second, old)
	for i := range more {
		h.apply(next, fmt.Sprint("new", i))
	}
	time.Sleep(2 * time.Second) // by then each Node has set how many entries Raft keeps after a snapshot
	for _, id := range h.connected() {
		must.Do(h.t, h.raft(id).Snapshot().Error())
	}
	last := slices.DeleteFunc(h.connected(), func(id string) bool { return id == next })[0]
	h.transfer(next, last)
	return old, last
}

// This tests the workaround for hashicorp/raft#697. A follower receives a copy of the whole
// state, and its log has uncommitted entries beyond the end of that copy. It must still
// catch up.
func TestSnapshot_FollowerWithLongerTailCatchesUp(t *testing.T) {
	onBoth(t, 3, func(c *Config) { c.TrailingEntries = 1 }, func(h *herd) bool {
		old, next := cutOffTail(h, 30, 3)
		h.rejoin(old)
		h.net.Delay(old, next, 10*time.Millisecond) // without a delay, endless retries would stop the fake clock
		h.apply(next, "last")
		return h.follows(old, "last", 20*time.Second)
	})
}

// A leader must not send old entries that a copy of the whole state has replaced. When a
// node receives such a copy, the library keeps the node's old entries in its log. If the
// node later becomes the leader, it sends them as if they were committed, and a follower
// that lags applies them.
func TestSnapshot_ReplacedEntriesAreNeverSent(t *testing.T) {
	received := make(map[string]*receivedLog)
	configure := func(c *Config) {
		received[c.NodeID] = &receivedLog{LogStore: c.Logs}
		c.Logs = received[c.NodeID]
		if c.NodeID != "n1" { // n1 has the shortest timeouts, so it leads first, and it keeps its old entries
			c.RaftMultiplier, c.TrailingEntries = slowNodes, 1
		}
	}
	onBoth(t, 5, configure, func(h *herd) bool {
		h.leader(10 * time.Second)
		h.isolate("n5")
		old, next := cutOffTail(h, 300, 500)
		h.rejoin(old)
		h.apply(next, "last")
		if !h.follows(old, "last", time.Minute) {
			t.Fatalf("%s does not follow", old)
		}
		h.transfer(next, old)
		h.rejoin("n5")
		if !h.follows("n5", "last", time.Minute) {
			t.Error("n5 does not follow")
		}
		return received["n5"].stale.Load() == 0
	})
}

func TestSnapshot_RestartDropsReplacedEntries(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		s.mustSet(leader, "k", "old")
		s.kill(one.id)
		s.mustSet(leader, "k", "new")
		must.Do(t, leader.node.raft.Load().Snapshot().Error()) // this flushes the table
		// Put the node into the state after a crash during an import: it has stored the leader's
		// state and has not yet deleted its old log entries.
		one.disk.table = leader.disk.table.clone()
		if last, err := one.stores.LastIndex(); last == 0 || last >= one.disk.table.Index {
			t.Fatalf("the log ends at %d, %v: this tests nothing", last, err)
		}
		s.start(one.id)
		s.mustSet(leader, "k", "last")
		s.converge()
		if first, err := one.stores.FirstIndex(); first <= leader.disk.table.Index {
			t.Errorf("the log begins at %d, %v, and the archive reached %d", first, err, leader.disk.table.Index)
		}
	})
}

// receivedLog counts the stored entries that the isolated leader of cutOffTail has
// appended. No other node should have them.
type receivedLog struct {
	raft.LogStore
	stale atomic.Int64
}

func (r *receivedLog) StoreLogs(logs []*raft.Log) error {
	for _, l := range logs {
		if bytes.Contains(l.Data, []byte("stale")) {
			r.stale.Add(1)
		}
	}
	return r.LogStore.StoreLogs(logs)
}

func (r *receivedLog) StoreLog(l *raft.Log) error { return r.StoreLogs([]*raft.Log{l}) }

// A node that lost its log but kept its state (the table) receives only the entries that
// the state lacks. If its response is lost, the leader sends the same entries again, and the
// node must accept them.
func TestReplication_RepeatedAppendAfterLogLoss(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		for range 5 {
			s.mustSet(leader, "k", "v")
		}
		s.converge()
		must.Do(t, one.node.raft.Load().Snapshot().Error()) // this flushes the table
		s.kill(one.id)
		one.stores = raft.NewInmemStore()
		s.start(one.id)
		s.mustRead(one, "k", "v", 0, true)
		s.mustSet(leader, "k", "w")
		s.converge()
		first, err := one.stores.FirstIndex()
		if err != nil || first < 5 {
			t.Fatalf("the log begins at %d, %v: this tests nothing", first, err)
		}
		var before, entry raft.Log
		for index, l := range map[uint64]*raft.Log{first - 1: &before, first: &entry} {
			must.Do(t, leader.node.logs.GetLog(index, l))
		}
		var response raft.AppendEntriesResponse
		err = leader.node.transport.Load().NetworkTransport.AppendEntries(raft.ServerID(one.id), raft.ServerAddress(one.id), &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.id), Addr: []byte(leader.id)},
			Term:      leader.node.raft.Load().CurrentTerm(), PrevLogEntry: before.Index, PrevLogTerm: before.Term, Entries: []*raft.Log{&entry},
		}, &response)
		if err != nil || !response.Success {
			t.Errorf("%+v, %v", response, err)
		}
	})
}
