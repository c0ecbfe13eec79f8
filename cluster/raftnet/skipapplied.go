package raftnet

import "github.com/hashicorp/raft"

// skipApplied removes from an append the entries that this node has already applied. They
// are committed, so they are the same on every leader.
//
// Without this, the Raft library can get stuck, because it looks in this node's log for the
// entry that precedes the new ones. The log may lack that entry after a snapshot, or after
// raft.db was lost. If the leader then repeats an append because the response was lost, the
// library would reject it, and all further attempts too. The library could also find an
// outdated entry, which a snapshot has replaced (hashicorp/raft#697).
//
// This is safe if sharesHistory holds. All applied entries are committed, in a term that is not later than this
// node's own, and Raft rejects appends of earlier terms. So the sender's log has them too. The
// logs therefore agree up to "applied", and Raft compares the rest as usual. A node that has
// lost its log but not its table begins in the term of the leader that lets it join, not in
// term 0, so it rejects earlier leaders as well.
func skipApplied(args *raft.AppendEntriesRequest, applied uint64) {
	// This node's log may contain entries after the new ones. They were not compared with
	// the leader's log, so they must not be committed yet. The Raft library would commit them.
	reach := args.PrevLogEntry + uint64(len(args.Entries))
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(applied, reach))
	if args.PrevLogEntry > applied || reach == 0 {
		return
	}
	known := min(applied, reach) - args.PrevLogEntry
	args.Entries = args.Entries[known:]
	args.PrevLogEntry, args.PrevLogTerm = 0, 0 // with 0, the Raft library does not look up the previous entry
}

// sharesHistory checks what skipApplied relies on, which no longer holds if a majority was rolled back to older disks. After a
// contradiction, it rejects all appends, so that this node's log and state stay as they are.
func (g *Transport) sharesHistory(args *raft.AppendEntriesRequest) bool {
	if g.rejecting || g.lastApplied == nil {
		return !g.rejecting
	}
	index, term := g.lastApplied()
	at := contradiction(args, index, term)
	if at == 0 {
		return true
	}
	// The log of a former leader may differ. Raft rejects its appends.
	if r := g.raft.Load(); r == nil || args.Term < r.CurrentTerm() {
		return r != nil
	}
	g.rejecting = true
	g.otherHistory(string(args.ID), at)
	return false
}

// contradiction returns the index of an entry in an append that can't be in one log with the given entry, or 0.
func contradiction(args *raft.AppendEntriesRequest, index, term uint64) uint64 {
	contradicts := func(i, t uint64) bool { return i != 0 && (i < index && t > term || i == index && t != term) }
	if contradicts(args.PrevLogEntry, args.PrevLogTerm) {
		return args.PrevLogEntry
	}
	for _, l := range args.Entries {
		if contradicts(l.Index, l.Term) {
			return l.Index
		}
	}
	return 0
}
