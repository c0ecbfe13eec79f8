package check

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// run is a history with the data that the checks share: the requests by session and item, and what the responses reveal about
// the log's indexes and timestamps.
type run struct {
	*history.History
	lives    []life          // by session number; element 0 is unused
	sessions [][]*history.Op // the requests about each session, sorted by Call; element 0 is unused
	items    [][]*history.Op // the requests about each item, sorted by Call; element 0 is unused
	// everywhere holds the RevokeAll requests for each user, except rejected ones.
	everywhere map[uint32][]*history.Op

	known prefixMax     // the log indexes that clients received, by time
	clock prefixMax     // upper bounds of the log's timestamps; see clockAt
	leap  time.Duration // maximum by which the log's timestamps ran ahead of the elapsed time; Forever if unknown
}

// life is what the history reveals about the beginning and end of one session.
type life struct {
	user    uint32
	create  *history.Op   // the request that created the session, or nil if its response was lost
	expires int64         // the greatest expiry in any response, in milliseconds since 1970
	mayEnd  time.Duration // no request can have ended the session before this time
	ended   *history.Op   // the first response that proves that the session is over, or nil
	endedAt *history.Op   // the response with the lowest index at which the session is over, or nil

	steppedUp bool // there was a request for a step-up
}

// expired reports whether the session is over and only its expiry can have ended it.
func (l *life) expired() bool { return l.ended != nil && l.mayEnd > l.ended.Return }

// resolution is the unit to which the API rounds the remaining time.
const resolution = time.Second

func newRun(h *history.History) *run {
	r := &run{History: h}
	r.group()
	r.findLives()
	r.setClocks()
	return r
}

// group sorts the requests by session and by item.
func (r *run) group() {
	var sessions, items uint32
	for i := range r.Ops {
		op := &r.Ops[i]
		sessions, items = max(sessions, op.Session), max(items, op.Item)
		for _, s := range op.Found {
			sessions = max(sessions, s)
		}
	}
	r.lives = make([]life, sessions+1)
	r.sessions, r.items = make([][]*history.Op, sessions+1), make([][]*history.Op, items+1)
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Session != 0 {
			r.sessions[op.Session] = append(r.sessions[op.Session], op)
		}
		if op.Item != 0 {
			r.items[op.Item] = append(r.items[op.Item], op)
		}
	}
}

// findLives determines when sessions began and ended.
func (r *run) findLives() {
	r.everywhere = make(map[uint32][]*history.Op)
	for i := range r.lives {
		r.lives[i].mayEnd = history.Forever
	}
	for i := range r.Ops {
		op := &r.Ops[i]
		l := &r.lives[op.Session]
		l.expires = max(l.expires, op.ExpiresAt)
		l.steppedUp = l.steppedUp || op.Kind == history.StepUp
		switch {
		case op.Outcome == history.Rejected:
		case op.Kind == history.RevokeAll:
			r.everywhere[op.User] = append(r.everywhere[op.User], op)
		case op.Session == 0:
		case op.Kind == history.Create && op.Outcome == history.OK:
			l.create, l.user = op, op.User
		case op.Kind == history.Revoke:
			l.mayEnd = min(l.mayEnd, op.Call)
			if op.Outcome != history.Unknown {
				l.end(op, true)
			}
		case op.Outcome == history.Dead:
			// Only a read proves that the session was dead at the index in the response. A write is checked by the leader, but its
			// response has the index of the node that received the request, and that node may be behind the leader.
			l.end(op, op.Kind == history.Read)
		}
	}
	for s := range r.lives {
		l := &r.lives[s]
		if l.create != nil && r.lives[l.create.Staff].ended != nil {
			l.mayEnd = min(l.mayEnd, l.create.Return) // the session ended with that of the staff member, which may have expired
		}
		for _, op := range r.staffLogouts(l) {
			l.mayEnd = min(l.mayEnd, op.Call)
			if op.Outcome == history.OK {
				l.end(op, true)
			}
		}
		if l.create == nil || l.user == 0 {
			continue
		}
		for _, op := range r.everywhere[l.user] {
			if op.Return >= l.create.Call {
				l.mayEnd = min(l.mayEnd, op.Call)
			}
			if op.Outcome == history.OK && op.Call > l.create.Return {
				l.end(op, true)
			}
		}
	}
}

// staffLogouts returns the logouts of the staff member who acts for the user in a session. They end that session, too.
func (r *run) staffLogouts(l *life) (logouts []*history.Op) {
	if l.create == nil || l.create.Staff == 0 {
		return nil
	}
	for _, op := range r.sessions[l.create.Staff] {
		if op.Kind == history.Revoke && op.Outcome != history.Rejected {
			logouts = append(logouts, op)
		}
	}
	return logouts
}

// end records a response which proves that the session is over. The second argument says whether the session was already over
// at the log index in the response.
func (l *life) end(op *history.Op, indexed bool) {
	if l.ended == nil || op.Return < l.ended.Return {
		l.ended = op
	}
	if indexed && op.Index != 0 && (l.endedAt == nil || op.Index < l.endedAt.Index) {
		l.endedAt = op
	}
}

// shortRequest is the maximum duration of the requests from which the log's timestamps are estimated. Longer requests would
// make the estimate too inexact.
const shortRequest = 100 * time.Millisecond

// setClocks finds out from the responses how the log's index and the log's timestamps advanced. Nodes compare the expiry of a
// session with these timestamps.
//
// A response with an expiry reveals the time that the node compared it with: the expiry minus the remaining time. For writes
// and strong reads, this time is not before the timestamp of any entry that any node had applied when the request began. It
// is therefore an upper bound of the timestamps at the beginning of the request. The API rounds the remaining time down,
// which can only raise the bound.
func (r *run) setClocks() {
	most, least := int64(math.MinInt64), int64(math.MaxInt64)
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Index != 0 && op.Return != history.Forever {
			r.known.add(int64(op.Return), int64(op.Index), op)
		}
		if op.Outcome != history.OK || op.ExpiresAt == 0 || !op.Kind.Writes() && !op.Strong {
			continue
		}
		now := logClock(op)
		r.clock.add(-int64(op.Call), -now, op)
		if op.Return-op.Call <= shortRequest {
			most = max(most, now-int64(op.Call))
			if op.Kind.Writes() {
				least = min(least, now-int64(op.Return))
			}
		}
	}
	r.known.build()
	r.clock.build()
	// The log's timestamps can jump ahead of the elapsed time. A node that has not applied the entry with the jump still uses
	// the old time, so the checks tolerate the greatest jump.
	r.leap = history.Forever
	if least != math.MaxInt64 {
		r.leap = time.Duration(most-least) + resolution
	}
}

// clockAt returns an upper bound of the log's timestamps at the given time: the least one that a later request revealed.
func (r *run) clockAt(at time.Duration) int64 {
	if later := r.clock.before(-int64(at)); later != nil { // positions and values are negated
		return -later.value
	}
	return math.MaxInt64
}

// knownAt returns the greatest log index that any client had received before the given time.
func (r *run) knownAt(at time.Duration) int64 {
	if last := r.known.before(int64(at)); last != nil {
		return last.value
	}
	return 0
}

// final reports whether the response belongs to a final read, after all clients had stopped writing.
func (r *run) final(op *history.Op) bool {
	return r.Settled != 0 && op.Call >= r.Settled && reads(op.Kind) && op.Strong && (op.Outcome == history.OK || op.Outcome == history.Dead)
}

// logClock returns the time that the node compared the session's expiry with, in nanoseconds since 1970.
func logClock(op *history.Op) int64 { return expiry(op) - int64(op.Remaining) }

func expiry(op *history.Op) int64 { return op.ExpiresAt * int64(time.Millisecond) }
