package raftstore

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// countingStore counts its writes. With "lie" set, it stores a value and then reports an error.
type countingStore struct {
	raft.StableStore
	writes int
	lie    error
}

func (s *countingStore) Set(key, value []byte) error {
	s.writes++
	return errors.Join(s.StableStore.Set(key, value), s.lie)
}

func TestVoteStore_SkipsOnlyWhatThisProcessHasSynced(t *testing.T) {
	disk := &countingStore{StableStore: raft.NewInmemStore()}
	open := func() *VoteStore { return NewVoteStore(disk, NewWatchdog(time.Second, nil), func(error) {}) }
	store := open()
	for _, step := range []struct {
		name    string
		restart bool
		term    uint64
		lie     error
		writes  int
	}{
		{name: "a new term", term: 1, writes: 1},
		{name: "the same term", term: 1},
		{name: "the same term after a restart", restart: true, term: 1, writes: 1},
		{name: "a failed write", term: 2, lie: errors.New("sync failed"), writes: 1},
		{name: "the term from before the failure", term: 1, writes: 1},
	} {
		if step.restart {
			store = open()
		}
		disk.writes, disk.lie = 0, step.lie
		err := store.SetUint64(keyLastVoteTerm, step.term)
		if !errors.Is(err, step.lie) || disk.writes != step.writes {
			t.Errorf("%s: %d writes, want %d; error: %v", step.name, disk.writes, step.writes, err)
		}
	}
}
