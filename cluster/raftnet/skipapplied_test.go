package raftnet

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestSkipApplied_TrimsAppliedEntries(t *testing.T) {
	for _, c := range []struct {
		name                             string
		prev, entries, applied           uint64
		wantPrev, wantFirst, wantEntries uint64
		wantCommit                       uint64
	}{
		{"the next entries", 9, 2, 9, 0, 10, 2, 11},
		{"the next entries, before all is applied", 9, 2, 7, 9, 10, 2, 11},
		{"entries behind what is committed", 8, 2, 7, 8, 9, 2, 10},
		{"once more", 7, 2, 7, 0, 8, 2, 9},
		{"once more, and applied meanwhile", 7, 2, 9, 0, 0, 0, 9},
		{"in part", 5, 4, 7, 0, 8, 2, 9},
		{"from the first one", 0, 3, 7, 0, 0, 0, 7},
		{"a heartbeat", 0, 0, 7, 0, 0, 0, 7},
		{"no entries", 6, 0, 7, 0, 0, 0, 7},
	} {
		args := &raft.AppendEntriesRequest{PrevLogEntry: c.prev, PrevLogTerm: 1, LeaderCommitIndex: 99}
		for i := range c.entries {
			args.Entries = append(args.Entries, &raft.Log{Index: c.prev + 1 + i})
		}
		skipApplied(args, c.applied)
		var first uint64
		if len(args.Entries) > 0 {
			first = args.Entries[0].Index
		}
		if args.PrevLogEntry != c.wantPrev || first != c.wantFirst || uint64(len(args.Entries)) != c.wantEntries || args.LeaderCommitIndex != c.wantCommit {
			t.Errorf("%s: %+v, first %d", c.name, args, first)
		}
	}
}
