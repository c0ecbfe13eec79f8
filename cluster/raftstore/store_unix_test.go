//go:build unix

package raftstore

import (
	"os"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

func TestStore_AppendsWithoutAFreeDescriptor(t *testing.T) {
	if !needed.OwnProcess(t) {
		return
	}
	s := must.Get(openStore(t.TempDir(), false, journalHalfBytes))(t)
	defer s.Close()
	must.Do(t, s.StoreLog(&raft.Log{Index: 1, Term: 1}))
	s.UseJournal = func() bool { return true }
	needed.NoDescriptors(t, func() { must.Do(t, s.StoreLog(&raft.Log{Index: 2, Term: 1})) })
	must.Do(t, s.StoreLog(&raft.Log{Index: 3, Term: 1}))
	if err := s.GetLog(2, new(raft.Log)); err != nil || s.journal == nil {
		t.Errorf("entry 2: %v; the journal is %v", err, s.journal)
	}
}

// The disk fills up while bbolt writes the four pages of a new file.
func TestOpen_SucceedsAfterFullDiskAtFirstStart(t *testing.T) {
	if !needed.OwnProcess(t) {
		return
	}
	var limit syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	for pages := range 4 {
		dir := t.TempDir()
		must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: uint64(pages * os.Getpagesize()), Max: limit.Max}))
		_, full := Open(dir)
		must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
		opened, err := Open(dir)
		if full == nil || err != nil {
			t.Fatalf("with room for %d pages: %v; afterward: %v", pages, full, err)
		}
		must.Do(t, opened.Close())
	}
}
