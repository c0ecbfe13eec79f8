package auth

import (
	"context"
	"slices"
	"strings"
)

// KeySetState is the result of a test download of an issuer's key set.
type KeySetState struct {
	Issuer string
	From   string // file or address
	Keys   int    // number of usable keys
	Err    error  // why there is no usable key
	// Ignored says what was wrong with the issuer's discovery document. It is nil if the document was used, does not
	// exist or is not needed.
	Ignored error
}

// KeySets downloads every issuer's key set once, as a test, and returns the results sorted by issuer. ctx limits all
// downloads together. The key sets in use do not change.
func (l *Logins) KeySets(ctx context.Context) []KeySetState {
	states := make([]KeySetState, 0, len(l.issuers))
	for _, issuer := range l.issuers {
		found, err := issuer.source.fetchNow(ctx)
		state := KeySetState{Issuer: issuer.Issuer.Issuer, From: found.from, Err: err, Ignored: found.ignored}
		if err == nil {
			state.Keys, state.Err = found.set.size(), found.set.unusable
		}
		states = append(states, state)
	}
	slices.SortFunc(states, func(a, b KeySetState) int { return strings.Compare(a.Issuer, b.Issuer) })
	return states
}

// fetchNow downloads the key set without storing it. For an issuer with a JWKSFile, it returns the set in use.
func (s *keySource) fetchNow(ctx context.Context) (fetchResult, error) {
	if s.issuer.JWKSFile == "" {
		return s.fetcher.keys(ctx, s.issuer, "")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// The set is not nil, because OpenLogins fails if it cannot read the file.
	return fetchResult{set: s.set, from: s.issuer.JWKSFile}, nil
}
