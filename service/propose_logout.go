package service

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// logoutTimeout is how long RevokeLogin waits for a majority before it saves a logout.
	// Dex waits 5 s for the response, and then never sends the logout again.
	logoutTimeout = 3 * time.Second
	// wallClockTolerance is how much the clock of this node may be behind the log's clock.
	wallClockTolerance = 30 * time.Second
)

// RevokeLogin ends the sessions that an identity provider has logged out. A repeated
// logout token changes nothing. If a token has the id of an earlier one but other
// content, the error is session.ErrIdempotencyConflict.
//
// If this node can't reach a majority, RevokeLogin saves the logout and returns
// session.ErrLogoutSaved. See savedLogouts.
func (s *Sessions) RevokeLogin(ctx context.Context, c session.RevokeLogin) (session.Outcome, error) {
	auth := session.Auth{Issuer: c.Issuer, SID: c.SID, Subject: c.Subject}
	switch {
	case c.Issuer == "" || (c.SID == "" && c.Subject == ""):
		return session.Outcome{}, session.ErrInvalidRequest.With("an issuer is required, and a sid or a subject")
	case session.ValidAuth(auth) != nil || session.ValidUserID(c.UserID) != nil:
		return session.Outcome{}, cmp.Or(session.ValidAuth(auth), session.ValidUserID(c.UserID))
	}
	body := format.LogoutBody{
		Issuer: c.Issuer, SID: c.SID, Subject: c.Subject, UserID: c.UserID, Token: c.TokenID, KeepMillis: s.cfg.LoginLifetime.Milliseconds(),
		WithoutSID: c.WithoutSID && c.SID != "" && c.Subject != "", ReceivedAt: s.receivedNow(),
	}
	body.IssuedAt = cmp.Or(c.IssuedAt, body.ReceivedAt)
	if c.SID == "" { // the user has logged out from all devices
		body.KeepMillis = s.cfg.LogoutKept.Milliseconds()
	}
	limited, cancel := context.WithTimeout(ctx, logoutTimeout)
	defer cancel()
	out, err := s.proposeLogout(limited, body)
	if err != nil && session.CodeOf(err) != session.CodeIdempotencyConflict {
		return session.Outcome{}, s.saveLogout(body, err)
	}
	if err == nil && out.Count == 0 && c.SID != "" && !body.WithoutSID {
		s.checkLogoutInVain(c.Issuer)
	}
	return out, err
}

// receivedNow returns the log's current time, or a later one. Without a leader, a node that
// has just started does not know that time, and uses its own clock.
func (s *Sessions) receivedNow() session.Time {
	if now := s.log.Now(); now != 0 {
		return session.Time(now)
	}
	return session.FromStd(time.Now().Add(wallClockTolerance))
}

// proposeLogout commits a logout.
func (s *Sessions) proposeLogout(ctx context.Context, body format.LogoutBody) (session.Outcome, error) {
	for _, of := range body.Scopes() {
		n, _ := s.countLive(ctx, &of, session.ID{})
		body.Counted += n
	}
	return s.outcome(s.propose(ctx, format.Envelope{Type: format.CmdLogout}, &body))
}

// Revoke ends one session. If the actor's token is invalid, it returns an error without
// writing to the log.
func (s *Sessions) Revoke(ctx context.Context, c session.Revoke) (session.Outcome, error) {
	p, err := s.proposeAs(ctx, format.CmdRevoke, c.Actor, c.Idempotency, &format.RevokeBody{Target: c.Target})
	own := c.Actor.Session
	// Callers report session.ErrSessionInvalid as a logout, so it must mean that the session has ended.
	switch {
	case own == nil || !c.Target.IsZero() || session.CodeOf(err) != session.CodeSessionInvalid:
	case s.LoggedOut(own.ID, own.Hash): // only this node knows of that logout
		return session.Outcome{}, session.ErrNoLeader
	case p.Code == format.CodeSessionInvalid:
		// The token's grace period may have ended while the command was on its way. A read with that token ends the session.
		v, _, err := s.find(ctx, own.ID, &own.Hash, c.Actor.Client, session.Consistency{Strong: true})
		return session.Outcome{}, cmp.Or(err, session.AsOf(session.ErrSessionInvalid, v.Index))
	}
	return s.outcome(p, err)
}

// RevokeUser ends all sessions of a user that the actor reaches. It also makes the user's earlier
// logins invalid, unless the actor is limited to a tenant: a login may be for any tenant.
func (s *Sessions) RevokeUser(ctx context.Context, c session.RevokeUser) (session.Outcome, error) {
	if err := session.ValidUserID(c.UserID); err != nil {
		return session.Outcome{}, err
	}
	access, err := s.checkActor(ctx, &c.Actor, c.Idempotency)
	if err != nil {
		return session.Outcome{}, err
	}
	if c.Person.IsOne() {
		access.Person = &c.Person
	}
	body := format.RevokeUserBody{UserID: c.UserID, KeepCurrent: c.KeepCurrent, KeepMillis: s.cfg.LogoutKept.Milliseconds(), Keep: c.Keep}
	e := format.Envelope{Type: format.CmdRevokeUser, Actor: &c.Actor, Idem: c.Idempotency}
	if c.Actor.Session != nil && access.Own == nil { // the repetition of a request that ended the actor's session
		return s.outcome(s.propose(ctx, e, &body))
	}
	user, err := access.MayRevokeUser(c.UserID)
	if err != nil {
		return session.Outcome{}, err
	}
	if err := s.checkKept(ctx, access, user, c.Keep); err != nil {
		return session.Outcome{}, err
	}
	if access.TenantID != "" {
		return s.once(ctx, c.Idempotency, func() (session.Outcome, error) { return s.revokeEach(ctx, &c, access, user) })
	}
	shared, err := s.isSharedID(ctx, access, user)
	if err != nil {
		return session.Outcome{}, err
	}
	if shared {
		return s.once(ctx, c.Idempotency, func() (session.Outcome, error) { return s.revokeOnePerson(ctx, c, access, user, body) })
	}
	if c.KeepCurrent && access.Own != nil {
		c.Keep = access.Own.ID
	}
	body.Counted = s.countEverywhere(ctx, user, c.Keep)
	return s.outcome(s.propose(ctx, e, &body))
}

// revokeOnePerson is a "log out everywhere" that spares the other people who have the user ID.
func (s *Sessions) revokeOnePerson(ctx context.Context, c session.RevokeUser, access session.Access, user string, body format.RevokeUserBody) (session.Outcome, error) {
	// Most sessions end first, because a caller with a login JWT can't repeat the request once that JWT is rejected.
	others := c
	others.KeepCurrent = true
	first, err := s.revokeEach(ctx, &others, access, user)
	if err != nil {
		return session.Outcome{}, err
	}
	body.OnlyLogins = true
	if _, err := s.propose(ctx, format.Envelope{Type: format.CmdRevokeUser, Actor: &c.Actor}, &body); err != nil {
		return session.Outcome{}, partly(err, first.Count)
	}
	// A login JWT may have created another session in between. If the caller sent a JWT, the node finishes on its behalf.
	if c.Actor.Login != nil {
		c.Actor.Login, c.Actor.Service = nil, true
	}
	rest, err := s.revokeEach(ctx, &c, access, user)
	if err != nil {
		return session.Outcome{}, partly(err, 1)
	}
	rest.Count += first.Count
	return rest, nil
}

// checkKept returns an error unless the session to keep, if there is one, belongs to the user and is
// within the caller's reach.
func (s *Sessions) checkKept(ctx context.Context, access session.Access, user string, keep session.ID) error {
	if keep.IsZero() {
		return nil
	}
	v, found, err := s.find(ctx, keep, nil, session.Client{}, session.Consistency{Strong: true})
	if err == nil && (!found || v.Session.UserID != user || !access.Sees(&v.Session)) {
		err = fsm.ErrKeptSession
	}
	return err
}

// revokeEach ends the user's sessions with one command each. The actor's own session ends last, because
// it authorizes the commands.
func (s *Sessions) revokeEach(ctx context.Context, c *session.RevokeUser, access session.Access, user string) (session.Outcome, error) {
	revoke := func(id session.ID) (format.Reply, error) {
		return s.propose(ctx, format.Envelope{Type: format.CmdRevoke, Actor: &c.Actor}, &format.RevokeBody{Target: id})
	}
	others, err := s.reachable(ctx, &c.Actor, access, user, func(x *session.Session) (bool, error) { return x.ID != c.Keep && !access.Owns(x), nil })
	if err != nil {
		return session.Outcome{}, err
	}
	var all session.Outcome
	err = s.changeEach(others, revokeBatch, &all, revoke)
	if err == nil && access.Own != nil && !c.KeepCurrent {
		err = s.changeEach([]session.ID{access.Own.ID}, 1, &all, revoke)
	}
	return all, err
}
