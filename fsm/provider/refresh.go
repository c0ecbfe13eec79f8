package provider

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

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
	// stepPause is the time between two attempts to commit a step of a refresh.
	stepPause = 50 * time.Millisecond
	// closeTimeout is how long Close waits for running refreshes, whose single-use tokens would be lost.
	closeTimeout = 5 * time.Second
	maxRefreshes = 512 // running at once on one node
)

// The results of a refresh, for metrics.
const (
	resultRefreshed = "refreshed"
	resultFailed    = "failed"   // the next request tries again
	resultRejected  = "rejected" // the session has ended
	resultLost      = "lost"     // the session stays, but has no tokens
)

// RefreshResults lists the results of a refresh.
var RefreshResults = []string{resultRefreshed, resultFailed, resultRejected, resultLost}

// refresh claims the refresh of a session's tokens, calls the provider, and stores the result. It returns once this node has
// applied that result, or the claim of another node.
func (s *Tokens) refresh(ctx context.Context, id session.ID, old *storedTokens) {
	calling, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	var random [8]byte
	if _, err := io.ReadFull(s.core.Rand, random[:]); err != nil {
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
	result := resultFailed
	if err == nil { // otherwise the claim may have been committed nevertheless, and is released
		end.Step, end.Sealed, result = s.callProvider(calling, id, old)
		end.WaitMillis = refreshBackoff.Milliseconds()
	}
	storing, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	p, err := s.commitStep(storing, &end)
	switch {
	case result == resultRejected && err != nil:
		result = resultFailed
	case result == resultRejected && p.Count == 0:
		result = resultLost
	}
	s.onRefresh(result)
}

// callProvider returns the step that ends a refresh, the tokens that replace the old ones if there are any, and the result.
func (s *Tokens) callProvider(ctx context.Context, id session.ID, old *storedTokens) (format.RefreshStep, []byte, string) {
	tokens, err := s.exchange(ctx, old.ProviderTokens)
	if errors.Is(err, session.ErrGrantInvalid) {
		return format.RefreshRejected, nil, resultRejected
	}
	result := resultRefreshed
	if errors.Is(err, session.ErrTokenDead) {
		s.refreshes.drops.Do(func() {
			s.core.Logger.Info("a session has lost its provider tokens; its user gets new ones at the next login", "reason", err)
		})
		tokens, result, err = old.Dropped(), resultLost, nil
	}
	var sealed []byte
	if err == nil {
		sealed, err = s.sealTokens(old.key, id, tokens)
	}
	if err == nil {
		return format.RefreshDone, sealed, result
	}
	s.refreshes.warnings.Do(func() {
		s.core.Logger.Warn("the identity provider didn't refresh an access token; the session stays", "error", err,
			"remedy", "check that the provider is up, and that the secret in --auth-oidc-secret-file hasn't expired")
	})
	if errors.Is(err, session.ErrNotRefreshed) {
		return format.RefreshFailed, nil, resultFailed
	}
	return format.RefreshUnknown, nil, resultFailed
}

// exchange asks the provider for the tokens that replace these. Its errors are those of Provider.Refresh.
func (s *Tokens) exchange(ctx context.Context, tokens session.ProviderTokens) (session.ProviderTokens, error) {
	asked := s.core.Background().Now()
	issued, lifetimes, err := s.provider.Refresh(ctx, tokens.Refresh)
	if errors.Is(err, session.ErrGrantInvalid) && tokens.StaleAt != 0 && asked >= tokens.StaleAt {
		err = fmt.Errorf("%w: it has expired", session.ErrTokenDead)
	}
	if err != nil {
		return tokens, err
	}
	if issued.Refresh != "" && issued.Refresh != tokens.Refresh {
		tokens.Refresh, tokens.StaleAt = issued.Refresh, 0
	}
	tokens.Access = issued.Access
	tokens.SetLifetimes(asked, lifetimes)
	if err := tokens.Valid(); err != nil { // another attempt would fail in the same way
		return tokens, fmt.Errorf("%w: %w", session.ErrTokenDead, err)
	}
	return tokens, nil
}

// commitStep proposes a step of a refresh until the machine has accepted or rejected it, or ctx ends. Then it waits until this node
// has applied the entry.
func (s *Tokens) commitStep(ctx context.Context, step *format.RefreshTokensBody) (format.Reply, error) {
	for {
		p, err := s.core.Background().Propose(ctx, format.CmdRefreshTokens, step)
		if err == nil || isFinal(err) {
			// The step stands even if this fails. Requests then wait for the entry themselves, or fail as stale.
			_, _ = s.core.Read(ctx, session.Consistency{AtLeast: s.core.IndexAt(p.Index)})
			return p, err
		}
		select {
		case <-ctx.Done():
			return p, err
		case <-time.After(stepPause):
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
	drops    rate.Sometimes
	done     sync.WaitGroup

	mu      sync.Mutex
	running map[session.ID]chan struct{}
	closed  bool
}

func newRefreshes() *refreshes {
	r := &refreshes{running: make(map[session.ID]chan struct{}), warnings: rate.Sometimes{Interval: time.Minute}, drops: rate.Sometimes{Interval: time.Minute}}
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
