package api

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestWhatBrowsersWouldRefuseIsRefusedAtTheStart(t *testing.T) {
	for _, c := range []struct {
		cookie   Cookie
		insecure bool
		want     string
	}{
		{Cookie{Domain: "example.com"}, false, "choose a name without __Host-"},
		{Cookie{Path: "/app"}, false, "choose a name without __Host-"},
		{Cookie{Name: "__HOST-x", Path: "/app"}, false, "choose a name without __Host-"},
		{Cookie{Name: "__Host-x"}, true, "without Secure"},
		{Cookie{FormerName: "__Secure-x"}, true, "without Secure"},
		{Cookie{Name: "a b"}, false, "cookie-name"},
		{Cookie{Name: strings.Repeat("a", 65)}, false, "cookie-name"},
		{Cookie{FormerName: "a;b"}, false, "cookie-former-name"},
		{Cookie{FormerName: "__Host-holdfast"}, false, "must differ from cookie-name"},
		{Cookie{Name: "x", Domain: "https://example.com"}, false, "cookie-domain"},
		{Cookie{Name: "x", Domain: "192.0.2.1"}, false, "cookie-domain"},
		{Cookie{Name: "x", Domain: "com"}, false, "cookie-domain"},
		{Cookie{Name: "x", Path: "app"}, false, "cookie-path"},
		{Cookie{Name: "x", Path: "/a;b"}, false, "cookie-path"},
		{Cookie{SameSite: "Lax"}, false, "cookie-same-site"},
		{Cookie{SameSite: "none"}, true, "cookie-same-site"},
		{Cookie{Partitioned: true}, false, "cookie-partitioned"},
	} {
		config := Config{NodeID: "n1", Cookie: c.cookie, InsecureCookies: c.insecure}
		if err := config.Validate(); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%+v: got %v, want one fault with %q", c.cookie, err, c.want)
		}
	}
	if err := (Config{NodeID: "n1", Cookie: Cookie{Domain: "example.com", Path: "/app"}, InsecureCookies: true}).Validate(); err != nil {
		t.Errorf("a name without __Host- may have both: %v", err)
	}
}

// Users stay logged in when the operator changes the name and the domain of the cookie.
func TestLoginsOutliveAChangeOfTheirCookie(t *testing.T) {
	n := newNode(t, func(c *Config) {
		c.Cookie = Cookie{Name: "login", Domain: "example.com", FormerName: "__Host-holdfast"}
	})
	old, _ := n.login(`{"user_id":"u1"}`)
	n.do("GET", "/api/sessions/current/", "", asCookie(old)).want(200)

	a := n.do("POST", "/api/sessions/create/", "{}", bearer(n.jwt("u1", nil)), asCookie(old)).want(201)
	fresh := a.text("token")
	want := []string{
		"login=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
		"__Host-holdfast=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
		"login=" + fresh + "; Max-Age=86400; Path=/; Domain=example.com; HttpOnly; Secure; SameSite=Lax",
	}
	if got := a.header["Set-Cookie"]; len(got) != 4 || !slices.Equal(got[:3], want) {
		t.Errorf("got\n%q, want\n%q and the index", got, want)
	}
	n.do("GET", "/api/sessions/current/", "", token(old)).wantCode(401, "session_invalid")
	// During a rolling restart, a node with the old configuration still sets the cookie under its old name.
	late, _ := n.login(`{"user_id":"u2"}`)
	n.do("GET", "/api/sessions/current/", "", "Cookie: login="+fresh+"; __Host-holdfast="+late).want(200).has(`"user_id":"u2"`)
	for _, both := range []string{"login=" + fresh + "; __Host-holdfast=" + old, "__Host-holdfast=" + old + "; login=" + fresh, "login=rubbish; __Host-holdfast=" + fresh} {
		n.do("GET", "/api/sessions/current/", "", "Cookie: "+both).want(200)
	}
}

func TestAFormerNameCannotReplaceACookieThatNobodyCanPlant(t *testing.T) {
	n := newNode(t, func(c *Config) { c.Cookie.FormerName = "holdfast" })
	own, _ := n.login(`{"user_id":"u1"}`)
	planted, _ := n.login(`{"user_id":"u2"}`)
	for cookies, user := range map[string]string{
		"holdfast=" + planted + "; __Host-holdfast=" + own: "u1", "holdfast=" + planted: "u2", "__Host-holdfast=x; holdfast=" + planted: "u2",
	} {
		n.do("GET", "/api/sessions/current/", "", "Cookie: "+cookies).want(200).has(`"user_id":"` + user + `"`)
	}
}

// After the operator has changed the cookie's domain or path, an answer with a new token must also delete the old
// cookie. Otherwise the browser would still send the old token, which counts as stolen and ends the session.
func TestANewTokenTakesAwayTheCookieOfBeforeAChangeOfDomainOrPath(t *testing.T) {
	for _, cookie := range []Cookie{{Name: "login"}, {Name: "login", Path: "/app"}, {Name: "login", Domain: "example.com"}} {
		n := newNode(t, func(c *Config) { c.Cookie = cookie })
		old, _ := n.login(`{"user_id":"u1"}`)
		a := n.do("POST", "/api/sessions/create/", "{}", bearer(n.jwt("u1", nil)), "Cookie: login="+old).want(201)
		taken := slices.Contains(a.header["Set-Cookie"], "login=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax")
		if want := cookie.Path != "" || cookie.Domain != ""; taken != want {
			t.Errorf("%+v: got %q", cookie, a.header["Set-Cookie"])
		}
	}
}

// A log out ends the sessions of all token cookies that the browser sent. The server cannot delete cookies that were
// set for another domain or path, so the browser would otherwise stay logged in.
func TestALogOutEndsTheSessionsOfAllCookies(t *testing.T) {
	for path, method := range map[string]string{"/api/sessions/current/": "DELETE", "/api/sessions/invalidate-all/": "POST"} {
		n := newNode(t, func(c *Config) { c.Cookie = Cookie{Name: "login", FormerName: "holdfast"} })
		former, _ := n.login(`{"user_id":"u1"}`)
		older, _ := n.login(`{"user_id":"u2"}`)
		newer, _ := n.login(`{"user_id":"u3"}`)
		cookies := "Cookie: login=" + older + "; login=rubbish; login=" + newer + "; holdfast=" + former
		n.do(method, path, "", token(newer), cookies)
		// This log out used the token in Authorization, so it did not end the sessions of the cookies.
		n.do("GET", "/api/sessions/current/", "", token(older)).want(200)

		newer, _ = n.login(`{"user_id":"u3"}`)
		cookies = "Cookie: login=" + older + "; login=rubbish; login=" + newer + "; holdfast=" + former
		n.do(method, path, "", cookies, "Sec-Fetch-Site: cross-site").want(403)
		n.do("GET", "/api/sessions/current/", "", token(older)).want(200)
		if a := n.do(method, path, "", cookies, "Sec-Fetch-Site: same-origin"); a.status >= 300 {
			t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
		for _, each := range []string{former, older, newer} {
			n.do("GET", "/api/sessions/current/", "", token(each)).wantCode(401, "session_invalid")
		}
	}
}

func TestOfSeveralCookiesTheNewestLoginCounts(t *testing.T) {
	n := newNode(t, func(c *Config) { c.Cookie.Name = "login" })
	older, _ := n.login(`{"user_id":"u1"}`)
	newer, _ := n.login(`{"user_id":"u2"}`)
	for _, cookies := range [][]string{{older, newer}, {newer, older}, {"rubbish", newer}, {newer, "rubbish"}, {"", newer, older}} {
		line := "Cookie: login=" + strings.Join(cookies, "; login=")
		n.do("GET", "/api/sessions/current/", "", line).want(200).has(`"user_id":"u2"`)
	}
	n.do("GET", "/api/sessions/current/", "", "Cookie: login=a; login=b").wantCode(401, "session_invalid")

	const cluster = "1122334455667788."
	for _, indexes := range [][]string{{"5", "9"}, {"9", "5"}, {"9", "x"}, {"x", "9"}} {
		line := fmt.Sprintf("Cookie: login=%s; login-index=%s%s; login-index=%s%s", newer, cluster, indexes[0], cluster, indexes[1])
		n.do("GET", "/api/sessions/current/", "", line).want(200)
		if _, _, at := n.sessions.last(); at.AtLeast.String() != cluster+"9" {
			t.Errorf("%s: read at %s", line, at.AtLeast)
		}
	}
}

// For a browser, a partitioned cookie and another one of the same name are two cookies, and it sends both.
func TestLoginsOutliveAChangeOfPartitions(t *testing.T) {
	n := newNode(t, func(c *Config) { c.Cookie = Cookie{SameSite: "none", Partitioned: true} })
	before, _ := n.login(`{"user_id":"u1"}`)
	after, _ := n.login(`{"user_id":"u2"}`)
	both := "Cookie: __Host-holdfast=" + after + "; __Host-holdfast=" + before
	n.do("GET", "/api/sessions/current/", "", both).want(200).has(`"user_id":"u2"`)

	n = newNode(t, nil)
	set := n.do("GET", "/api/sessions/current/", "", both).want(400).header["Set-Cookie"]
	if want := []string{"__Host-holdfast=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=None; Partitioned"}; !slices.Equal(set, want) {
		t.Errorf("after the partitions were switched off, got %q, want %q", set, want)
	}
}

func TestALoginOverHTTPThatBrowsersWillForgetIsLoggedOnce(t *testing.T) {
	var table struct {
		Cases []struct {
			About   string
			Warns   bool
			Headers map[string]string
		}
	}
	// The tests of the clients use the same table.
	if err := json.Unmarshal(must(os.ReadFile("../client/testdata/plainhttp.json")), &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("%d cases, %v", len(table.Cases), err)
	}
	for _, c := range table.Cases {
		for _, insecure := range []bool{true, false} {
			n := newNode(t, func(config *Config) { config.InsecureCookies = insecure })
			headers := []string{bearer(n.jwt("u1", nil))}
			if c.Headers["X-Forwarded-Host"] == "" { // the requests of this test have the node's own address in Host
				headers = append(headers, "X-Forwarded-Host: "+c.Headers["Host"])
			}
			for name, value := range c.Headers {
				headers = append(headers, name+": "+value)
			}
			for range 2 {
				n.do("POST", "/api/sessions/create/", "{}", headers...).want(201)
			}
			want := 0
			if c.Warns && !insecure {
				want = 1
			}
			if got := strings.Count(n.log.String(), "--insecure-cookies"); got != want {
				t.Errorf("%s, insecure %v: logged %d times, want %d", c.About, insecure, got, want)
			}
		}
	}
}

func TestCookiesHaveTheirAttributes(t *testing.T) {
	for _, c := range []struct {
		cookie   Cookie
		insecure bool
		want     string // the expected Set-Cookie line, in which T stands for the token
	}{
		{Cookie{}, false, "__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=Lax"},
		{Cookie{}, true, "holdfast=T; Max-Age=86400; Path=/; HttpOnly; SameSite=Lax"},
		{
			Cookie{Name: "__Secure-login", Domain: ".Example.com", Path: "/app", SameSite: "strict", MaxAge: time.Hour},
			false,
			"__Secure-login=T; Max-Age=3600; Path=/app; Domain=example.com; HttpOnly; Secure; SameSite=Strict",
		},
		{Cookie{MaxAge: 48 * time.Hour}, false, "__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=Lax"},
		{Cookie{MaxAge: -1, SameSite: "none"}, false, "__Host-holdfast=T; Path=/; HttpOnly; Secure; SameSite=None"},
		{
			Cookie{SameSite: "none", Partitioned: true},
			false,
			"__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=None; Partitioned",
		},
	} {
		n := newNode(t, func(config *Config) { config.Cookie, config.InsecureCookies = c.cookie, c.insecure })
		name, _, _ := strings.Cut(c.want, "=")
		_, attributes, _ := strings.Cut(c.want, "; Path=")
		a := n.do("POST", "/api/sessions/create/", "{}", bearer(n.jwt("u1", nil))).want(201)
		tok, index := a.text("token"), a.header.Get("Holdfast-Index")
		same(t, []string{strings.Replace(c.want, "T", tok, 1), name + "-index=" + index + "; Max-Age=60; Path=" + attributes}, a.header["Set-Cookie"])

		cookie := "Cookie: x=y;" + name + "=" + tok + "; " + name + "-index=" + index
		n.do("GET", "/api/sessions/current/", "", cookie).want(200)
		if _, _, at := n.sessions.last(); at.AtLeast.String() != index {
			t.Errorf("the index cookie brought %s", at.AtLeast)
		}
		a = n.do("PATCH", "/api/sessions/current/", `{"a":1}`, cookie).want(200)
		same(t, []string{name + "-index=" + a.header.Get("Holdfast-Index") + "; Max-Age=60; Path=" + attributes}, a.header["Set-Cookie"])

		a = n.do("DELETE", "/api/sessions/current/", "", cookie).want(204).wantHeader("Cache-Control", "no-store")
		want := []string{name + "=; Max-Age=0; Path=" + attributes, name + "-index=; Max-Age=0; Path=" + attributes}
		if c.cookie.Domain != "" || c.cookie.Partitioned { // the answer also deletes a cookie that was set before that was configured
			_, sameSite, _ := strings.Cut(strings.TrimSuffix(c.want, partitioned), "SameSite=")
			want = append([]string{name + "=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=" + sameSite}, want...)
		}
		same(t, want, a.header["Set-Cookie"])
	}
}

func TestCookiesAreReadStrictly(t *testing.T) {
	n := newNode(t, nil)
	tok, _ := n.login(`{"user_id":"u1"}`)
	n.do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast="+tok+"; __Host-holdfast="+tok).wantCode(400, "invalid_request")
	n.do("GET", "/api/sessions/current/", "", asCookie(tok), asCookie(tok)).wantCode(400, "invalid_request")
	n.do("GET", "/api/sessions/current/", "", "Cookie: __host-holdfast="+tok).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", "Cookie: holdfast="+tok).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", "Cookie: x__Host-holdfast="+tok).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", "Cookie: "+strings.Repeat("a=b; ", 2000)+"__Host-holdfast="+tok).want(200)
	n.do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast-index=rubbish; __Host-holdfast="+tok).wantCode(400, "invalid_request")
	// Authorization takes precedence over a cookie. Two token cookies are refused nevertheless, because no browser sends
	// two cookies with the same __Host- name.
	n.do("GET", "/api/sessions/current/", "", token(tok), asCookie(tok), asCookie("x")).wantCode(400, "invalid_request")
	n.do("GET", "/api/sessions/", "", bearer(n.jwt("u1", nil)), asCookie(tok), asCookie("x")).wantCode(400, "invalid_request")
	n.do("GET", "/api/sessions/current/", "", token("hfs_x"), asCookie(tok)).wantCode(401, "session_invalid")
	// With a service key, cookies are ignored, even invalid ones.
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), asCookie(tok)).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(tok), asCookie("x"), asCookie("y"), "Cookie: __Host-holdfast-index=rubbish").want(200)
}

func TestRemember_DecidesTheLifetimeOfEveryTokensCookie(t *testing.T) {
	for _, c := range []struct {
		site   time.Duration
		choice string
		want   string // the end of the cookie's value, and its first attribute
	}{
		{0, "false", "; Path"},
		{0, "null", "; Max-Age=86"},
		{-1, "true", "; Max-Age=86"},
		{-1, "null", "; Path"},
		{time.Hour, "true", "; Max-Age=3600;"},
		{time.Hour, "false", "; Path"},
	} {
		n := newNode(t, func(config *Config) { config.Cookie.MaxAge = c.site })
		service := bearer(n.service)
		a := n.do("POST", "/api/sessions/create/", `{"user_id":"ada","remember":`+c.choice+`}`, service).want(201)
		stepUp := `{"auth":{"time":"` + n.now().Format(time.RFC3339) + `"}}`
		b := n.do("POST", "/api/sessions/step-up/", stepUp, service, "Holdfast-Session: "+a.text("token")).want(200)
		for _, each := range []answer{a, b} {
			if line := each.header.Get("Set-Cookie"); !strings.Contains(line, each.text("token")+c.want) {
				t.Errorf("%+v: got %s", c, line)
			}
		}
	}
}
