package auth

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	// logoutEvent is the member of the claim "events" that identifies a logout token.
	logoutEvent = "http://schemas.openid.net/event/backchannel-logout"
	// maxLogoutAge is the maximum age of a logout token. The cluster stores the ids of used tokens for longer than this,
	// so that it recognises a repeated token.
	maxLogoutAge = 10 * time.Minute
	maxJTIBytes  = 512
)

// Logout is the content of a verified logout token. It ends the sessions of one login at the provider (SID), or all
// sessions of a user (Subject).
type Logout struct {
	Issuer  string
	Subject string // may be empty if SID is set
	SID     string // may be empty if Subject is set
	UserID  string // the issuer's UserPrefix and the subject; empty without a subject
	// IssuedAt is the claim iat. It comes from the same clock as the iat of login JWTs, so the two can be compared.
	IssuedAt time.Time
	// ID is the SHA-256 of the issuer and the claim jti. It identifies repeated tokens.
	ID [32]byte
}

// VerifyLogout checks a logout token as OpenID Connect Back-Channel Logout 1.0, section 2.6 requires. It accepts the
// same keys and algorithms as Verify and returns the same errors. If the issuer has signed an invalid token, the Logout then has
// the Issuer.
func (l *Logins) VerifyLogout(ctx context.Context, text string) (Logout, error) {
	issuer, claims, err := l.verifyToken(ctx, text, "logout+jwt", "jwt")
	if err != nil {
		return Logout{}, err
	}
	logout, err := l.logout(issuer, claims)
	if err != nil {
		return Logout{Issuer: issuer.name}, err
	}
	return logout, nil
}

// logout checks the claims of a token whose signature is valid, and returns its content.
func (l *Logins) logout(issuer *tokenIssuer, claims jwt.MapClaims) (Logout, error) {
	if err := checkAudience(claims, slices.Concat(issuer.Audiences, issuer.LogoutAudiences)); err != nil {
		return Logout{}, invalid("the claim aud does not contain an accepted audience: --jwt-logout-audience must have the client id")
	}
	issued, _, err := l.checkTimes(claims)
	switch {
	case err != nil:
		return Logout{}, err
	case l.cfg.Now().After(issued.Add(maxLogoutAge + leeway)):
		return Logout{}, invalid("the token is older than %s", duration.Format(maxLogoutAge))
	}
	events, _ := claims["events"].(map[string]any)
	if _, ok := events[logoutEvent].(map[string]any); !ok {
		return Logout{}, invalid("the claim events must have the member %s", logoutEvent)
	}
	if _, there := claims["nonce"]; there {
		return Logout{}, invalid("a logout token must not have a nonce")
	}
	jti, err := textClaim(claims, "jti", maxJTIBytes)
	if err != nil || jti == "" {
		return Logout{}, invalid("the claim jti must be a string of 1 to %d bytes without control characters", maxJTIBytes)
	}
	out := Logout{Issuer: issuer.name, IssuedAt: issued, ID: logoutID(issuer.name, jti)}
	if out.Subject, err = textClaim(claims, "sub", session.MaxSubjectBytes); err != nil {
		return Logout{}, err
	}
	if out.SID, err = textClaim(claims, "sid", session.MaxSIDBytes); err != nil {
		return Logout{}, err
	}
	if out.Subject == "" && out.SID == "" {
		return Logout{}, invalid("a logout token needs the claim sub or sid")
	}
	if out.Subject == "" {
		return out, nil
	}
	if out.UserID, err = issuer.userID(out.Subject); err != nil {
		return Logout{}, err
	}
	return out, nil
}

func logoutID(issuer, jti string) [32]byte {
	h := sha256.New()
	for _, text := range []string{"holdfast logout token", issuer, jti} {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(text))))
		h.Write([]byte(text))
	}
	return [32]byte(h.Sum(nil))
}
