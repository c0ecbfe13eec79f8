package fsm

import (
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// verifiedActor describes the caller who sent a command. The method authorize returns it
// if the caller's credentials are good.
type verifiedActor struct {
	session.Access
	own *format.SessionRecord // the record of Access.Own
}

// authorize verifies the session token and the login JWT of a command. The node that proposed the
// command has checked both, but may not have known the latest revocations.
func (e *entry) authorize(a *session.Actor) (verifiedActor, error) {
	if a == nil {
		return verifiedActor{}, session.ErrSessionInvalid
	}
	var record *format.SessionRecord
	var own *session.Session
	if a.Session != nil {
		h, ok := e.actorSession(a)
		if !ok {
			return verifiedActor{}, session.ErrSessionInvalid
		}
		record, own = &h, &h.Session
	}
	if err := e.checkLogin(a.Login); err != nil {
		return verifiedActor{}, err
	}
	return verifiedActor{a.Access(own), record}, a.Check(own)
}

// actorSession returns the live session whose token the actor has presented.
func (e *entry) actorSession(a *session.Actor) (format.SessionRecord, bool) {
	if a.Session == nil {
		return format.SessionRecord{}, false
	}
	h, ok := e.session(a.Session.ID)
	return h, ok && h.Accepts(a.Session.Hash, e.now)
}

// checkLogin returns an error if a logout has ended the login, which may be nil.
func (e *entry) checkLogin(l *session.Login) error {
	if l == nil {
		return nil
	}
	a, _ := e.account(l.UserID)
	logouts := session.Logouts{Everywhere: max(a.NotBefore, e.cutoff(l.TenantID))}
	if l.Issuer != "" {
		logouts.AtProvider = e.providerLogout(l.Issuer, l.SID, l.Subject)
	}
	return l.Check(logouts)
}

// target returns the live session that a command names. A zero id names the actor's own
// session.
func (e *entry) target(s *verifiedActor, id session.ID) (format.SessionRecord, error) {
	if id.IsZero() {
		if s.own == nil {
			return format.SessionRecord{}, session.ErrSessionInvalid
		}
		return *s.own, nil
	}
	h, ok := e.live(id)
	if !ok || !s.Reaches(&h.Session) || e.reached(format.LevelSharedIDs) && !s.Sees(&h.Session) {
		return format.SessionRecord{}, session.ErrNotFound
	}
	return h, nil
}

// authorizeFor verifies the actor of a command for one session, and returns that session.
func (e *entry) authorizeFor(a *session.Actor, id session.ID) (verifiedActor, format.SessionRecord, error) {
	s, err := e.authorize(a)
	if err != nil {
		return s, format.SessionRecord{}, err
	}
	h, err := e.target(&s, id)
	return s, h, err
}

// reached reports whether the cluster has reached a feature level. Rules that protect users depend on
// this, and not on the version of a command: a node that is behind proposes old versions.
func (e *entry) reached(level uint16) bool { return e.meta.Level() >= level }
