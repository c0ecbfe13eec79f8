package tokens

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session"
)

// Limits of a JWT.
const (
	MinLifetime     = 10 * time.Second
	MaxLifetime     = 10 * time.Minute
	DefaultLifetime = 5 * time.Minute

	MaxAudienceBytes = 256
	MaxBytes         = 4 << 10
)

// Claims are the claims of a JWT.
type Claims struct {
	jwt.RegisteredClaims
	Audience  string   `json:"aud"` // replaces the array of RegisteredClaims
	SessionID string   `json:"sid"`
	TenantID  string   `json:"tenant_id,omitempty"`
	Confined  bool     `json:"confined,omitempty"`  // a tenant's key chose the subject, so verifiers must expect that tenant
	AuthTime  int64    `json:"auth_time,omitempty"` // seconds since 1970
	Level     string   `json:"acr,omitempty"`
	Methods   []string `json:"amr,omitempty"`
	Actor     Actor    `json:"act,omitzero"`
	// Only Signer.ForApp sets these claims, so App proves that the session has passed a check.
	App    string            `json:"app,omitempty"`
	Email  string            `json:"email,omitempty"`
	Name   string            `json:"preferred_username,omitempty"`
	Groups []string          `json:"groups,omitempty"`
	More   map[string]string `json:"claims,omitempty"` // in an object, so that none can replace another claim
	// Data has the requested protected keys that the session's data has. It is nil if none was requested.
	Data map[string]json.RawMessage `json:"data,omitzero"`
}

// Actor is the staff member who acts for the user (RFC 8693, section 4.1).
type Actor struct {
	Subject string `json:"sub"`
}

// ClaimsOf returns the claims for a session. The JWT ends after the given lifetime, or with the session.
func ClaimsOf(s *session.Session, audience string, lifetime time.Duration, now session.Time) Claims {
	issued := now.Std().Truncate(time.Second)
	expires := issued.Add(lifetime)
	if end := s.ExpiresAt().Std().Truncate(time.Second); end.Before(expires) {
		expires = end
	}
	c := Claims{
		Audience: audience, SessionID: s.ID.String(), TenantID: s.TenantID,
		Level: s.Auth.Level, Methods: strings.Fields(s.Auth.Methods), Actor: Actor{s.Impersonator.UserID},
	}
	c.Confined = s.Confined && s.TenantID != "" // a key for sessions without a tenant has no tenant to expect
	c.Subject, c.IssuedAt, c.ExpiresAt = s.UserID, jwt.NewNumericDate(issued), jwt.NewNumericDate(expires)
	if s.Auth.Time != 0 {
		c.AuthTime = s.Auth.Time.Std().Unix()
	}
	return c
}

// IsToken reports whether a text has the header of a JWT of this package. It does not verify the JWT.
func IsToken(text string) bool {
	header, _, _ := strings.Cut(text, ".")
	raw, err := base64.RawURLEncoding.DecodeString(header)
	var read struct {
		Type string `json:"typ"`
	}
	return err == nil && json.Unmarshal(raw, &read) == nil && strings.EqualFold(strings.TrimPrefix(read.Type, "application/"), Type)
}
