package provider

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Confirmer says which sessions the provider must confirm, and reads its responses. See docs/contributing/decisions/0067-confirmations.md.
type Confirmer interface {
	// IntervalFor returns how often the provider must confirm a session, or 0 if it never must.
	IntervalFor(*session.Session) time.Duration
	// Profile returns the user's profile for newly refreshed tokens, and whether all of its requests to the provider succeeded.
	// It fails if the tokens belong to another user.
	Profile(ctx context.Context, of *session.Session, issued session.ProviderTokens) (profile session.Profile, complete bool, err error)
	// Ping requests a public document of the provider. The error may be a session.Outage.
	Ping(context.Context) error
}

const (
	// confirmAttempts is how many refreshes must fail before a failure counts against the session. A single one may be a glitch.
	confirmAttempts = 2
	// confirmBackoff is the shortest time before nodes ask the provider again about a session with a failure.
	confirmBackoff = 10 * time.Second
	// pingTimeout is the time after which a provider that doesn't respond to a ping counts as down.
	pingTimeout = 2 * time.Second
)

// Confirm asks the provider about a session whose confirmation is due, and updates the argument. It returns which requests the
// session may send, or an error if this node is no longer fresh.
func (s *Tokens) Confirm(ctx context.Context, of *session.Session) (session.Trust, error) {
	if !s.isDue(of) {
		return session.Current, nil
	}
	if s.mayAsk(of) {
		s.confirmAndWait(ctx, of.ID)
	}
	if _, err := s.core.Read(ctx, session.Consistency{}); err != nil { // the node may have missed a logout during the wait
		return session.Undecided, err
	}
	return s.storedTrust(ctx, of), nil
}

// storedTrust updates a session with its stored confirmation, and returns which requests it may send.
func (s *Tokens) storedTrust(ctx context.Context, of *session.Session) session.Trust {
	rec, there, err := s.core.Background().Table().Session(of.ID)
	if err != nil {
		return session.Undecided
	}
	if !there {
		return session.Lapsed
	}
	of.Profile, of.Confirmation = rec.Profile, rec.Confirmation
	interval := s.confirmer.IntervalFor(of)
	late := s.now().Sub(of.ConfirmedAt()) - interval
	switch failed := of.Confirmation.FailedAt != 0; {
	case late < 0:
		return session.Current
	case failed && late < interval:
		return session.Overdue
	case failed: // an outage doesn't bring back someone whom the provider has stopped confirming
		return session.Lapsed
	case late < interval:
		return session.Current
	case !s.outage.isProven(s.now()):
		return session.Undecided
	case late >= session.ConfirmGrace:
		return session.Lapsed
	}
	if from, _ := s.holderFor(ctx, of); from == nil { // its failure isn't stored yet
		return session.Undecided
	}
	return session.Current
}

// intervalFor is Confirmer.IntervalFor, but returns 0 while the cluster can't store confirmations.
func (s *Tokens) intervalFor(of *session.Session) time.Duration {
	if s.confirmer == nil {
		return 0
	}
	return s.confirmer.IntervalFor(of)
}

func (s *Tokens) isDue(of *session.Session) bool {
	interval := s.intervalFor(of)
	return interval > 0 && s.now().Sub(of.ConfirmedAt()) >= interval
}

// mayAsk reports whether a session's last failure is long enough ago. Each pause is four times as long as the one before, so a
// forgotten tab causes about ten requests on its first day.
func (s *Tokens) mayAsk(of *session.Session) bool {
	failed, due := of.Confirmation.FailedAt, of.ConfirmedAt().Add(s.confirmer.IntervalFor(of))
	return failed == 0 || s.now().Sub(failed) >= max(confirmBackoff, 3*failed.Sub(due))
}

// confirmAndWait starts a confirmation of the session, unless this node is already running one, and waits for it. During an outage,
// only the request that starts it waits, and only briefly.
func (s *Tokens) confirmAndWait(ctx context.Context, id session.ID) {
	down := func() bool { return s.outage.isProven(s.now()) }
	if down() && s.confirmations.isRunning(id) {
		return
	}
	done, err := s.confirmations.start(id, func(ctx context.Context) { s.confirm(ctx, id) })
	if err != nil || awaitBriefly(ctx, done, refreshWait) || down() {
		return
	}
	// A request ends before its refresh times out, so it needs another way to tell a slow provider from a silent one.
	pinged, _ := s.pings.start(session.ID{}, s.ping) // fails only while the node stops
	waiting, cancel := beforeDeadline(ctx)
	defer cancel()
	for !down() {
		select {
		case <-pinged:
			pinged = nil
		case <-done:
			return
		case <-waiting.Done():
			return
		}
	}
}

func (s *Tokens) ping(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	s.pinged.Do(func() { s.noteOutage(s.confirmer.Ping(ctx)) })
}

// confirm refreshes tokens until the session has a confirmation or a failure, or until the provider turns out to be down.
func (s *Tokens) confirm(ctx context.Context, id session.ID) {
	ctx, cancel := context.WithTimeout(ctx, claimLifetime+confirmAttempts*(claimTimeout+refreshTimeout))
	defer cancel()
	began, failures := s.now(), make(map[session.ID]int)
	for ctx.Err() == nil {
		rec, there, err := s.core.Background().Table().Session(id)
		of := &rec.Session
		if err != nil || !there || !of.LiveAt(s.now()) || !s.isDue(of) || of.ConfirmedAt() >= began || !s.mayAsk(of) {
			return
		}
		from, err := s.holderFor(ctx, of)
		if err != nil {
			return
		}
		hasFailed, down := of.Confirmation.FailedAt != 0, s.outage.isProven(s.now())
		switch {
		// During an outage, the grace period would cover the wait for a second attempt.
		case from == nil, failures[from.ID] >= confirmAttempts, failures[from.ID] > 0 && (hasFailed || down):
			s.noteFailure(ctx, of)
			return
		case from.ID != id && !s.isDue(&from.Session) && (from.tokens.Claim == 0 || s.now() >= from.tokens.Until):
			s.borrow(ctx, id, from)
			return
		case s.now() < from.tokens.Until && down:
			return
		case s.now() < from.tokens.Until: // another refresh is under way, or has just failed
			_ = awaitRefresh(ctx, time.After(refreshPoll))
			continue
		case !s.outage.claimProbe(s.now()):
			return
		}
		var unconfirmed error
		done, err := s.refreshes.start(from.ID, func(ctx context.Context) { unconfirmed = s.refresh(ctx, from) })
		if err != nil || awaitRefresh(ctx, done) != nil {
			return
		}
		if _, outage := errors.AsType[*session.Outage](unconfirmed); outage && !hasFailed {
			return
		}
		if unconfirmed != nil {
			failures[from.ID]++
		}
	}
}

// holder is a session with a refresh token.
type holder struct {
	session.Session
	tokens storedTokens
}

// holderFor returns the session whose refresh token can confirm the given session, or nil. Usually, a session uses its own token. Dex
// keeps only one refresh token for each user and client, so after a second login, the valid token is in another session of the user.
func (s *Tokens) holderFor(ctx context.Context, of *session.Session) (found *holder, err error) {
	if !of.HasTokens {
		return nil, nil
	}
	table := s.core.Background().Table()
	own, err := s.storedTokens(table, of.ID)
	switch {
	case err != nil:
		return nil, err
	case s.canRefresh(&own.ProviderTokens):
		return &holder{*of, own}, nil
	case !own.FromLogin || !own.Replaced:
		return nil, nil
	}
	err = s.core.EachSession(ctx, of.UserID, func(other *format.SessionRecord) error {
		// The token must give the session no access that its own login lacks.
		alike := other.TenantID == of.TenantID && other.Auth.Level == of.Auth.Level && other.Auth.Methods == of.Auth.Methods
		if alike && other.HasTokens && (found == nil || other.ConfirmedAt() > found.ConfirmedAt()) {
			if tokens, err := s.storedTokens(table, other.ID); err == nil && tokens.FromLogin && s.canRefresh(&tokens.ProviderTokens) {
				found = &holder{other.Session, tokens}
			}
		}
		return nil
	})
	return found, err
}

// borrow copies the lender's confirmation to a session, and moves the lender's refresh token to that session. Otherwise the
// token would be deleted when the lender's session expires.
func (s *Tokens) borrow(ctx context.Context, id session.ID, lender *holder) {
	body := format.ConfirmBody{ID: id, At: lender.ConfirmedAt(), Profile: lender.Profile}
	own, err := s.storedTokens(s.core.Background().Table(), id)
	if err == nil && lender.tokens.Claim == 0 && !lender.tokens.Doubtful {
		taken, left := lender.tokens.ProviderTokens, lender.tokens.ProviderTokens
		taken.ID, left.Refresh, left.Replaced = own.ID, "", true
		if body.Sealed, err = s.sealTokens(own.key, id, taken); err == nil {
			body.LenderSealed, err = s.sealTokens(own.key, lender.ID, left)
		}
		body.Lender, body.Seen = lender.ID, lender.tokens.digest
	}
	if err == nil {
		_, _ = s.commit(ctx, format.CmdConfirm, &body) // after an error, the confirmation stays due
	}
}

// noteFailure stores that the provider doesn't confirm a session.
func (s *Tokens) noteFailure(ctx context.Context, of *session.Session) {
	s.logs.unconfirmed.Do(func() {
		s.core.Logger.Info("the identity provider didn't confirm a session, so its user must log in again", "session", of.ID,
			"remedy", "if that happens to everyone, make the provider issue refresh tokens, as docs/providers.md describes")
	})
	_, _ = s.commit(ctx, format.CmdConfirm, &format.ConfirmBody{ID: of.ID, At: of.ConfirmedAt(), Failed: true}) // as in borrow
}

// confirmationIn returns the command that stores what a refresh says about the session's user, or nil if there is nothing to store.
func (s *Tokens) confirmationIn(ctx context.Context, of *session.Session, issued session.ProviderTokens, asked session.Time) (*format.ConfirmBody, error) {
	if s.intervalFor(of) == 0 {
		return nil, nil
	}
	profile, complete, err := s.confirmer.Profile(ctx, of, issued)
	if err == nil {
		err = profile.Valid()
	}
	if err != nil {
		s.logs.failed.Do(func() {
			s.core.Logger.Warn("the identity provider's response doesn't confirm a session", "session", of.ID, "error", err)
		})
		return nil, err
	}
	if complete {
		s.outage.end(s.now())
	}
	return &format.ConfirmBody{ID: of.ID, At: asked, Profile: profile}, nil
}
