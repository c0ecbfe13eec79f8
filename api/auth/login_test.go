package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"go.uber.org/goleak"
	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	testIssuer   = "https://tenant.example.auth0.com/"
	testAudience = "https://api.example.com"
)

// testKeys generates the keys only once, because generating RSA keys is slow.
var testKeys = sync.OnceValue(func() map[string]crypto.Signer {
	rs, _ := rsa.GenerateKey(rand.Reader, 2048)
	ps, _ := rsa.GenerateKey(rand.Reader, 2048)
	weak, _ := rsa.GenerateKey(rand.Reader, 1024)
	es, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p384, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	p521, _ := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	_, ed, _ := ed25519.GenerateKey(rand.Reader)
	return map[string]crypto.Signer{"rs": rs, "ps": ps, "weak": weak, "es": es, "p384": p384, "p521": p521, "ed": ed}
})

func b64(raw []byte) string { return base64.RawURLEncoding.EncodeToString(raw) }

// jwk returns the public part of a key as a JWK, with further members added.
func jwk(kid string, key crypto.Signer, more map[string]any) map[string]any {
	out := map[string]any{"kid": kid, "use": "sig"}
	switch public := key.Public().(type) {
	case *rsa.PublicKey:
		out["kty"], out["n"], out["e"] = "RSA", b64(public.N.Bytes()), b64(big.NewInt(int64(public.E)).Bytes())
	case *ecdsa.PublicKey:
		raw, _ := public.Bytes()
		half := (len(raw) - 1) / 2
		out["kty"], out["crv"], out["x"], out["y"] = "EC", public.Curve.Params().Name, b64(raw[1:1+half]), b64(raw[1+half:])
	case ed25519.PublicKey:
		out["kty"], out["crv"], out["x"] = "OKP", "Ed25519", b64(public)
	}
	maps.Copy(out, more)
	return out
}

func jwks(keys ...map[string]any) []byte {
	raw, _ := json.Marshal(map[string]any{"keys": keys})
	return raw
}

func allKeys() []byte {
	keys := testKeys()
	return jwks(
		jwk("rs", keys["rs"], map[string]any{"alg": "RS256"}),
		jwk("rs-bare", keys["rs"], nil),
		jwk("ps", keys["ps"], map[string]any{"alg": "PS256"}),
		jwk("es", keys["es"], map[string]any{"alg": "ES256"}),
		jwk("ed", keys["ed"], map[string]any{"alg": "EdDSA"}),
		jwk("ed-bare", keys["ed"], nil),
		jwk("ed25519", keys["ed"], map[string]any{"alg": "Ed25519"}),
		jwk("weak", keys["weak"], nil),
		jwk("rs512", keys["rs"], map[string]any{"alg": "RS512"}),
		jwk("p384", keys["p384"], nil),
		jwk("p384-as-256", keys["p384"], map[string]any{"alg": "ES256"}),
		jwk("p521", keys["p521"], map[string]any{"alg": "ES512"}),
		jwk("enc", keys["rs"], map[string]any{"use": "enc"}),
		map[string]any{"kid": "oct", "kty": "oct", "k": b64([]byte("0123456789abcdef0123456789abcdef")), "alg": "HS256"},
	)
}

var testNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func goodClaims() jwt.MapClaims {
	return jwt.MapClaims{
		"iss": testIssuer, "aud": testAudience, "sub": "auth0|123", "sid": "s1", "org_id": "org_1",
		"iat": testNow.Add(-time.Minute).Unix(), "exp": testNow.Add(time.Hour).Unix(),
	}
}

type opened struct {
	*Logins
	fetches *atomic.Int64
	serve   func(http.HandlerFunc)
}

// openTestLogins serves a key set over HTTP and returns Logins that verify the tokens of testIssuer with it.
func openTestLogins(t *testing.T, change func(*LoginConfig)) opened {
	t.Helper()
	var fetches atomic.Int64
	var handler atomic.Value
	handler.Store(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(allKeys()) }))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fetches.Add(1)
		handler.Load().(http.HandlerFunc)(w, r)
	}))
	t.Cleanup(server.Close)
	cfg := LoginConfig{
		Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{"other", testAudience}, JWKSURL: server.URL + "/jwks", TenantClaim: "org_id"}},
		Now:     func() time.Time { return testNow },
	}
	if change != nil {
		change(&cfg)
	}
	logins := must.Get(OpenLogins(cfg))(t)
	t.Cleanup(func() { logins.Close() })
	for _, issuer := range logins.issuers {
		issuer.source.downloads.SetLimit(rate.Inf)
	}
	return opened{logins, &fetches, func(h http.HandlerFunc) { handler.Store(h) }}
}

func sign(t *testing.T, method jwt.SigningMethod, header map[string]any, claims jwt.MapClaims, key any) string {
	t.Helper()
	token := jwt.NewWithClaims(method, claims)
	maps.Copy(token.Header, header)
	return must.Get(token.SignedString(key))(t)
}

func signRS(t *testing.T, claims jwt.MapClaims) string {
	return sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs"}, claims, testKeys()["rs"])
}

// ed25519Method signs with EdDSA, and names the algorithm as RFC 9864 does.
type ed25519Method struct{ *jwt.SigningMethodEd25519 }

func (ed25519Method) Alg() string { return "Ed25519" }

// The logins arrive at once, and all wait for the same download of the key set.
func TestVerify_AcceptsEachAlgorithm(t *testing.T) {
	logins := openTestLogins(t, nil)
	var group sync.WaitGroup
	for _, c := range []struct {
		method jwt.SigningMethod
		kid    string
		key    string
	}{
		{jwt.SigningMethodRS256, "rs", "rs"},
		{jwt.SigningMethodRS256, "rs-bare", "rs"},
		{jwt.SigningMethodRS384, "rs-bare", "rs"},
		{jwt.SigningMethodRS512, "rs512", "rs"},
		{jwt.SigningMethodPS256, "ps", "ps"},
		{jwt.SigningMethodPS256, "rs-bare", "rs"},
		{jwt.SigningMethodPS384, "rs-bare", "rs"},
		{jwt.SigningMethodPS512, "rs-bare", "rs"},
		{jwt.SigningMethodES384, "p384", "p384"},
		{jwt.SigningMethodES512, "p521", "p521"},
		{jwt.SigningMethodES256, "es", "es"},
		{jwt.SigningMethodEdDSA, "ed", "ed"},
		{jwt.SigningMethodEdDSA, "ed25519", "ed"},
		{ed25519Method{jwt.SigningMethodEdDSA}, "ed", "ed"},
		{ed25519Method{jwt.SigningMethodEdDSA}, "ed-bare", "ed"},
		{ed25519Method{jwt.SigningMethodEdDSA}, "ed25519", "ed"},
	} {
		text := sign(t, c.method, map[string]any{"kid": c.kid}, goodClaims(), testKeys()[c.key])
		want := Login{
			UserID: "auth0|123", TenantID: "org_1", Issuer: testIssuer, Subject: "auth0|123", SID: "s1",
			IssuedAt: testNow.Add(-time.Minute), Since: testNow.Add(-time.Minute),
		}
		group.Go(func() {
			if login, err := logins.Verify(t.Context(), text); err != nil || login != want {
				t.Errorf("%s with the key %s: got %+v, %v, want %+v", c.method.Alg(), c.kid, login, err, want)
			}
		})
	}
	group.Wait()
	if n := logins.fetches.Load(); n != 1 {
		t.Errorf("%d fetches of the key set", n)
	}
}

func TestVerify_RejectsForgedTokens(t *testing.T) {
	logins := openTestLogins(t, nil)
	keys := testKeys()
	good := signRS(t, goodClaims())
	parts := strings.Split(good, ".")
	publicPEM, _ := x509.MarshalPKIXPublicKey(keys["rs"].Public())
	asPEM := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicPEM})
	header := func(h string) string { return b64([]byte(h)) }
	attacker, _ := rsa.GenerateKey(rand.Reader, 2048)
	var outbound atomic.Int64
	lure := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		outbound.Add(1)
		w.Write(jwks(jwk("rs", attacker, nil)))
	}))
	defer lure.Close()

	outer := b64([]byte(`{"alg":"RS256","kid":"rs","cty":"JWT"}`)) + "." + b64([]byte(good))
	signature := must.Get(jwt.SigningMethodRS256.Sign(outer, keys["rs"]))(t)
	nested := outer + "." + b64(signature)

	another := goodClaims()
	another["sub"] = "admin"
	es := strings.Split(sign(t, jwt.SigningMethodES256, map[string]any{"kid": "es"}, goodClaims(), keys["es"]), ".")
	digest := sha256.Sum256([]byte(es[0] + "." + es[1]))
	der := must.Get(keys["es"].Sign(rand.Reader, digest[:], crypto.SHA256))(t)

	cases := map[string]string{
		"empty":              "",
		"no dots":            "abc",
		"five parts":         "a.b.c.d.e",
		"a megabyte of dots": strings.Repeat(".", 1<<20),
		"8 KiB of dots":      strings.Repeat(".", 8<<10),
		"alg none":           header(`{"alg":"none","kid":"rs"}`) + "." + parts[1] + ".",
		"alg NONE":           header(`{"alg":"NONE","kid":"rs"}`) + "." + parts[1] + ".",
		"alg nOnE signed":    header(`{"alg":"nOnE","kid":"rs"}`) + "." + parts[1] + "." + parts[2],
		"alg missing":        header(`{"kid":"rs"}`) + "." + parts[1] + "." + parts[2],
		"alg a number":       header(`{"alg":1,"kid":"rs"}`) + "." + parts[1] + "." + parts[2],
		"empty signature":    parts[0] + "." + parts[1] + ".",
		"stripped signature": parts[0] + "." + parts[1],
		"signature of other": parts[0] + "." + parts[1] + "." + strings.Split(sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs"}, goodClaims(), attacker), ".")[2],
		"padded signature":   good + "=",
		"HS256 with the PEM": sign(t, jwt.SigningMethodHS256, map[string]any{"kid": "rs"}, goodClaims(), asPEM),
		"HS256 with the DER": sign(t, jwt.SigningMethodHS256, map[string]any{"kid": "rs"}, goodClaims(), publicPEM),
		"HS256 with oct":     sign(t, jwt.SigningMethodHS256, map[string]any{"kid": "oct"}, goodClaims(), []byte("0123456789abcdef0123456789abcdef")),
		"PS256 on RS256":     sign(t, jwt.SigningMethodPS256, map[string]any{"kid": "rs"}, goodClaims(), keys["rs"]),
		"HS256 on bare RSA":  sign(t, jwt.SigningMethodHS256, map[string]any{"kid": "rs-bare"}, goodClaims(), asPEM),
		"RS256 on PS256":     sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "ps"}, goodClaims(), keys["ps"]),
		"RS512 on RS256":     sign(t, jwt.SigningMethodRS512, map[string]any{"kid": "rs"}, goodClaims(), keys["rs"]),
		"ES256 on RSA kid":   sign(t, jwt.SigningMethodES256, map[string]any{"kid": "rs"}, goodClaims(), keys["es"]),
		"ES384 on ES256":     sign(t, jwt.SigningMethodES384, map[string]any{"kid": "p384-as-256"}, goodClaims(), keys["p384"]),
		"weak RSA":           sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "weak"}, goodClaims(), keys["weak"]),
		"encryption key":     sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "enc"}, goodClaims(), keys["rs"]),
		"no kid of several":  sign(t, jwt.SigningMethodRS256, nil, goodClaims(), keys["rs"]),
		"kid a number":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": 7}, goodClaims(), keys["rs"]),
		"kid a path":         sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "../../etc/passwd"}, goodClaims(), keys["rs"]),
		"kid a query":        sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "' OR 1=1 --"}, goodClaims(), keys["rs"]),
		"kid long":           sign(t, jwt.SigningMethodRS256, map[string]any{"kid": strings.Repeat("k", 300)}, goodClaims(), keys["rs"]),
		"unknown crit":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "crit": []string{"x"}, "x": 1}, goodClaims(), keys["rs"]),
		"empty crit":         sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "crit": []string{}}, goodClaims(), keys["rs"]),
		"logout token":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "typ": "logout+jwt"}, goodClaims(), keys["rs"]),
		"typ a number":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "typ": 3}, goodClaims(), keys["rs"]),
		"embedded jwk":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "jwk": jwk("rs", attacker, nil)}, goodClaims(), attacker),
		"embedded x5c":       sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "x5c": []string{"MIIB"}}, goodClaims(), attacker),
		"jku of a known kid": sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "jku": lure.URL}, goodClaims(), attacker),
		"x5u of a known kid": sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "x5u": lure.URL}, goodClaims(), attacker),
		"kid an address":     sign(t, jwt.SigningMethodRS256, map[string]any{"kid": lure.URL}, goodClaims(), attacker),
		"nested JWT":         nested,
		"JWE":                b64([]byte(`{"alg":"RSA-OAEP","enc":"A256GCM","kid":"rs"}`)) + "." + parts[1] + "." + parts[1] + "." + parts[2] + "." + parts[2],
		"jku":                sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "lure", "jku": lure.URL}, goodClaims(), attacker),
		"x5u":                sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "lure", "x5u": lure.URL}, goodClaims(), attacker),
		"over the limit":     signRS(t, func() jwt.MapClaims { c := goodClaims(); c["pad"] = strings.Repeat("x", MaxJWTBytes); return c }()),
		"alg in lower case":  sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "alg": "rs256"}, goodClaims(), keys["rs"]),
		"HS256 with nothing": sign(t, jwt.SigningMethodHS256, map[string]any{"kid": "rs"}, goodClaims(), []byte{}),
		"crit b64":           sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "crit": []string{"b64"}, "b64": false}, goodClaims(), keys["rs"]),
		"DPoP proof":         sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "typ": "dpop+jwt"}, goodClaims(), keys["rs"]),
		"an unused bit":      good[:len(good)-1] + string(good[len(good)-1]+1),
		"a blank":            parts[0] + "." + parts[1] + "." + parts[2][:9] + " " + parts[2][9:],
		"claims of another":  parts[0] + "." + strings.Split(signRS(t, another), ".")[1] + "." + parts[2],
		"r and s of zero":    es[0] + "." + es[1] + "." + strings.Repeat("A", 86),
		"a signature in DER": es[0] + "." + es[1] + "." + b64(der),
		"JSON serialization": `{"protected":"` + parts[0] + `","payload":"` + parts[1] + `","signature":"` + parts[2] + `"}`,
		"two tokens":         good + "," + good,
		"in quotes":          `"` + good + `"`,
		"header not JSON":    b64([]byte("{")) + "." + parts[1] + "." + parts[2],
		"claims not JSON":    parts[0] + "." + b64([]byte("[]")) + "." + parts[2],
	}
	for name, text := range cases {
		_, err := logins.Verify(t.Context(), text)
		if session.CodeOf(err) != session.CodeLoginInvalid {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if n := outbound.Load(); n != 0 {
		t.Errorf("%d connections to where a token pointed", n)
	}
	if _, err := logins.Verify(t.Context(), good); err != nil {
		t.Errorf("the good token: %v", err)
	}
}

func TestVerify_ChecksClaims(t *testing.T) {
	logins := openTestLogins(t, nil)
	at := func(d time.Duration) int64 { return testNow.Add(d).Unix() }
	const drop = "drop"
	for _, c := range []struct {
		name  string
		claim string
		value any
		ok    bool
	}{
		{"aud a list with ours", "aud", []string{"x", testAudience}, true},
		{"aud another", "aud", "https://api.example.com/", false},
		{"aud empty list", "aud", []string{}, false},
		{"aud missing", "aud", drop, false},
		{"aud a number", "aud", 1, false},
		{"aud null", "aud", nil, false},
		{"aud an object", "aud", map[string]any{testAudience: true}, false},
		{"aud two of ours", "aud", []string{testAudience, "other"}, true},
		{"aud a mixed list", "aud", []any{testAudience, 1}, false},
		{"iss without its slash", "iss", strings.TrimSuffix(testIssuer, "/"), false},
		{"iss upper case", "iss", strings.ToUpper(testIssuer), false},
		{"iss a list", "iss", []string{testIssuer}, false},
		{"iss null", "iss", nil, false},
		{"iss missing", "iss", drop, false},
		{"exp just passed, within the leeway", "exp", at(-20 * time.Second), true},
		{"exp passed", "exp", at(-31 * time.Second), false},
		{"exp missing", "exp", drop, false},
		{"exp null", "exp", nil, false},
		{"exp a list", "exp", []int64{at(time.Hour)}, false},
		{"exp a string", "exp", "9999999999", false},
		{"exp negative", "exp", -1, false},
		{"exp huge", "exp", 1e300, false},
		{"exp beyond the longest life", "exp", at(25 * time.Hour), false},
		{"nbf now", "nbf", at(0), true},
		{"nbf within the leeway", "nbf", at(20 * time.Second), true},
		{"nbf in the future", "nbf", at(time.Minute), false},
		{"nbf a string", "nbf", "soon", false},
		{"nbf null", "nbf", nil, false},
		{"iat missing", "iat", drop, false},
		{"iat in the future", "iat", at(time.Minute), false},
		{"iat a fraction", "iat", float64(at(-time.Minute)) + 0.75, true},
		{"iat null", "iat", nil, false},
		{"iat within the leeway", "iat", at(30 * time.Second), true},
		{"iat just beyond the leeway", "iat", at(31 * time.Second), false},
		{"iat a boolean", "iat", true, false},
		{"sub missing", "sub", drop, false},
		{"sub empty", "sub", "", false},
		{"sub a number", "sub", 5, false},
		{"sub with a line feed", "sub", "a\nb", false},
		{"sub too long for a user", "sub", strings.Repeat("a", 257), false},
		{"sid a number", "sid", 5, false},
		{"events there", "events", map[string]any{}, false},
	} {
		claims := goodClaims()
		if c.value == drop {
			delete(claims, c.claim)
		} else {
			claims[c.claim] = c.value
		}
		login, err := logins.Verify(t.Context(), signRS(t, claims))
		if c.ok != (err == nil) || !c.ok && session.CodeOf(err) != session.CodeLoginInvalid {
			t.Errorf("%s: got %v", c.name, err)
		}
		if c.ok && c.claim != "iat" && login.IssuedAt != testNow.Add(-time.Minute) || login.IssuedAt.Nanosecond() != 0 {
			t.Errorf("%s: issued at %s", c.name, login.IssuedAt)
		}
	}
}

func TestVerify_ReadsTenant(t *testing.T) {
	const rejected = "rejected"
	for claim, want := range map[string]string{
		`{"id":"acme"}`:             "acme",
		`{"id":["acme"]}`:           "acme",
		`{"id":9007199254740993}`:   "9007199254740993",
		`{"id":[42]}`:               "42",
		`{"id":[]}`:                 "",
		`{"id":null}`:               "",
		`"acme"`:                    "",
		`{"id":["acme","initech"]}`: rejected,
		`{"id":true}`:               rejected,
		`{"id":["a\nb"]}`:           rejected,
	} {
		var log strings.Builder
		logins := openTestLogins(t, func(c *LoginConfig) {
			c.Issuers[0].TenantClaim, c.Logger = "o.id", slog.New(slog.NewTextHandler(&log, nil))
		})
		text := signRS(t, changed(jwt.MapClaims{"o": json.RawMessage(claim)}))
		for range 2 {
			login, err := logins.Verify(t.Context(), text)
			if want == rejected {
				demandRejection(t, claim, err, "the claim o.id must be")
			} else if err != nil || login.TenantID != want {
				t.Errorf("%s: tenant %q, %v", claim, login.TenantID, err)
			}
		}
		if warnings := strings.Count(log.String(), "--jwt-tenant-claim"); warnings > 1 || (warnings == 1) != (want == "") {
			t.Errorf("%s: the log says %q", claim, &log)
		}
	}
}

func TestLoginConfig_RejectsOverlappingUserPrefixes(t *testing.T) {
	one := Issuer{Issuer: "https://a/", Audiences: []string{"x"}, UserPrefix: "a:"}
	two := Issuer{Issuer: "https://b/", Audiences: []string{"x"}, UserPrefix: "b:"}
	if err := (LoginConfig{Issuers: []Issuer{one, two}}).Validate(); err != nil {
		t.Errorf("different prefixes: %v", err)
	}
	for _, prefix := range []string{"", "a:", "a:b", "a"} {
		two.UserPrefix = prefix
		if err := (LoginConfig{Issuers: []Issuer{one, two}}).Validate(); err == nil {
			t.Errorf("the prefixes %q and %q are accepted", one.UserPrefix, prefix)
		}
	}
}

func TestVerify_KeysApplyOnlyToTheirIssuer(t *testing.T) {
	dir := t.TempDir()
	issuer := func(name, key string) Issuer {
		path := filepath.Join(dir, name)
		must.Do(t, os.WriteFile(path, jwks(jwk("k", testKeys()[key], nil)), 0o600))
		return Issuer{Issuer: "https://" + name + "/", Audiences: []string{name}, UserPrefix: name + ":", JWKSFile: path}
	}
	l := openTestLogins(t, func(c *LoginConfig) { c.Issuers = []Issuer{issuer("a", "rs"), issuer("b", "ps")} })
	for _, c := range []struct {
		issuer, audience, key string
		want                  string // part of the error; "" if the login is accepted
	}{
		{"a", "a", "rs", ""},
		{"b", "b", "ps", ""},
		{"a", "a", "ps", "signature"},
		{"b", "b", "rs", "signature"},
		{"a", "b", "rs", "audience"},
	} {
		claims := goodClaims()
		claims["iss"], claims["aud"] = "https://"+c.issuer+"/", c.audience
		login, err := l.Verify(t.Context(), sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "k"}, claims, testKeys()[c.key]))
		if c.want != "" {
			demandRejection(t, c.issuer+" with the key "+c.key, err, c.want)
		} else if err != nil || login.UserID != c.issuer+":auth0|123" {
			t.Errorf("%s: %+v, %v", c.issuer, login, err)
		}
	}
}

func TestLoginConfig_RejectsInvalidIssuer(t *testing.T) {
	good := Issuer{Issuer: testIssuer, Audiences: []string{testAudience}}
	long, control, prefix, two, twoSets := good, good, good, good, good
	two.Issuer, two.JWKSFile = "https://a.example/ https://b.example/", "a.json"
	twoSets.JWKSURL = "https://a.example/keys https://b.example/keys"
	long.Issuer += strings.Repeat("x", session.MaxIssuerBytes)
	control.Issuer, control.JWKSURL = "a\nb", "https://issuer.example/"
	prefix.UserPrefix = strings.Repeat("p", session.MaxUserIDBytes+1)
	for name, issuer := range map[string]Issuer{"a long name": long, "a name with a line feed": control, "a long prefix": prefix, "two names": two, "two key sets": twoSets} {
		if err := (LoginConfig{Issuers: []Issuer{issuer}}).Validate(); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	if err := (LoginConfig{Issuers: []Issuer{good}}).Validate(); err != nil {
		t.Error(err)
	}
}

func TestLoginConfig_ReportsAllErrors(t *testing.T) {
	err := LoginConfig{MaxLifetime: -1, Issuers: []Issuer{{}, {Issuer: "ftp://x", Audiences: []string{""}, UserPrefix: "p", JWKSURL: "u", JWKSFile: "f"}}}.Validate()
	if err == nil {
		t.Fatal("accepted")
	}
	for _, part := range []string{"jwt-max-lifetime", "is empty", "jwt-audience is missing", "set only one of", "each issuer needs a user prefix"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q does not say %q", err, part)
		}
	}
}

func FuzzVerify(f *testing.F) {
	logins := must.Get(OpenLogins(LoginConfig{}))(f)
	defer logins.Close()
	f.Add("a.b.c")
	f.Add(b64([]byte(`{"alg":"RS256","kid":"x"}`)) + "." + b64([]byte(`{"iss":"x"}`)) + "." + b64([]byte("sig")))
	f.Add(b64([]byte(`{"alg":"RS256","typ":"logout+jwt"}`)) + "." + b64([]byte(`{"iss":"x","events":{}}`)) + "." + b64([]byte("sig")))
	f.Fuzz(func(t *testing.T, text string) {
		_, login := logins.Verify(t.Context(), text)
		_, logout := logins.VerifyLogout(t.Context(), text)
		if session.CodeOf(login) != session.CodeLoginInvalid || session.CodeOf(logout) != session.CodeLoginInvalid {
			t.Errorf("%q: %v, %v", text, login, logout)
		}
	})
}

func FuzzSignedToken(f *testing.F) {
	path := filepath.Join(f.TempDir(), "jwks.json")
	must.Do(f, os.WriteFile(path, jwks(jwk("es", testKeys()["es"], nil)), 0o600))
	logins := must.Get(OpenLogins(LoginConfig{
		Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{testAudience}, JWKSFile: path, TenantClaim: "org_id"}},
		Now:     func() time.Time { return testNow },
	}))(f)
	f.Cleanup(func() { logins.Close() })
	good, _ := json.Marshal(goodClaims())
	f.Add([]byte(`{"alg":"ES256","kid":"es","typ":"JWT"}`), good)
	f.Add([]byte(`{"alg":"ES256"}`), bytes.Replace(good, []byte(`"exp":`), []byte(`"exp":1e2,"exp":`), 1))
	f.Add([]byte(`{"alg":"none","kid":"es","crit":[]}`), []byte(`{"iss":`+strconv.Quote(testIssuer)+`,"aud":[[]],"exp":-0.1}`))
	f.Fuzz(func(t *testing.T, header, claims []byte) {
		signed := b64(header) + "." + b64(claims)
		signature := must.Get(jwt.SigningMethodES256.Sign(signed, testKeys()["es"]))(t)
		login, err := logins.Verify(t.Context(), signed+"."+b64(signature))
		if err != nil {
			if session.CodeOf(err) != session.CodeLoginInvalid {
				t.Errorf("%s %s: %v", header, claims, err)
			}
			return
		}
		if login.UserID == "" || login.Issuer != testIssuer || login.IssuedAt.After(testNow.Add(time.Minute)) || login.IssuedAt.Nanosecond() != 0 ||
			session.ValidUserID(login.UserID) != nil || session.ValidTenantID(login.TenantID) != nil ||
			session.ValidAuth(session.Auth{Issuer: login.Issuer, Subject: login.Subject, SID: login.SID}) != nil {
			t.Errorf("%s %s: accepted as %+v", header, claims, login)
		}
	})
}

func TestLogin_ReadsAuthTimeLevelAndMethods(t *testing.T) {
	long := strings.Repeat("x", session.MaxLevelBytes+1)
	many := `"` + strings.Repeat(`x","`, session.MaxMethods+5) + `x"`
	for _, c := range []struct {
		name, claims   string
		level, methods string
		at             int64 // 0: the token does not say it
	}{
		{"all", `{"acr":"aal2","amr":["pwd","otp"],"auth_time":100}`, "aal2", "pwd otp", 100},
		{"none", `{}`, "", "", 0},
		{"one method as a string", `{"amr":"pwd"}`, "", "pwd", 0},
		{"values that a session cannot store", `{"acr":"` + long + `","amr":["pwd","","two words",7,null,"` + long + `","otp"]}`, "", "pwd otp", 0},
		{"values of other types", `{"acr":2,"amr":{"a":1},"auth_time":"100"}`, "", "", 0},
		{"too many methods", `{"acr":"0","amr":[` + many + `]}`, "0", strings.TrimSpace(strings.Repeat("x ", session.MaxMethods)), 0},
		{"Supabase", `{"aal":"aal2","amr":[{"method":"totp","timestamp":300},{"method":"password","timestamp":200}]}`, "aal2", "totp password", 300},
		{"auth_time beside timestamps", `{"amr":[{"method":"totp","timestamp":300}],"auth_time":100}`, "", "totp", 100},
		{"a text", `{"auth_time":"1970-01-01T01:01:40.5+01:00"}`, "", "", 100},
		{"milliseconds", `{"https://a/x.at":1700000000000}`, "", "", 1_700_000_000},
		{"after the token", `{"auth_time":3000000000}`, "", "", 2_000_000_000},
		{"a negative time", `{"auth_time":-5}`, "", "", 0},
		{"claims of a name of their own", `{"https://a/x.at":100,"https://a/x.acr":"aal2","https://a/x.amr":["pwd","mfa"]}`, "aal2", "pwd mfa", 100},
		{"nested claims", `{"https://a/x":{"at":100,"acr":"aal2","amr":["pwd"]}}`, "aal2", "pwd", 100},
		{"a nested text", `{"https://a/x":{"at":"1970-01-01T00:01:40Z"}}`, "", "", 100},
		{"both names", `{"https://a/x.at":100,"https://a/x.acr":"aal2","https://a/x.amr":["pwd"],"auth_time":200,"acr":"aal1","amr":["otp"]}`, "aal2", "pwd", 100},
	} {
		decoder := json.NewDecoder(strings.NewReader(c.claims))
		decoder.UseNumber()
		var claims jwt.MapClaims
		must.Do(t, decoder.Decode(&claims))
		login := Login{IssuedAt: time.Unix(2_000_000_000, 0)}
		login.readAuthentication(claims, &Issuer{AuthTimeClaim: "https://a/x.at", LevelClaim: "https://a/x.acr", MethodsClaim: "https://a/x.amr"})
		var want time.Time
		if c.at != 0 {
			want = time.Unix(c.at, 0)
		}
		if login.Level != c.level || login.Methods != c.methods || !login.AuthTime.Truncate(time.Second).Equal(want) {
			t.Errorf("%s: got %+v", c.name, login)
		}
	}
}
