package session

import (
	"cmp"
	"context"
)

// Actor identifies the caller of a command. The state machine checks the caller's rights
// when it applies the command.
type Actor struct {
	Service  bool   // the caller sent an API key
	TenantID string // the tenant to which that key is limited, NoTenant, or empty
	// ForUser is set if a backend forwards data that a browser wrote. The key then doesn't lift the
	// FieldLimits.
	ForUser bool
	Session *Proof // the caller sent the token of this session, possibly together with an API key
	Login   *Login // the caller sent this login JWT
	Client  Client
	// Active is set if the request counts as activity of the token's session. It isn't part of a command.
	Active bool
	// InvalidTokens limits commands with invalid tokens; nil means no limit.
	InvalidTokens InvalidTokenLimiter
}

// Check returns an error unless the actor has a credential, and all its credentials belong together.
// The argument is the session of the actor's token, or nil if it sent none.
func (a *Actor) Check(own *Session) error {
	switch {
	case own == nil && !a.Service && a.Login == nil:
		return ErrSessionInvalid
	case own == nil:
		return nil
	case !KeyAccess(a.TenantID).Reaches(own):
		return ErrSessionInvalid
	case a.Login != nil && a.Login.UserID != own.UserID:
		return ErrForbidden
	}
	return nil
}

// Accepts reports whether a token with this secret hash is good for the session at the given time.
func (s *Session) Accepts(hash SecretHash, now Time) bool {
	status := s.SecretStatus(hash, now)
	return s.LiveAt(now) && (status == SecretCurrent || status == SecretInGrace)
}

// Login holds the claims of a verified login JWT.
type Login struct {
	UserID   string
	IssuedAt Time // when the JWT was issued, or when the user authenticated if that is earlier
	// These fields identify the login at its provider, and its tenant. Commands from before feature level 6 lack them.
	Issuer, Subject, SID string
	TenantID             string
}

// Logouts holds the times of the latest logouts that concern a login. A time is zero if there was no
// such logout.
type Logouts struct {
	Everywhere Time // of all logins of the user, the tenant, or the cluster
	AtProvider Time // of this login only
}

// Check returns ErrLoginInvalid if one of the logouts has ended the login.
func (l *Login) Check(logouts Logouts) error {
	if latest := max(logouts.Everywhere, logouts.AtProvider); latest != 0 && !l.After(latest) {
		return ErrLoginInvalid
	}
	return nil
}

// After reports whether the login is newer than a logout. It compares whole seconds, because the
// times in a JWT have no fraction.
func (l *Login) After(logout Time) bool { return l.IssuedAt/1000 > logout/1000 }

// ErrKeyRevoked rejects a request whose API key was revoked after the request arrived.
var ErrKeyRevoked = ErrKeyInvalid.With("The key was revoked while this request was waiting.")

// Revoked reports whether the cluster has revoked a key. A revocation overrides every keys file.
func (s *StoredKeys) Revoked(hash KeyHash) bool { return s.ByHash[hash].Revoked != 0 }

// Standing says how well a node knows the state of its cluster.
type Standing uint8

const (
	// Joining means that the node lacks entries from before it became a member.
	Joining Standing = iota
	// Stale means that the node hasn't proved lately that it's up to date.
	Stale
	// Fresh means that it has.
	Fresh
)

// Complete reports whether a node with these keys can be sure that it hasn't missed a revocation.
// A stale member can, as long as the cluster has never created or revoked a key: the first revocation
// isn't confirmed until every member has applied it.
func (s *StoredKeys) Complete(node Standing) bool {
	return node == Fresh || node == Stale && s.decisions == 0
}

// Credential is what authorizes a request, usually an API key or a console login. It travels in the request's context, so
// that every read and every command checks it again after waiting, whichever port it came through.
type Credential struct {
	Key KeyRef // zero for a console login without a key
	// Check returns an error if this node knows that the credential is no longer good. It must not
	// wait. It is nil if the credential can't be revoked.
	Check func() error
}

// KeyRef identifies an API key in a command.
type KeyRef struct {
	Hash KeyHash
	Name string
}

type credentialKey struct{}

// WithCredential returns a context for work that a request with this credential has asked for.
func WithCredential(ctx context.Context, c *Credential) context.Context {
	return context.WithValue(ctx, credentialKey{}, c)
}

// CredentialOf returns the credential of a context, or nil.
func CredentialOf(ctx context.Context) *Credential {
	c, _ := ctx.Value(credentialKey{}).(*Credential)
	return c
}

// And returns a credential that also needs another check to pass. The receiver may be nil.
func (c *Credential) And(check func() error) *Credential {
	if c == nil {
		return &Credential{Check: check}
	}
	return &Credential{Key: c.Key, Check: func() error { return cmp.Or(c.Recheck(), check()) }}
}

// Revocable reports whether there is a credential that can be revoked.
func (c *Credential) Revocable() bool { return c != nil && c.Check != nil }

// Recheck returns an error if the credential is no longer good. A nil credential is always good.
func (c *Credential) Recheck() error {
	if !c.Revocable() {
		return nil
	}
	return c.Check()
}
