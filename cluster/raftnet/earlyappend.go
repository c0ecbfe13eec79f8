package raftnet

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// earlyAppender sends new entries to the followers while the leader's own disk still writes
// them. The Raft library sends them only after that write, so a commit would wait for two
// disks, one after the other. Ongaro's dissertation (10.2.1) allows the leader to do both
// at the same time.
//
// earlyAppender keeps the follower's response until the library sends the same entries, which
// it does only after the leader has written them. So the library never regards entries as
// committed that the leader does not have on disk. If the leader cannot write the entries,
// the node stops. So it cannot later write different entries with the same indexes and the
// same term. A follower may then hold an entry that its leader never wrote, as after a crash of
// any leader, and the next leader replaces or commits it.
//
// A follower nearby gets the next entries when it has responded. A follower in another region
// gets them at once, through a stream. Otherwise they would wait for a whole trip there and back.
// That stops while appends queue up at the follower: it syncs each append, so a slow disk keeps up
// only if they are combined.
//
// The library renews its leader lease when it receives the response. If the leader's disk is
// slow, that is long after the follower has sent it, so the lease may last too long.
// Holdfast does not rely on the lease.
type earlyAppender struct {
	transport *Transport

	mu    sync.Mutex
	known map[raft.ServerID]*progress
}

// progress is what this leader knows about the log of one follower.
type progress struct {
	// next is an append without entries, whose PrevLogEntry is the last entry that was sent to
	// the follower. If that entry is unknown, Term is 0 and nothing is sent early.
	next    raft.AppendEntriesRequest
	address raft.ServerAddress
	// committed is the highest commit index that was sent to the follower.
	committed uint64
	// owed is true if the follower must be told the commit index as soon as it has responded.
	owed bool
	// limit is the size at which a message ends, unless it has only one entry.
	limit int
	// busy is true while the Raft library appends entries to the follower.
	busy bool
	// queues is true if the last append took much longer than a trip there and back.
	queues bool
	// early are the appends that were sent before the Raft library has requested them.
	early []*earlyCall
	// stream sends to a distant follower. It is nil if there is none; opening is true while this
	// node connects to the follower.
	stream  chan<- *earlyCall
	opening bool
}

// earlyCall is an append that was sent early. The fields "response" and "err" are set before
// the channel "done" is closed.
type earlyCall struct {
	args     raft.AppendEntriesRequest
	done     chan struct{}
	response raft.AppendEntriesResponse
	err      error
}

func newEarlyAppender(g *Transport) *earlyAppender {
	return &earlyAppender{transport: g, known: make(map[raft.ServerID]*progress)}
}

// send sends new entries to the followers, before this node appends them to its own log. On
// a follower it does nothing. Raft's main loop calls it, so it must not block.
func (a *earlyAppender) send(logs []*raft.Log) {
	r := a.transport.raft.Load()
	if r == nil || len(logs) == 0 || r.State() != raft.Leader {
		return
	}
	term, commit := r.CurrentTerm(), r.CommitIndex()
	for _, l := range logs {
		// Only entries with commands are sent early, not changes of the membership.
		if l.Type != raft.LogCommand || l.Term != term {
			return
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, p := range a.known {
		if p.next.Term != term || p.next.PrevLogEntry+1 != logs[0].Index {
			continue
		}
		waiting := p.busy || len(p.early) > 0
		if (!a.streams(id, p) || p.queues) && waiting || len(p.early) >= maxStreamed {
			continue
		}
		args := p.next
		args.Entries, args.LeaderCommitIndex = logs, commit
		if call := a.transmit(id, p, args); call != nil {
			p.early, p.committed = append(p.early, call), commit
			p.sent(&args)
		}
	}
}

// sent records the last entry that was sent to the follower.
func (p *progress) sent(args *raft.AppendEntriesRequest) {
	last := args.Entries[len(args.Entries)-1]
	p.next = *args
	p.next.Entries, p.next.PrevLogEntry, p.next.PrevLogTerm = nil, last.Index, last.Term
}

// transmit sends an append to a follower without waiting for the response. It returns nil if that
// is not possible now. The caller holds a.mu.
func (a *earlyAppender) transmit(id raft.ServerID, p *progress, args raft.AppendEntriesRequest) *earlyCall {
	if a.transport.termEnded(args.Term) {
		return nil
	}
	call := &earlyCall{args: args, done: make(chan struct{})}
	if p.stream != nil {
		select {
		case p.stream <- call:
			return call
		default:
			return nil
		}
	}
	address := p.address
	if !a.transport.tasks.Go(func() {
		defer close(call.done)
		call.err = a.transport.sendAppend(id, address, &call.args, &call.response)
	}) {
		return nil
	}
	return call
}

// sendCommit sends the commit index to each follower that does not know it yet.
func (a *earlyAppender) sendCommit() {
	commit := a.transport.raft.Load().CommitIndex()
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, p := range a.known {
		a.sendCommitTo(id, p, commit)
	}
}

// sendCommitTo tells one follower how far the log is committed, with an append without entries.
// The follower compares its log with the leader's only up to PrevLogEntry. So it must not commit
// a later entry. The caller holds a.mu.
func (a *earlyAppender) sendCommitTo(id raft.ServerID, p *progress, commit uint64) {
	commit = min(commit, p.next.PrevLogEntry)
	p.owed = commit > p.committed && p.stream == nil && (p.busy || len(p.early) > 0)
	if commit <= p.committed || p.owed {
		return
	}
	args := p.next
	args.LeaderCommitIndex = commit
	// If this fails, the library sends the index after CommitTimeout.
	if a.transmit(id, p, args) != nil {
		p.committed = commit
	}
}

// begin is called when the Raft library begins to append entries to a follower. It returns the calls
// that have sent the first of these entries, and removes the other entries from the request. The
// library requests them again after this append. The result is nil if the entries are not sent yet.
func (a *earlyAppender) begin(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) []*earlyCall {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.known[id]
	if p == nil {
		p = &progress{limit: maxAppendBytes}
		a.known[id] = p
	}
	p.busy, p.address = true, target
	calls, entries := 0, 0
	for _, call := range p.early {
		if !call.continues(args, entries) {
			break
		}
		calls, entries = calls+1, entries+len(call.args.Entries)
	}
	if calls == 0 {
		p.early = nil
		args.Entries = args.Entries[:fitting(args.Entries, p.limit)]
		p.committed = args.LeaderCommitIndex
		p.sent(args)
		if a.streams(id, p) {
			if call := a.transmit(id, p, *args); call != nil {
				return []*earlyCall{call}
			}
		}
		return nil
	}
	taken := p.early[:calls:calls]
	p.early = p.early[calls:]
	args.Entries = args.Entries[:entries]
	return taken
}

// continues reports whether this call has sent the entries that follow the first ones of a
// request. The second argument is the number of these first entries.
func (e *earlyCall) continues(args *raft.AppendEntriesRequest, after int) bool {
	prev, prevTerm := args.PrevLogEntry, args.PrevLogTerm
	if after > 0 {
		prev, prevTerm = args.Entries[after-1].Index, args.Entries[after-1].Term
	}
	entries := len(e.args.Entries)
	if e.args.Term != args.Term || e.args.PrevLogEntry != prev || e.args.PrevLogTerm != prevTerm || after+entries > len(args.Entries) {
		return false
	}
	ours, theirs := e.args.Entries[entries-1], args.Entries[after+entries-1]
	return ours.Index == theirs.Index && ours.Term == theirs.Term
}

// fitting returns how many of the first entries fit into one message.
func fitting(entries []*raft.Log, limit int) int {
	size := 0
	for i, l := range entries {
		if size += len(l.Data); i > 0 && size > limit {
			return i
		}
	}
	return len(entries)
}

// restart is called before entries are sent again because an early call has failed. The entries
// after them have probably not arrived either.
func (a *earlyAppender) restart(id raft.ServerID, args *raft.AppendEntriesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.known[id]
	p.closeStream()
	p.early = nil
	p.sent(args)
}

// end is called when the Raft library's append to a follower has finished, and records
// whether the follower now has the entries. It also adapts the size of messages to the link. Otherwise a backlog on a narrow
// link would time out again and again, and nothing would be committed.
func (a *earlyAppender) end(id raft.ServerID, success bool, took time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.known[id]
	p.busy, p.queues = false, took > 2*a.transport.distances.to(string(id))+distantFrom
	switch {
	case took >= a.transport.timeout:
		p.limit = max(p.limit/8, minAppendBytes)
	case success && took < a.transport.timeout/4:
		p.limit = min(2*p.limit, maxAppendBytes)
	case success: // perhaps the follower's disk is slow, and not the link
		p.limit = min(p.limit+p.limit/8, maxAppendBytes)
	}
	if !success {
		p.closeStream()
		p.next, p.early, p.committed = raft.AppendEntriesRequest{}, nil, 0
		return
	}
	if p.owed {
		a.sendCommitTo(id, p, a.transport.raft.Load().CommitIndex())
	}
}

// append sends entries to a follower when the Raft library asks for it. If the first of these
// entries were already sent early, append waits for the responses. If an early call failed, append
// sends its entries again.
func (a *earlyAppender) append(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (err error) {
	calls, began := a.begin(id, target, args), time.Now()
	defer func() { a.end(id, err == nil && resp.Success, time.Since(began)) }()
	for _, call := range calls {
		select {
		case <-call.done:
		case <-a.transport.stop:
			return raft.ErrTransportShutdown
		}
		if call.err != nil {
			a.restart(id, args)
			return a.transport.sendAppend(id, target, args, resp)
		}
		*resp = call.response
		if !resp.Success {
			return nil
		}
	}
	if len(calls) > 0 {
		return nil
	}
	return a.transport.sendAppend(id, target, args, resp)
}
