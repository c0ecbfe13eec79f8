package check

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// atOnce checks I2 (log out everywhere is atomic) with the writes and strong reads. A logout everywhere ends all sessions of
// the user at one moment. From the first response which shows that one of them has ended, the others must be dead, too. It also
// checks that a list contains every session that was certainly alive.
func (r *run) atOnce() (t tally) {
	ended := make(map[generation]*history.Op) // for each generation, the first response which shows that it has ended
	users := make(map[uint32][]uint32)        // sessions by user
	for user, logouts := range r.everywhere {
		for _, logout := range logouts {
			if logout.Outcome == history.OK {
				ended[generation{user, logout}] = logout
			}
		}
	}
	for s := range r.lives {
		l := &r.lives[s]
		if l.create == nil || l.user == 0 {
			continue
		}
		users[l.user] = append(users[l.user], uint32(s))
		if g := r.generation(l); l.ended != nil && r.endedEverywhere(uint32(s)) && (ended[g] == nil || l.ended.Return < ended[g].Return) {
			ended[g] = l.ended
		}
	}
	for i := range r.Ops {
		op := &r.Ops[i]
		if !op.Strong && !op.Kind.Writes() || !alive(op) {
			continue
		}
		shown := op.Found
		if op.Session != 0 {
			shown = []uint32{op.Session}
		}
		for _, s := range shown {
			l := &r.lives[s]
			if l.create == nil || r.everywhere[l.user] == nil {
				continue
			}
			t.judged++
			if end := ended[r.generation(l)]; end != nil && op.Call > end.Return {
				t.broken("a session was alive after another one had ended by the same log out everywhere", end, op)
			}
		}
		if op.Kind == history.List {
			r.completeList(&t, op, users[op.User])
		}
	}
	return t
}

// generation identifies the sessions of a user that were created after the same logouts everywhere: each later logout ends all
// of them. The zero value stands for sessions about which that is unknown.
type generation struct {
	user   uint32
	logout *history.Op // the first one after the sessions were created
}

func (r *run) generation(l *life) generation {
	for _, logout := range r.everywhere[l.user] {
		if logout.Call > l.create.Return {
			return generation{l.user, logout}
		}
		if logout.Return >= l.create.Call {
			break
		}
	}
	return generation{}
}

// endedEverywhere reports whether only a logout everywhere can have ended the session.
func (r *run) endedEverywhere(s uint32) bool {
	l := &r.lives[s]
	return r.generation(l).logout != nil && l.create.Staff == 0 && l.expires*int64(time.Millisecond) > r.clockAt(l.ended.Return) &&
		!slices.ContainsFunc(r.sessions[s], func(op *history.Op) bool { return op.Kind == history.Revoke && op.Outcome != history.Rejected })
}

// completeList checks that a list contains all sessions that existed before the request, and that nothing can have ended.
func (r *run) completeList(t *tally, list *history.Op, sessions []uint32) {
	for _, s := range sessions {
		l := &r.lives[s]
		if l.create.Return < list.Call && l.mayEnd > list.Return && r.clockAt(list.Return) < expiry(l.create) && !slices.Contains(list.Found, s) {
			t.broken("a list lacks a live session", l.create, list)
		}
	}
}
