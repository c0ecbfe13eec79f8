// Package provider keeps the tokens that an identity provider has issued for a session, and refreshes them. At most one node
// refreshes a session's tokens at a time; see docs/contributing/decisions/0064-one-refresh-at-a-time.md. A refresh can also confirm that the
// provider still knows the session's user.
//
// It doesn't know the provider's protocol, which the interface Provider hides.
package provider

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// Provider is the identity provider that refreshes the tokens of sessions.
type Provider interface {
	// Client returns the provider's issuer, and the ID under which the provider knows this cluster.
	Client() (issuer, clientID string)
	// Refresh exchanges a session's refresh token. The result has no refresh token if the old one stays valid, and its ID token isn't
	// verified. The errors are session.ErrGrantInvalid, session.ErrTokenDead, session.ErrNotRefreshed, or any other if the outcome is
	// unknown. The last two kinds may also be a session.Outage.
	Refresh(ctx context.Context, of *session.Session, old session.ProviderTokens) (session.ProviderTokens, session.Lifetimes, error)
}

// Keys has the key with which tokens are encrypted.
type Keys interface {
	Blinder() (*session.Blinder, error)
	EnsureBlinder(context.Context, *session.BlindingKey) (*session.Blinder, error)
}

// Tokens stores and refreshes a provider's tokens. Any goroutine may call its methods.
type Tokens struct {
	core      service.Core
	keys      Keys
	provider  Provider
	confirmer Confirmer
	onRefresh func(result string)

	calls       context.Context // of the refreshes' requests to the provider
	cancelCalls context.CancelFunc

	refreshes, confirmations, pings *jobs
	pinged                          rate.Sometimes
	outage                          outage
	logs                            struct{ failed, dropped, unconfirmed, outage rate.Sometimes }
}

// Open returns the service. Without a provider, sessions can't store a refresh token. Without a confirmer, no session is
// confirmed. onRefresh gets one of RefreshResults for each refresh, and may be nil.
func Open(core service.Core, keys Keys, provider Provider, confirmer Confirmer, onRefresh func(result string)) *Tokens {
	if onRefresh == nil {
		onRefresh = func(string) {}
	}
	s := &Tokens{
		core: core, keys: keys, provider: provider, confirmer: confirmer, onRefresh: onRefresh,
		refreshes: newJobs(), confirmations: newJobs(), pings: newJobs(), pinged: rate.Sometimes{Interval: outagePause},
	}
	s.calls, s.cancelCalls = context.WithCancel(context.Background())
	for _, log := range []*rate.Sometimes{&s.logs.failed, &s.logs.dropped, &s.logs.unconfirmed, &s.logs.outage} {
		log.Interval = time.Minute
	}
	return s
}

func (s *Tokens) now() session.Time { return s.core.Background().Now() }

// Close waits briefly for running refreshes, and then cancels them. It cancels their requests to the provider first, so they
// can still store the tokens that they have, and release their claims.
func (s *Tokens) Close() {
	s.confirmations.close(0)
	s.pings.close(0)
	late := time.AfterFunc(closeTimeout, s.cancelCalls)
	defer late.Stop()
	s.refreshes.close(closeTimeout + lastStoreTimeout)
}

// SetTokens stores a provider's tokens for the actor's session.
func (s *Tokens) SetTokens(ctx context.Context, c session.SetTokens) (session.Outcome, error) {
	access, err := s.core.Access(ctx, &c.Actor)
	if err == nil {
		err = cmp.Or(access.MayUseTokens(), c.Tokens.Valid(), s.checkProvider(&c.Tokens))
	}
	if err != nil {
		return session.Outcome{}, err
	}
	b, err := s.keys.EnsureBlinder(ctx, nil)
	if err != nil {
		return session.Outcome{}, err
	}
	c.Tokens.SetLifetimes(s.now(), c.Lifetime)
	sealed, err := s.sealTokens(b.Key, access.Own.ID, c.Tokens)
	if err != nil {
		return session.Outcome{}, err
	}
	return s.core.Outcome(s.core.Propose(ctx, format.Envelope{Type: format.CmdSetTokens, Actor: &c.Actor, Idem: c.Idempotency}, &format.SetTokensBody{Sealed: sealed}))
}

// sealTokens encrypts the tokens.
func (s *Tokens) sealTokens(key session.BlindingKey, id session.ID, tokens session.ProviderTokens) ([]byte, error) {
	return key.SealTokens(s.core.Rand, id, &tokens)
}

// checkProvider returns an error if the tokens include a refresh token that no node could use.
func (s *Tokens) checkProvider(t *session.ProviderTokens) error {
	switch {
	case t.Refresh == "" || s.canRefresh(t):
		return nil
	case s.provider == nil:
		return session.ErrInvalidRequest.With("this node can't use a refresh_token: start every node with --auth-oidc-issuer and --auth-oidc-client-id")
	}
	issuer, clientID := s.provider.Client()
	return session.ErrInvalidRequest.With("this node refreshes only tokens with the issuer %q and the client_id %q", issuer, clientID)
}
