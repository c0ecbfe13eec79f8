package session

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// StepUp proves a new login of the user for the caller's own session. The session gets
// this login and a new secret. Token must be the caller's token, as for Refresh. The
// actor needs a login JWT or a service key, too.
type StepUp struct {
	Actor       Actor
	Token       Token
	Auth        Auth
	Idempotency *Idempotency
}

// MaxFormerSecrets is how many secrets can be in the grace period of step-ups at the same
// time.
const MaxFormerSecrets = 4

// MaxAuthAhead is how far the time of a new login may lie in the future, because the
// identity provider has another clock.
const MaxAuthAhead = time.Minute

// FormerSecret is a secret from before a step-up. It works until the given time. But a
// client that still uses it reads the session with the login that the session had when
// the secret was the current one. So requests under way succeed, and a thief who has copied the
// token gains nothing when the user authenticates.
type FormerSecret struct {
	Hash  SecretHash
	Until Time
	Auth  Auth
}

var errOtherSubject = ErrLoginInvalid.With("the login belongs to another person than the session: its subject differs, but its issuer is the same")

// Renewed returns the login that a session has after a step-up. The issuer, subject, and sid stay
// unless the step-up names others, because the provider's logouts find the session by them. The level
// and the methods never stay: they describe how the user has just authenticated.
func (a Auth) Renewed(next Auth) (Auth, error) {
	otherIssuer := next.Issuer != "" && next.Issuer != a.Issuer
	switch {
	case otherIssuer && (a.Issuer == "" || next.Subject != "" || next.SID != ""):
		return next, nil // subjects and sids of different issuers are unrelated
	case next.Subject != "" && a.Subject != "" && next.Subject != a.Subject:
		return a, errOtherSubject
	}
	next.Issuer, next.Subject, next.SID = a.Issuer, cmp.Or(next.Subject, a.Subject), cmp.Or(next.SID, a.SID)
	return next, nil
}

// SameLogin reports whether both name the same login at the same provider.
func (a Auth) SameLogin(other Auth) bool {
	return a.Issuer == other.Issuer && a.Subject == other.Subject && a.SID == other.SID
}

// SteppedUp returns the session with a new login and a new secret. The error is
// ErrOverloaded if the secrets of too many step-ups are still in their grace period.
func (s Session) SteppedUp(to Auth, next SecretHash, sealed []byte, at Time) (Session, error) {
	var former []FormerSecret
	for _, f := range s.Rotation.Former {
		if at < f.Until {
			former = append(former, f)
		}
	}
	if r := s.Rotation; r.Previous != (SecretHash{}) && at < r.GraceUntil {
		former = append(former, FormerSecret{Hash: r.Previous, Until: r.GraceUntil, Auth: s.Auth})
	}
	if len(former) >= MaxFormerSecrets {
		return s, ErrOverloaded.With("the session had %d new tokens within %v: try again later", len(former), RotationGrace)
	}
	former = append(former, FormerSecret{Hash: s.SecretHash, Until: at.Add(RotationGrace), Auth: s.Auth})
	s = s.Rotated(next, sealed, at)
	s.Rotation.Previous, s.Rotation.Former = SecretHash{}, former
	s.Auth = to
	return s, nil
}

// Former returns the secret with this hash if a step-up has replaced it, and nil
// otherwise.
func (s *Session) Former(h SecretHash) *FormerSecret {
	var found *FormerSecret
	for i := range s.Rotation.Former {
		if f := &s.Rotation.Former[i]; f.Hash.Equal(h) {
			found = f
		}
	}
	return found
}

// JoinMethods returns the value of Auth.Methods for the values of the claim amr. It
// returns ErrInvalidRequest for values that a session cannot store.
func JoinMethods(amr []string) (string, error) {
	if slices.ContainsFunc(amr, func(one string) bool { return one == "" || strings.Contains(one, " ") }) {
		return "", ErrInvalidRequest.With("auth.amr has an empty value or one with a space")
	}
	joined := strings.Join(amr, " ")
	return joined, validMethods(joined)
}

func validMethods(joined string) error {
	if joined == "" {
		return nil
	}
	all := strings.Split(joined, " ")
	if len(all) > MaxMethods {
		return ErrInvalidRequest.With("auth.amr has %d values; the limit is %d", len(all), MaxMethods)
	}
	for _, one := range all {
		if one == "" {
			return ErrInvalidRequest.With("auth.amr has an empty value")
		}
		if err := validName("auth.amr", one, MaxMethodBytes); err != nil {
			return err
		}
	}
	return nil
}
