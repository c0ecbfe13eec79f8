package provider

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// probeKept is how long the result of a probe is used.
	probeKept = 2 * time.Second
	// probePatience is the time after which a provider that hasn't responded to a probe counts as down.
	probePatience = 2 * time.Second
	// For outageKept after a probe has failed, requests wait only outagePatience for the next one.
	outageKept     = time.Minute
	outagePatience = 100 * time.Millisecond
)

type probeResult struct {
	down bool
	at   session.Time
}

// wasDown reports whether a recent probe has failed.
func (s *Tokens) wasDown() bool {
	last := s.probed.Load()
	return last != nil && last.down && s.now().Sub(last.at) < outageKept
}

// isDown reports whether the provider is unreachable or fails for everyone. The response to one user's refresh can't tell, because Dex
// responds to a deleted user's with 500.
func (s *Tokens) isDown(ctx context.Context) bool {
	last := s.probed.Load()
	if last != nil && s.now().Sub(last.at) < probeKept {
		return last.down
	}
	patience := probePatience
	if s.wasDown() {
		patience = outagePatience
	}
	done, err := s.probes.start(session.ID{}, s.probe)
	if err != nil {
		return s.wasDown()
	}
	began := time.Now()
	if !awaitBriefly(ctx, done, patience) && time.Since(began) >= patience { // otherwise, the request has run out of time
		s.probed.CompareAndSwap(last, &probeResult{true, s.now()})
	}
	return s.wasDown()
}

func (s *Tokens) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	err := s.confirmer.Probe(ctx)
	s.probed.Store(&probeResult{err != nil, s.now()})
	if err != nil {
		s.logs.outage.Do(func() {
			s.core.Logger.Warn("the identity provider is down, so sessions stay valid without a confirmation for up to an hour", "error", err,
				"remedy", "check that the provider is up, and that the secret in --auth-oidc-secret-file hasn't expired")
		})
	}
}
