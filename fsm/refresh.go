package fsm

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// rotate restarts the idle timeout of the actor's session and replaces its secret by the
// one in the command. The previous secret stays valid for a grace period. A secret that
// is younger than that period is not replaced, because the request may be a repetition.
// The session in the reply contains the current secret, encrypted with a key that is
// derived from the previous secret.
func (e *entry) rotate(env *format.Envelope) format.Reply {
	body := bodyOf[format.RotateBody](e, env)
	_, h, err := e.authorizeFor(env.Actor, session.ID{})
	switch {
	case err != nil:
		return rejectError(err)
	case h.SecretStatus(env.Actor.Session.Hash, e.now) == session.SecretInGrace:
		return sessionReply(&h)
	case !h.Rotates(e.now):
		return e.extend(&h)
	}
	next := h
	next.Session = h.Refreshed(e.now).Rotated(body.Hash, body.Sealed, e.now)
	e.moveGraceKey(h.ID, h.Rotation.GraceUntil, next.Rotation.GraceUntil)
	e.save(&next)
	e.event(session.EventRotated, &next, "")
	return sessionReply(&next)
}

// reuse ends a session because a client has presented a secret that was replaced earlier
// and is no longer valid. This means that two clients hold tokens of the session, and the
// server cannot tell which one is the user. There is no actor to authorize, only a client.
// Instead, the machine checks the secret again.
func (e *entry) reuse(env *format.Envelope) format.Reply {
	body := bodyOf[format.ReuseBody](e, env)
	var client session.Client
	if env.Actor != nil {
		client = env.Actor.Client
	}
	if !e.endReused(body.ID, body.Hash, client) {
		return format.Reply{}
	}
	return format.Reply{StoredReply: format.StoredReply{ID: body.ID, Count: 1}}
}

// endReused ends a session if the presented secret was replaced earlier and is no longer
// valid. Otherwise it does nothing and returns false.
func (e *entry) endReused(id session.ID, shown session.SecretHash, client session.Client) bool {
	h, ok := e.live(id)
	if !ok || h.SecretStatus(shown, e.now) != session.SecretUsedUp {
		return false
	}
	used := h
	used.Device.IP, used.Device.UserAgent = client.IP, client.UserAgent
	e.event(session.EventSuspicious, &used, session.SuspiciousReuse)
	e.end(&h, session.EventRevoked, reasonReused)
	return true
}

const (
	// GraceTick is how often the leader writes an entry while a grace period runs.
	GraceTick = time.Second
	// minOutage is the shortest gap in the log that counts as an outage. An ordinary failover is shorter, and
	// shouldn't wait for sessions to be rewritten.
	minOutage = 2 * time.Second
)

// GraceTickDue reports whether the log has had no recent entry, and a grace period was running at its last one. So the ticks
// continue past the period's end, and no later silence can revive it.
func (m *Machine) GraceTickDue(now session.Time) (due bool) {
	at := m.position.Load()
	if at.level < format.LevelVisitors || now.Sub(at.stamp) < GraceTick/2 {
		return false
	}
	_ = m.View(func(v *View) (err error) { // the sweeper reports a table that can't be read
		due, err = v.holds(format.DueEnd(format.PrefixGrace, at.stamp), []byte{format.PrefixGrace + 1})
		return err
	})
	return due
}

// pauseGracePeriods extends the grace periods that were running at the previous entry by the time since that entry, if it
// shows an outage. Without a majority, a user can't fetch the token that her rotation has created.
func (e *entry) pauseGracePeriods(since session.Time) {
	outage := e.now.Sub(since)
	if outage < minOutage || !e.reached(format.LevelVisitors) {
		return
	}
	for _, p := range e.scanKeys(format.DueEnd(format.PrefixGrace, since), []byte{format.PrefixGrace + 1}, math.MaxInt) {
		h, ok := e.indexed(p.key, format.TailID(p.key))
		if !ok {
			continue
		}
		next := h
		next.Session = h.GracePaused(outage)
		e.moveGraceKey(h.ID, h.Rotation.GraceUntil, next.Rotation.GraceUntil)
		e.save(&next)
	}
	e.endImpersonations() // reading a session may have completed its logout
}

// endGracePeriods removes data from sessions whose grace period after a rotation is
// over: the previous secret, and the encrypted copy of the current secret, which was for
// clients with the previous one.
func (e *entry) endGracePeriods(limit int) (more bool) {
	pairs := e.dueSince(format.PrefixGrace, &e.m.swept.grace, limit)
	for _, p := range pairs {
		h, ok := e.indexed(p.key, format.TailID(p.key))
		if !ok {
			continue // an earlier command has ended this session together with many others
		}
		if h.Rotation.GraceUntil != format.KeyTime(p.key) {
			panic("fsm: the index of grace periods does not match session " + format.TailID(p.key).String())
		}
		next := h
		next.Session = h.WithoutGrace()
		e.moveGraceKey(h.ID, h.Rotation.GraceUntil, 0)
		e.save(&next)
	}
	return len(pairs) == limit
}

// refresh restarts the idle timeout of the actor's session.
func (e *entry) refresh(env *format.Envelope) format.Reply {
	_, h, err := e.authorizeFor(env.Actor, session.ID{})
	if err != nil {
		return rejectError(err)
	}
	return e.extend(&h)
}

// extend restarts the idle timeout of a session.
func (e *entry) extend(h *format.SessionRecord) format.Reply {
	next := *h
	next.Session = h.Refreshed(e.now)
	e.save(&next)
	e.event(session.EventRefreshed, &next, "")
	return sessionReply(&next)
}
