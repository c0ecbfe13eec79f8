package raftstore

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func noFailure(t *testing.T) func(error) {
	return func(err error) { t.Errorf("the node was stopped: %v", err) }
}

func TestLogStore_SurvivesReopen(t *testing.T) {
	dir := t.TempDir()
	file := must.Get(OpenFile(dir, false))(t)
	s := NewLogStore(file, 1<<20, NewWatchdog(time.Minute, noFailure(t)), noFailure(t))
	var logs []*raft.Log
	for i := range uint64(1500) {
		logs = append(logs, &raft.Log{Index: i + 1, Term: 1, Data: EncodeOpening(int64(i), 1)})
	}
	must.Do(t, s.StoreLogs(logs))
	must.Do(t, s.DeleteRange(1, 1200)) // more than one transaction
	must.Do(t, s.DeleteRange(1400, 1500))
	must.Do(t, file.Close())
	file = must.Get(OpenFile(dir, false))(t)
	defer file.Close()
	s = NewLogStore(file, 1<<20, NewWatchdog(time.Minute, noFailure(t)), noFailure(t))
	first, _ := s.FirstIndex()
	last, _ := s.LastIndex()
	if first != 1201 || last != 1399 {
		t.Errorf("%d to %d", first, last)
	}
	var got raft.Log
	must.Do(t, s.GetLog(1300, &got))
	if diff := cmp.Diff(logs[1299].Data, got.Data); diff != "" {
		t.Error(diff)
	}
	if err := s.GetLog(1200, &got); !errors.Is(err, raft.ErrLogNotFound) {
		t.Error(err)
	}
}

func TestOpenFile_ExplainsLockedFile(t *testing.T) {
	dir := t.TempDir()
	file := must.Get(OpenFile(dir, false))(t)
	defer file.Close()
	if _, err := OpenFile(dir, false); err == nil || !strings.Contains(err.Error(), "another process has it open") {
		t.Error(err)
	}
}

// brokenStore fails every write.
type brokenStore struct{ *raft.InmemStore }

var errBroken = errors.New("input/output error")

func (brokenStore) StoreLogs([]*raft.Log) error      { return errBroken }
func (brokenStore) DeleteRange(uint64, uint64) error { return errBroken }
func (brokenStore) Set([]byte, []byte) error         { return errBroken }
func (brokenStore) SetUint64([]byte, uint64) error   { return errBroken }

func TestStores_WriteErrorStopsNode(t *testing.T) {
	inner := brokenStore{raft.NewInmemStore()}
	must.Do(t, inner.InmemStore.StoreLog(&raft.Log{Index: 1})) // something to delete
	for name, write := range map[string]func(*LogStore, *VoteStore) error{
		"append": func(l *LogStore, _ *VoteStore) error { return l.StoreLog(&raft.Log{Index: 1}) },
		"delete": func(l *LogStore, _ *VoteStore) error { return l.DeleteRange(1, 1) },
		"vote":   func(_ *LogStore, s *VoteStore) error { return s.Set([]byte("k"), []byte("v")) },
		"term":   func(_ *LogStore, s *VoteStore) error { return s.SetUint64([]byte("k"), 1) },
	} {
		t.Run(name, func(t *testing.T) {
			var failed error
			fail := func(err error) { failed = err }
			watch := NewWatchdog(time.Minute, fail)
			err := write(NewLogStore(inner, 1<<20, watch, fail), NewVoteStore(inner, watch, fail))
			if !errors.Is(err, errBroken) || !errors.Is(failed, ErrDisk) || !errors.Is(failed, errBroken) {
				t.Errorf("%v, %v", err, failed)
			}
			if len(watch.running) != 0 {
				t.Error("the watchdog still watches it")
			}
		})
	}
}

func TestLogStore_DropsEntriesReplacedBySnapshot(t *testing.T) {
	for _, c := range []struct {
		name                string
		from, to            uint64 // the first and the last entry of term 2 in the log
		index, term         uint64 // of the snapshot
		wantFirst, wantLast uint64
	}{
		{"an empty log", 0, 0, 7, 3, 0, 0},
		{"the table is of this log", 3, 9, 7, 2, 3, 9},
		{"the backup is further on", 3, 9, 12, 2, 0, 0},
		{"it ends where the log does", 3, 9, 9, 3, 0, 0},
		{"it ends within a tail of another term", 3, 9, 7, 3, 0, 0},
		{"it ends within a tail of a later term", 3, 9, 7, 1, 0, 0},
		{"an older release has left the tail", 8, 9, 7, 3, 0, 0},
		{"the log begins behind it", 8, 9, 7, 2, 8, 9},
	} {
		inner := raft.NewInmemStore()
		for i := c.from; i <= c.to && i > 0; i++ {
			must.Do(t, inner.StoreLog(&raft.Log{Index: i, Term: 2, Type: raft.LogNoop}))
		}
		s := NewLogStore(inner, 1<<20, NewWatchdog(time.Minute, noFailure(t)), noFailure(t))
		if err := s.DropReplaced(c.index, c.term); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if first, last, err := s.Bounds(); first != c.wantFirst || last != c.wantLast || err != nil {
			t.Errorf("%s: the log has %d to %d, %v; want %d to %d", c.name, first, last, err, c.wantFirst, c.wantLast)
		}
		// The Raft library deletes old entries after a snapshot, even if the log is empty.
		if err := s.DeleteRange(0, 2); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if _, last, err := s.Bounds(); last != c.wantLast || err != nil {
			t.Errorf("%s: the log ends at %d after a compaction, %v", c.name, last, err)
		}
	}
}

// A leader would send a placeholder to a follower that needs a snapshot.
func TestLogStore_NoPlaceholdersBeforeASecondSnapshot(t *testing.T) {
	s := NewLogStore(raft.NewInmemStore(), 1<<20, NewWatchdog(time.Minute, noFailure(t)), noFailure(t))
	must.Do(t, s.StoreLogs(entriesFrom(1, 1, 9, 10)))
	must.Do(t, s.DropReplaced(5, 2))
	must.Do(t, s.DropReplaced(7, 2))
	if err := s.GetLog(7, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("the snapshot's last entry: %v", err)
	}
	must.Do(t, s.GetLog(8, new(raft.Log))) // Raft still expects this one
}

func TestEmpty_DetectsWipedStore(t *testing.T) {
	store := raft.NewInmemStore()
	if empty, err := Empty(store, store); err != nil || !empty {
		t.Errorf("%v, %v", empty, err)
	}
	must.Do(t, store.SetUint64(KeyCurrentTerm, 3))
	if empty, err := Empty(store, store); err != nil || empty {
		t.Errorf("a store that knows a term: %v, %v", empty, err)
	}
	file := must.Get(OpenFile(t.TempDir(), false))(t)
	defer file.Close()
	if empty, err := Empty(file, file); err != nil || !empty {
		t.Errorf("%v, %v", empty, err)
	}
}

func TestWatchdog_FiresOnHungOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bitten := make(chan error, 1)
		w := NewWatchdog(5*time.Second, func(err error) { bitten <- err })
		done := make(chan struct{})
		go func() {
			defer close(done)
			w.Run(t.Context())
		}()
		for range 10 { // operations that finish in time must not stop the node, however many there are
			end := w.begin("append to the log")
			time.Sleep(time.Second)
			end()
		}
		flushed := w.beginFlush() // a flush may take longer than other operations
		time.Sleep(15 * time.Second)
		flushed()
		began := time.Now()
		defer w.begin("append to the log")()
		err := <-bitten
		if took := time.Since(began); took < 5*time.Second || took > 6*time.Second || !errors.Is(err, ErrDisk) {
			t.Errorf("after %s: %v", took, err)
		}
		<-done
	})
}

// In a small memory, an entry that is read again comes from the disk.
func TestLogStore_StartReadsEachEntryOnce(t *testing.T) {
	dir := t.TempDir()
	store := must.Get(Open(dir))(t)
	const entries = 100
	must.Do(t, errors.Join(NewLogStore(store, 0, NewWatchdog(0, noFailure(t)), noFailure(t)).StoreLogs(entriesFrom(1, 1, entries, 50)), store.Close()))
	store = must.Get(Open(dir))(t)
	defer store.Close()
	before := store.Stats().TxN
	logs := NewLogStore(store, 0, NewWatchdog(0, noFailure(t)), noFailure(t))
	must.Do(t, logs.Verify(t.Context(), func() uint64 { return 0 }))
	if reads := store.Stats().TxN - before; reads > entries/10 {
		t.Errorf("%d reads of the open file for %d entries", reads, entries)
	}
}
