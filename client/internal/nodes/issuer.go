package nodes

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"maps"
	"os"
	"testing"
	"time"
)

const audience = "holdfast-test"

// Issuer signs login JWTs, like Auth0 or another OpenID Connect provider. There is no server at its address: nodes read
// its keys from a file.
type Issuer struct {
	Name string
	key  ed25519.PrivateKey
}

// NewIssuer returns an issuer with a key of its own.
func NewIssuer(t testing.TB) *Issuer {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &Issuer{"https://login.holdfast.invalid/", key}
}

// flags writes the issuer's public key to a file, and returns the flags that make a server accept the issuer's logins.
func (i *Issuer) flags(t testing.TB, file string) []string {
	t.Helper()
	public := base64.RawURLEncoding.EncodeToString(i.key.Public().(ed25519.PublicKey))
	keys, err := json.Marshal(map[string]any{"keys": []any{
		map[string]string{"kty": "OKP", "crv": "Ed25519", "x": public, "alg": "EdDSA", "use": "sig", "kid": "test"},
	}})
	if err == nil {
		err = os.WriteFile(file, keys, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{"--jwt-issuer", i.Name, "--jwt-audience", audience, "--jwt-jwks-file", file}
}

// Login returns a login JWT.
func (i *Issuer) Login(subject string) string { return i.LoginWith(subject, nil) }

// LoginWith returns a login JWT with more claims.
func (i *Issuer) LoginWith(subject string, more map[string]any) string {
	claims := map[string]any{"sub": subject, "exp": time.Now().Unix() + 3600}
	maps.Copy(claims, more)
	return i.sign("JWT", claims)
}

// Logout returns a logout token (OpenID Connect Back-Channel Logout 1.0) for all of a subject's logins.
func (i *Issuer) Logout(subject string) string { return i.LogoutWith(subject, nil) }

// LogoutWith returns a logout token with more claims.
func (i *Issuer) LogoutWith(subject string, more map[string]any) string {
	claims := map[string]any{
		"sub": subject, "jti": rand.Text(), "exp": time.Now().Unix() + 120,
		"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}},
	}
	maps.Copy(claims, more)
	return i.sign("logout+jwt", claims)
}

func (i *Issuer) sign(kind string, claims map[string]any) string {
	all := map[string]any{"iss": i.Name, "aud": audience, "iat": time.Now().Unix()}
	maps.Copy(all, claims)
	text := part(map[string]string{"alg": "EdDSA", "kid": "test", "typ": kind}) + "." + part(all)
	return text + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(i.key, []byte(text)))
}

func part(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // impossible: JSON can represent all values in this file
	}
	return base64.RawURLEncoding.EncodeToString(text)
}
