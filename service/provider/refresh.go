package provider

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// claimTimeout limits the time from proposing a claim to calling the provider.
	claimTimeout = 10 * time.Second
	// refreshTimeout is how long the provider has to respond, however long the claim took.
	refreshTimeout = 10 * time.Second
	// claimLifetime is how long other nodes wait for a node that may have died during a refresh. It outlasts both timeouts, so
	// two nodes never call the provider at once.
	claimLifetime = claimTimeout + refreshTimeout + 5*time.Second
	// refreshBackoff is the pause after a failed refresh of one session.
	refreshBackoff = 2 * time.Second
	// storeTimeout limits the attempts to store the result of a refresh. It outlasts any election.
	storeTimeout = 2 * time.Minute
	// stepPause is the time between two attempts to commit a step of a refresh.
	stepPause = 50 * time.Millisecond
	// closeTimeout is how long Close waits for the provider, because an abandoned refresh loses a single-use token.
	closeTimeout = 5 * time.Second
	// lastStoreTimeout is how much longer Close waits for refreshes to store their results.
	lastStoreTimeout = time.Second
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
// applied that result, or the claim of another node. The error says why the provider hasn't confirmed the session, and is nil
// if the provider wasn't asked.
func (s *Tokens) refresh(ctx context.Context, of *holder) (unconfirmed error) {
	id, old := of.ID, &of.tokens
	callBy := time.Now().Add(claimTimeout)
	claiming, cancel := context.WithDeadline(ctx, callBy)
	defer cancel()
	var random [8]byte
	if _, err := io.ReadFull(s.core.Rand, random[:]); err != nil {
		panic("draw the claim of a refresh: " + err.Error())
	}
	claim := binary.BigEndian.Uint64(random[:]) | 1
	_, err := s.commit(claiming, format.CmdRefreshTokens, &format.RefreshTokensBody{
		ID: id, Step: format.RefreshClaim, Claim: claim, Seen: old.digest, WaitMillis: claimLifetime.Milliseconds(),
	})
	if isFinal(err) {
		return nil
	}
	end := format.RefreshTokensBody{ID: id, Step: format.RefreshFailed, Claim: claim}
	result := resultFailed
	var confirmed *format.ConfirmBody
	calling, cancel := context.WithTimeout(s.calls, refreshTimeout)
	defer cancel()
	// A late claim could expire during the call, and a failed one may have been committed. Both are released unused.
	if err == nil && time.Now().Before(callBy) {
		asked := s.now()
		issued, lifetimes, err := s.provider.Refresh(calling, &of.Session, old.ProviderTokens)
		unconfirmed = err
		if err == nil {
			confirmed, unconfirmed = s.confirmationIn(calling, &of.Session, issued, asked)
		}
		s.noteOutage(unconfirmed)
		tokens, err := renewed(old.ProviderTokens, issued, lifetimes, asked, err)
		end.Step, end.Sealed, result = s.lastStep(id, old, tokens, err)
		end.WaitMillis = refreshBackoff.Milliseconds()
	}
	storing, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if confirmed != nil { // before the claim ends, or other nodes would refresh again
		_, _ = s.commit(storing, format.CmdConfirm, confirmed) // after an error, the confirmation stays due
	}
	p, err := s.commit(storing, format.CmdRefreshTokens, &end)
	switch {
	case result == resultRejected && err != nil:
		result = resultFailed
	case result == resultRejected && p.Count == 0:
		result = resultLost
	}
	s.onRefresh(result)
	return unconfirmed
}

// lastStep converts the outcome of a refresh into the step that releases the claim. It also returns the encrypted tokens to store (nil if
// the old ones stay), and the result for metrics.
func (s *Tokens) lastStep(id session.ID, old *storedTokens, tokens session.ProviderTokens, err error) (format.RefreshStep, []byte, string) {
	if errors.Is(err, session.ErrGrantInvalid) {
		return format.RefreshRejected, nil, resultRejected
	}
	result := resultRefreshed
	if errors.Is(err, session.ErrTokenDead) {
		s.logs.dropped.Do(func() {
			s.core.Logger.Info("a session has lost its provider tokens; its user gets new ones at the next login", "reason", err)
		})
		tokens = old.Dropped()
		tokens.Replaced = !errors.Is(err, errExpired)
		result, err = resultLost, nil
	}
	var sealed []byte
	if err == nil {
		sealed, err = s.sealTokens(old.key, id, tokens)
	}
	if err == nil {
		return format.RefreshDone, sealed, result
	}
	s.logs.failed.Do(func() {
		s.core.Logger.Warn("the identity provider didn't refresh an access token; the session stays", "error", err,
			"remedy", "check that the provider is up, and that the secret in --auth-oidc-secret-file hasn't expired")
	})
	if errors.Is(err, session.ErrNotRefreshed) {
		return format.RefreshFailed, nil, resultFailed
	}
	return format.RefreshUnknown, nil, resultFailed
}

var errExpired = fmt.Errorf("%w: it has expired", session.ErrTokenDead)

// renewed returns the tokens that replace these after a call of Provider.Refresh. It takes that call's results, and returns the same kinds of errors.
func renewed(tokens, issued session.ProviderTokens, lifetimes session.Lifetimes, asked session.Time, err error) (session.ProviderTokens, error) {
	if errors.Is(err, session.ErrGrantInvalid) && tokens.StaleAt != 0 && asked >= tokens.StaleAt {
		err = errExpired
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

// commit proposes a command until the machine has accepted or rejected it, or ctx ends. Then it waits until this node
// has applied the entry.
func (s *Tokens) commit(ctx context.Context, what format.CommandType, body format.CommandBody) (format.Reply, error) {
	for {
		p, err := s.core.Background().Propose(ctx, what, body)
		if err == nil || isFinal(err) {
			// The command stands even if this fails. Requests then wait for the entry themselves, or fail as stale.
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

// isFinal reports whether the machine has rejected a command, because the session has ended or another node was faster.
func isFinal(err error) bool {
	return errors.Is(err, session.ErrSessionInvalid) || errors.Is(err, session.ErrVersionConflict)
}
