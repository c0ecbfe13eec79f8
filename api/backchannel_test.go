package api_test

import (
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
)

// logoutToken returns a signed logout token. The given claims replace the default ones.
func logoutToken(n *Node, jti string, more map[string]any) string {
	claims := jwt.MapClaims{
		"iss": Issuer, "aud": Audience, "iat": n.Now().Unix(), "exp": n.Now().Add(2 * time.Minute).Unix(), "jti": jti,
		"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}},
	}
	for name, value := range more {
		claims[name] = value
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"], token.Header["typ"] = "k1", "logout+jwt"
	return n.Secret(Must(token.SignedString(n.Signer)))
}

func tellLogout(n *Node, text string) Response {
	n.T.Helper()
	return n.Do("POST", "/api/backchannel-logout/", "logout_token="+url.QueryEscape(text), "Content-Type: application/x-www-form-urlencoded")
}

func TestBackchannelLogout_RevokesBySIDOrSubject(t *testing.T) {
	n := NewNode(t, nil)
	login := func(sid string) string {
		return n.Do("POST", "/api/sessions/create/", "", Bearer(n.JWT("alice", map[string]any{"sid": sid}))).Want(201).Text("token")
	}
	one, two, three := login("s1"), login("s2"), login("s3")
	token1 := logoutToken(n, "j1", map[string]any{"sid": "s1"})
	if a := tellLogout(n, token1).Want(200).WantMember("revoked", 1.0); a.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("Cache-Control is %q", a.Header.Get("Cache-Control"))
	}
	if at, want := n.Sessions.Logout.IssuedAt.Std(), n.Now().Unix(); at.Unix() != want {
		t.Errorf("the logout is of %s, and its iat is %d", at, want)
	}
	n.Do("GET", "/api/sessions/current/", "", Token(one)).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", Token(two)).Want(200)
	n.Sessions.Pass(2 * time.Second)
	next := login("s1")
	tellLogout(n, token1).Want(200).WantMember("revoked", 0.0) // the provider repeats the token if it got no response
	n.Do("GET", "/api/sessions/current/", "", Token(next)).Want(200)
	tellLogout(n, logoutToken(n, "j1", map[string]any{"sid": "s2"})).WantCode(400, "invalid_request").Has("already used")
	tellLogout(n, logoutToken(n, "j2", map[string]any{"sub": "alice"})).Want(200).WantMember("revoked", 3.0)
	for _, dead := range []string{two, three, next} {
		n.Do("GET", "/api/sessions/current/", "", Token(dead)).WantCode(401, "session_invalid")
	}
}

func TestBackchannelLogout_RejectsInvalidRequests(t *testing.T) {
	n := NewNode(t, nil)
	for name, text := range map[string]string{
		"rubbish": "a.b.c", "a login": n.JWT("alice", nil), "nobody": logoutToken(n, "j1", nil),
		"another audience": logoutToken(n, "j1", map[string]any{"sid": "s1", "aud": "x"}),
	} {
		if a := tellLogout(n, text); a.Status != 400 || a.Get("code") != "invalid_request" {
			t.Errorf("%s: %d %s", name, a.Status, a.Body)
		}
	}
	form := "Content-Type: application/x-www-form-urlencoded"
	for name, body := range map[string]string{"two": "logout_token=a&logout_token=b", "empty": "logout_token=", "other": "x=y", "no form": "%zz"} {
		if a := n.Do("POST", "/api/backchannel-logout/", body, form); a.Status != 400 {
			t.Errorf("%s: %d %s", name, a.Status, a.Body)
		}
	}
	good := "logout_token=" + logoutToken(n, "j9", map[string]any{"sid": "s1"})
	for name, a := range map[string]Response{
		"in the URL": n.Do("POST", "/api/backchannel-logout/?"+good, "x=y", form),
		"JSON":       n.Do("POST", "/api/backchannel-logout/", `{"logout_token":"x"}`),
		"compressed": n.Do("POST", "/api/backchannel-logout/", good, form, "Content-Encoding: gzip"),
		"no type":    n.Do("POST", "/api/backchannel-logout/", good, "Content-Type: "),
		"too large":  n.Do("POST", "/api/backchannel-logout/", "logout_token="+strings.Repeat("x", request.MaxBodyBytes), form),
	} {
		if a.WantCode(400, "invalid_request"); a.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: Cache-Control is %q", name, a.Header.Get("Cache-Control"))
		}
	}
	without := NewNode(t, func(c *api.Config) { c.Logins = nil })
	tellLogout(without, "a.b.c").WantCode(404, "not_found")
}

// Most providers send a logout only once, and show nobody that it was rejected.
func TestBackchannelLogout_LogsRejectionReasonOnce(t *testing.T) {
	n := NewNode(t, nil)
	otherClient := map[string]any{"sid": "s1", "aud": "shop-web"}
	for _, text := range []string{"a.b.c", "d.e.f", logoutToken(n, "j1", otherClient), logoutToken(n, "j2", otherClient), logoutToken(n, "j3", nil)} {
		tellLogout(n, text).WantCode(400, "invalid_request")
	}
	for _, want := range []string{`"issuer":"","reason":"the token is malformed"`, `"issuer":"` + Issuer + `","reason":"the claim aud`, "--jwt-logout-audience must have the client id", "needs the claim sub or sid"} {
		if strings.Count(n.Log.String(), want) != 1 {
			t.Errorf("%s is not there once: %s", want, n.Log)
		}
	}
}

func TestBackchannelLogout_RateLimitsOnlyBadTokens(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.RatePerAddress, c.RateBurst, c.BadTokenRate = 0.001, 1, 0.1 })
	for i := range 5 {
		tellLogout(n, logoutToken(n, strconv.Itoa(i), map[string]any{"sid": strconv.Itoa(i)})).Want(200)
	}
	tellLogout(n, "a.b.c").Want(400)
	tellLogout(n, "a.b.c").WantCode(429, "rate_limited")
	tellLogout(n, logoutToken(n, "after", map[string]any{"sid": "after"})).Want(200)
}

func TestBackchannelLogout_WithoutSIDFollowsSetting(t *testing.T) {
	for _, wanted := range []bool{false, true} {
		n := NewNode(t, func(c *api.Config) { c.LogoutWithoutSID = wanted })
		bare := n.Do("POST", "/api/sessions/create/", "", Bearer(n.JWT("alice", nil))).Want(201).Text("token")
		tellLogout(n, logoutToken(n, "j1", map[string]any{"sid": "s1", "sub": "alice"})).Want(200)
		if got := n.Do("GET", "/api/sessions/current/", "", Token(bare)).Status; got != map[bool]int{false: 200, true: 401}[wanted] {
			t.Errorf("wanted %t: %d", wanted, got)
		}
	}
}
