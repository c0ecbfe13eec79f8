package raftstore

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/storage/crashpoint"
)

// deleteBatch is the number of entries that a compaction deletes in one transaction.
// Appends wait for the transaction, so it must be short.
const deleteBatch = 512

// maxRest limits the pause between two of these transactions.
const maxRest = 50 * time.Millisecond

// LogStore is the log store that Raft uses. It wraps the store that writes the log's file.
// It also caches recent entries, verifies the checksum of every entry that it reads, and
// stops the node if a write fails or hangs.
type LogStore struct {
	raft.LogStore
	watch *Watchdog
	fail  func(error)
	cache *logCache
	// droppedAfter is the index after which DropReplaced has deleted entries, or 0 after the next append. Until then, the Raft library
	// expects them to exist. GetLog returns placeholders of term 0, which the library replaces like any conflicting entries.
	droppedAfter atomic.Uint64
	// OnAppend is called with new entries before they are written, and its result after their fsync. It may be nil.
	OnAppend func([]*raft.Log) (end func())
	// EndGoroutine is called after a fault, on the goroutine that called the store. If that
	// goroutine belongs to the Raft library, EndGoroutine should end it, because the library
	// may panic when it gets the error. If EndGoroutine is nil or returns, the store returns
	// the error.
	EndGoroutine func()
}

// NewLogStore returns a LogStore that stores entries in the given store. If a write fails
// or the log is damaged, it calls the given function, which must stop the node.
func NewLogStore(inner raft.LogStore, cacheBytes int64, watch *Watchdog, fail func(error)) *LogStore {
	return &LogStore{LogStore: inner, watch: watch, fail: fail, cache: newLogCache(cacheBytes)}
}

// stopIfCorrupt stops the node if err means that the log's file is damaged. It returns err.
func (s *LogStore) stopIfCorrupt(err error) error {
	if errors.Is(err, ErrCorrupt) {
		s.fail(err)
		if s.EndGoroutine != nil {
			s.EndGoroutine()
		}
	}
	return err
}

func (s *LogStore) FirstIndex() (index uint64, err error) {
	err = CatchDamage(func() (err error) { index, err = s.LogStore.FirstIndex(); return err })
	return index, s.stopIfCorrupt(err)
}

func (s *LogStore) LastIndex() (index uint64, err error) {
	err = CatchDamage(func() (err error) { index, err = s.LogStore.LastIndex(); return err })
	return index, s.stopIfCorrupt(err)
}

// Written returns the total size of the entries that this process has appended, in bytes.
func (s *LogStore) Written() int64 { return s.cache.written() }

// Tail returns how many of the newest entries fit into maxBytes, but at most maxEntries.
func (s *LogStore) Tail(maxBytes int64, maxEntries int) int {
	return s.cache.tail(maxBytes, maxEntries)
}

// Lookup reads an entry for callers other than Raft. If the entry is damaged, Lookup
// returns an error. GetLog would also stop the node.
func (s *LogStore) Lookup(index uint64, log *raft.Log) error {
	if s.cache.get(index, log) {
		return nil
	}
	return s.ReadFile(index, log)
}

func (s *LogStore) GetLog(index uint64, log *raft.Log) error {
	if s.cache.get(index, log) {
		return nil
	}
	if after := s.droppedAfter.Load(); after != 0 && index > after {
		*log = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return s.stopIfCorrupt(s.ReadFile(index, log))
}

// ReadFile reads an entry from the file, even if the entry is cached, and verifies it. If
// the entry is damaged, ReadFile returns an error and does not stop the node.
func (s *LogStore) ReadFile(index uint64, log *raft.Log) error {
	var read raft.Log // a new variable, because the codec does not reset fields that the stored entry lacks
	err := CatchDamage(func() error { return s.LogStore.GetLog(index, &read) })
	switch {
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, ErrCorrupt):
		return err
	case err != nil:
		return fmt.Errorf("%w: entry %d: %w", ErrCorrupt, index, err)
	}
	if err := checkLog(index, &read); err != nil {
		return err
	}
	*log = read
	return nil
}

func (s *LogStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *LogStore) StoreLogs(logs []*raft.Log) error {
	defer s.watch.BeginSteps("append to the log", s.appendStep)()
	if s.OnAppend != nil {
		defer s.OnAppend(logs)()
	}
	crashpoint.Pass("cluster/before append")
	if err := s.write("append to the log", func() error { return s.LogStore.StoreLogs(addChecksums(logs)) }); err != nil {
		return err
	}
	crashpoint.Pass("cluster/after append")
	s.cache.add(logs)
	s.droppedAfter.Store(0)
	return nil
}

// appendStep returns a number above 0 that changes when an append of several steps makes progress.
func (s *LogStore) appendStep() uint64 {
	if file, ok := s.LogStore.(*Store); ok {
		return 1 + file.steps.Load()
	}
	return 1
}

// write calls a function that writes to the log's file, and stops the node if that function
// fails. The first argument describes the write in the error message.
func (s *LogStore) write(action string, f func() error) error {
	err := CatchDamage(f)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		err = fmt.Errorf("%w: %s: %w", ErrDisk, action, err)
	}
	if err != nil {
		s.fail(err)
	}
	return err
}

// DeleteRange deletes the entries between two indexes, inclusive. Entries at the end, which
// conflict with the leader's log, are deleted in one transaction: a crash between two
// transactions would leave a gap in the log. Of old entries at the beginning, those that are
// not yet in raft.db stay until the next compaction, so that no append waits for a move.
func (s *LogStore) DeleteRange(from, to uint64) error {
	first, last, err := s.Bounds()
	if err != nil || last == 0 {
		return s.stopIfCorrupt(err)
	}
	if from > first || to >= last {
		return s.delete(from, to, math.MaxUint64, s.LogStore.DeleteRange)
	}
	if file, ok := s.LogStore.(*Store); ok {
		return s.delete(from, to, deleteBatch, func(from, to uint64) error {
			began := time.Now()
			err := file.compact(from, to)
			time.Sleep(min(time.Since(began), maxRest)) // nobody waits for a compaction, so it leaves the processor to requests
			return err
		})
	}
	return s.delete(from, to, deleteBatch, s.LogStore.DeleteRange)
}

// delete calls a function that deletes entries, with at most the given number of them at once.
func (s *LogStore) delete(from, to, batch uint64, remove func(from, to uint64) error) error {
	s.cache.remove(from, to)
	for from <= to {
		end := from + min(to-from, batch-1)
		crashpoint.Pass("cluster/before deletion")
		ended := s.watch.beginTransactions("delete from the log", 3) // it may have to empty the journal first
		err := s.write("delete from the log", func() error { return remove(from, end) })
		ended()
		crashpoint.Pass("cluster/after deletion")
		if err != nil {
			return err
		}
		from = end + 1
	}
	return nil
}

// Contradicts reports whether the log has branched off before a committed entry. The log's entries after that index were then
// never committed.
func (s *LogStore) Contradicts(index, term uint64) bool {
	var l raft.Log
	if s.Lookup(index, &l) == nil {
		return l.Term != term
	}
	return s.Lookup(index+1, &l) == nil && l.Term < term // older releases kept only the entries after a snapshot
}

// DropReplaced deletes old log entries after the state machine has imported a snapshot from
// another node. The arguments are the index and the term of the last entry that the snapshot
// includes. If the log contains the same entry, the log matches the snapshot, and
// DropReplaced does nothing.
//
// The Raft library would keep the old entries. Some of them may never have been committed,
// but this node would send them to followers if it became the leader, and apply them in a recovery.
func (s *LogStore) DropReplaced(index, term uint64) error {
	if s.droppedAfter.Load() != 0 { // nothing was appended since the previous snapshot
		s.droppedAfter.Store(index)
	}
	first, last, err := s.Bounds()
	if err != nil || first == 0 {
		return s.stopIfCorrupt(err)
	}
	if !s.Contradicts(index, term) {
		if err := s.GetLog(index, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			return err
		}
	} else if last > index { // first, because the entry at index is the evidence after a crash
		s.droppedAfter.Store(index)
		if err := s.DeleteRange(index+1, last); err != nil {
			return err
		}
	}
	return s.delete(first, min(index, last), deleteBatch, s.LogStore.DeleteRange)
}
