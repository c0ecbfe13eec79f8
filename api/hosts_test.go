package api

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func TestOriginsAreComparedAsBrowsersSendThem(t *testing.T) {
	for text, want := range map[string]string{
		"https://app.example.com":      "https://app.example.com",
		"HTTPS://App.Example.COM:443/": "https://app.example.com",
		"http://localhost:80":          "http://localhost",
		"http://localhost:443":         "http://localhost:443",
		"https://app.example.com:8443": "https://app.example.com:8443",
		"https://müller.example":       "https://xn--mller-kva.example",
		"http://my_app:3000":           "http://my_app:3000",
		"http://[2001:DB8::0:1]:3000":  "http://[2001:db8::1]:3000",
		"capacitor://localhost":        "capacitor://localhost",
		"chrome-extension://abcdefgh/": "chrome-extension://abcdefgh",
		"app://.":                      "app://.",
	} {
		if got, err := parseOrigin(text); got != want || err != nil {
			t.Errorf("%s is read as %q, %v", text, got, err)
		}
	}
}

func TestTextsThatAreNoOriginsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"*":                            "patterns are not supported",
		"app.example.com":              "must be scheme://host[:port]",
		"https://app.example.com/shop": "without a user, a path or a query",
		"https://a b.example":          "must be",
		"null":                         "must be scheme://host[:port]",
		"":                             "must be scheme://host[:port]",
	} {
		for setting, cfg := range map[string]Config{
			"trusted-origins": {NodeID: "n1", TrustedOrigins: []string{text}}, "cors-origins": {NodeID: "n1", CORSOrigins: []string{text}},
		} {
			if err := cfg.Validate(); err == nil || !strings.HasPrefix(err.Error(), setting+` "`+text+`": `) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %q: %v, want %q", setting, text, err, want)
			}
		}
	}
}

func TestHostsAreComparedAsClientsSendThem(t *testing.T) {
	for text, want := range map[string]string{
		"Sessions.example.com": "sessions.example.com", "other.example.com:8443": "other.example.com:8443", "[::1]": "::1", "::1": "::1",
		"[::1]:8080": "[::1]:8080", "my_app": "my_app", "müller.example": "xn--mller-kva.example",
	} {
		if got, err := parseHost(text); err != nil || got != want {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}

func TestHostsAndOriginsThatNoRequestNamesAreUnused(t *testing.T) {
	for _, c := range []struct {
		setting string
		cfg     Config
	}{
		{"hosts", Config{Hosts: []string{"https://a.example", "a.example/", "*.example.com", "a b", "a:http", "ü_b.example"}}},
		{"trusted-origins", Config{TrustedOrigins: []string{"https://*.example.com", "https://u@a.example", "https://a.example:0", "https://:80", "https://ü_b.example"}}},
		{"cors-origins", Config{CORSOrigins: []string{"https://a.example:99999", "https://ü_b.example"}}},
	} {
		c.cfg.NodeID = "n1"
		for _, entry := range slices.Concat(c.cfg.Hosts, c.cfg.TrustedOrigins, c.cfg.CORSOrigins) {
			if err := c.cfg.Unused(); err == nil || !strings.Contains(err.Error(), c.setting+` "`+entry+`": `) {
				t.Errorf("%s %q is not named: %v", c.setting, entry, err)
			}
		}
		if _, err := New(c.cfg, newMemory(t).services(), &fixedCluster{}); err != nil {
			t.Errorf("%s: a server does not start with them: %v", c.setting, err)
		}
	}
	if err := (Config{Hosts: []string{"a.example"}, TrustedOrigins: []string{"capacitor://localhost"}}).Unused(); err != nil {
		t.Error(err)
	}
}

func TestPagesOfAllowedOriginsMayCall(t *testing.T) {
	n := newNode(t, func(c *Config) {
		c.CORSOrigins, c.TrustedOrigins = []string{"https://App.Example.com:443/"}, []string{"https://Trusted.Example.com:443"}
	})
	tok, _ := n.login(`{"user_id":"u1"}`)
	const app = "Origin: https://app.example.com"

	a := n.plain("OPTIONS", "/api/sessions/current/", app, "Access-Control-Request-Method: PATCH", "Access-Control-Request-Headers: content-type,if-match")
	if a.status != 204 || a.header.Get("Access-Control-Allow-Origin") != "https://app.example.com" ||
		a.header.Get("Access-Control-Allow-Credentials") != "true" || a.header.Get("Access-Control-Allow-Methods") != "PATCH" {
		t.Errorf("a preflight is answered %d %v", a.status, a.header)
	}
	a = n.do("PATCH", "/api/sessions/current/", `{"a":1}`, asCookie(tok), app, "Sec-Fetch-Site: same-site").want(200)
	if got := a.header.Get("Access-Control-Expose-Headers"); !strings.Contains(got, "Etag") && !strings.Contains(got, "ETag") || !strings.Contains(a.header.Get("Vary"), "Origin") {
		t.Errorf("exposed %q, Vary %q", got, a.header.Get("Vary"))
	}

	evil := "Origin: https://evil.example"
	if a := n.plain("OPTIONS", "/api/sessions/current/", evil, "Access-Control-Request-Method: PATCH"); a.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("another origin's preflight is answered %d %v", a.status, a.header)
	}
	a = n.do("GET", "/api/sessions/current/", "", asCookie(tok), evil).want(200)
	if a.header.Get("Access-Control-Allow-Origin") != "" || !strings.Contains(a.header.Get("Vary"), "Origin") {
		t.Errorf("another origin may read: %v", a.header)
	}
	n.do("PATCH", "/api/sessions/current/", `{"a":1}`, asCookie(tok), evil, "Sec-Fetch-Site: cross-site").wantCode(403, "cross_origin")
	n.do("PATCH", "/api/sessions/current/", `{"a":1}`, asCookie(tok), "Origin: https://trusted.example.com", "Sec-Fetch-Site: cross-site").want(200)
	n.do("PATCH", "/api/sessions/current/", `{"a":1}`, asCookie(tok), "Origin: https://trusted.example.com:8443", "Sec-Fetch-Site: cross-site").wantCode(403, "cross_origin")
}

func TestNoOriginIsAllowedByDefault(t *testing.T) {
	n := newNode(t, nil)
	n.do("OPTIONS", "/api/sessions/current/", "", "Origin: https://app.example.com", "Access-Control-Request-Method: GET").wantCode(405, "method_not_allowed")
	tok, _ := n.login(`{"user_id":"u1"}`)
	if a := n.do("GET", "/api/sessions/current/", "", token(tok), "Origin: https://app.example.com").want(200); a.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("allowed: %v", a.header)
	}
}

func TestBadTokensAndLoginsAreLimitedByAddressAndGoodOnesAreNot(t *testing.T) {
	n := newNode(t, func(c *Config) { c.BadTokenRate, c.CreateRate = 0.1, 0.1 })
	good, _ := n.login(`{"user_id":"u1"}`)
	jwt := n.jwt("u2", nil)
	n.do("POST", "/api/sessions/create/", "", bearer(jwt)).want(201)
	a := n.do("POST", "/api/sessions/create/", "", bearer(jwt)).wantCode(429, "rate_limited")
	if a.header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
	n.do("GET", "/api/sessions/current/", "", token("hfs_rubbish")).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", token("hfs_rubbish")).wantCode(429, "rate_limited")
	n.do("DELETE", "/api/sessions/current/", "", token("hfs_rubbish")).wantCode(429, "rate_limited")
	n.do("POST", "/api/sessions/create/", "", bearer("a.b.c")).wantCode(429, "rate_limited")
	n.do("GET", "/api/stats/", "", bearer("hfk_guess")).wantCode(429, "rate_limited")
	n.tellLogout("a.b.c").wantCode(429, "rate_limited")
	for range 20 {
		n.do("GET", "/api/sessions/current/", "", token(good)).want(200)
		n.login(`{}`)
	}
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside("hfs_rubbish")).wantCode(401, "session_invalid")

	// Only the lookup of its session shows whether a well-formed token is valid.
	wellFormed := must(session.Mint(rand.Reader, 1)).Reveal()
	n.do("GET", "/api/sessions/current/", "", token(wellFormed)).wantCode(429, "rate_limited")
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(wellFormed)).wantCode(401, "session_invalid")
}
