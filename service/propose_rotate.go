package service

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// rotate proposes a new secret for the actor's session. If several clients rotate the
// same token at once, the machine accepts only the first proposed secret. The session
// also stores that secret, encrypted with the old one. So the method "successor" can
// return the same new token to all of these clients.
func (s *Sessions) rotate(ctx context.Context, c session.Refresh) (session.Refreshed, error) {
	body, err := s.nextSecret(c.Token)
	if err != nil {
		return session.Refreshed{}, err
	}
	p, err := s.proposeAs(ctx, format.CmdRotate, c.Actor, c.Idempotency, &body)
	if err != nil {
		return session.Refreshed{}, err
	}
	view, err := s.replyView(ctx, &p, c.Actor.Session)
	if err != nil {
		return session.Refreshed{}, err
	}
	token, err := s.successor(&view.Session, c.Token)
	return session.Refreshed{Token: token, View: view}, err
}

// runGraceTicks keeps the log from falling silent while a grace period runs, until ctx ends. The machine takes a silence for an
// outage.
func (s *Sessions) runGraceTicks(ctx context.Context) {
	every(ctx, fsm.GraceTick, func() {
		if !s.log.Leading() || !s.machine.GraceTickDue(session.Time(s.log.Now())) {
			return
		}
		// If the tick fails, there really is an outage.
		_, _ = s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTick}, nil)
	})
}

// nextSecret draws a secret that replaces the one of the given token. It also encrypts
// the new secret with the old one.
func (s *Sessions) nextSecret(old session.Token) (b format.RotateBody, err error) {
	keys := s.sealKeys()
	if len(keys) == 0 {
		return b, errors.New("rotate: this node has no cluster key to encrypt the new secret with")
	}
	next, err := session.Mint(s.cfg.Rand, 0)
	if err != nil {
		return b, err
	}
	b.Hash = next.Hash()
	b.Sealed, err = session.SealSecret(s.cfg.Rand, keys[0], old.ID, old.Secret, next.Secret)
	return b, err
}

// successor returns the token that a rotation has replaced the given one with. The result
// is nil if the given one is still current, or if a step-up has replaced it. Nobody gets
// the token of a step-up without the new login.
func (s *Sessions) successor(of *session.Session, old session.Token) (*session.Token, error) {
	if of.Former(old.Hash()) != nil || of.SecretHash.Matches(old.Secret) {
		return nil, nil
	}
	return s.openSuccessor(of, old)
}

// openSuccessor decrypts the session's current secret with the one that it has replaced.
func (s *Sessions) openSuccessor(of *session.Session, old session.Token) (*session.Token, error) {
	for _, key := range s.sealKeys() {
		secret, err := session.OpenSecret(key, of.ID, old.Secret, of.Rotation.Sealed)
		if err == nil && of.SecretHash.Matches(secret) {
			return &session.Token{ID: of.ID, Secret: secret}, nil
		}
	}
	if of.Former(old.Hash()) != nil {
		// The current secret is encrypted for the holders of one earlier secret only, and this is another one.
		return nil, errRenewedByOther
	}
	if of.Rotation.Previous.Matches(old.Secret) && len(of.Rotation.Sealed) > 0 {
		return nil, session.ErrStaleNode.With("this node does not have the cluster key that the new token is encrypted with: try another node")
	}
	// The grace period is over, so the old token is no longer valid.
	return nil, session.ErrSessionInvalid
}

func (s *Sessions) sealKeys() [][]byte {
	if s.cfg.SealKeys == nil {
		return nil
	}
	return s.cfg.SealKeys()
}

// Refresh restarts the idle timeout of the actor's session. With c.Rotate it also
// replaces the secret.
func (s *Sessions) Refresh(ctx context.Context, c session.Refresh) (session.Refreshed, error) {
	if c.Rotate {
		return s.rotate(ctx, c)
	}
	c.Actor.Active = false // the command itself records the activity
	p, err := s.proposeAs(ctx, format.CmdRefresh, c.Actor, c.Idempotency, nil)
	if err != nil {
		return session.Refreshed{}, err
	}
	view, err := s.replyView(ctx, &p, c.Actor.Session)
	return session.Refreshed{View: view}, err
}

var errRenewedByOther = session.ErrLoginInvalid.With("a request with a newer token of this session has already used this login: send that token, or send the user to the login issuer again")

// StepUp gives the actor's session a new login and a new token.
func (s *Sessions) StepUp(ctx context.Context, c session.StepUp) (session.Refreshed, error) {
	if err := session.ValidAuth(c.Auth); err != nil {
		return session.Refreshed{}, err
	}
	if c.Actor.Session == nil {
		return session.Refreshed{}, session.ErrSessionInvalid
	}
	next, err := s.nextSecret(c.Token)
	if err != nil {
		return session.Refreshed{}, err
	}
	auth := c.Auth
	p, err := s.proposeAs(ctx, format.CmdStepUp, c.Actor, c.Idempotency, &format.StepUpBody{
		Hash: next.Hash, Sealed: next.Sealed, Issuer: auth.Issuer, Subject: auth.Subject, SID: auth.SID, Method: auth.Method,
		AuthTime: auth.Time, Level: auth.Level, Methods: auth.Methods,
	})
	if err != nil {
		return session.Refreshed{}, err
	}
	view, err := s.changedView(ctx, &p, c.Actor.Session)
	if err != nil {
		return session.Refreshed{}, err
	}
	token, err := s.openSuccessor(&view.Session, c.Token)
	return session.Refreshed{Token: token, View: view}, err
}
