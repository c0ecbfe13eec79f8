package fsm

import (
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var (
	errImpersonateWho  = session.ErrInvalidRequest.With("the staff member's session is anonymous: log in first")
	errImpersonateSelf = session.ErrInvalidRequest.With("user_id is the staff member's own user: name another user")
	errImpersonateMany = session.ErrSessionLimit.With("%d sessions already act for this user, or were begun by this staff session: end one first", session.MaxImpersonations)
)

// reasonImpersonator is the reason in the event about the end of a session in which staff
// acted for a user, if it ends because the staff member's own session has ended.
const reasonImpersonator = "impersonator"

// impersonate creates a session in which the actor's user acts for another one. The
// actor's own session stores the id of the new one, so that both end together.
func (e *entry) impersonate(env *format.Envelope, body *format.CreateBody) format.Reply {
	a, err := e.mayImpersonate(env)
	if err != nil {
		return rejectError(err)
	}
	switch {
	case a.own.UserID == "":
		return rejectError(errImpersonateWho)
	case a.own.UserID == body.UserID || body.UserID == "":
		return rejectError(errImpersonateSelf)
	}
	if _, there := e.session(body.ID); there {
		return reject(format.CodeOutcomeUnknown) // as in create
	}
	begun := slices.DeleteFunc(slices.Clone(a.own.Impersonations), func(id session.ID) bool {
		_, live := e.live(id)
		return !live
	})
	if len(begun) >= session.MaxImpersonations || e.liveImpersonations(e.poolOf(body)) >= session.MaxImpersonations {
		return rejectError(errImpersonateMany)
	}
	rec, err := e.newSession(env, body, nil)
	if err != nil {
		return rejectError(err)
	}
	// If the staff member's session reaches its absolute expiry first, both end at the same
	// moment, and not only when a sweep has removed the first one.
	rec.AbsoluteExpiresAt = min(rec.AbsoluteExpiresAt, a.own.AbsoluteExpiresAt)
	rec.Impersonator = session.Impersonator{UserID: a.own.UserID, SessionID: a.own.ID, Reason: body.Reason}
	staff := *a.own
	staff.Impersonations = append(begun, rec.ID)
	e.save(&staff)
	e.add(&rec, "")
	return sessionReply(&rec)
}

// mayImpersonate verifies the actor, and checks that it may begin impersonations.
func (e *entry) mayImpersonate(env *format.Envelope) (verifiedActor, error) {
	a, err := e.authorize(env.Actor)
	if err != nil {
		return a, err
	}
	return a, a.MayImpersonate()
}

// liveImpersonations returns how many live sessions of a pool are impersonations.
func (e *entry) liveImpersonations(p format.Pool) uint64 {
	n := e.tally(p).Impersonated
	if n < session.MaxImpersonations {
		return n
	}
	return n - e.overdue().ofPools[p].Impersonated
}

// endedWithStaff ends an impersonation if a pending bulk change has ended the staff member's session, and reports whether it has.
func (e *entry) endedWithStaff(h *format.SessionRecord) bool {
	staff, there := e.stored(h.Impersonator.SessionID)
	if !there || !e.reached(format.LevelAccess) {
		return false
	}
	o := e.m.ops.Ending(&staff, e.index)
	if o == nil {
		return false
	}
	defer func(reader string) { e.actingKey = reader }(e.actingKey)
	e.actingKey = o.Key
	e.end(h, session.EventRevoked, reasonImpersonator)
	return true
}

// orphan is an impersonation whose staff member's session has ended.
type orphan struct {
	id  session.ID
	key string // name of the API key that ended the staff member's session
}

// endImpersonations ends the sessions that staff has begun from sessions that have ended.
// It runs after each command, because the command may still hold these sessions.
func (e *entry) endImpersonations() {
	for len(e.orphans) > 0 {
		next := e.orphans[0]
		e.orphans, e.actingKey = e.orphans[1:], next.key
		if h, ok := e.session(next.id); ok && h.Impersonated() {
			e.end(&h, session.EventRevoked, reasonImpersonator)
		}
	}
}
