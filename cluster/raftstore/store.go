package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/holdfastdb/holdfast/storage/crashpoint"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// Store contains the log, the term and the vote on disk. New entries are first appended to
// the journal. Later they are moved to raft.db, many in one transaction, which takes much
// less work than a transaction for each append: bbolt writes a large entry several times,
// because it rewrites the neighbours on its page. Without the journal, one client makes a third
// fewer writes.
//
// Term and vote stay in raft.db, where every release finds them.
//
// The log consists of the entries in raft.db, followed by the tail, which is only in the
// journal.
type Store struct {
	*raftboltdb.BoltStore // raft.db

	// UseJournal reports whether new entries may be appended to the journal. Otherwise, or if
	// it is nil, they are appended to raft.db. Releases that do not know the journal's format
	// must not open the data directory afterwards. Set it before the first append.
	UseJournal func() bool

	verified map[uint64]uint64 // the terms of the entries that Open has verified, by index; until LogStore.Verify uses them

	path      string // of the journal
	halfBytes int64
	file      durable.FileID                 // of raft.db
	journalID atomic.Pointer[durable.FileID] // nil without a journal

	// Moves and deletions hold transactions during each of their transactions. Writes of the
	// term and the vote hold it for reading. So such a write waits for one transaction at
	// most: sync.RWMutex lets waiting readers go before the next writer.
	transactions sync.RWMutex

	appends  sync.Mutex // held by each method that changes the end of the log
	journal  *journal   // nil until its first use
	inactive uint64     // index of the last entry in the journal's inactive half, or 0
	moving   chan error // has the result of the move in progress; nil if there is none
	failed   error      // why the journal can no longer be used

	// steps rises before and after each change of the journal's start. An append that creates the journal or swaps its halves takes
	// five syncs instead of one, and this tells the watchdog that it hasn't hung.
	steps atomic.Uint64

	mu        sync.RWMutex
	tail      []*raft.Log // the entries that are not yet in raft.db
	tailBytes int
}

// newStore returns the log whose older part is in an open raft.db. If a crash has left
// entries in the journal, newStore moves them to raft.db. If that file was opened for reading
// only, the entries stay in memory.
func newStore(file *raftboltdb.BoltStore, dir string, readOnly bool, halfBytes int64) (*Store, error) {
	s := &Store{BoltStore: file, path: filepath.Join(dir, JournalFile), halfBytes: halfBytes}
	var err error
	if s.file, err = durable.FileIDOf(filepath.Join(dir, LogFile)); err != nil {
		return nil, err
	}
	at, err := s.journalStart()
	if err != nil || at.id == 0 {
		return s, err
	}
	logs, err := readJournal(s.path, at, s.halfBytes)
	if err != nil {
		return nil, err
	}
	if logs, err = s.withoutMoved(logs); err != nil {
		return nil, err
	}
	if readOnly {
		s.tail = logs
		return s, nil
	}
	if len(logs) > 0 {
		if err := file.StoreLogs(logs); err != nil {
			return nil, err
		}
	}
	return s, s.removeJournal()
}

// withoutMoved returns the entries of the journal that are not in raft.db. A crash during a
// move leaves entries in both. The entries of both files must form one log.
func (s *Store) withoutMoved(logs []*raft.Log) ([]*raft.Log, error) {
	last, err := s.BoltStore.LastIndex()
	if err != nil || last == 0 {
		return logs, err
	}
	var stored raft.Log
	for ; len(logs) > 0 && logs[0].Index <= last; logs = logs[1:] {
		err := s.BoltStore.GetLog(logs[0].Index, &stored)
		if errors.Is(err, raft.ErrLogNotFound) { // deleted by a compaction
			continue
		}
		if err != nil {
			return nil, err
		}
		if stored.Term != logs[0].Term || !bytes.Equal(stored.Data, logs[0].Data) {
			return nil, fmt.Errorf("%w: entry %d in %s differs from that in %s", ErrCorrupt, stored.Index, JournalFile, LogFile)
		}
	}
	if len(logs) == 0 {
		return nil, nil
	}
	if err := s.BoltStore.GetLog(last, &stored); err != nil {
		return nil, err
	}
	return logs, checkFollows(&stored, logs[0])
}

// checkFollows returns an error unless b can be the next entry after a.
func checkFollows(a, b *raft.Log) error {
	if b.Index == a.Index+1 && b.Term >= a.Term {
		return nil
	}
	return fmt.Errorf("%w: entry %d of term %d comes after entry %d of term %d", ErrCorrupt, b.Index, b.Term, a.Index, a.Term)
}

// journalStart returns the position of the oldest append whose entries are not all in raft.db.
// Its id is 0 if there is no journal.
func (s *Store) journalStart() (at journalStart, err error) {
	stored, err := s.BoltStore.Get(KeyJournal)
	if NotFound(err) {
		return at, nil
	}
	if err != nil {
		return at, err
	}
	value, err := checkValue(KeyJournal, stored)
	if err == nil {
		at, err = decodeJournalStart(value)
	}
	if err != nil {
		return at, fmt.Errorf("%w: the ID of the journal: %w", ErrCorrupt, err)
	}
	return at, nil
}

func (s *Store) setJournalStart(at journalStart) error {
	s.steps.Add(1)
	defer s.steps.Add(1)
	return s.Set(KeyJournal, addChecksum(KeyJournal, at.encode()))
}

// CheckFiles returns an error if raft.db or the journal is no longer in the data directory.
func (s *Store) CheckFiles() error {
	err := s.file.Check()
	if id := s.journalID.Load(); id != nil {
		err = errors.Join(err, id.Check())
	}
	return err
}

// removeJournal deletes the journal. All entries must be in raft.db.
func (s *Store) removeJournal() error {
	if err := s.setJournalStart(journalStart{}); err != nil {
		return err
	}
	if s.CheckFiles() != nil {
		return nil // somebody has deleted the journal, or put that of another log in its place
	}
	s.journalID.Store(nil)
	return os.Remove(s.path)
}

// openJournal creates the journal for the first append of this process.
func (s *Store) openJournal() error {
	id := 1 + rand.Uint64N(math.MaxInt64) // small enough that the numbers of the appends never overflow
	journal, err := createJournal(s.path, id, s.halfBytes)
	if err != nil {
		return err
	}
	s.journal = journal
	file, err := durable.NewFileID(journal.file)
	if err != nil {
		return err
	}
	s.journalID.Store(&file)
	crashpoint.Pass("cluster/journal created")
	return s.setJournalStart(journal.begins)
}

// Set stores a value of Raft's stable store, such as the term.
func (s *Store) Set(key, value []byte) error {
	s.transactions.RLock()
	defer s.transactions.RUnlock()
	return s.BoltStore.Set(key, value)
}

func (s *Store) FirstIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if index, err := s.BoltStore.FirstIndex(); index != 0 || err != nil || len(s.tail) == 0 {
		return index, err
	}
	return s.tail[0].Index, nil
}

func (s *Store) LastIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if n := len(s.tail); n > 0 {
		return s.tail[n-1].Index, nil
	}
	return s.BoltStore.LastIndex()
}

func (s *Store) GetLog(index uint64, log *raft.Log) error {
	s.mu.RLock()
	if len(s.tail) > 0 && index >= s.tail[0].Index && index-s.tail[0].Index < uint64(len(s.tail)) {
		*log = *s.tail[index-s.tail[0].Index]
		s.mu.RUnlock()
		return nil
	}
	s.mu.RUnlock()
	return s.BoltStore.GetLog(index, log)
}

func (s *Store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *Store) StoreLogs(logs []*raft.Log) error {
	s.appends.Lock()
	defer s.appends.Unlock()
	if err := s.checkMove(); err != nil {
		return err
	}
	journaled, err := s.prepare(logs)
	if err != nil {
		return s.fail(err)
	}
	if !journaled {
		return s.BoltStore.StoreLogs(logs)
	}
	if err := s.journal.append(logs); err != nil {
		return s.fail(err)
	}
	s.mu.Lock()
	s.tail = append(s.tail, logs...)
	s.tailBytes += dataBytes(logs)
	enough := s.tailBytes >= moveBytes
	s.mu.Unlock()
	if enough && s.moving == nil {
		s.startMove()
	}
	return nil
}

// fail records that the journal can no longer be used.
func (s *Store) fail(err error) error {
	s.failed = err
	return err
}

// prepare makes room for the entries in the journal. If they cannot be appended to the
// journal, it returns false, and raft.db then contains all earlier entries.
func (s *Store) prepare(logs []*raft.Log) (journaled bool, err error) {
	continues, err := s.continues(logs)
	if err != nil {
		return false, err
	}
	if !continues || s.UseJournal == nil || !s.UseJournal() {
		return false, s.emptyJournal()
	}
	if s.journal == nil {
		if s.file.Check() != nil { // raft.db is still open, but the data directory was deleted or replaced
			return false, nil
		}
		err := s.openJournal()
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
			return false, nil // clients have taken all descriptors, but raft.db is open
		}
		if err != nil {
			return false, err
		}
	}
	if s.journal.fits(logs) {
		return true, nil
	}
	if err := s.swap(); err != nil {
		return false, err
	}
	if s.journal.fits(logs) {
		return true, nil
	}
	return false, s.emptyJournal()
}

// continues reports whether the entries have consecutive indexes and continue the log.
func (s *Store) continues(logs []*raft.Log) (bool, error) {
	last, err := s.LastIndex()
	if err != nil {
		return false, err
	}
	if last == 0 {
		last = logs[0].Index - 1
	}
	for i, l := range logs {
		if l.Index != last+1+uint64(i) {
			return false, nil
		}
	}
	return true, nil
}

// swap makes the other half of the journal the active one. Before, it moves those entries of
// the other half that are not yet in raft.db. Usually there are none.
func (s *Store) swap() error {
	if err := s.moveUpTo(s.inactive); err != nil {
		return err
	}
	if err := s.setJournalStart(s.journal.begins); err != nil { // the other half may now be overwritten
		return err
	}
	last, err := s.LastIndex()
	s.inactive = last
	s.journal.swap()
	return err
}

// emptyJournal moves all entries of the journal to raft.db. Later appends begin at an empty
// journal.
func (s *Store) emptyJournal() error {
	if s.journal == nil || s.inactive == 0 && s.journal.begins.number == s.journal.next {
		return nil
	}
	if err := s.moveUpTo(math.MaxUint64); err != nil {
		return err
	}
	s.inactive = 0
	s.journal.swap()
	return s.setJournalStart(s.journal.begins)
}

// DeleteRange deletes the entries between two indexes, inclusive, in one transaction.
func (s *Store) DeleteRange(from, to uint64) error {
	s.appends.Lock()
	defer s.appends.Unlock()
	if s.failed != nil {
		return s.failed
	}
	if err := s.emptyJournal(); err != nil { // otherwise, the next start would find the entries there
		return s.fail(err)
	}
	return s.transact(func() error { return s.BoltStore.DeleteRange(from, to) })
}

// compact deletes the entries between two indexes at the beginning of the log. Those that
// are not yet in raft.db stay until the next compaction. So appends need not wait.
func (s *Store) compact(from, to uint64) error {
	if to = min(to, s.lastMoved()); from > to {
		return nil
	}
	return s.transact(func() error { return s.BoltStore.DeleteRange(from, to) })
}

// Close moves the entries of the journal to raft.db, and closes both files.
func (s *Store) Close() error {
	s.appends.Lock()
	defer s.appends.Unlock()
	if err := s.awaitMove(); err != nil && s.failed == nil { // a move uses both files, even after a failed append
		s.failed = err
	}
	if s.journal != nil && s.failed == nil {
		if err := s.emptyJournal(); err != nil {
			s.failed = err
		} else {
			s.failed = s.removeJournal()
		}
	}
	err := s.failed
	if s.journal != nil {
		err = errors.Join(err, s.journal.file.Close())
		s.journal = nil
	}
	return errors.Join(err, s.BoltStore.Close())
}
