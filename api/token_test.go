package api_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func protectRole(c *api.Config) { c.Policy.ProtectedKeys = []string{"role", "plan"} }

// claimsOf returns the claims of a JWT without verifying it: the tests of package tokens do that.
func claimsOf(t *testing.T, text any) map[string]any {
	t.Helper()
	raw, err := base64.RawURLEncoding.DecodeString(strings.Split(text.(string), ".")[1])
	var claims map[string]any
	if err != nil || json.Unmarshal(raw, &claims) != nil {
		t.Fatalf("the token is %v", text)
	}
	return claims
}

func TestTokens_IssuesShortLivedJWTForAudience(t *testing.T) {
	n := NewNode(t, protectRole)
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	n.Sessions.Clock = session.FromStd(at.Add(700 * time.Millisecond))
	tok, id := n.Login(`{"user_id":"u1","tenant_id":"acme","auth":{"method":"password","time":"2026-03-01T11:59:59Z","acr":"aal2","amr":["pwd","otp"]},"data":{"role":"<editor>","theme":"dark"}}`)
	want := map[string]any{
		"iss": "holdfast", "sub": "u1", "aud": "orders", "sid": id, "tenant_id": "acme", "iat": float64(at.Unix()), "exp": float64(at.Unix() + 300),
		"auth_time": float64(at.Unix() - 1), "acr": "aal2", "amr": []any{"pwd", "otp"},
	}
	check := func(a Response, want map[string]any) {
		t.Helper()
		got := claimsOf(t, a.Get("token"))
		if jti, _ := got["jti"].(string); len(jti) != 22 {
			t.Errorf("jti is %v", got["jti"])
		}
		delete(got, "jti")
		Same(t, want, got)
	}
	for _, credential := range [][]string{{Token(tok)}, {AsCookie(tok)}, {Bearer(n.Service), "Holdfast-Session: " + tok}} {
		a := n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, credential...).Want(200)
		a.WantMember("expires_in", 300.0).WantMember("expires_at", "2026-03-01T12:05:00.000Z")
		check(a, want)
	}

	a := n.Do("POST", "/api/tokens/", `{"audience":"orders","lifetime":"10s","claims":["role","plan"]}`, Token(tok)).Want(200).WantMember("expires_in", 10.0)
	want["exp"], want["data"] = float64(at.Unix()+10), map[string]any{"role": "<editor>"}
	check(a, want)

	anonymous, id := n.Login(`{"absolute_timeout":"2m","idle_timeout":"2m"}`)
	a = n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, Token(anonymous)).Want(200).WantMember("expires_in", 120.0)
	check(a, map[string]any{"iss": "holdfast", "aud": "orders", "sid": id, "iat": float64(at.Unix()), "exp": float64(at.Unix() + 120)})
}

func TestClockGap_ResponsesShowTrueTime(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.ClockGap = func() time.Duration { return 2 * time.Hour } })
	now := n.Now().Add(-2 * time.Hour)
	token, _ := n.Login(`{"user_id":"ada","auth":{"time":"2026-03-01T09:59:00Z"}}`)
	n.Do("GET", "/api/sessions/current/", "", Token(token)).Want(200).WantMember("session.auth.time", "2026-03-01T09:59:00.000Z").
		WantMember("session.created_at", "2026-03-01T10:00:00.000Z").WantMember("session.last_active_at", "2026-03-01T10:00:00.000Z").
		WantMember("session.absolute_expires_at", "2026-03-02T10:00:00.000Z").
		WantMember("session.expires_at", "2026-03-01T11:00:00.000Z").WantMember("session.expires_in", 3599.0)

	claims := claimsOf(t, n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, Token(token)).Want(200).Get("token"))
	Same(t, []any{float64(now.Unix() - 60), float64(now.Unix()), float64(now.Unix() + 300)}, []any{claims["auth_time"], claims["iat"], claims["exp"]})

	// If the wall clocks have gone back instead, a login from before that keeps its age.
	token, _ = n.Login(`{"user_id":"bob","auth":{"time":"2026-03-01T11:20:00Z"}}`)
	n.Do("GET", "/api/sessions/current/", "", Token(token)).Want(200).WantMember("session.auth.time", "2026-03-01T09:20:00.000Z")
	claims = claimsOf(t, n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, Token(token)).Want(200).Get("token"))
	Same(t, any(float64(now.Add(-40*time.Minute).Unix())), claims["auth_time"])

	n.Do("POST", "/cluster/sessions/revoke-all/?dry_run", `{"created_before":"2026-03-01T10:01:00Z"}`, Bearer(n.Operator)).Want(200).WantMember("revoked", 2.0)
}

func TestTokens_JWTNamesImpersonator(t *testing.T) {
	n := NewNode(t, nil)
	staff, _ := n.Login(`{"user_id":"agent"}`)
	started := n.Do("POST", "/api/sessions/impersonate/", `{"user_id":"u1","reason":"ticket 7"}`, Bearer(n.Service), "Holdfast-Session: "+staff).Want(201)
	a := n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, Token(started.Text("token"))).Want(200)
	claims := claimsOf(t, a.Get("token"))
	if diff := cmp.Diff(map[string]any{"sub": "agent"}, claims["act"]); diff != "" || claims["sub"] != "u1" {
		t.Errorf("sub is %v, act differs: %s", claims["sub"], diff)
	}
}

func TestTokens_RejectsInvalidRequests(t *testing.T) {
	n := NewNode(t, protectRole)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	const body = `{"audience":"orders"}`
	n.Do("POST", "/api/tokens/", body).WantCode(401, "session_invalid")
	n.Do("POST", "/api/tokens/", body, Bearer(n.Service)).WantCode(401, "session_invalid")
	n.Do("POST", "/api/tokens/", body, Bearer(n.JWT("u1", nil))).WantCode(403, "forbidden")
	for body, detail := range map[string]string{
		``: "audience", `{}`: "audience", `{"audience":""}`: "audience", `{"audience":7}`: "audience",
		`{"audience":"` + strings.Repeat("a", 257) + `"}`: "256 bytes",
		`{"audience":"a","lifetime":"9s"}`:                "between 10s and 10m",
		`{"audience":"a","lifetime":"601s"}`:              "between 10s and 10m",
		`{"audience":"a","lifetime":300}`:                 "duration",
		`{"audience":"a","claims":"role"}`:                "array of strings",
		`{"audience":"a","claims":["role","theme"]}`:      "--protected-keys",
		`{"audience":"a","scope":"x"}`:                    "unknown member",
	} {
		a := n.Do("POST", "/api/tokens/", body, Token(tok)).WantCode(400, "invalid_request")
		if got, _ := a.Get("detail").(string); !strings.Contains(got, detail) {
			t.Errorf("%s: the detail is %q", body, got)
		}
	}
	a := n.Do("POST", "/api/tokens/", body, Token(tok)).Want(200)
	noIssuer := NewNode(t, func(c *api.Config) { c.Logins = nil })
	for _, each := range []*Node{n, noIssuer} {
		rejected := each.Do("POST", "/api/sessions/create/", "", Bearer(a.Text("token"))).WantCode(401, "login_invalid")
		if !strings.Contains(rejected.Text("detail"), "Authorization: Session hfs_") {
			t.Errorf("a short-lived JWT as a login: %s", rejected.Body)
		}
	}
	n.Sessions.FailWith(session.ErrStaleNode)
	n.Do("POST", "/api/tokens/", body, Token(tok)).WantCode(503, "stale_node")
	if a := n.Do("GET", "/.well-known/jwks.json", "").WantCode(503, "stale_node"); a.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("the error may be cached: %v", a.Header)
	}

	without := NewNode(t, func(c *api.Config) { c.Tokens = nil })
	without.Do("POST", "/api/tokens/", body).WantCode(404, "not_found")
	without.Do("GET", "/.well-known/jwks.json", "").WantCode(404, "not_found")
}

func TestJWKS_IsPublicAndCacheable(t *testing.T) {
	const page = "Origin: https://app.example.com"
	n := NewNode(t, func(c *api.Config) { c.CORSOrigins = []string{"https://app.example.com"} })
	tok, _ := n.Login(`{"user_id":"u1"}`)
	text := n.Do("POST", "/api/tokens/", `{"audience":"orders"}`, Token(tok)).Want(200).Get("token").(string)
	unverified, _, err := jwt.NewParser().ParseUnverified(text, jwt.MapClaims{})
	if err != nil {
		t.Fatal(err)
	}
	for origin, allowed := range map[string]string{page: "https://app.example.com", "Origin: https://other.example": "*"} {
		a := n.Do("GET", "/.well-known/jwks.json", "", origin).Want(200)
		if a.Header.Get("Cache-Control") != "public, max-age=300" || a.Header.Get("Access-Control-Allow-Origin") != allowed {
			t.Errorf("%s: %v", origin, a.Header)
		}
		keys, _ := a.Get("keys").([]any)
		if len(keys) != 1 || keys[0].(map[string]any)["kid"] != unverified.Header["kid"] {
			t.Errorf("the JWT has the kid %v, the keys are %v", unverified.Header["kid"], keys)
		}
	}
}
