package provider

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Confirmer says which sessions the provider must confirm, and reads its responses. See docs/decisions/0067-confirmations.md.
type Confirmer interface {
	// IntervalFor returns how often the provider must confirm a session, or 0 if it never must.
	IntervalFor(*session.Session) time.Duration
	// Profile returns what the tokens from a refresh say about the session's user. It fails if they're about someone else.
	Profile(ctx context.Context, of *session.Session, issued session.ProviderTokens) (session.Profile, error)
	// Probe returns an error if the provider is unreachable or fails for everyone.
	Probe(context.Context) error
}

const (
	// confirmAttempts is how many refreshes must fail before a failure counts against the session. A single one may be a glitch.
	confirmAttempts = 2
	// confirmBackoff is how long nodes wait before they ask the provider again about a session with a failure.
	confirmBackoff = 10 * time.Second
)

// Confirm asks the provider about a session whose confirmation is due, and updates the argument. It returns which requests the
// session may send.
func (s *Tokens) Confirm(ctx context.Context, of *session.Session) session.Trust {
	if !s.isDue(of) {
		return session.Current
	}
	if s.mayAsk(of) && !(s.wasDown() && s.isDown(ctx)) {
		s.confirmAndWait(ctx, of.ID)
	}
	rec, there, err := s.core.Background().Table().Session(of.ID)
	if err != nil || !there {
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
	case late < interval, late < session.ConfirmGrace && s.isDown(ctx):
		return session.Current
	}
	return session.Lapsed
}

// intervalFor is Confirmer.IntervalFor, but returns 0 while the cluster can't store confirmations.
func (s *Tokens) intervalFor(of *session.Session) time.Duration {
	if s.confirmer == nil {
		return 0
	}
	interval := s.confirmer.IntervalFor(of)
	if level, _ := s.core.Background().Table().Level(); interval > 0 && level < format.LevelRetention {
		s.logs.upgrade.Do(func() {
			s.core.Logger.Warn("--auth-confirm-interval has no effect yet", "remedy", "upgrade all nodes, so that the cluster reaches feature level 7")
		})
		return 0
	}
	return interval
}

func (s *Tokens) isDue(of *session.Session) bool {
	interval := s.intervalFor(of)
	return interval > 0 && s.now().Sub(of.ConfirmedAt()) >= interval
}

func (s *Tokens) mayAsk(of *session.Session) bool {
	return s.now() >= of.Confirmation.FailedAt.Add(confirmBackoff)
}

// confirmAndWait starts a confirmation of the session, unless this node is already running one. It waits for the result, but stops
// waiting if the provider is down.
func (s *Tokens) confirmAndWait(ctx context.Context, id session.ID) {
	done, err := s.confirmations.start(id, func(ctx context.Context) { s.confirm(ctx, id) })
	if err == nil && !awaitBriefly(ctx, done, refreshPatience) && !s.isDown(ctx) {
		_ = awaitRefresh(ctx, done) // the session's record has the result
	}
}

// confirm refreshes tokens until the session has a confirmation or a failure, or until the provider turns out to be down.
func (s *Tokens) confirm(ctx context.Context, id session.ID) {
	ctx, cancel := context.WithTimeout(ctx, claimLifetime+confirmAttempts*refreshTimeout)
	defer cancel()
	attempts := make(map[session.ID]int)
	for ctx.Err() == nil {
		rec, there, err := s.core.Background().Table().Session(id)
		of := &rec.Session
		if err != nil || !there || !of.LiveAt(s.now()) || !s.isDue(of) || !s.mayAsk(of) {
			return
		}
		from, err := s.holderFor(ctx, of)
		if err != nil {
			return
		}
		blocked := from != nil && s.now() < from.tokens.Until
		switch {
		case from == nil:
			s.noteFailure(ctx, of)
			return
		case blocked && from.tokens.Claim != 0: // another refresh is under way
			_ = awaitRefresh(ctx, time.After(refreshPoll))
		case from.ID != id && !s.isDue(&from.Session):
			s.borrow(ctx, id, from)
			return
		case attempts[from.ID] >= confirmAttempts || attempts[from.ID] > 0 && of.Confirmation.FailedAt != 0:
			s.noteFailure(ctx, of)
			return
		case blocked && s.isDown(ctx):
			return
		case blocked: // the last attempt has just failed
			_ = awaitRefresh(ctx, time.After(stepPause))
		default:
			attempts[from.ID]++
			if s.refreshAndWait(ctx, from.ID, &from.tokens, false) != nil {
				return
			}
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

// noteFailure stores that the provider doesn't confirm a session, unless the provider is down.
func (s *Tokens) noteFailure(ctx context.Context, of *session.Session) {
	if s.isDown(ctx) {
		return
	}
	s.logs.unconfirmed.Do(func() {
		s.core.Logger.Info("the identity provider didn't confirm a session, so its user must log in again", "session", of.ID,
			"remedy", "if that happens to everyone, make the provider issue refresh tokens, as docs/providers.md describes")
	})
	_, _ = s.commit(ctx, format.CmdConfirm, &format.ConfirmBody{ID: of.ID, At: of.ConfirmedAt(), Failed: true}) // as in borrow
}

// confirmationIn returns the command that stores what a refresh says about the session's user, or nil if there is nothing to store.
func (s *Tokens) confirmationIn(ctx context.Context, id session.ID, issued session.ProviderTokens, asked session.Time) *format.ConfirmBody {
	rec, there, err := s.core.Background().Table().Session(id)
	if err != nil || !there || s.intervalFor(&rec.Session) == 0 {
		return nil
	}
	profile, err := s.confirmer.Profile(ctx, &rec.Session, issued)
	if err == nil {
		err = profile.Valid()
	}
	if err != nil {
		s.logs.failed.Do(func() {
			s.core.Logger.Warn("the identity provider's response doesn't confirm a session", "session", id, "error", err)
		})
		return nil
	}
	return &format.ConfirmBody{ID: id, At: asked, Profile: profile}
}
