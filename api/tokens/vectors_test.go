package tokens

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"flag"
	"maps"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session"
)

var update = flag.Bool("update", false, "write client/testdata/tokens.json anew")

const vectorsFile = "../../client/testdata/tokens.json"

// vectors is the content of client/testdata/tokens.json, with which every client tests how it verifies tokens.
type vectors struct {
	About     string                       `json:"about"`
	Now       int64                        `json:"now"`
	Issuer    string                       `json:"issuer"`
	Audience  string                       `json:"audience"`
	Tolerance int64                        `json:"tolerance"`
	JWKS      map[string][]json.RawMessage `json:"jwks"`
	Tokens    []vector                     `json:"tokens"`
	Tenants   []tenantVector               `json:"tenants"`
}

// tenantVector is a case for the verifiers' option tenant.
type tenantVector struct {
	vector
	Tenant []string `json:"tenant"` // nil without the option
}

type vector struct {
	Name   string          `json:"name"`
	Valid  bool            `json:"valid"`
	Token  string          `json:"token"`
	Claims json.RawMessage `json:"claims,omitempty"` // of valid tokens
}

const about = "Short-lived JWTs for the tests of all clients. A client accepts those that are marked as valid, and refuses all others, if its clock " +
	"shows now (seconds since 1970), the nodes publish jwks, and it expects this issuer and audience. It ignores published keys whose type it does " +
	"not know. Each case in tenants has its own value of the option tenant. The tests of the server write this file: go test ./api/tokens -update"

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC).Unix()

type object = map[string]any

// with returns the object with other members. The value nil removes a member.
func with(base object, changes object) object {
	changed := maps.Clone(base)
	maps.Copy(changed, changes)
	maps.DeleteFunc(changed, func(_ string, value any) bool { return value == nil })
	return changed
}

func encode(raw []byte) string { return base64.RawURLEncoding.EncodeToString(raw) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func testKey(first byte) Key { return must(NewKey(bytes.Repeat([]byte{first}, 32))) }

// signed returns header and claims as a JWT with the signature that sign returns for them.
func signed(header, claims object, sign func(text string) []byte) string {
	text := encode(must(json.Marshal(header))) + "." + encode(must(json.Marshal(claims)))
	return text + "." + encode(sign(text))
}

// es256 signs without random numbers (RFC 6979), so that the file is always the same.
func (k Key) es256(text string) []byte {
	var parts struct{ R, S *big.Int }
	must(asn1.Unmarshal(k.der(text), &parts))
	return append(parts.R.FillBytes(make([]byte, 32)), parts.S.FillBytes(make([]byte, 32))...)
}

func (k Key) der(text string) []byte {
	digest := sha256.Sum256([]byte(text))
	return must(k.private.Sign(nil, digest[:], crypto.SHA256))
}

func hs256(secret []byte) func(string) []byte {
	return func(text string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
}

func makeVectors() vectors {
	current, next, removed := testKey(1), testKey(2), testKey(3)
	edwards := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{4}, 32))
	header := object{"alg": "ES256", "typ": Type, "kid": current.Public().ID}
	claims := object{
		"iss": "holdfast", "sub": "auth0|ada", "aud": "orders", "iat": now - 60, "exp": now + 240, "jti": "5yXq1dFSbS1jvIeUmWJ9gA",
		"sid": "019b7964-ae40-7000-8000-000000000001",
	}
	v := vectors{
		About: about, Now: now, Issuer: "holdfast", Audience: "orders", Tolerance: 10,
		JWKS: map[string][]json.RawMessage{"keys": {
			must(json.Marshal(current.Public())), must(json.Marshal(next.Public())),
			must(json.Marshal(object{"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "use": "sig", "kid": "ed25519", "x": encode(edwards.Public().(ed25519.PublicKey))})),
			json.RawMessage(`{"kty":"LATER","alg":"LATER-1","use":"sig","kid":"later","pub":"AAAA"}`),
		}},
	}
	add := func(name string, valid bool, token string) {
		one := vector{Name: name, Valid: valid, Token: token}
		if valid {
			one.Claims = must(base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1]))
		}
		v.Tokens = append(v.Tokens, one)
	}
	plain := signed(header, claims, current.es256)
	parts := strings.Split(plain, ".")
	accept := func(name string, changes object) {
		add(name, true, signed(header, with(claims, changes), current.es256))
	}
	reject := func(name string, changes object) {
		add(name, false, signed(header, with(claims, changes), current.es256))
	}
	badHeader := func(name string, changes object) {
		add(name, false, signed(with(header, changes), claims, current.es256))
	}

	accept("a user's session", nil)
	accept("an anonymous session", object{"sub": nil})
	accept("a tenant, the strength of the login and protected data", object{
		"tenant_id": "acme", "acr": "aal2", "amr": []string{"pwd", "otp"}, "auth_time": now - 600,
		"data": object{"role": "editor", "teams": []string{"žofie", "東京"}, "limits": object{"orders": 12.5}},
	})
	accept("a staff member who acts for the user", object{"act": object{"sub": "staff|grace"}})
	accept("several audiences, one of which is expected", object{"aud": []string{"invoices", "orders"}})
	accept("expired within the tolerance", object{"exp": now - 9})
	accept("issued by a node whose clock is a little ahead", object{"iat": now + 5})
	add("signed with another published key", true, signed(with(header, object{"kid": next.Public().ID}), claims, next.es256))

	reject("expired", object{"exp": now - 11})
	reject("no exp", object{"exp": nil})
	reject("exp is a text", object{"exp": "9999999999"})
	reject("not valid yet", object{"nbf": now + 60})
	reject("another audience", object{"aud": "invoices"})
	reject("several audiences, none of which is expected", object{"aud": []string{"invoices", "orders2"}})
	reject("an audience that begins with the expected one", object{"aud": "orders.internal"})
	reject("no audience", object{"aud": nil})
	reject("another issuer", object{"iss": "https://login.example.com/"})
	reject("an issuer in other letters", object{"iss": "Holdfast"})
	reject("no issuer", object{"iss": nil})
	badHeader("the typ of a login", object{"typ": "JWT"})
	badHeader("the typ of an access token", object{"typ": "at+jwt"})
	badHeader("no typ", object{"typ": nil})
	badHeader("an unknown kid", object{"kid": "unknown"})
	badHeader("no kid", object{"kid": nil})
	badHeader("the kid of another published key", object{"kid": next.Public().ID})
	badHeader("an extension that must be understood", object{"crit": []string{"later"}, "later": true})
	add("signed with a key that is not published, under its own kid", false, signed(with(header, object{"kid": removed.Public().ID}), claims, removed.es256))
	add("signed with a key that is not published, under a published kid", false, signed(header, claims, removed.es256))
	own := with(header, object{"jwk": removed.Public(), "kid": removed.Public().ID})
	add("the key is in the header", false, signed(own, claims, removed.es256))

	badHeader("alg names another curve", object{"alg": "ES384"})
	badHeader("alg none with a signature", object{"alg": "none"})
	nothing := func(string) []byte { return nil }
	add("alg none without a signature", false, signed(with(header, object{"alg": "none"}), claims, nothing))
	add("alg NONE without a signature", false, signed(with(header, object{"alg": "NONE"}), claims, nothing))
	symmetric := with(header, object{"alg": "HS256"})
	der := must(x509.MarshalPKIXPublicKey(&current.private.PublicKey))
	add("HS256 with the public key as PEM", false, signed(symmetric, claims, hs256(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))))
	add("HS256 with the public key as JWK", false, signed(symmetric, claims, hs256(v.JWKS["keys"][0])))
	add("EdDSA with a published key", false, signed(with(header, object{"alg": "EdDSA", "kid": "ed25519"}), claims,
		func(text string) []byte { return ed25519.Sign(edwards, []byte(text)) }))

	changed := encode(must(json.Marshal(with(claims, object{"sub": "auth0|eve"}))))
	add("changed claims", false, parts[0]+"."+changed+"."+parts[2])
	add("no signature", false, parts[0]+"."+parts[1]+".")
	add("a signature of zeros", false, parts[0]+"."+parts[1]+"."+encode(make([]byte, 64)))
	add("a signature in ASN.1", false, signed(header, claims, current.der))
	add("two parts", false, parts[0]+"."+parts[1])
	add("four parts", false, plain+"."+parts[2])
	add("claims that are no object", false, func() string {
		text := parts[0] + "." + encode([]byte(`"auth0|ada"`))
		return text + "." + encode(current.es256(text))
	}())
	add("a session token", false, "hfs_019b7964-ae40-7000-8000-000000000001."+encode(make([]byte, 32)))
	add("nothing", false, "")

	tenant := func(name string, valid bool, changes object, option ...string) {
		token := signed(header, with(claims, changes), current.es256)
		v.Tenants = append(v.Tenants, tenantVector{vector{Name: name, Valid: valid, Token: token}, option})
	}
	marked, unmarked := object{"tenant_id": "shop", "confined": true}, object{"tenant_id": "shop"} // 0.20.0 marks none
	tenant("no option, and a confined session", false, marked)
	tenant("no option, and a customer of one app", true, unmarked)
	tenant("its own tenant", true, marked, "shop")
	tenant("its own tenant, unmarked", true, unmarked, "shop")
	tenant("another tenant", false, marked, "office")
	tenant("another tenant, unmarked", false, unmarked, "office")
	tenant("a part of the expected tenant", false, marked, "shop-2")
	tenant("no tenant where one is expected", false, nil, "shop")
	tenant("a tenant whose name is a star", false, object{"tenant_id": "*", "confined": true}, "shop")
	tenant("in the list", true, marked, "office", "shop")
	tenant("not in the list", false, marked, "office", "wiki")
	tenant("any tenant", true, marked, "*")
	tenant("any tenant, and none", true, nil, "*")
	return v
}

// verify is the rule that all clients follow.
func (v vectors) verify(text string) error {
	parser := jwt.NewParser(jwt.WithValidMethods([]string{"ES256"}), jwt.WithIssuer(v.Issuer), jwt.WithAudience(v.Audience),
		jwt.WithExpirationRequired(), jwt.WithLeeway(time.Duration(v.Tolerance)*time.Second), jwt.WithStrictDecoding(),
		jwt.WithTimeFunc(func() time.Time { return time.Unix(v.Now, 0) }))
	_, err := parser.Parse(text, func(token *jwt.Token) (any, error) {
		if _, there := token.Header["crit"]; there || token.Header["typ"] != Type {
			return nil, errors.New("another type of token")
		}
		for _, raw := range v.JWKS["keys"] {
			var key PublicKey
			if err := json.Unmarshal(raw, &key); err != nil {
				return nil, err
			}
			if key.ID == token.Header["kid"] && key.Algorithm == "ES256" {
				x, y := must(base64.RawURLEncoding.DecodeString(key.X)), must(base64.RawURLEncoding.DecodeString(key.Y))
				return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), slices.Concat([]byte{4}, x, y))
			}
		}
		return nil, errors.New("unknown kid")
	})
	return err
}

func TestVectors_MatchServerOutput(t *testing.T) {
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(makeVectors()); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(vectorsFile, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	raw := must(os.ReadFile(vectorsFile))
	if !bytes.Equal(raw, want.Bytes()) {
		t.Fatalf("%s is outdated: run go test ./api/tokens -update", vectorsFile)
	}
	var v vectors
	if err := json.Unmarshal(raw, &v); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, c := range v.Tokens {
		if err := v.verify(c.Token); (err == nil) != c.Valid {
			t.Errorf("%s: valid is %v, but the verification says: %v", c.Name, c.Valid, err)
		}
		if names[c.Name] {
			t.Errorf("two cases have the name %q", c.Name)
		}
		names[c.Name] = true
	}
	if token := must(testKey(1).Sign(jwt.MapClaims{"iss": v.Issuer, "aud": v.Audience, "exp": v.Now + 1})); v.verify(token) != nil {
		t.Errorf("Sign returned %s, which is refused: %v", token, v.verify(token))
	}
}

func TestKey_StableAcrossReleases(t *testing.T) {
	if got, want := testKey(1).Public().ID, "i1wCmhyErpIhVPXdZwznPuWAqShANA8otpyKX5OUskU"; got != want {
		t.Errorf("the kid is %s, want %s", got, want)
	}
}

func TestClaimsOf_MarksOnlySessionsOfTenantKeys(t *testing.T) {
	for _, test := range []struct {
		tenant           string
		confined, marked bool
	}{{"shop", true, true}, {"shop", false, false}, {"", true, false}, {"", false, false}} {
		claims := ClaimsOf(&session.Session{TenantID: test.tenant, Confined: test.confined}, "orders", time.Minute, 0)
		if text := must(json.Marshal(claims)); bytes.Contains(text, []byte(`"confined":true`)) != test.marked {
			t.Errorf("%+v: %s", test, text)
		}
	}
}
