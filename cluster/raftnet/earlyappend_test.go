package raftnet

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestEarlyAppend_MatchesByPositionAndTerm(t *testing.T) {
	entries := func(term uint64, indexes ...uint64) []*raft.Log {
		var logs []*raft.Log
		for _, i := range indexes {
			logs = append(logs, &raft.Log{Index: i, Term: term})
		}
		return logs
	}
	early := &earlyCall{args: raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(3, 8, 9)}}
	for _, c := range []struct {
		name  string
		args  raft.AppendEntriesRequest
		after int
		want  bool
	}{
		{"the same", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(3, 8, 9)}, 0, true},
		{"more", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(3, 8, 9, 10)}, 0, true},
		{"fewer", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(3, 8)}, 0, false},
		{"from further back", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 6, PrevLogTerm: 2, Entries: entries(3, 7, 8, 9)}, 0, false},
		{"another term", raft.AppendEntriesRequest{Term: 4, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(3, 8, 9)}, 0, false},
		{"another log", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 1, Entries: entries(3, 8, 9)}, 0, false},
		{"entries of another term", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, Entries: entries(2, 8, 9)}, 0, false},
		{"after others", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 2, Entries: append(entries(2, 6, 7), entries(3, 8, 9)...)}, 2, true},
		{"after others, not in its place", raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 2, Entries: entries(3, 6, 7, 8, 9)}, 1, false},
	} {
		if got := early.continues(&c.args, c.after); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
