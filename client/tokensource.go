package holdfast

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/secret"
)

const (
	maxSourceTokens = 10_000
	renewalTimeout  = 2 * time.Second // limits a renewal while the previous token is still valid
	renewalPause    = 5 * time.Second // time between two attempts to renew a token
)

// TokenSource returns short tokens for calls to another service. It keeps each session's token in memory, and renews it
// when a third of its lifetime is left. It is safe for concurrent use.
type TokenSource struct {
	request TokenRequest

	mu     sync.Mutex
	tokens map[[sha256.Size]byte]*sourceToken // by the hash of the session token
}

// sourceToken is a short token in memory. Its times have a monotonic clock, so a wrong clock does no harm.
type sourceToken struct {
	text             secret.Text
	index            string // log index of the state that the token shows
	renewAt, expires time.Time
}

// NewTokenSource returns a source of short tokens with this audience, lifetime and claims.
func NewTokenSource(r TokenRequest) *TokenSource {
	return &TokenSource{request: r, tokens: make(map[[sha256.Size]byte]*sourceToken)}
}

// Token returns a short token for a session. After a change of the session by this process or this browser, it is a new
// one. If a renewal fails, Token returns the previous token until that expires. If the session has ended, it returns
// ErrSessionInvalid.
func (s *TokenSource) Token(ctx context.Context, session *UserSession) (string, error) {
	c := session.caller
	key := session.tokenHash()
	known, renew := s.find(key, later(c.terms.index, c.client.written.about(session.subject())))
	if !renew {
		return known.text.Reveal(), nil
	}
	if known != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, renewalTimeout)
		defer cancel()
	}
	asked := time.Now()
	token, index, err := session.shortToken(ctx, s.request, c.terms)
	switch {
	case errors.Is(err, ErrSessionInvalid):
		s.forget(key)
		return "", err
	case err != nil && known != nil:
		return known.text.Reveal(), nil
	case err != nil:
		return "", err
	}
	lifetime := time.Duration(token.ExpiresIn) * time.Second
	s.keep(key, &sourceToken{secret.Hide(token.Token), index, asked.Add(lifetime * 2 / 3), asked.Add(lifetime)})
	return token.Token, nil
}

// find returns the session's token, or nil if there is none that is still valid, and whether the caller has to renew it.
// While one caller renews a token, the others continue to use it.
func (s *TokenSource) find(key [sha256.Size]byte, index string) (known *sourceToken, renew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, found := time.Now(), s.tokens[key]
	if found == nil || !now.Before(found.expires) {
		return nil, true
	}
	if !covers(found.index, index) {
		return found, true
	}
	if now.Before(found.renewAt) {
		return found, false
	}
	found.renewAt = now.Add(renewalPause)
	return found, true
}

func (s *TokenSource) keep(key [sha256.Size]byte, token *sourceToken) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.tokens) >= maxSourceTokens {
		now := time.Now()
		maps.DeleteFunc(s.tokens, func(_ [sha256.Size]byte, each *sourceToken) bool { return !now.Before(each.expires) })
		if len(s.tokens) > maxSourceTokens/2 {
			clear(s.tokens) // otherwise each new token would search all of them for expired ones
		}
	}
	s.tokens[key] = token
}

func (s *TokenSource) forget(key [sha256.Size]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tokens, key)
}
