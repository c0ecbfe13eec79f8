package api

import (
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// logoutToken returns a signed logout token. The given claims replace the default ones.
func (n *node) logoutToken(jti string, more map[string]any) string {
	claims := jwt.MapClaims{
		"iss": issuer, "aud": audience, "iat": n.now().Unix(), "exp": n.now().Add(2 * time.Minute).Unix(), "jti": jti,
		"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}},
	}
	for name, value := range more {
		claims[name] = value
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"], token.Header["typ"] = "k1", "logout+jwt"
	return n.secret(must(token.SignedString(n.signer)))
}

func (n *node) tellLogout(text string) answer {
	n.t.Helper()
	return n.do("POST", "/api/backchannel-logout/", "logout_token="+url.QueryEscape(text), "Content-Type: application/x-www-form-urlencoded")
}

func TestTheIdentityProviderLogsOut(t *testing.T) {
	n := newNode(t, nil)
	login := func(sid string) string {
		return n.do("POST", "/api/sessions/create/", "", bearer(n.jwt("alice", map[string]any{"sid": sid}))).want(201).text("token")
	}
	one, two, three := login("s1"), login("s2"), login("s3")
	token1 := n.logoutToken("j1", map[string]any{"sid": "s1"})
	if a := n.tellLogout(token1).want(200).wantMember("revoked", 1.0); a.header.Get("Cache-Control") != "no-store" {
		t.Errorf("Cache-Control is %q", a.header.Get("Cache-Control"))
	}
	if at, want := n.sessions.logout.IssuedAt.Std(), n.now().Unix(); at.Unix() != want {
		t.Errorf("the logout is of %s, and its iat is %d", at, want)
	}
	n.do("GET", "/api/sessions/current/", "", token(one)).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", token(two)).want(200)
	n.sessions.pass(2 * time.Second)
	next := login("s1")
	n.tellLogout(token1).want(200).wantMember("revoked", 0.0) // the provider repeats the token if it got no answer
	n.do("GET", "/api/sessions/current/", "", token(next)).want(200)
	n.tellLogout(n.logoutToken("j1", map[string]any{"sid": "s2"})).wantCode(400, "invalid_request").has("already used")
	n.tellLogout(n.logoutToken("j2", map[string]any{"sub": "alice"})).want(200).wantMember("revoked", 3.0)
	for _, dead := range []string{two, three, next} {
		n.do("GET", "/api/sessions/current/", "", token(dead)).wantCode(401, "session_invalid")
	}
}

func TestLogoutTokensThatAreNoneAreRefused(t *testing.T) {
	n := newNode(t, nil)
	for name, text := range map[string]string{
		"rubbish": "a.b.c", "a login": n.jwt("alice", nil), "nobody": n.logoutToken("j1", nil),
		"another audience": n.logoutToken("j1", map[string]any{"sid": "s1", "aud": "x"}),
	} {
		if a := n.tellLogout(text); a.status != 400 || a.get("code") != "invalid_request" {
			t.Errorf("%s: %d %s", name, a.status, a.body)
		}
	}
	form := "Content-Type: application/x-www-form-urlencoded"
	for name, body := range map[string]string{"two": "logout_token=a&logout_token=b", "empty": "logout_token=", "other": "x=y", "no form": "%zz"} {
		if a := n.do("POST", "/api/backchannel-logout/", body, form); a.status != 400 {
			t.Errorf("%s: %d %s", name, a.status, a.body)
		}
	}
	good := "logout_token=" + n.logoutToken("j9", map[string]any{"sid": "s1"})
	for name, a := range map[string]answer{
		"in the URL": n.do("POST", "/api/backchannel-logout/?"+good, "x=y", form),
		"JSON":       n.do("POST", "/api/backchannel-logout/", `{"logout_token":"x"}`),
		"compressed": n.do("POST", "/api/backchannel-logout/", good, form, "Content-Encoding: gzip"),
		"no type":    n.do("POST", "/api/backchannel-logout/", good, "Content-Type: "),
		"too large":  n.do("POST", "/api/backchannel-logout/", "logout_token="+strings.Repeat("x", MaxBodyBytes), form),
	} {
		if a.wantCode(400, "invalid_request"); a.header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: Cache-Control is %q", name, a.header.Get("Cache-Control"))
		}
	}
	without := newNode(t, func(c *Config) { c.Logins = nil })
	without.tellLogout("a.b.c").wantCode(404, "not_found")
}

// Most providers send a logout only once, and show nobody that it was refused.
func TestTheLogSaysWhyALogoutWasRefused(t *testing.T) {
	n := newNode(t, nil)
	otherClient := map[string]any{"sid": "s1", "aud": "shop-web"}
	for _, text := range []string{"a.b.c", "d.e.f", n.logoutToken("j1", otherClient), n.logoutToken("j2", otherClient), n.logoutToken("j3", nil)} {
		n.tellLogout(text).wantCode(400, "invalid_request")
	}
	for _, want := range []string{`"issuer":"","reason":"the token is malformed"`, `"issuer":"` + issuer + `","reason":"the claim aud`, "--jwt-logout-audience must have the client id", "needs the claim sub or sid"} {
		if strings.Count(n.log.String(), want) != 1 {
			t.Errorf("%s is not there once: %s", want, n.log)
		}
	}
}

func TestAProviderMayLogOutManyUsersAtOnce(t *testing.T) {
	n := newNode(t, func(c *Config) { c.RatePerAddress, c.RateBurst, c.BadTokenRate = 0.001, 1, 0.1 })
	for i := range 5 {
		n.tellLogout(n.logoutToken(strconv.Itoa(i), map[string]any{"sid": strconv.Itoa(i)})).want(200)
	}
	n.tellLogout("a.b.c").want(400)
	n.tellLogout("a.b.c").wantCode(429, "rate_limited")
	n.tellLogout(n.logoutToken("after", map[string]any{"sid": "after"})).want(200)
}

func TestALogoutEndsSessionsWithoutASIDIfTheOperatorWantsThat(t *testing.T) {
	for _, wanted := range []bool{false, true} {
		n := newNode(t, func(c *Config) { c.LogoutWithoutSID = wanted })
		bare := n.do("POST", "/api/sessions/create/", "", bearer(n.jwt("alice", nil))).want(201).text("token")
		n.tellLogout(n.logoutToken("j1", map[string]any{"sid": "s1", "sub": "alice"})).want(200)
		if got := n.do("GET", "/api/sessions/current/", "", token(bare)).status; got != map[bool]int{false: 200, true: 401}[wanted] {
			t.Errorf("wanted %t: %d", wanted, got)
		}
	}
}
