package provider

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// refreshPoll is how often a request looks for the result of another node's refresh.
	refreshPoll = 10 * time.Millisecond
	// refreshWait is how long a request waits for its node's refresh although the old access token still works. Some
	// providers revoke the old token as soon as they issue a new one.
	refreshWait = time.Second
)

// storedTokens are the provider's tokens of a session, as this node has read them.
type storedTokens struct {
	session.ProviderTokens
	format.TokensRecord
	digest uint64
	key    session.BlindingKey // that has decrypted them
}

// StoredTokens returns the provider's tokens of a session without refreshing them, or session.ErrNoTokens. It doesn't check the
// caller's rights.
func (s *Tokens) StoredTokens(id session.ID) (session.ProviderTokens, error) {
	stored, err := s.storedTokens(s.core.Background().Table(), id)
	return stored.ProviderTokens, err
}

func (s *Tokens) storedTokens(table service.Reader, id session.ID) (t storedTokens, err error) {
	raw, there, _, err := table.Get(format.TokensKey(id))
	if err != nil || !there {
		return t, cmp.Or[error](err, session.ErrNoTokens)
	}
	if t.TokensRecord, err = format.DecodeTokens(raw); err != nil {
		return t, err
	}
	b, err := s.keys.Blinder()
	if b == nil {
		return t, cmp.Or[error](err, session.ErrStaleNode)
	}
	t.digest, t.key = format.TokensDigest(raw), b.Key
	t.ProviderTokens, err = b.Key.OpenTokens(id, t.Sealed)
	return t, err
}

// AccessToken returns the provider's tokens of the actor's session, with an access token that hasn't expired. It refreshes one that
// expires soon. The errors session.ErrNoTokens and session.ErrProviderFailed leave the session alive.
func (s *Tokens) AccessToken(ctx context.Context, a session.Actor, at session.Consistency) (session.ProviderTokens, session.View, error) {
	for tried, confirmed := false, at.Strong; ; at.Strong = false {
		v, t, err := s.tokensFor(ctx, &a, at)
		usable := err == nil && t.UsableAt(v.Now)
		renewable := err == nil && s.canRefresh(&t.ProviderTokens)
		if err == nil && !usable && !renewable {
			err = session.ErrNoTokens
		}
		switch blocked := v.Now < t.Until || s.outage.mustStayAway(s.now()); {
		case errors.Is(err, session.ErrNoTokens) && !confirmed: // another node may have just stored them
			confirmed = true
			_, err = s.core.Read(ctx, session.Consistency{Strong: true})
		case err != nil:
		case usable && (v.Now < t.RenewAt || !renewable || blocked || tried):
			return t.ProviderTokens, v, nil
		case blocked && t.Claim == 0:
			err = session.ErrProviderFailed // the last attempt has just failed
		case blocked:
			err = awaitRefresh(ctx, time.After(refreshPoll))
		default:
			tried = true
			err = s.refreshAndWait(ctx, &holder{v.Session, t}, usable)
		}
		if err != nil {
			return session.ProviderTokens{}, session.View{}, err
		}
	}
}

// tokensFor checks the actor, and reads its session and that session's tokens.
func (s *Tokens) tokensFor(ctx context.Context, a *session.Actor, at session.Consistency) (session.View, storedTokens, error) {
	v, table, err := s.core.Session(ctx, a, at)
	if err == nil {
		err = a.Access(&v.Session).MayUseTokens()
	}
	if err != nil {
		return v, storedTokens{}, err
	}
	t, err := s.storedTokens(table, v.Session.ID)
	return v, t, err
}

// canRefresh reports whether the tokens come from the configured provider and client. Another client would get invalid_grant.
func (s *Tokens) canRefresh(t *session.ProviderTokens) bool {
	if s.provider == nil || t.Refresh == "" {
		return false
	}
	issuer, clientID := s.provider.Client()
	return t.Issuer == issuer && t.ClientID == clientID
}

// refreshAndWait starts or joins this node's refresh of a session's tokens, and waits for its end. It waits only briefly if the old
// token is usable.
func (s *Tokens) refreshAndWait(ctx context.Context, of *holder, usable bool) error {
	done, err := s.refreshes.start(of.ID, func(ctx context.Context) { _ = s.refresh(ctx, of) }) // the caller reads the stored result
	if !usable {
		if err != nil {
			return err
		}
		return awaitRefresh(ctx, done)
	}
	if err == nil {
		awaitBriefly(ctx, done, refreshWait) // the caller falls back on the old token
	}
	return nil
}

// awaitBriefly is like awaitRefresh, but waits at most for the given time. It reports whether the channel was closed.
func awaitBriefly(ctx context.Context, done <-chan struct{}, timeout time.Duration) bool {
	late := time.NewTimer(timeout)
	defer late.Stop()
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	select {
	case <-done:
		return true
	case <-late.C:
	case <-ctx.Done():
	}
	return false
}

// beforeDeadline returns a context that ends shortly before the deadline, so that the response blames the provider and not this
// node, which a load balancer would take out of service.
func beforeDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(ctx, deadline.Add(-5*refreshPoll))
	}
	return ctx, func() {}
}

// awaitRefresh waits for a value, until shortly before the deadline.
func awaitRefresh[T any](ctx context.Context, ready <-chan T) error {
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return session.ErrProviderFailed
	}
}
