package check

import (
	"fmt"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// usesAfterEnd checks I6 (a revoked session stays dead). It also checks a part of I9 (no session is served after its
// expiry), because the same rule applies: a session that has ended stays ended.
//
// A session has ended once a logout was acknowledged, or once any node has responded with "dead". A node sends this response only
// after a majority has confirmed it. From then on:
//
//   - Writes and strong reads must find the session dead.
//   - A read that asks for an index at which the session was dead must find it dead.
//   - Other reads may find it alive if they begin within MaxStaleness after the session ended.
//   - After a logout everywhere, all reads must find it dead: the cluster acknowledges the request only when no node
//     serves the sessions any more.
//
// For expired sessions the rule is stricter, because all nodes compare the expiry with the same clock: the timestamps in log
// entries, plus the time that has passed since the last entry. Once one node has responded that the session expired, the
// session has expired by the clock of the other nodes, too. There is one exception: a new log entry can move the clock
// forward. On a node that has not applied this entry yet, the clock is behind by up to run.leap.
//
// The same rules are I16 for a session in which staff acts for a user. It also ends with the staff member's session.
// For requests for a JWT they are the first half of I17.
func (r *run) usesAfterEnd() (revoked, expired, acting, issued tally) {
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Kind == history.List && op.Outcome == history.OK {
			for _, s := range op.Found {
				r.useAfterEnd(op, &r.lives[s], true, &revoked, &expired, &acting, &issued)
			}
		}
		if op.Session != 0 {
			r.useAfterEnd(op, &r.lives[op.Session], alive(op), &revoked, &expired, &acting, &issued)
		}
	}
	return revoked, expired, acting, issued
}

// alive reports whether the response shows that the session was alive.
func alive(op *history.Op) bool {
	return op.Outcome == history.Conflict || op.Outcome == history.OK && op.Kind != history.Revoke
}

func (r *run) useAfterEnd(op *history.Op, l *life, alive bool, revoked, expired, acting, issued *tally) {
	if l.ended == nil || op == l.ended || op.Outcome == history.Unknown || op.Outcome == history.Rejected {
		return
	}
	t, what := revoked, "it was revoked"
	switch {
	case l.expired():
		t, what = expired, "it had expired"
	case op.Kind == history.Issue:
		t = issued
	case l.create != nil && l.create.Staff != 0:
		t, what = acting, "the user or the staff member had logged out"
	}
	after := op.Call > l.ended.Return
	// A request can ask for the state at a certain index or later. It must find the session dead if the session was dead at
	// that index. The response to a logout contains such an index. The index in the response to a read is less certain, because the
	// session may have expired after the entry with this index was applied. After such a read, only requests that began later
	// are checked.
	asked := l.endedAt != nil && op.AtLeast >= l.endedAt.Index && (l.endedAt.Kind != history.Read || op.Call > l.endedAt.Return)
	if !after && !asked {
		return
	}
	t.judged++
	if !alive {
		return
	}
	switch {
	case asked:
		t.broken("a node served a session although the request asked for an index at which "+what, l.endedAt, op)
	case op.Strong || op.Kind.Writes():
		t.broken("a write or strong read found a session alive after "+what, l.ended, op)
	case l.ended.Kind == history.RevokeAll:
		t.broken("a node served a session after a log out everywhere was acknowledged", l.ended, op)
	case op.Call > l.ended.Return+r.MaxStaleness:
		t.broken(fmt.Sprintf("a node served a session more than %v after %s", r.MaxStaleness, what), l.ended, op)
	case l.expired() && op.Kind == history.Read && op.Remaining > r.leap:
		t.broken("a node served a session after another node had answered that it had expired", l.ended, op)
	}
}
