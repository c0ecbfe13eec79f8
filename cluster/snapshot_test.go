package cluster

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// script gives each phase the listed durations, one after another, and then no time at all.
type script map[string][]time.Duration

func (s script) takes(phase string) (d time.Duration) {
	if len(s[phase]) > 0 {
		d, s[phase] = s[phase][0], s[phase][1:]
	}
	return d
}

// outgrowLog writes until an absent node needs a snapshot.
func (l *largeSim) outgrowLog() (leader *simNode) {
	leader = l.leader()
	for range 40 {
		l.mustSet(leader, "k", "v")
		time.Sleep(250 * time.Millisecond)
	}
	return leader
}

// beginExport makes the leader export a snapshot for n3.
func (l *largeSim) beginExport() (leader *simNode) {
	if l.leader().id == "n3" {
		l.mustChange(l.leader(), Change{Verb: VerbTransfer})
	}
	time.Sleep(time.Second)
	l.crash("n3")
	time.Sleep(time.Second) // the leader retries an empty append, which will leave a connection in the pool
	leader = l.outgrowLog()
	l.start("n3")
	l.eventually(time.Second, "an export", func() bool { active, _ := l.count(exporting); return active == 1 })
	return leader
}

func (l *largeSim) awaitExports() {
	l.eventually(time.Minute, "the exports end", func() bool { active, _ := l.count(exporting); return active == 0 })
}

func (l *largeSim) mustTolerate(leader *simNode, lost string, through *simNode) {
	l.t.Helper()
	if status := must.Get(leader.node.Status(l.t.Context()))(l.t); status.FailureTolerance != 1 {
		l.t.Fatalf("this tests nothing: %+v", status)
	}
	l.crash(lost)
	began := time.Now()
	if _, err := l.set(through, "k", "w", 2*time.Minute); err != nil || time.Since(began) > 5*time.Second {
		l.t.Errorf("a write took %s: %v", time.Since(began), err)
	}
}

// The export for a node's former data directory would end after the new one has become a voter, all in one term.
func TestSlowSnapshot_WipedNodeGetsNoneForItsFormerSelf(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {20 * time.Second}, sending: {0, time.Minute}}.takes, func(l *largeSim) {
		leader := l.beginExport()
		l.crash("n3")
		l.wipe("n3")
		l.start("n3")
		time.Sleep(21 * time.Second)
		l.mustTolerate(leader, l.others(leader.id)[0].id, leader)
	})
}

// A leader that is cut off steps down, but stays in its term.
func TestSlowSnapshot_IsolatedFormerLeaderSendsNone(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {20 * time.Second}, sending: {0, time.Minute}}.takes, func(l *largeSim) {
		former := l.beginExport()
		l.isolate(former.id)
		next := l.leader(former.id)
		l.awaitExports()
		time.Sleep(2 * time.Second)
		l.net.HealAll()
		time.Sleep(2 * time.Second)
		l.mustTolerate(next, next.id, former)
	})
}

// After an error, the Raft library chooses at random between stopping and another export.
func TestSlowSnapshot_FormerLeaderExportsOnce(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {20 * time.Second}}.takes, func(l *largeSim) {
		former := l.beginExport()
		l.mustSet(former, "k", "w")
		l.mustChange(former, Change{Verb: VerbTransfer})
		time.Sleep(25 * time.Second)
		_, begun := l.count(exporting)
		if finished := former.node.counts.Exported.Load(); begun != 2 || finished != 0 { // one is the next leader's
			l.t.Errorf("%d exports have begun, and the former leader has finished %d", begun, finished)
		}
	})
}

// The restart breaks the leader's idle connections.
func TestSlowSnapshot_RestartOfTheReceiverWastesNoExport(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {20 * time.Second}}.takes, func(l *largeSim) {
		leader := l.beginExport()
		l.crash("n3")
		l.start("n3")
		l.converge()
		if exports := leader.node.counts.Exported.Load(); exports != 1 {
			l.t.Errorf("%d exports", exports)
		}
	})
}

// Before its first snapshot, a node knows neither its cluster's id nor any members.
func TestSlowSnapshot_RemovedNewcomerStops(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {time.Minute}}.takes, func(l *largeSim) {
		leader := l.outgrowLog()
		l.start(l.add("n4").id)
		time.Sleep(2 * time.Second)
		l.mustChange(leader, Change{Verb: VerbRemove, ID: "n4"})
		l.mustChange(leader, Change{Verb: VerbTransfer})
		l.mustStop(l.nodes["n4"], ErrRemoved)
		l.crash("n4")
		l.awaitExports()
		l.start("n4") // now no leader contacts it
		l.mustStop(l.nodes["n4"], ErrRemoved)
	})
}

// slowImports is a machine whose state is much larger than its compressed archive, or whose disk is slow.
type slowImports struct{ *testMachine }

func (m slowImports) Import(r io.Reader) error {
	defer time.Sleep(2 * raftnet.CallTimeout)
	return m.testMachine.Import(r)
}

func TestSlowSnapshot_OutlastsTheLibrarysDeadline(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.TrailingEntries, c.SnapshotBytes = 2, 100 }, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		write := func(seconds int) (exports uint64) {
			for range seconds {
				s.mustSet(leader, "k", "v")
				time.Sleep(time.Second)
			}
			return leader.node.counts.Exported.Load()
		}
		s.kill(one.id)
		write(10)
		one.machine = openTestMachine(one.disk)
		one.node = must.Get(Open(s.config(one), slowImports{one.machine}))(s.t)
		if before, after := write(45), write(15); before == 0 || after != before || one.node.Ready() != nil {
			s.t.Errorf("%d snapshots, and then %d more: %v", before, after-before, one.node.Ready())
		}
	})
}

// trickleSnapshot sends n1 a snapshot of ten parts, with a pause after each. It reports how many got through.
func (e *elector) trickleSnapshot(term uint64, pause func()) (parts int) {
	const part = 2 << 20 // more than the buffers hold
	r, w := io.Pipe()
	go func() {
		_ = r.CloseWithError(e.InstallSnapshot("n1", "n1", &raft.InstallSnapshotRequest{
			RPCHeader: e.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: 5, LastLogTerm: 2, Size: 1 << 30,
			Configuration: raft.EncodeConfiguration(raft.Configuration{}),
		}, new(raft.InstallSnapshotResponse), r))
	}()
	defer w.CloseWithError(io.ErrUnexpectedEOF)
	for ; parts < 10; parts++ {
		if _, err := io.Copy(w, bytes.NewReader(make([]byte, part))); err != nil {
			break
		}
		pause()
	}
	return parts
}

// An older release sends such a snapshot, for example during a rolling upgrade.
func TestSlowSnapshot_OfAnEarlierTermDelaysNoAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n2, n3 := startFollower(t, guardedTransport)
		must.Do(t, n3.append("n1", &raft.AppendEntriesRequest{Term: 3}))
		sent := make(chan int)
		go func() { sent <- n2.trickleSnapshot(2, func() { time.Sleep(time.Second) }) }()
		synctest.Wait()
		began := time.Now()
		if err := n3.append("n1", &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 1}); err != nil || time.Since(began) > 0 {
			t.Errorf("the append took %s: %v", time.Since(began), err)
		}
		<-sent
	})
}

func TestSlowSnapshot_OfALaterTermSurvivesStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, n3 := startFollower(t, guardedTransport)
		parts := n3.trickleSnapshot(3, func() {
			for range 20 {
				must.Do(t, n3.append("n1", &raft.AppendEntriesRequest{Term: 3}))
				time.Sleep(raftnet.CallTimeout / 10)
			}
		})
		if parts != 10 {
			t.Errorf("the transfer ended after %d parts", parts)
		}
	})
}

// An export can outlast the leadership. The receiver would handle no entries while it discards that snapshot.
func TestSnapshot_FormerLeaderDoesNotBlockAFollower(t *testing.T) {
	simulateLarge(t, 3, script{exporting: {20 * time.Second}, sending: {0, time.Minute}}.takes, func(l *largeSim) {
		former := l.beginExport()
		l.mustChange(former, Change{Verb: VerbTransfer})
		next := l.leader(former.id)
		l.awaitExports()
		time.Sleep(time.Second)
		l.isolate(former.id)
		if _, err := l.set(next, "k", "w", time.Second); err != nil {
			t.Error(err)
		}
	})
}

// The sender may not know that it was deposed, or may run an older release.
func TestSnapshot_NextLeadersHeartbeatsKeepNoTransferAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n2, n3 := startFollower(t, guardedTransport)
		must.Do(t, n3.append("n1", &raft.AppendEntriesRequest{Term: 3}))
		n2.sendStalledSnapshot(t)
		for range 15 {
			must.Do(t, n3.append("n1", &raft.AppendEntriesRequest{Term: 3}))
			time.Sleep(raftnet.CallTimeout / 10)
		}
		began := time.Now()
		must.Do(t, n3.append("n1", &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 1}))
		if took := time.Since(began); took > 0 {
			t.Errorf("the append waited for %s, until the heartbeats had stopped", took)
		}
	})
}

// A node notices the leader's death during an import, but Raft would start that election only after the import.
func TestDeadLeader_ImportingVoterDoesNotDeposeTheSuccessor(t *testing.T) {
	simulateLarge(t, 5, script{exporting: {time.Second}, importing: {10 * time.Second}}.takes, func(l *largeSim) {
		dead := l.beginExport()
		time.Sleep(3 * time.Second)
		l.crash(dead.id)
		l.mustSet(l.leader(), "k", "v")
		term := l.term()
		time.Sleep(30 * time.Second)
		if now := l.term(); now != term {
			t.Errorf("the term rose from %d to %d", term, now)
		}
	})
}

// delaySnapshot exports the leader's current state. The returned function sends it, and reports whether it was acknowledged.
func (s *sim) delaySnapshot(leader, to *simNode) (send func() bool) {
	must.Do(s.t, leader.machine.Flush(0, 0))
	var archive bytes.Buffer
	index, term, configuration, configurationIndex, err := leader.machine.Export(&archive)
	must.Do(s.t, err)
	args := &raft.InstallSnapshotRequest{
		RPCHeader: leader.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: term,
		Size: int64(archive.Len()), Configuration: configuration, ConfigurationIndex: configurationIndex,
	}
	return func() bool {
		var response raft.InstallSnapshotResponse
		data := bytes.NewReader(archive.Bytes())
		err := leader.node.transport.Load().InstallSnapshot(raft.ServerID(to.id), raft.ServerAddress(to.id), args, &response, data)
		return err == nil && response.Success
	}
}

// A snapshot arrives late, while newer entries are committed but not yet applied. Its import queues behind them.
func TestSnapshot_LateOneKeepsQueuedEntries(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		time.AfterFunc(time.Second, one.machine.pause())
		s.mustSet(leader, "k", "old")
		send := s.delaySnapshot(leader, one)
		index := s.mustSet(leader, "k", "new")
		time.Sleep(500 * time.Millisecond)
		send()
		s.mustRead(one, "k", "new", index, true)
	})
}

// A snapshot is repeated while the log has a valid entry beyond it. An import would also make Raft forget that entry's members.
func TestSnapshot_RepeatedOneIsOnlyAcknowledged(t *testing.T) {
	inWard(t, 5, nil, func(w *ward) {
		leader := w.leader()
		one, rest := w.others(leader.id)[0], w.others(leader.id)[1:]
		w.mustSet(leader, "k", "v")
		w.converge()
		send := w.delaySnapshot(leader, one)
		for _, other := range rest {
			time.AfterFunc(time.Second, w.logs[other.id].hang())
		}
		removal := leader.node.raft.Load().RemoveServer(raft.ServerID(rest[0].id), 0, 0)
		synctest.Wait()
		for range 2 {
			if !send() {
				t.Error("the snapshot was rejected, so the leader would send it again")
			}
		}
		must.Do(t, removal.Error())
		w.mustRead(one, "k", "w", w.mustSet(leader, "k", "w"), true)
		if one.node.configured(rest[0].id) {
			t.Error("the node has forgotten the removal")
		}
	})
}

// A follower begins a snapshot of its own while it receives the leader's. Raft finishes the older one last, and must not
// take its index for the end of the log, by which the node votes.
func TestSnapshot_OwnOneDuringTransferKeepsLastIndex(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.TrailingEntries = 1 }, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		s.mustSet(leader, "k", "v")
		s.converge()
		s.isolate(one.id)
		s.mustSet(leader, "k", "w")
		time.Sleep(time.Second)
		var index uint64
		for range 20 {
			index = s.mustSet(leader, "k", strings.Repeat("v", 50_000))
		}
		must.Do(t, leader.node.raft.Load().Snapshot().Error())
		s.net.HealAll()
		s.net.Limit(leader.id, one.id, 500_000)
		s.eventually(time.Minute, "a transfer", func() bool { return leader.node.transport.Load().SendsSnapshot(one.id) })
		time.Sleep(time.Second)
		_ = one.node.raft.Load().Snapshot().Error()
		s.converge()
		time.Sleep(5 * time.Second)
		if last := one.node.raft.Load().LastIndex(); last < index {
			t.Errorf("the node has applied entry %d, but says that its log ends at %d", index, last)
		}
		s.mustSet(leader, "k", "last")
		s.converge()
		if sent := leader.node.counts.Exported.Load(); sent != 1 {
			t.Errorf("%d snapshots were sent", sent)
		}
	})
}
