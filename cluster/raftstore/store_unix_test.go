//go:build unix

package raftstore

import (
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
