package tokens

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// cases is the content of testdata/tokens.json, which the tests of all clients use.
type cases struct {
	Now              int64
	Issuer, Audience string
	Tolerance        int64
	JWKS             json.RawMessage
	Tokens           []struct {
		Name   string
		Valid  bool
		Token  string
		Claims json.RawMessage
	}
	Tenants []struct {
		Name, Token string
		Valid       bool
		Tenant      []string
	}
}

func readCases(t *testing.T) *cases {
	t.Helper()
	text := must.Get(os.ReadFile("../testdata/tokens.json"))(t)
	all := new(cases)
	must.Do(t, json.Unmarshal(text, all))
	return all
}

// verifier returns a verifier whose clock shows the time of the cases.
func (c *cases) verifier(read func(context.Context) (json.RawMessage, error)) *Verifier {
	config := Config{Audience: c.Audience, Issuer: c.Issuer}
	now := func() time.Time { return time.Unix(c.Now, 0) }
	return &Verifier{config: config, parser: newParser(config, now), keys: &keySet{read: read}}
}

func TestVerify_AcceptsOnlyValidTokens(t *testing.T) {
	all := readCases(t)
	verifier := all.verifier(func(context.Context) (json.RawMessage, error) { return all.JWKS, nil })
	if tolerance != time.Duration(all.Tolerance)*time.Second || len(all.Tokens) < 20 {
		t.Fatalf("tolerance %d s, %d tokens", all.Tolerance, len(all.Tokens))
	}
	for _, each := range all.Tokens {
		t.Run(each.Name, func(t *testing.T) {
			got, err := verifier.Verify(t.Context(), each.Token)
			if !each.Valid {
				if !errors.Is(err, ErrInvalid) {
					t.Fatalf("got %+v, %v", got, err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var want wireClaims
			must.Do(t, json.Unmarshal(each.Claims, &want))
			var gotData, wantData any
			if got.Decode(&gotData) != nil || want.Decode(&wantData) != nil || !reflect.DeepEqual(gotData, wantData) {
				t.Errorf("got data %v, want %v", gotData, wantData)
			}
			got.Data, want.Data = nil, nil
			if !reflect.DeepEqual(got, want.claims()) {
				t.Errorf("got  %+v\nwant %+v", got, want.claims())
			}
		})
	}
}

func TestVerify_ChecksTheTenant(t *testing.T) {
	all := readCases(t)
	if len(all.Tenants) == 0 {
		t.Fatal("no cases")
	}
	for _, each := range all.Tenants {
		verifier := all.verifier(func(context.Context) (json.RawMessage, error) { return all.JWKS, nil })
		verifier.config.Tenants = each.Tenant
		_, err := verifier.Verify(t.Context(), each.Token)
		explained := errors.Is(err, ErrInvalid) && strings.Contains(err.Error(), "Config.Tenants")
		if each.Valid && err != nil || !each.Valid && !explained {
			t.Errorf("%s: %v", each.Name, err)
		}
	}
}

func TestNew_RejectsAnEmptyTenant(t *testing.T) {
	for _, tenants := range [][]string{{}, {""}, {"shop", ""}} {
		func() {
			defer func() {
				if !strings.Contains(fmt.Sprint(recover()), "Config.Tenants") {
					t.Errorf("%q is accepted", tenants)
				}
			}()
			New(nil, Config{Audience: "orders", Tenants: tenants})
		}()
	}
}

func TestHandler_AcceptsOnlyUsers(t *testing.T) {
	all := readCases(t)
	verifier := all.verifier(func(context.Context) (json.RawMessage, error) { return all.JWKS, nil })
	verifier.config.Refused = http.HandlerFunc(refused)
	handler := verifier.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, each := range all.Tokens {
		want := http.StatusUnauthorized
		if each.Valid && strings.Contains(string(each.Claims), `"sub"`) {
			want = http.StatusOK
		}
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Authorization", "Bearer "+each.Token)
		handler.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: got status %d, want %d", each.Name, w.Code, want)
		}
	}
}

func TestVerify_CachesKeysThroughOutages(t *testing.T) {
	all := readCases(t)
	valid, unknown := all.Tokens[0].Token, ""
	for _, each := range all.Tokens {
		if each.Name == "an unknown kid" {
			unknown = each.Token
		}
	}
	synctest.Test(t, func(t *testing.T) {
		reads, down := 0, errors.New("down")
		keys, fault := all.JWKS, down
		verifier := all.verifier(func(context.Context) (json.RawMessage, error) {
			reads++
			return keys, fault
		})
		step := func(wait time.Duration, token string, want error, wantReads int) {
			t.Helper()
			time.Sleep(wait)
			if _, err := verifier.Verify(t.Context(), token); !errors.Is(err, want) || reads != wantReads {
				t.Fatalf("got %v after %d reads, want %v after %d", err, reads, want, wantReads)
			}
		}
		step(0, valid, down, 1) // without keys, the token may be valid
		step(9*time.Second, valid, down, 1)
		fault = nil
		step(time.Second, valid, nil, 2)
		step(4*time.Minute, valid, nil, 2)
		step(0, unknown, ErrInvalid, 3)
		step(9*time.Second, unknown, ErrInvalid, 3)
		step(time.Second, unknown, ErrInvalid, 4)
		step(5*time.Minute, valid, nil, 5)
		fault = down
		step(5*time.Minute, valid, nil, 6)
		step(59*time.Second, valid, nil, 6)
		step(time.Second, valid, nil, 7)
		step(10*time.Second, unknown, down, 8)
		fault, keys = nil, json.RawMessage(`{"keys":[]}`)
		step(time.Minute, valid, ErrInvalid, 9) // the key is no longer published
		keys = json.RawMessage(`<html>`)
		step(time.Minute, valid, errKeys, 10)
	})
}

// Forward authentication puts a user's groups and claims into its JWTs, which nodes limit to 64 KiB.
func TestVerify_AcceptsLongestTokenOfNodes(t *testing.T) {
	all := readCases(t)
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	point, encode := must.Get(key.PublicKey.Bytes())(t), base64.RawURLEncoding.EncodeToString
	verifier := all.verifier(func(context.Context) (json.RawMessage, error) {
		return fmt.Appendf(nil, `{"keys":[{"kty":"EC","crv":"P-256","kid":"k","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:])), nil
	})
	sign := func(groupBytes int) string {
		token := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{
			"iss": all.Issuer, "aud": all.Audience, "exp": all.Now + 300, "groups": []string{strings.Repeat("g", groupBytes)},
		})
		token.Header["typ"], token.Header["kid"] = tokenType, "k"
		return must.Get(token.SignedString(key))(t)
	}
	room := (64<<10 - len(sign(0))) / 4 * 3
	must.Get(verifier.Verify(t.Context(), sign(room)))(t)
	if _, err := verifier.Verify(t.Context(), sign(room+3)); !errors.Is(err, ErrInvalid) {
		t.Errorf("a longer token gets %v", err)
	}
}
