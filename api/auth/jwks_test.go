package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

// A login is not rejected as invalid, and keys that are known go on working.
func TestJWKS_FailedDownloadDoesNotInvalidateLogins(t *testing.T) {
	others := jwks(jwk("rs", testKeys()["ps"], nil)) // good logins would be invalid with these keys
	var followed atomic.Int64
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		followed.Add(1)
		w.Write(others)
	}))
	defer elsewhere.Close()
	good := signRS(t, goodClaims())
	unknown := sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "unknown"}, goodClaims(), testKeys()["rs"])
	for name, trouble := range map[string]http.HandlerFunc{
		"gone":       func(w http.ResponseWriter, _ *http.Request) { http.NotFound(w, nil) },
		"down":       func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "down", http.StatusBadGateway) },
		"not JSON":   func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("<html>")) },
		"a message":  func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`{"keys":null,"message":"maintenance"}`)) },
		"messages":   func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`[{"message":"maintenance"}]`)) },
		"redirected": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, elsewhere.URL, http.StatusFound) },
		"circular":   func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/jwks", http.StatusFound) },
		"huge": func(w http.ResponseWriter, _ *http.Request) {
			w.Write(slices.Concat(others, bytes.Repeat([]byte(" "), maxJWKSBytes)))
		},
		"slow": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		t.Run(name, func(t *testing.T) {
			fresh, running := openTestLogins(t, nil), openTestLogins(t, nil)
			must.Get(running.Verify(t.Context(), good))(t)
			for _, logins := range []opened{fresh, running} {
				logins.serve(trouble)
				if name == "slow" {
					logins.issuers[0].source.fetcher.timeout = 100 * time.Millisecond
				}
			}
			_, login := fresh.Verify(t.Context(), good)
			_, logout := fresh.VerifyLogout(t.Context(), signLogout(t, "", goodLogout()))
			if session.CodeOf(login) != session.CodeStaleNode || session.CodeOf(logout) != session.CodeStaleNode {
				t.Errorf("got %v, %v", login, logout)
			}

			if _, err := running.Verify(t.Context(), unknown); session.CodeOf(err) != session.CodeStaleNode { // starts a download, which fails
				t.Errorf("an unknown key got %v", err)
			}
			must.Get(running.Verify(t.Context(), good))(t)
		})
	}
	if n := followed.Load(); n != 0 {
		t.Errorf("%d connections to where the issuer redirects", n)
	}
}

func TestJWKS_SetWithoutUsableKeyReplacesOldOne(t *testing.T) {
	withOps := func(ops ...string) map[string]any {
		return jwk("rs", testKeys()["rs"], map[string]any{"key_ops": append([]string{}, ops...)})
	}
	for name, c := range map[string]struct {
		published []byte
		works     bool
	}{
		"no keys":                    {[]byte(`{"keys":[]}`), false},
		"a weak key":                 {jwks(jwk("rs", testKeys()["weak"], nil)), false},
		"a key for encryption":       {jwks(withOps("encrypt")), false},
		"the same, outside of a set": {must.Get(json.Marshal(withOps("encrypt")))(t), false},
		"a key for verifying":        {jwks(withOps("encrypt", "verify")), true},
		"a key for signing":          {jwks(withOps("sign")), true},
		"an empty key_ops":           {jwks(withOps()), true},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			path := filepath.Join(t.TempDir(), "jwks.json")
			fromFile := func(c *LoginConfig) {
				c.Issuers[0].JWKSURL, c.Issuers[0].JWKSFile, c.Logger = "", path, slog.New(slog.NewTextHandler(&log, nil))
			}
			must.Do(t, os.WriteFile(path, allKeys(), 0o600))
			reloaded, downloaded := openTestLogins(t, fromFile), openTestLogins(t, nil)
			good := signRS(t, goodClaims())
			publish := func(keys []byte) {
				must.Do(t, os.WriteFile(path, keys, 0o600))
				must.Do(t, reloaded.Reload())
				downloaded.serve(func(w http.ResponseWriter, _ *http.Request) { w.Write(keys) })
				downloaded.issuers[0].source.loaded = time.Time{}
				downloaded.issuers[0].source.renew(t.Context())
			}
			publish(allKeys())
			publish(c.published)
			want := session.CodeStaleNode
			if c.works {
				want = ""
			}
			for from, l := range map[string]opened{"a reload": reloaded, "a download": downloaded, "a start": openTestLogins(t, fromFile)} {
				_, login := l.Verify(t.Context(), good)
				_, logout := l.VerifyLogout(t.Context(), signLogout(t, "", goodLogout()))
				state := l.KeySets(t.Context())[0]
				if session.CodeOf(login) != want || session.CodeOf(logout) != want || (state.Err == nil) != c.works {
					t.Errorf("after %s: %v, %v, %+v", from, login, logout, state)
				}
			}
			if strings.Contains(log.String(), "has no usable key") == c.works {
				t.Errorf("the log says %q", &log)
			}
			publish(allKeys())
			must.Get(reloaded.Verify(t.Context(), good))(t)
			must.Get(downloaded.Verify(t.Context(), good))(t)
		})
	}
}

func TestJWKS_LoadsAndReloadsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "jwks.json")
	write := func(raw []byte) {
		must.Do(t, os.WriteFile(path, raw, 0o600))
	}
	write(jwks(jwk("", testKeys()["es"], nil), jwk("other", testKeys()["p384"], nil)))
	logins := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].JWKSURL, c.Issuers[0].JWKSFile = "", path })
	text := sign(t, jwt.SigningMethodES256, nil, goodClaims(), testKeys()["es"])
	if _, err := logins.Verify(t.Context(), text); err != nil {
		t.Errorf("a token without a kid, and the only key for its algorithm: %v", err)
	}
	write([]byte("broken"))
	if err := logins.Reload(); err == nil {
		t.Error("a broken file is accepted")
	}
	if _, err := logins.Verify(t.Context(), text); err != nil {
		t.Errorf("after a broken file: %v", err)
	}
	write(allKeys())
	must.Do(t, logins.Reload())
	if _, err := logins.Verify(t.Context(), signRS(t, goodClaims())); err != nil {
		t.Errorf("after a reload: %v", err)
	}
	if _, err := OpenLogins(LoginConfig{Issuers: []Issuer{{Issuer: "i", Audiences: []string{"a"}, JWKSFile: path + ".none"}}}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

func TestJWKS_AcceptsAnyFormAndEncoding(t *testing.T) {
	one := must.Get(json.Marshal(jwk("rs", testKeys()["rs"], nil)))(t)
	for form, text := range map[string]string{
		"a set": string(jwks(jwk("rs", testKeys()["rs"], nil))), "one key": string(one), "a list": "[" + string(one) + "]",
	} {
		for name, saved := range textfiletest.SavedForms(text + "\n") {
			path := filepath.Join(t.TempDir(), "jwks.json")
			must.Do(t, os.WriteFile(path, saved, 0o600))
			fromFile := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].JWKSURL, c.Issuers[0].JWKSFile = "", path })
			fetched := openTestLogins(t, nil)
			fetched.serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(saved) })
			for from, logins := range map[string]opened{"file": fromFile, "address": fetched} {
				if login, err := logins.Verify(t.Context(), signRS(t, goodClaims())); err != nil || login.Subject != "auth0|123" {
					t.Errorf("%s of %s, %s: subject %q, %v", from, form, name, login.Subject, err)
				}
			}
		}
	}
}

func TestJWKS_ExplainsUnusableSet(t *testing.T) {
	for text, want := range map[string]string{
		"-----BEGIN PUBLIC KEY-----\n": "this is a PEM file",
		"{}":                           "no usable key",
		"[]":                           "no usable key",
		`{"kty":"oct","k":"AAAA"}`:     `"oct"`,
		`{"kty":"OKP","alg":"EdDSA","crv":"Ed448","x":"AAAA"}`: "Ed448",
		`{"kty":"OKP","alg":"Ed448","crv":"Ed448","x":"AAAA"}`: "Ed448",
	} {
		if _, err := parseJWKS([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestJWKS_SkipsUnusableKeys(t *testing.T) {
	l := openTestLogins(t, nil)
	l.serve(func(w http.ResponseWriter, _ *http.Request) {
		w.Write(jwks(map[string]any{"kty": "FUTURE", "kid": 7, "x5c": "text"}, map[string]any{"kty": "OKP", "crv": "Ed25519", "kid": "short", "x": "AAAA"}, jwk("rs", testKeys()["rs"], nil)))
	})
	if _, err := l.Verify(t.Context(), signRS(t, goodClaims())); err != nil {
		t.Error(err)
	}
	short := sign(t, jwt.SigningMethodEdDSA, map[string]any{"kid": "short"}, goodClaims(), testKeys()["ed"])
	if _, err := l.Verify(t.Context(), short); session.CodeOf(err) != session.CodeLoginInvalid {
		t.Errorf("a key of three bytes: %v", err)
	}
}

// Providers written in Java leave out leading zeros, which half of all P-521 coordinates have.
func TestJWKS_AcceptsShortCoordinates(t *testing.T) {
	key := must.Get(ecdsa.ParseRawPrivateKey(elliptic.P521(), append(make([]byte, 65), 1)))(t)
	point := must.Get(key.PublicKey.Bytes())(t)
	x := bytes.TrimLeft(point[1:67], "\x00")
	l := openFiled(t, jwks(jwk("k", key, map[string]any{"x": b64(x)})), Issuer{Issuer: testIssuer})
	if _, err := l.Verify(t.Context(), sign(t, jwt.SigningMethodES512, nil, goodClaims(), key)); err != nil || len(x) != 65 {
		t.Errorf("%d bytes: %v", len(x), err)
	}
}

func FuzzParseJWKS(f *testing.F) {
	f.Add([]byte(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo","x5u":"http://127.0.0.1:1/"}]}`))
	f.Add([]byte(`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		set, err := parseJWKS(raw)
		if err == nil && (len(set.kids) == 0) != (set.unusable != nil) {
			t.Errorf("%d keys, and the error %v", set.size(), set.unusable)
		}
	})
}

func TestJWKS_TriesAllKeysWithSameID(t *testing.T) {
	keys, rs256 := testKeys(), map[string]any{"alg": "RS256"}
	l := openTestLogins(t, nil)
	l.serve(func(w http.ResponseWriter, _ *http.Request) {
		w.Write(jwks(jwk("k", keys["rs"], rs256), jwk("k", keys["ps"], rs256), jwk("k", keys["es"], nil), jwk("other", keys["ed"], nil)))
	})
	for name, c := range map[string]struct {
		method jwt.SigningMethod
		key    string
		want   string
	}{
		"the first":                          {jwt.SigningMethodRS256, "rs", ""},
		"the second":                         {jwt.SigningMethodRS256, "ps", ""},
		"one of another algorithm":           {jwt.SigningMethodES256, "es", ""},
		"an algorithm that none is for":      {jwt.SigningMethodPS256, "rs", "cannot be verified"},
		"a key that has another name there":  {jwt.SigningMethodEdDSA, "ed", "cannot be verified"},
		"a key that is not there by no name": {jwt.SigningMethodRS256, "weak", "signature"},
	} {
		_, err := l.Verify(t.Context(), sign(t, c.method, map[string]any{"kid": "k"}, goodClaims(), keys[c.key]))
		if c.want != "" {
			demandRejection(t, name, err, c.want)
		} else if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	many := []map[string]any{jwk("k", keys["rs"], nil)}
	for range maxSameKid {
		many = append(many, jwk("k", keys["ps"], nil))
	}
	if set, err := parseJWKS(jwks(many...)); err != nil || set.size() != maxSameKid {
		t.Errorf("%+v, %v", set, err)
	}
}

func TestJWKS_ReportsErrorsPerIssuer(t *testing.T) {
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	empty := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"keys":[]}`))
	}))
	defer empty.Close()
	l := must.Get(OpenLogins(LoginConfig{Issuers: []Issuer{
		{Issuer: "https://b.invalid/", Audiences: []string{"a"}, JWKSURL: broken.URL, UserPrefix: "b|"},
		{Issuer: "https://a.invalid/", Audiences: []string{"a"}, JWKSURL: empty.URL, UserPrefix: "a|"},
	}}))(t)
	defer l.Close()
	got := l.KeySets(t.Context())
	if len(got) != 2 || got[0].Issuer != "https://a.invalid/" || got[0].Err == nil || got[1].Err == nil || !strings.Contains(got[1].Err.Error(), "404") || got[1].From != broken.URL {
		t.Errorf("%+v", got)
	}
}
