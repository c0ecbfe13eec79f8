package session

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"strconv"
	"time"
)

// ProviderTokens are the tokens that an identity provider has issued for a session's user.
type ProviderTokens struct {
	Issuer   string
	ClientID string
	Access   string
	Refresh  string
	ID       string // only for the logout at the provider
	// ExpiresAt is when Access expires, by the log's clock. It's zero if the provider didn't say.
	ExpiresAt Time
	RenewAt   Time
	// StaleAt is when Refresh is about to expire. It's zero if the provider didn't say.
	StaleAt Time
	// FromLogin is set if Holdfast's own login has stored the tokens. A backend could store any user's.
	FromLogin bool
	// Replaced is set if Refresh is gone, and another session of the user may have the one that is valid now.
	Replaced bool
}

// Lifetimes says how long a provider's tokens last. Zero is unknown.
type Lifetimes struct{ Access, Refresh time.Duration }

// RefreshLifetimeFields are the names under which providers send the seconds that a refresh token lasts. No standard has one.
var RefreshLifetimeFields = []string{"refresh_expires_in", "refresh_token_expires_in"}

// ParseLifetime reads the seconds in a field of a token response, and reports whether they're valid.
func ParseLifetime(text string) (time.Duration, bool) {
	seconds, err := strconv.ParseFloat(text, 64)
	if valid := err == nil && seconds >= 0; !valid {
		return 0, false
	}
	return time.Duration(math.Ceil(min(seconds, MaxAbsolute.Seconds()))) * time.Second, true
}

// MaxProviderTokensBytes limits all provider tokens of a session together.
const MaxProviderTokensBytes = 64 << 10

const (
	// renewMargin is how long before its expiry a token counts as expiring, unless that's more than half of its lifetime.
	renewMargin = time.Minute
	// renewUnknown is the age at which an access token with an unknown lifetime is refreshed.
	renewUnknown = 5 * time.Minute
)

// Errors of reading a session's access token.
var (
	ErrNoTokens       = &Error{Code: CodeNoProviderTokens, Detail: "the session has no valid tokens of the identity provider: send the user to the login again"}
	ErrProviderFailed = &Error{Code: CodeProviderFailed, Detail: "the access token has expired, and the identity provider hasn't refreshed it: try again, and ask an operator if it keeps failing"}
)

// ErrUnconfirmed means that the provider has neither confirmed nor rejected a session in time.
var ErrUnconfirmed = &Error{Code: CodeUnconfirmed, Detail: "the identity provider hasn't confirmed the session yet: try again"}

// Errors of calling the provider. Any other error means that the provider may have used up the refresh token.
var (
	ErrGrantInvalid = errors.New("the provider has rejected the refresh token")
	ErrTokenDead    = errors.New("the provider can't use the refresh token") // unlike ErrGrantInvalid, it says nothing about the user
	ErrNotRefreshed = errors.New("the provider hasn't accepted the request")
)

// Outage wraps an error of calling the provider that says nothing about the user, such as a timeout.
type Outage struct {
	Err        error
	RetryAfter time.Duration
	// Unproven is set if the provider may be working, or if visitors may have caused the error. That earns no grace period.
	Unproven bool
}

func (o *Outage) Error() string { return o.Err.Error() }
func (o *Outage) Unwrap() error { return o.Err }

// Valid returns ErrInvalidRequest unless the tokens can be stored, and can travel in a header.
func (t *ProviderTokens) Valid() error {
	if t.Access == "" {
		return ErrInvalidRequest.With("access_token is missing")
	}
	if size := len(t.Access) + len(t.Refresh) + len(t.ID); size > MaxProviderTokensBytes {
		return ErrInvalidRequest.With("the provider's tokens have %d bytes; the limit is %d", size, MaxProviderTokensBytes)
	}
	return cmp.Or(
		validName("access_token", t.Access, MaxProviderTokensBytes), validName("refresh_token", t.Refresh, MaxProviderTokensBytes),
		validName("issuer", t.Issuer, MaxIssuerBytes), validName("client_id", t.ClientID, MaxIssuerBytes),
	)
}

// SetLifetimes sets the times of tokens that were issued at the given time.
func (t *ProviderTokens) SetLifetimes(issued Time, lifetimes Lifetimes) {
	expiring := func(lifetime time.Duration) Time { return issued.Add(max(lifetime-renewMargin, lifetime/2)) }
	t.ExpiresAt, t.RenewAt = 0, issued.Add(renewUnknown)
	if access := min(lifetimes.Access, MaxAbsolute); access > 0 {
		t.ExpiresAt, t.RenewAt = issued.Add(access), expiring(access)
	}
	if lifetimes.Refresh > 0 {
		t.StaleAt = expiring(lifetimes.Refresh)
	}
}

// Dropped returns what remains of tokens that can't be refreshed: the ID token, which a logout at the provider may need.
func (t *ProviderTokens) Dropped() ProviderTokens {
	return ProviderTokens{ID: t.ID, ExpiresAt: 1, FromLogin: t.FromLogin}
}

// UsableAt reports whether the access token hasn't expired at the given time.
func (t *ProviderTokens) UsableAt(now Time) bool { return t.ExpiresAt == 0 || now < t.ExpiresAt }

// LogValue returns "***".
func (ProviderTokens) LogValue() slog.Value { return slog.StringValue(redacted) }

// tokensJSON is the stored form of ProviderTokens, before it's encrypted.
type tokensJSON struct {
	Issuer    string `json:"issuer"`
	ClientID  string `json:"client_id"`
	Access    string `json:"access_token"`
	Refresh   string `json:"refresh_token,omitempty"`
	ID        string `json:"id_token,omitempty"`
	ExpiresAt int64  `json:"expires_at,omitempty"`
	RenewAt   int64  `json:"renew_at"`
	StaleAt   int64  `json:"stale_at,omitempty"`
	FromLogin bool   `json:"from_login,omitempty"`
	Replaced  bool   `json:"replaced,omitempty"`
}

// tokensPurpose must never change, because it determines the keys of stored tokens.
const tokensPurpose = "holdfast provider tokens v1"

// SealTokens encrypts the tokens of a session. Unlike a cluster key, the blinding key never changes, so a rotation rewrites no tokens.
func (k BlindingKey) SealTokens(rand io.Reader, id ID, t *ProviderTokens) ([]byte, error) {
	sealer, err := NewSealer(k[:], id[:], tokensPurpose)
	if err != nil {
		return nil, err
	}
	plain, err := json.Marshal(tokensJSON{t.Issuer, t.ClientID, t.Access, t.Refresh, t.ID, int64(t.ExpiresAt), int64(t.RenewAt), int64(t.StaleAt), t.FromLogin, t.Replaced})
	if err != nil {
		return nil, err
	}
	return sealer.Seal(rand, plain, nil)
}

// OpenTokens reverses SealTokens.
func (k BlindingKey) OpenTokens(id ID, sealed []byte) (t ProviderTokens, err error) {
	sealer, err := NewSealer(k[:], id[:], tokensPurpose)
	if err != nil {
		return t, err
	}
	plain, ok := sealer.Open(sealed, nil)
	if !ok {
		return t, fmt.Errorf("the provider tokens of session %s can't be decrypted", id)
	}
	var s tokensJSON
	err = json.Unmarshal(plain, &s)
	return ProviderTokens{s.Issuer, s.ClientID, s.Access, s.Refresh, s.ID, Time(s.ExpiresAt), Time(s.RenewAt), Time(s.StaleAt), s.FromLogin, s.Replaced}, err
}

// SetTokens requests that the actor's session stores these tokens instead of its present ones.
type SetTokens struct {
	Actor    Actor
	Tokens   ProviderTokens // without times
	Lifetime Lifetimes
	// Idempotency keeps a late repetition from storing a refresh token that has been used since.
	Idempotency *Idempotency
}
