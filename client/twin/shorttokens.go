package twin

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"time"

	"github.com/golang-jwt/jwt/v5"

	holdfast "github.com/holdfastdb/holdfast/client"
)

const signingKeyID = "twin"

var tokenRoutes = map[string]handler{
	"POST /api/tokens/{$}":           (*call).createShortToken,
	"GET /.well-known/jwks.json":     (*call).tokenKeys,
	"GET /.well-known/jwks.json/{$}": (*call).tokenKeys,
}

func newSigningKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err) // impossible: rand.Reader never fails
	}
	return key
}

func (c *call) tokenKeys() (reply, error) {
	point, err := c.twin.signing.PublicKey.Bytes() // 0x04, x, y
	if err != nil {
		return reply{}, err
	}
	encode := base64.RawURLEncoding.EncodeToString
	return reply{body: map[string]any{"keys": []map[string]string{{
		"kty": "EC", "crv": "P-256", "alg": "ES256", "use": "sig", "kid": signingKeyID, "x": encode(point[1:33]), "y": encode(point[33:]),
	}}}}, nil
}

func (c *call) createShortToken() (reply, error) {
	var want struct {
		Audience, Lifetime string
		Claims             []string
	}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	if want.Audience == "" || len(want.Audience) > 256 {
		return reply{}, invalid(`the member "audience" must have 1 to 256 bytes`)
	}
	lifetime := 5 * time.Minute
	if want.Lifetime != "" {
		var err error
		if lifetime, err = parseDuration(want.Lifetime); err != nil || lifetime < 10*time.Second || lifetime > 10*time.Minute {
			return reply{}, invalid(`the member "lifetime" must be a duration from 10s to 10m`)
		}
	}
	for _, key := range want.Claims {
		if !c.twin.config.protects(key) {
			return reply{}, invalid("claims may only name protected keys of the data, and %q is none (--protected-keys)", key)
		}
	}
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	data := make(map[string]any)
	for _, key := range want.Claims {
		if value, ok := found.data[key]; ok {
			data[key] = value
		}
	}
	now := c.twin.log.now()
	expires := now.Add(lifetime)
	if expires.After(found.expires()) {
		expires = found.expires()
	}
	claims := jwt.MapClaims{
		"iss": "holdfast", "aud": want.Audience, "iat": now.Unix(), "exp": expires.Unix(),
		"jti": base64.RawURLEncoding.EncodeToString(random(16)), "sid": found.ID,
	}
	found.describe(claims, c.token)
	if want.Claims != nil {
		claims["data"] = data
	}
	unsigned := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	unsigned.Header["typ"], unsigned.Header["kid"] = "holdfast+jwt", signingKeyID
	signed, err := unsigned.SignedString(c.twin.signing)
	if err != nil {
		return reply{}, err
	}
	return reply{body: holdfast.ShortToken{
		Token: signed, ExpiresAt: expires.Truncate(time.Second), ExpiresIn: int(expires.Sub(now) / time.Second),
	}}, nil
}

// describe adds the claims about the user and the login that the session's token shows. Claims without a value are left
// out.
func (s *session) describe(claims jwt.MapClaims, text string) {
	auth := s.Auth
	if former := s.former(text); former != nil {
		auth = *former
	}
	for name, value := range map[string]string{"sub": s.UserID, "tenant_id": s.TenantID, "acr": auth.Level} {
		if value != "" {
			claims[name] = value
		}
	}
	if auth.Methods != "" {
		claims["amr"] = auth.Methods
	}
	if !auth.Time.IsZero() {
		claims["auth_time"] = auth.Time.Unix()
	}
	if s.Impersonator != nil {
		claims["act"] = map[string]string{"sub": s.Impersonator.UserID}
	}
}
