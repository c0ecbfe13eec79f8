package service

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Create creates a session and its token. If the actor presents the token of a live
// session, that session ends in the same command.
func (s *Sessions) Create(ctx context.Context, c session.Create) (session.Created, error) {
	if s.saved.coversLogin(c.Actor.Login) {
		return session.Created{}, session.ErrLoginInvalid
	}
	if c.Actor.Login != nil {
		c.Writable = s.cfg.Policy.LoginList()
	}
	access, err := s.creatorAccess(ctx, &c.Actor)
	if err != nil {
		return session.Created{}, err
	}
	data, err := s.cfg.Policy.CheckStart(access, c.Data, c.Carry, &session.Session{Writable: c.Writable, Auth: c.Auth})
	if err != nil {
		return session.Created{}, err
	}
	idle, absolute, err := s.cfg.Policy.Timeouts(c)
	if err != nil {
		return session.Created{}, err
	}
	token, err := s.begin(ctx, &c.Actor, session.Start{
		UserID: c.UserID, TenantID: c.TenantID,
		Idle: idle, Absolute: absolute, Auth: c.Auth, Label: c.Label, Writable: c.Writable, Remember: c.Remember, Profile: c.Profile,
	})
	if err != nil {
		return session.Created{}, err
	}
	body := format.CreateBody{
		ID: token.ID, Hash: token.Hash(), UserID: c.UserID, TenantID: c.TenantID, Data: data,
		IdleMillis: idle.Milliseconds(), AbsMillis: absolute.Milliseconds(),
		Issuer: c.Auth.Issuer, Subject: c.Auth.Subject, SID: c.Auth.SID, Method: c.Auth.Method, AuthTime: c.Auth.Time,
		Carry: c.Carry, Label: c.Label,
		MaxPerUser: uint64(s.cfg.Policy.MaxPerUser), Reject: s.cfg.Policy.RejectOverLimit,
		Level: c.Auth.Level, Methods: c.Auth.Methods, WithinTenant: c.Actor.TenantID != "",
		Writable: c.Writable, Remember: c.Remember, Profile: c.Profile,
	}
	if body.Sealed, err = s.sealForRetry(token.Secret[:], c.Idempotency); err != nil {
		return session.Created{}, err
	}
	p, err := s.proposeEvicting(ctx, format.Envelope{Type: format.CmdCreate, Actor: &c.Actor, Idem: c.Idempotency}, &body, &body)
	if err != nil {
		return session.Created{}, err
	}
	return s.createdBy(ctx, &p, token, c.Idempotency)
}

// createdBy returns the session of a reply, and its token. That is the proposed token, unless the request is a retry.
func (s *Sessions) createdBy(ctx context.Context, p *format.Reply, proposed session.Token, idem *session.Idempotency) (session.Created, error) {
	view, err := s.changedView(ctx, p, nil) // nil, because a login ends the actor's session
	created := session.Created{Token: session.Token{ID: p.ID, Secret: proposed.Secret}, View: view}
	if err != nil || p.ID == proposed.ID || view.Session.SecretHash.Matches(proposed.Secret) {
		return created, err
	}
	first, err := s.recall(ctx, idem, session.Consistency{AtLeast: view.Index})
	switch {
	case err != nil:
		return session.Created{}, session.ErrOutcomeUnknown // other errors would claim that there is no session
	case first == nil || len(first.Sealed) == 0 || !first.Hash.Equal(view.Session.SecretHash):
		return session.Created{}, session.ErrIdempotencyConflict
	}
	secret, err := s.openForRetry(first.Sealed, idem)
	copy(created.Token.Secret[:], secret)
	return created, err
}

// creatorAccess returns the access with which the actor writes the data of a new session. The session
// that the new one replaces matters only if the actor forwards data from that session's browser. An
// invalid token doesn't prevent a login.
func (s *Sessions) creatorAccess(ctx context.Context, a *session.Actor) (session.Access, error) {
	if a.Session != nil && s.stalls.recent() { // the machine would take a used-up token for stolen
		if _, _, err := s.find(ctx, a.Session.ID, &a.Session.Hash, a.Client, session.Consistency{Strong: true}); err != nil {
			return session.Access{}, err
		}
	}
	if !a.ForUser {
		return a.Access(nil), nil
	}
	own, err := s.actorSession(ctx, a)
	if errors.Is(err, session.ErrSessionInvalid) {
		err = nil
	}
	return a.Access(own), err
}

// begin draws the id and the secret of a new session. It rejects everything that the
// machine would reject, so that invalid requests do not reach the log. The caller has
// checked the session's data.
func (s *Sessions) begin(ctx context.Context, a *session.Actor, c session.Start) (session.Token, error) {
	now, err := s.clock(ctx)
	if err != nil {
		return session.Token{}, err
	}
	token, err := session.Mint(s.cfg.Rand, now)
	if err != nil {
		return session.Token{}, err
	}
	token.ID = s.ids.Order(token.ID)
	c.ID, c.Client = token.ID, a.Client
	if _, err = session.New(c, now); err != nil {
		return session.Token{}, err
	}
	return token, nil
}

// Impersonate creates a session in which the user of the actor's session acts for another
// user.
func (s *Sessions) Impersonate(ctx context.Context, c session.Impersonate) (session.Created, error) {
	if err := c.Valid(); err != nil {
		return session.Created{}, err
	}
	if c.Actor.Session == nil {
		return session.Created{}, session.ErrSessionInvalid
	}
	access, err := s.checkActor(ctx, &c.Actor, c.Idempotency)
	if err != nil {
		return session.Created{}, err
	}
	if access.Own != nil { // otherwise the request is a repetition, which the machine handles
		err = access.MayImpersonate()
	}
	var data session.Canonical
	if err == nil {
		data, err = session.ParseCanonical(c.Data)
	}
	if err == nil {
		c.Data, err = s.cfg.Policy.CheckStart(access, data, nil, &session.Session{Writable: c.Writable})
	}
	if err != nil {
		return session.Created{}, err
	}
	lifetime := cmp.Or(c.Lifetime, session.MaxImpersonation)
	token, err := s.begin(ctx, &c.Actor, session.Start{
		UserID: c.UserID, TenantID: c.TenantID, Idle: lifetime, Absolute: lifetime, Writable: c.Writable, Profile: c.Profile,
	})
	if err != nil {
		return session.Created{}, err
	}
	sealed, err := s.sealForRetry(token.Secret[:], c.Idempotency)
	if err != nil {
		return session.Created{}, err
	}
	p, err := s.propose(ctx, format.Envelope{Type: format.CmdCreate, Actor: &c.Actor, Idem: c.Idempotency}, &format.CreateBody{
		ID: token.ID, Hash: token.Hash(), UserID: c.UserID, TenantID: c.TenantID, Data: c.Data,
		IdleMillis: lifetime.Milliseconds(), AbsMillis: lifetime.Milliseconds(), Reason: c.Reason,
		WithinTenant: c.Actor.TenantID != "", Writable: c.Writable, Profile: c.Profile, Sealed: sealed,
	})
	if err != nil {
		return session.Created{}, err
	}
	return s.createdBy(ctx, &p, token, c.Idempotency)
}
