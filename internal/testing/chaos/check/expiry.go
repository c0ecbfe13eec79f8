package check

import (
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// early reports whether a session was found dead before its expiry, although no client can have ended it. The first argument
// is the request that found the session dead. The second is an earlier request whose response contains an expiry. An expiry
// never moves back, so the session must live at least until that expiry.
//
// Sessions expire by the timestamps in log entries. The responses of the cluster reveal the latest timestamp that was possible
// when the session was found dead (run.clock). If even this timestamp is before the expiry, the session ended early.
func (r *run) early(dead, alive *history.Op) bool {
	return alive != nil && alive.ExpiresAt != 0 && r.lives[dead.Session].mayEnd > dead.Return &&
		r.clockAt(dead.Return) < expiry(alive)
}

// earlyExpiry checks I8 (no session expires early) and I10 (a renewed session lives until its new expiry). The session must
// not be found dead before its expiry. For I8 this is the expiry in the response to the create request, for I10 the latest
// expiry in any response.
func (g *register) earlyExpiry(born, renewed *tally) {
	create, dead := g.life.create, g.life.ended
	if create == nil || !g.life.expired() {
		return
	}
	longest := create
	for _, op := range g.ops {
		if op.Call <= dead.Return && op.Outcome == history.OK && op.ExpiresAt > longest.ExpiresAt {
			longest = op
		}
	}
	born.judged++
	if g.early(dead, create) {
		born.broken("a session expired early", create, dead)
	}
	if longest != create {
		renewed.judged++
		if g.early(dead, longest) {
			renewed.broken("a renewed session expired before its new expiry", longest, dead)
		}
	}
}

// lateSessions checks I9 (no session is served after its expiry) by comparing sessions with each other. All sessions expire
// by the same clock: the timestamps in log entries. Once one session has expired, no write or strong read may return another
// session with the same or an earlier expiry. Other reads may still return it for MaxStaleness.
func (r *run) lateSessions(t *tally) {
	var passed prefixMax // the expiries of sessions that had expired, by time
	for s := range r.lives {
		l := &r.lives[s]
		if l.expired() && l.create != nil {
			passed.add(int64(l.ended.Return), expiry(l.create), l.ended)
		}
	}
	passed.build()
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Outcome != history.OK || op.ExpiresAt == 0 {
			continue
		}
		if op.Remaining <= 0 {
			t.broken("a session was served at or after its expiry", op)
		}
		at := op.Call
		if !op.Strong && !op.Kind.Writes() {
			at -= r.MaxStaleness
		}
		if other := passed.before(int64(at)); other != nil && expiry(op) <= other.value {
			t.broken("a session was served although another one with the same or a later expiry had expired", other.op, op)
		}
	}
}

// mayHaveExpired reports whether the session may have expired before the response arrived, or the session of the staff
// member who created it. This is the case if the log's timestamps may have reached the latest known expiry.
func (r *run) mayHaveExpired(op *history.Op) bool {
	l := &r.lives[op.Session]
	if l.create == nil {
		return false
	}
	soonest := l.expires
	if l.create.Staff != 0 {
		soonest = min(soonest, r.lives[l.create.Staff].expires)
	}
	return soonest*int64(time.Millisecond) <= r.clockAt(op.Return)
}
