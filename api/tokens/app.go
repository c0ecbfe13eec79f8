package tokens

import (
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/session"
)

// maxCached limits each of the two generations of cached JWTs, to about 15 MiB. A miss costs one signature.
const maxCached = 16_000

// maxAppBytes limits a JWT for an application. A session's profile fits even if every character is escaped.
const maxAppBytes = 64 << 10

// cacheKey identifies the claims of a JWT for an application. Only a step-up and a confirmation change them.
type cacheKey struct {
	id                    session.ID
	authTime, confirmedAt session.Time
}

type cachedJWT struct {
	text    string
	renewAt session.Time
}

// cache holds the JWTs of recently active sessions. When the newer generation is full, the older one is dropped.
type cache struct {
	mu           sync.Mutex
	newer, older map[cacheKey]cachedJWT
}

// ForApp returns a JWT for the application of a live session, with the claims that only this method issues. It returns the same JWT
// for the first half of its lifetime, because signing would take longer than the rest of a check.
func (s *Signer) ForApp(ctx context.Context, of *session.Session, now session.Time) (string, error) {
	key := cacheKey{of.ID, of.Auth.Time, of.Confirmation.At}
	if cached := s.cache.get(key); now < cached.renewAt && cached.renewAt.Sub(now) < DefaultLifetime { // the clock may have been corrected
		return cached.text, nil
	}
	claims := ClaimsOf(of, of.Profile.App, DefaultLifetime, now)
	claims.App, claims.Email, claims.Name, claims.Groups = of.Profile.App, of.Profile.Email, of.Profile.Name, of.Profile.Groups
	claims.More = make(map[string]string)
	for _, claim := range of.Profile.Claims {
		claims.More[claim.Name] = claim.Value
	}
	text, err := s.sign(ctx, claims, maxAppBytes)
	if err == nil {
		s.cache.put(key, cachedJWT{text, now.Add(claims.ExpiresAt.Sub(now.Std()) / 2)})
	}
	return text, err
}

func (c *cache) get(key cacheKey) cachedJWT {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached, ok := c.newer[key]; ok {
		return cached
	}
	return c.older[key]
}

func (c *cache) put(key cacheKey, jwt cachedJWT) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newer == nil || len(c.newer) >= maxCached {
		c.newer, c.older = make(map[cacheKey]cachedJWT), c.newer
	}
	c.newer[key] = jwt
}
