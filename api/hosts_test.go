package api_test

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func TestConfig_RejectsMalformedOrigins(t *testing.T) {
	for text, want := range map[string]string{
		"*":                            "patterns are not supported",
		"https://*.example.com":        "patterns are not supported",
		"https://u@a.example":          "without a user, a path or a query",
		"https://a.example:0":          "the port must be",
		"https://a.example:99999":      "the port must be",
		"https://:80":                  "must be a host name",
		"https://ü_b.example":          "idna",
		"app.example.com":              "must be scheme://host[:port]",
		"https://app.example.com/shop": "without a user, a path or a query",
		"https://a b.example":          "must be",
		"null":                         "must be scheme://host[:port]",
		"":                             "must be scheme://host[:port]",
	} {
		for setting, cfg := range map[string]api.Config{
			"trusted-origins": {CallConfig: api.CallConfig{NodeID: "n1", TrustedOrigins: []string{text}}}, "cors-origins": {CallConfig: api.CallConfig{NodeID: "n1", CORSOrigins: []string{text}}},
		} {
			if err := cfg.Validate(); err == nil || !strings.HasPrefix(err.Error(), setting+` "`+text+`": `) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %q: %v, want %q", setting, text, err, want)
			}
		}
	}
}

func TestConfig_RejectsMalformedHosts(t *testing.T) {
	for _, text := range []string{"https://a.example", "a.example/", "*.example.com", "a b", "a:http", "ü_b.example", ""} {
		cfg := api.Config{CallConfig: api.CallConfig{NodeID: "n1"}, Hosts: []string{text}}
		if err := cfg.Validate(); err == nil || !strings.HasPrefix(err.Error(), `hosts "`+text+`": `) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCORS_AllowsOnlyConfiguredOrigins(t *testing.T) {
	n := NewNode(t, func(c *api.Config) {
		c.CORSOrigins, c.TrustedOrigins = []string{"https://App.Example.com:443/"}, []string{"https://Trusted.Example.com:443"}
	})
	tok, _ := n.Login(`{"user_id":"u1"}`)
	const app = "Origin: https://app.example.com"

	a := n.Plain("OPTIONS", "/api/sessions/current/", app, "Access-Control-Request-Method: PATCH", "Access-Control-Request-Headers: content-type,if-match")
	if a.Status != 204 || a.Header.Get("Access-Control-Allow-Origin") != "https://app.example.com" ||
		a.Header.Get("Access-Control-Allow-Credentials") != "true" || a.Header.Get("Access-Control-Allow-Methods") != "PATCH" {
		t.Errorf("a preflight is answered %d %v", a.Status, a.Header)
	}
	a = n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), app, "Sec-Fetch-Site: same-site").Want(200)
	if got := a.Header.Get("Access-Control-Expose-Headers"); !strings.Contains(got, "Etag") && !strings.Contains(got, "ETag") || !strings.Contains(a.Header.Get("Vary"), "Origin") {
		t.Errorf("exposed %q, Vary %q", got, a.Header.Get("Vary"))
	}

	evil := "Origin: https://evil.example"
	if a := n.Plain("OPTIONS", "/api/sessions/current/", evil, "Access-Control-Request-Method: PATCH"); a.Header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("another origin's preflight is answered %d %v", a.Status, a.Header)
	}
	a = n.Do("GET", "/api/sessions/current/", "", AsCookie(tok), evil).Want(200)
	if a.Header.Get("Access-Control-Allow-Origin") != "" || !strings.Contains(a.Header.Get("Vary"), "Origin") {
		t.Errorf("another origin may read: %v", a.Header)
	}
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), evil, "Sec-Fetch-Site: cross-site").WantCode(403, "cross_origin")
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), "Origin: https://trusted.example.com", "Sec-Fetch-Site: cross-site").Want(200)
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), "Origin: https://trusted.example.com:8443", "Sec-Fetch-Site: cross-site").WantCode(403, "cross_origin")
}

func TestCORS_OffByDefault(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("OPTIONS", "/api/sessions/current/", "", "Origin: https://app.example.com", "Access-Control-Request-Method: GET").WantCode(405, "method_not_allowed")
	tok, _ := n.Login(`{"user_id":"u1"}`)
	if a := n.Do("GET", "/api/sessions/current/", "", Token(tok), "Origin: https://app.example.com").Want(200); a.Header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("allowed: %v", a.Header)
	}
}

func TestRateLimit_CoversBadTokensAndLogins(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.BadTokenRate, c.CreateRate = 0.1, 0.1 })
	good, _ := n.Login(`{"user_id":"u1"}`)
	jwt := n.JWT("u2", nil)
	n.Do("POST", "/api/sessions/create/", "", Bearer(jwt)).Want(201)
	a := n.Do("POST", "/api/sessions/create/", "", Bearer(jwt)).WantCode(429, "rate_limited")
	if a.Header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
	n.Do("GET", "/api/sessions/current/", "", Token("hfs_rubbish")).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", Token("hfs_rubbish")).WantCode(429, "rate_limited")
	n.Do("DELETE", "/api/sessions/current/", "", Token("hfs_rubbish")).WantCode(429, "rate_limited")
	n.Do("POST", "/api/sessions/create/", "", Bearer("a.b.c")).WantCode(429, "rate_limited")
	n.Do("GET", "/api/stats/", "", Bearer("hfk_guess")).WantCode(429, "rate_limited")
	tellLogout(n, "a.b.c").WantCode(429, "rate_limited")
	for range 20 {
		n.Do("GET", "/api/sessions/current/", "", Token(good)).Want(200)
		n.Login(`{}`)
	}
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside("hfs_rubbish")).WantCode(401, "session_invalid")

	// Only the lookup of its session shows whether a well-formed token is valid.
	wellFormed := Must(session.Mint(rand.Reader, 1)).Reveal()
	n.Do("GET", "/api/sessions/current/", "", Token(wellFormed)).WantCode(429, "rate_limited")
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(wellFormed)).WantCode(401, "session_invalid")
}
