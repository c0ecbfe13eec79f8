package provider

import (
	"errors"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// outagePause is the time between two confirmations that a node tries during an outage.
	outagePause = time.Second
	// outageKept is how long evidence of an outage counts, from the time when the node may ask again.
	outageKept = time.Minute
	// maxRetryAfter limits how long a provider can tell a node to stay away.
	maxRetryAfter = time.Minute
)

// outage is this node's evidence that the provider is down.
type outage struct {
	mu          sync.Mutex
	until       session.Time
	provenUntil session.Time
	retryAt     session.Time // from Retry-After
	nextProbe   session.Time
}

// noteOutage remembers an error of the provider if it's evidence of an outage.
func (s *Tokens) noteOutage(err error) {
	evidence, ok := errors.AsType[*session.Outage](err)
	if !ok {
		return
	}
	o, now := &s.outage, s.now()
	o.mu.Lock()
	o.retryAt = max(o.retryAt, now.Add(min(evidence.RetryAfter, maxRetryAfter)))
	o.until, o.nextProbe = o.retryAt.Add(outageKept), max(o.retryAt, now.Add(outagePause))
	if !evidence.Unproven {
		o.provenUntil = o.until
	}
	o.mu.Unlock()
	if s.confirmer != nil && !evidence.Unproven {
		s.logs.outage.Do(func() {
			s.core.Logger.Warn("the identity provider is down, so sessions stay valid without a confirmation for up to an hour", "error", err,
				"remedy", "check that the provider is up, and that the secret in --auth-oidc-secret-file hasn't expired")
		})
	}
}

// end forgets the evidence, unless the provider has told the node to stay away.
func (o *outage) end(now session.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now >= o.retryAt {
		o.until, o.provenUntil = 0, 0
	}
}

func (o *outage) isProven(now session.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return now < o.provenUntil
}

// mustStayAway reports whether the provider's Retry-After still applies.
func (o *outage) mustStayAway(now session.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return now < o.retryAt
}

// claimProbe reports whether a confirmation may call the provider now.
func (o *outage) claimProbe(now session.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now < o.until && now < o.nextProbe {
		return false
	}
	o.nextProbe = now.Add(outagePause)
	return true
}
