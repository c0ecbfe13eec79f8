package fsm

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Provider is the identity provider that refreshes the tokens of sessions.
type Provider interface {
	// Client returns the provider's issuer, and the ID under which the provider knows this cluster.
	Client() (issuer, clientID string)
	// Refresh exchanges a refresh token. The result has no refresh token if the old one stays valid, and the lifetime is 0 if it's
	// unknown. The errors are session.ErrGrantInvalid, session.ErrNotRefreshed, or any other if the outcome is unknown.
	Refresh(ctx context.Context, token string) (tokens session.ProviderTokens, lifetime time.Duration, err error)
}

const (
	// refreshTimeout limits the time from proposing a claim to the provider's response. It must be shorter than claimLifetime, so
	// that two nodes never call the provider at once.
	refreshTimeout = 10 * time.Second
	// claimLifetime is how long other nodes wait for a node that may have died during a refresh.
	claimLifetime = 15 * time.Second
	// refreshBackoff is the pause after a failed refresh of one session.
	refreshBackoff = 2 * time.Second
	// storeTimeout limits the attempts to store the result of a refresh. It outlasts any election.
	storeTimeout = 2 * time.Minute
	// closeTimeout is how long Close waits for running refreshes, whose single-use tokens would be lost.
	closeTimeout = 5 * time.Second
	maxRefreshes = 512 // running at once on one node
)

// The results of a refresh, for Config.OnRefresh.
const (
	resultRefreshed = "refreshed"
	resultFailed    = "failed"   // the next request tries again
	resultRejected  = "rejected" // the session has ended
	resultLost      = "lost"     // the session stays, but has no tokens
)

// RefreshResults lists the values that Config.OnRefresh gets.
var RefreshResults = []string{resultRefreshed, resultFailed, resultRejected, resultLost}

// SetTokens stores a provider's tokens for the actor's session.
func (s *Sessions) SetTokens(ctx context.Context, c session.SetTokens) (session.Outcome, error) {
	access, err := s.checkActor(ctx, &c.Actor, nil)
	if err == nil {
		err = cmp.Or(access.MayUseTokens(), c.Tokens.Valid(), s.checkProvider(&c.Tokens))
	}
	if err == nil {
		err = s.requireCommand(ctx, format.CmdSetTokens)
	}
	if err != nil {
		return session.Outcome{}, err
	}
	b, err := s.ensureBlinder(ctx, nil)
	if err != nil {
		return session.Outcome{}, err
	}
	c.Tokens.SetLifetime(session.Time(s.log.Now()), c.Lifetime)
	sealed, err := b.key.SealTokens(s.cfg.Rand, access.Own.ID, &c.Tokens)
	if err != nil {
		return session.Outcome{}, err
	}
	return s.outcome(s.propose(ctx, format.Envelope{Type: format.CmdSetTokens, Actor: &c.Actor, Idem: c.Idempotency}, &format.SetTokensBody{Sealed: sealed}))
}

// checkProvider returns an error if the tokens include a refresh token that no node could use.
func (s *Sessions) checkProvider(t *session.ProviderTokens) error {
	switch {
	case t.Refresh == "" || s.canRefresh(t):
		return nil
	case s.cfg.Provider == nil:
		return session.ErrInvalidRequest.With("this node can't use a refresh_token: start every node with --auth-oidc-issuer and --auth-oidc-client-id")
	}
	issuer, clientID := s.cfg.Provider.Client()
	return session.ErrInvalidRequest.With("this node refreshes only tokens with the issuer %q and the client_id %q", issuer, clientID)
}

// refresh claims the refresh of a session's tokens, calls the provider, and stores the result. It returns once this node has
// applied that result, or the claim of another node.
func (s *Sessions) refresh(ctx context.Context, id session.ID, old *storedTokens) {
	calling, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	var random [8]byte
	if _, err := io.ReadFull(s.cfg.Rand, random[:]); err != nil {
		panic("draw the claim of a refresh: " + err.Error())
	}
	claim := binary.BigEndian.Uint64(random[:]) | 1
	_, err := s.commitStep(calling, &format.RefreshTokensBody{
		ID: id, Step: format.RefreshClaim, Claim: claim, Seen: old.digest, WaitMillis: claimLifetime.Milliseconds(),
	})
	if isFinal(err) {
		return
	}
	end := format.RefreshTokensBody{ID: id, Step: format.RefreshFailed, Claim: claim}
	if err == nil { // otherwise the claim may have been committed nevertheless, and is released
		end.Step, end.Sealed = s.callProvider(calling, id, old.ProviderTokens)
		end.WaitMillis = refreshBackoff.Milliseconds()
	}
	storing, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	p, err := s.commitStep(storing, &end)
	switch {
	case end.Step == format.RefreshDone:
		s.cfg.OnRefresh(resultRefreshed)
	case end.Step != format.RefreshRejected || err != nil:
		s.cfg.OnRefresh(resultFailed)
	case p.Count == 0:
		s.cfg.OnRefresh(resultLost)
	default:
		s.cfg.OnRefresh(resultRejected)
	}
}

// callProvider returns the step that ends a refresh, with the new tokens if there are any.
func (s *Sessions) callProvider(ctx context.Context, id session.ID, tokens session.ProviderTokens) (format.RefreshStep, []byte) {
	asked := session.Time(s.log.Now())
	issued, lifetime, err := s.cfg.Provider.Refresh(ctx, tokens.Refresh)
	var sealed []byte
	if err == nil {
		tokens.Access, tokens.Refresh = issued.Access, cmp.Or(issued.Refresh, tokens.Refresh)
		tokens.SetLifetime(asked, lifetime)
		err = tokens.Valid()
	}
	if err == nil {
		sealed, err = s.knownBlinding.Load().key.SealTokens(s.cfg.Rand, id, &tokens) // it has decrypted the old ones
	}
	switch {
	case err == nil:
		return format.RefreshDone, sealed
	case errors.Is(err, session.ErrGrantInvalid):
		return format.RefreshRejected, nil
	}
	s.refreshes.warnings.Do(func() {
		s.cfg.Logger.Warn("the identity provider didn't refresh an access token; the session stays", "error", err,
			"remedy", "check that the provider is up, and that the secret in --auth-oidc-secret-file hasn't expired")
	})
	if errors.Is(err, session.ErrNotRefreshed) {
		return format.RefreshFailed, nil
	}
	return format.RefreshUnknown, nil
}

// commitStep proposes a step of a refresh until the machine has accepted or rejected it, or ctx ends. Then it waits until this node
// has applied the entry.
func (s *Sessions) commitStep(ctx context.Context, step *format.RefreshTokensBody) (format.Reply, error) {
	for {
		p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdRefreshTokens}, step)
		if err == nil || isFinal(err) {
			// The step stands even if this fails. Requests then wait for the entry themselves, or fail as stale.
			_, _ = s.log.Read(ctx, p.Index, false)
			return p, err
		}
		select {
		case <-ctx.Done():
			return p, err
		case <-time.After(levelPollInterval):
		}
	}
}

// isFinal reports whether the machine has rejected a step, because the session has ended or the claim is another node's.
func isFinal(err error) bool {
	return errors.Is(err, session.ErrSessionInvalid) || errors.Is(err, session.ErrVersionConflict)
}

// refreshes runs this node's refreshes, at most one for each session. They outlive the requests that start them, because an
// abandoned refresh would lose a single-use token.
type refreshes struct {
	ctx      context.Context
	abort    context.CancelFunc
	warnings rate.Sometimes
	done     sync.WaitGroup

	mu      sync.Mutex
	running map[session.ID]chan struct{}
	closed  bool
}

func newRefreshes() *refreshes {
	r := &refreshes{running: make(map[session.ID]chan struct{}), warnings: rate.Sometimes{Interval: time.Minute}}
	r.ctx, r.abort = context.WithCancel(context.Background())
	return r
}

// start runs a refresh unless one is running for the session. The channel is closed when that refresh has ended.
func (r *refreshes) start(id session.ID, refresh func(context.Context)) (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch done := r.running[id]; {
	case done != nil:
		return done, nil
	case r.closed:
		return nil, session.ErrDraining
	case len(r.running) >= maxRefreshes:
		return nil, session.ErrProviderFailed.With("this node already waits for %d refreshes at the identity provider: try again", maxRefreshes)
	}
	done := make(chan struct{})
	r.running[id] = done
	r.done.Go(func() {
		refresh(r.ctx)
		r.mu.Lock()
		delete(r.running, id)
		r.mu.Unlock()
		close(done)
	})
	return done, nil
}

func (r *refreshes) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	late := time.AfterFunc(closeTimeout, r.abort)
	r.done.Wait()
	late.Stop()
	r.abort()
}
