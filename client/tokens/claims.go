package tokens

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// Claims is what a short token says about a session.
type Claims struct {
	UserID       string                 `json:"sub"` // "" for an anonymous session
	SessionID    string                 `json:"sid"` // public id of the session, as in events and webhooks
	TenantID     string                 `json:"tenant_id"`
	TokenID      string                 `json:"jti"`
	Level        string                 `json:"acr"` // strength of the login, such as "aal2"
	Methods      holdfast.Methods       `json:"amr"`
	Impersonator *holdfast.Impersonator `json:"act"`  // the staff member who acts for the user, or nil
	Data         json.RawMessage        `json:"data"` // the requested keys of the session's data; Decode decodes them
	AuthTime     time.Time              `json:"-"`    // when the user last authenticated
	ExpiresAt    time.Time              `json:"-"`
}

// Decode decodes Data into v. It does nothing if the token has no data.
func (c *Claims) Decode(v any) error {
	if c.Data == nil {
		return nil
	}
	if err := json.Unmarshal(c.Data, v); err != nil {
		return fmt.Errorf("tokens: decode the data of session %s: %w", c.SessionID, err)
	}
	return nil
}

// wireClaims has the claims as they are in the JWT. Times are whole seconds; jwt.NumericDate would also accept texts.
type wireClaims struct {
	Claims
	Confined      bool             `json:"confined"` // a tenant's key created the session
	Issuer        string           `json:"iss"`
	Audience      jwt.ClaimStrings `json:"aud"`
	Expires       *int64           `json:"exp"`
	NotBefore     *int64           `json:"nbf"`
	Issued        *int64           `json:"iat"`
	Authenticated *int64           `json:"auth_time"`
}

func (c *wireClaims) claims() *Claims {
	c.ExpiresAt = time.Unix(*c.Expires, 0).UTC()
	if c.Authenticated != nil {
		c.AuthTime = time.Unix(*c.Authenticated, 0).UTC()
	}
	return &c.Claims
}

func date(seconds *int64) (*jwt.NumericDate, error) {
	if seconds == nil {
		return nil, nil
	}
	return jwt.NewNumericDate(time.Unix(*seconds, 0)), nil
}

// These methods implement jwt.Claims.

func (c *wireClaims) GetExpirationTime() (*jwt.NumericDate, error) { return date(c.Expires) }
func (c *wireClaims) GetNotBefore() (*jwt.NumericDate, error)      { return date(c.NotBefore) }
func (c *wireClaims) GetIssuedAt() (*jwt.NumericDate, error)       { return date(c.Issued) }
func (c *wireClaims) GetIssuer() (string, error)                   { return c.Issuer, nil }
func (c *wireClaims) GetSubject() (string, error)                  { return c.UserID, nil }
func (c *wireClaims) GetAudience() (jwt.ClaimStrings, error)       { return c.Audience, nil }
