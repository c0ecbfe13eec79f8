package fsm

import (
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// revoke ends one session.
func (e *entry) revoke(env *format.Envelope) format.Reply {
	body := bodyOf[format.RevokeBody](e, env)
	s, h, err := e.authorizeFor(env.Actor, body.Target)
	if err == nil {
		err = s.MayRevoke(&h.Session)
	}
	if err == nil && h.Linked() && e.full() {
		err = errEntryFull
	}
	if err != nil {
		return rejectError(err)
	}
	reason := reasonRevoked
	if s.Owns(&h.Session) {
		reason = reasonLogout
	}
	e.end(&h, session.EventRevoked, reason)
	return sessionReply(&h)
}

// revokeUser applies "log out everywhere": it ends all sessions of a user, and makes all
// earlier login JWTs of the user invalid.
func (e *entry) revokeUser(env *format.Envelope) format.Reply {
	body := bodyOf[format.RevokeUserBody](e, env)
	target, err := e.revokeUserTarget(env.Actor, &body)
	if err != nil {
		return rejectError(err)
	}
	return e.revokeAtOnce(target, &body)
}

// revokeUserV2 is version 2 of revokeUser. It can end any number of sessions.
func (e *entry) revokeUserV2(env *format.Envelope) format.Reply {
	body := bodyOf[format.RevokeUserBody](e, env)
	target, err := e.revokeUserTarget(env.Actor, &body)
	if err != nil {
		return rejectError(err)
	}
	if target.user == "" {
		return e.revokeAtOnce(target, &body)
	}
	a, _ := e.account(target.user)
	if !body.OnlyLogins && e.direct(a.Live+a.Ended) {
		return e.revokeAtOnce(target, &body)
	}
	e.rejectLogins(target.user, e.now, time.Duration(body.KeepMillis)*time.Millisecond)
	if body.OnlyLogins {
		return format.Reply{}
	}
	return countReply(e.endAll(target.user, target.keep, body.Counted))
}

// logoutTarget says which sessions a "log out everywhere" ends.
type logoutTarget struct {
	user string                // empty if the actor's session is anonymous
	own  *format.SessionRecord // the actor's session, or nil
	keep *format.SessionRecord // the session that doesn't end, or nil
}

// ErrKeptSession rejects a "log out everywhere" that would keep a session that the user doesn't have.
// Otherwise, a typing error would end the session that the caller wants to keep.
var ErrKeptSession = session.ErrNotFound.With("nothing was changed, because \"keep_id\" is no session of this user")

func (e *entry) revokeUserTarget(a *session.Actor, body *format.RevokeUserBody) (logoutTarget, error) {
	s, err := e.authorize(a)
	if err != nil {
		return logoutTarget{}, err
	}
	user, err := s.MayRevokeUser(body.UserID)
	target := logoutTarget{user: user, own: s.own}
	switch {
	case err != nil:
		return target, err
	case s.TenantID != "":
		return target, errBeyondTenant
	case body.KeepCurrent:
		target.keep = s.own
	case !body.Keep.IsZero():
		h, ok := e.live(body.Keep)
		if !ok || h.UserID != user {
			return target, ErrKeptSession
		}
		target.keep = &h
	}
	return target, nil
}

func (e *entry) revokeAtOnce(target logoutTarget, body *format.RevokeUserBody) (p format.Reply) {
	var sessions []format.SessionRecord
	switch {
	case target.user != "":
		sessions = e.userSessions(target.user)
		e.rejectLogins(target.user, e.now, time.Duration(body.KeepMillis)*time.Millisecond)
	case target.own != nil:
		sessions = []format.SessionRecord{*target.own} // an anonymous session has no user, so no other session ends
	}
	for i := range sessions {
		if target.keep != nil && target.keep.ID == sessions[i].ID {
			continue
		}
		e.end(&sessions[i], session.EventRevoked, reasonEverywhere)
		p.Count++
	}
	return p
}

// rejectLogins rejects login JWTs of the user that were issued at or before the time
// "until". If a later time is stored already, that one remains. The time is stored for
// the duration "keep". After that, these JWTs have expired.
func (e *entry) rejectLogins(user string, until session.Time, keep time.Duration) {
	a, raw := e.account(user)
	if a.Until != 0 {
		e.remove(format.NotBeforeKey(a.Until, user), format.IndexValue)
	}
	// Store the time for at least a millisecond, because sweepMarks requires that a new
	// key in this index is later than the last sweep.
	a.NotBefore, a.Until = max(a.NotBefore, until), max(a.Until, e.now.Add(max(keep, time.Millisecond)))
	e.saveAccount(user, a, raw)
	e.insert(format.NotBeforeKey(a.Until, user), format.IndexValue)
}
