package raftstore

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/synced"
)

// Raft tells other nodes about a write as soon as the write has returned. So a power cut
// must not undo it.
func TestStores_SyncEntriesTermAndVote(t *testing.T) {
	dir := synced.Dir(t)
	file := must.Get(OpenFile(dir, false))(t)
	defer file.Close()
	watch, path := NewWatchdog(time.Minute, noFailure(t)), filepath.Join(dir, LogFile)
	logs := NewLogStore(file, 1<<20, watch, noFailure(t))
	stable := NewVoteStore(file, watch, noFailure(t))
	for i := range uint64(10) {
		must.Do(t, logs.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: EncodeOpening(int64(i), 1)}))
		synced.Check(t, path, "an append")
	}
	file.UseJournal = func() bool { return true }
	for i := range uint64(10) {
		must.Do(t, logs.StoreLog(&raft.Log{Index: i + 11, Term: 1, Data: EncodeOpening(int64(i), 1)}))
		synced.Check(t, filepath.Join(dir, JournalFile), "an append to the journal")
	}
	must.Do(t, stable.SetUint64(KeyCurrentTerm, 2))
	synced.Check(t, path, "a term")
	must.Do(t, stable.Set(keyLastVoteCand, []byte("n1")))
	synced.Check(t, path, "a vote")
	must.Do(t, logs.DeleteRange(5, 10))
	synced.Check(t, path, "a truncation")
}
