package raftstore

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// openMoving appends entries until the store begins to move them to raft.db, and returns the
// index of the last one. It calls "before" after the first append.
func openMoving(t *testing.T, before func(*Store)) (s *Store, last uint64) {
	t.Helper()
	s = must.Get(OpenFile(t.TempDir(), false))(t)
	t.Cleanup(func() { _ = s.Close() })
	s.UseJournal = func() bool { return true }
	for s.moving == nil {
		s.add(t, last+1, 1, 1, 20_000)
		if last++; last == 1 {
			before(s)
		}
	}
	return s, last
}

// Entries are moved to raft.db in the background. If that fails, the node must stop at the
// next append, and not only when the journal is full.
func TestMove_FailureFailsNextAppend(t *testing.T) {
	s, last := openMoving(t, func(s *Store) {
		must.Do(t, s.BoltStore.Close())
	})
	err := <-s.moving // the failed move
	s.moving <- err
	for range 2 {
		if err := s.StoreLogs(entriesFrom(last+1, 1, 1, 100)); !errors.Is(err, berrors.ErrDatabaseNotOpen) {
			t.Errorf("%v", err)
		}
	}
}

// After a failed append, the node closes the log while entries may still be being moved.
func TestMove_CloseWaitsAfterFailedAppend(t *testing.T) {
	s, last := openMoving(t, func(*Store) {})
	s.failed = errors.New("the append failed")
	if err := s.Close(); !errors.Is(err, s.failed) {
		t.Error(err)
	}
	again := must.Get(OpenFile(filepath.Dir(s.path), false))(t)
	defer again.Close()
	if got, err := again.LastIndex(); err != nil || got != last {
		t.Errorf("the last entry is %d, %v; want %d", got, err, last)
	}
}

// A write of the term or the vote waits for the transaction in progress.
func TestMove_LimitsTransactionSize(t *testing.T) {
	s, last := openMoving(t, func(s *Store) { s.transactions.RLock() })
	s.add(t, last+1, 1, 1000, 8000)
	all := s.tailBytes
	s.transactions.RUnlock()
	must.Do(t, s.awaitMove())
	if moved := all - s.tailBytes; moved < moveBytes || moved > moveBytes+20_100 || all < 4*moveBytes {
		t.Errorf("%d of %d bytes were moved", moved, all)
	}
}

// An append or a truncation waits for all of these entries. With a sync for every few of them,
// the watchdog would stop the node on a slow disk.
func TestMove_TruncationUsesOneTransaction(t *testing.T) {
	s, last := openMoving(t, func(s *Store) { s.transactions.RLock() })
	s.add(t, last+1, 1, 1000, 4000)
	s.transactions.RUnlock()
	s.settled(t)
	before := transactionsOf(t, s)
	must.Do(t, s.DeleteRange(last+1000, last+1000))
	if made := transactionsOf(t, s) - before; made != 3 {
		t.Errorf("%d transactions, want 3: the move, the start of the journal and the deletion", made)
	}
}

// transactionsOf returns how many transactions have changed raft.db.
func transactionsOf(t *testing.T, s *Store) uint64 {
	t.Helper()
	file := imageOf(t, filepath.Dir(s.path)).log
	const offset = 64 // in each of the two meta pages
	return max(binary.NativeEndian.Uint64(file[offset:]), binary.NativeEndian.Uint64(file[os.Getpagesize()+offset:]))
}

// A crash during the first start can leave a file without buckets.
func TestOpenFile_ReadOnlyRejectsMissingBuckets(t *testing.T) {
	dir := t.TempDir()
	file := must.Get(bbolt.Open(filepath.Join(dir, LogFile), 0o600, nil))(t)
	must.Do(t, file.Close())
	if _, err := OpenFile(dir, true); !errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
}
