package request_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestCookie_RejectsInvalidSettings(t *testing.T) {
	for _, c := range []struct {
		cookie   api.Cookie
		insecure bool
		want     string
	}{
		{api.Cookie{Domain: "example.com"}, false, "choose a name without __Host-"},
		{api.Cookie{Path: "/app"}, false, "choose a name without __Host-"},
		{api.Cookie{Name: "__HOST-x", Path: "/app"}, false, "choose a name without __Host-"},
		{api.Cookie{Name: "__Host-x"}, true, "without Secure"},
		{api.Cookie{FormerName: "__Secure-x"}, true, "without Secure"},
		{api.Cookie{Name: "a b"}, false, "cookie-name"},
		{api.Cookie{Name: strings.Repeat("a", 65)}, false, "cookie-name"},
		{api.Cookie{FormerName: "a;b"}, false, "cookie-former-name"},
		{api.Cookie{FormerName: "__Host-holdfast"}, false, "must differ from cookie-name"},
		{api.Cookie{Name: "x", Domain: "https://example.com"}, false, "cookie-domain"},
		{api.Cookie{Name: "x", Domain: "192.0.2.1"}, false, "cookie-domain"},
		{api.Cookie{Name: "x", Domain: "com"}, false, "cookie-domain"},
		{api.Cookie{Name: "x", Path: "app"}, false, "cookie-path"},
		{api.Cookie{Name: "x", Path: "/a;b"}, false, "cookie-path"},
		{api.Cookie{SameSite: "Lax"}, false, "cookie-same-site"},
		{api.Cookie{SameSite: "none"}, true, "cookie-same-site"},
		{api.Cookie{Partitioned: true}, false, "cookie-partitioned"},
	} {
		config := api.Config{CallConfig: api.CallConfig{NodeID: "n1", Cookie: c.cookie, InsecureCookies: c.insecure}}
		if err := config.Validate(); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%+v: got %v, want one fault with %q", c.cookie, err, c.want)
		}
	}
	if err := (api.Config{CallConfig: api.CallConfig{NodeID: "n1", Cookie: api.Cookie{Domain: "example.com", Path: "/app"}, InsecureCookies: true}}).Validate(); err != nil {
		t.Errorf("a name without __Host- may have both: %v", err)
	}
}

// Users stay logged in when the operator changes the name and the domain of the cookie.
func TestCookie_LoginsOutliveNewSettings(t *testing.T) {
	n := NewNode(t, func(c *api.Config) {
		c.Cookie = api.Cookie{Name: "login", Domain: "example.com", FormerName: "__Host-holdfast"}
	})
	old, _ := n.Login(`{"user_id":"u1"}`)
	n.Do("GET", "/api/sessions/current/", "", AsCookie(old)).Want(200)

	a := n.Do("POST", "/api/sessions/create/", "{}", Bearer(n.JWT("u1", nil)), AsCookie(old)).Want(201)
	fresh := a.Text("token")
	want := []string{
		"login=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
		"__Host-holdfast=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
		"login=" + fresh + "; Max-Age=86400; Path=/; Domain=example.com; HttpOnly; Secure; SameSite=Lax",
	}
	if got := a.Header["Set-Cookie"]; len(got) != 4 || !slices.Equal(got[:3], want) {
		t.Errorf("got\n%q, want\n%q and the index", got, want)
	}
	n.Do("GET", "/api/sessions/current/", "", Token(old)).WantCode(401, "session_invalid")
	// During a rolling restart, a node with the old configuration still sets the cookie under its old name.
	late, _ := n.Login(`{"user_id":"u2"}`)
	n.Do("GET", "/api/sessions/current/", "", "Cookie: login="+fresh+"; __Host-holdfast="+late).Want(200).Has(`"user_id":"u2"`)
	for _, both := range []string{"login=" + fresh + "; __Host-holdfast=" + old, "__Host-holdfast=" + old + "; login=" + fresh, "login=rubbish; __Host-holdfast=" + fresh} {
		n.Do("GET", "/api/sessions/current/", "", "Cookie: "+both).Want(200)
	}
}

func TestCookie_FormerNameCannotBePlanted(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.Cookie.FormerName = "holdfast" })
	own, _ := n.Login(`{"user_id":"u1"}`)
	planted, _ := n.Login(`{"user_id":"u2"}`)
	for cookies, user := range map[string]string{
		"holdfast=" + planted + "; __Host-holdfast=" + own: "u1", "holdfast=" + planted: "u2", "__Host-holdfast=x; holdfast=" + planted: "u2",
	} {
		n.Do("GET", "/api/sessions/current/", "", "Cookie: "+cookies).Want(200).Has(`"user_id":"` + user + `"`)
	}
}

// After the operator has changed the cookie's domain or path, a response with a new token must also delete the old
// cookie. Otherwise the browser would still send the old token, which counts as stolen and ends the session.
func TestCookie_NewTokenDeletesStaleOne(t *testing.T) {
	for _, cookie := range []api.Cookie{{Name: "login"}, {Name: "login", Path: "/app"}, {Name: "login", Domain: "example.com"}} {
		n := NewNode(t, func(c *api.Config) { c.Cookie = cookie })
		old, _ := n.Login(`{"user_id":"u1"}`)
		a := n.Do("POST", "/api/sessions/create/", "{}", Bearer(n.JWT("u1", nil)), "Cookie: login="+old).Want(201)
		taken := slices.Contains(a.Header["Set-Cookie"], "login=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax")
		if want := cookie.Path != "" || cookie.Domain != ""; taken != want {
			t.Errorf("%+v: got %q", cookie, a.Header["Set-Cookie"])
		}
	}
}

// A log out ends the sessions of all token cookies that the browser sent. The server cannot delete cookies that were
// set for another domain or path, so the browser would otherwise stay logged in.
func TestLogout_EndsSessionsOfAllCookies(t *testing.T) {
	for path, method := range map[string]string{"/api/sessions/current/": "DELETE", "/api/sessions/invalidate-all/": "POST"} {
		n := NewNode(t, func(c *api.Config) { c.Cookie = api.Cookie{Name: "login", FormerName: "holdfast"} })
		former, _ := n.Login(`{"user_id":"u1"}`)
		older, _ := n.Login(`{"user_id":"u2"}`)
		newer, _ := n.Login(`{"user_id":"u3"}`)
		cookies := "Cookie: login=" + older + "; login=rubbish; login=" + newer + "; holdfast=" + former
		n.Do(method, path, "", Token(newer), cookies)
		// This log out used the token in Authorization, so it did not end the sessions of the cookies.
		n.Do("GET", "/api/sessions/current/", "", Token(older)).Want(200)

		newer, _ = n.Login(`{"user_id":"u3"}`)
		cookies = "Cookie: login=" + older + "; login=rubbish; login=" + newer + "; holdfast=" + former
		n.Do(method, path, "", cookies, "Sec-Fetch-Site: cross-site").Want(403)
		n.Do("GET", "/api/sessions/current/", "", Token(older)).Want(200)
		if a := n.Do(method, path, "", cookies, "Sec-Fetch-Site: same-origin"); a.Status >= 300 {
			t.Fatalf("%s: %d %s", path, a.Status, a.Body)
		}
		for _, each := range []string{former, older, newer} {
			n.Do("GET", "/api/sessions/current/", "", Token(each)).WantCode(401, "session_invalid")
		}
	}
}

func TestCookie_NewestLoginWins(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.Cookie.Name = "login" })
	older, _ := n.Login(`{"user_id":"u1"}`)
	newer, _ := n.Login(`{"user_id":"u2"}`)
	for _, cookies := range [][]string{{older, newer}, {newer, older}, {"rubbish", newer}, {newer, "rubbish"}, {"", newer, older}} {
		line := "Cookie: login=" + strings.Join(cookies, "; login=")
		n.Do("GET", "/api/sessions/current/", "", line).Want(200).Has(`"user_id":"u2"`)
	}
	n.Do("GET", "/api/sessions/current/", "", "Cookie: login=a; login=b").WantCode(401, "session_invalid")

	const cluster = "1122334455667788."
	for _, indexes := range [][]string{{"5", "9"}, {"9", "5"}, {"9", "x"}, {"x", "9"}} {
		line := fmt.Sprintf("Cookie: login=%s; login-index=%s%s; login-index=%s%s", newer, cluster, indexes[0], cluster, indexes[1])
		n.Do("GET", "/api/sessions/current/", "", line).Want(200)
		if _, _, at := n.Sessions.Last(); at.AtLeast.String() != cluster+"9" {
			t.Errorf("%s: read at %s", line, at.AtLeast)
		}
	}
}

// For a browser, a partitioned cookie and another one of the same name are two cookies, and it sends both.
func TestCookie_LoginsOutlivePartitions(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.Cookie = api.Cookie{SameSite: "none", Partitioned: true} })
	before, _ := n.Login(`{"user_id":"u1"}`)
	after, _ := n.Login(`{"user_id":"u2"}`)
	both := "Cookie: __Host-holdfast=" + after + "; __Host-holdfast=" + before
	n.Do("GET", "/api/sessions/current/", "", both).Want(200).Has(`"user_id":"u2"`)

	n = NewNode(t, nil)
	set := n.Do("GET", "/api/sessions/current/", "", both).Want(400).Header["Set-Cookie"]
	if want := []string{"__Host-holdfast=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=None; Partitioned"}; !slices.Equal(set, want) {
		t.Errorf("after the partitions were switched off, got %q, want %q", set, want)
	}
}

func TestCookie_LoginOverHTTPIsLoggedOnce(t *testing.T) {
	var table struct {
		Cases []struct {
			About   string
			Warns   bool
			Headers map[string]string
		}
	}
	// The tests of the clients use the same table.
	if err := json.Unmarshal(Must(os.ReadFile("../../../client/testdata/plainhttp.json")), &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("%d cases, %v", len(table.Cases), err)
	}
	for _, c := range table.Cases {
		for _, insecure := range []bool{true, false} {
			n := NewNode(t, func(config *api.Config) { config.InsecureCookies = insecure })
			headers := []string{Bearer(n.JWT("u1", nil))}
			if c.Headers["X-Forwarded-Host"] == "" { // the requests of this test have the node's own address in Host
				headers = append(headers, "X-Forwarded-Host: "+c.Headers["Host"])
			}
			for name, value := range c.Headers {
				headers = append(headers, name+": "+value)
			}
			for range 2 {
				n.Do("POST", "/api/sessions/create/", "{}", headers...).Want(201)
			}
			want := 0
			if c.Warns && !insecure {
				want = 1
			}
			if got := strings.Count(n.Log.String(), "--insecure-cookies"); got != want {
				t.Errorf("%s, insecure %v: logged %d times, want %d", c.About, insecure, got, want)
			}
		}
	}
}

func TestCookie_Attributes(t *testing.T) {
	for _, c := range []struct {
		cookie   api.Cookie
		insecure bool
		want     string // the expected Set-Cookie line, in which T stands for the token
	}{
		{api.Cookie{}, false, "__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=Lax"},
		{api.Cookie{}, true, "holdfast=T; Max-Age=86400; Path=/; HttpOnly; SameSite=Lax"},
		{
			api.Cookie{Name: "__Secure-login", Domain: ".Example.com", Path: "/app", SameSite: "strict", MaxAge: time.Hour},
			false,
			"__Secure-login=T; Max-Age=3600; Path=/app; Domain=example.com; HttpOnly; Secure; SameSite=Strict",
		},
		{api.Cookie{MaxAge: 48 * time.Hour}, false, "__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=Lax"},
		{api.Cookie{MaxAge: -1, SameSite: "none"}, false, "__Host-holdfast=T; Path=/; HttpOnly; Secure; SameSite=None"},
		{
			api.Cookie{SameSite: "none", Partitioned: true},
			false,
			"__Host-holdfast=T; Max-Age=86400; Path=/; HttpOnly; Secure; SameSite=None; Partitioned",
		},
	} {
		n := NewNode(t, func(config *api.Config) { config.Cookie, config.InsecureCookies = c.cookie, c.insecure })
		name, _, _ := strings.Cut(c.want, "=")
		_, attributes, _ := strings.Cut(c.want, "; Path=")
		a := n.Do("POST", "/api/sessions/create/", "{}", Bearer(n.JWT("u1", nil))).Want(201)
		tok, index := a.Text("token"), a.Header.Get("Holdfast-Index")
		Same(t, []string{strings.Replace(c.want, "T", tok, 1), name + "-index=" + index + "; Max-Age=60; Path=" + attributes}, a.Header["Set-Cookie"])

		cookie := "Cookie: x=y;" + name + "=" + tok + "; " + name + "-index=" + index
		n.Do("GET", "/api/sessions/current/", "", cookie).Want(200)
		if _, _, at := n.Sessions.Last(); at.AtLeast.String() != index {
			t.Errorf("the index cookie brought %s", at.AtLeast)
		}
		a = n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, cookie).Want(200)
		Same(t, []string{name + "-index=" + a.Header.Get("Holdfast-Index") + "; Max-Age=60; Path=" + attributes}, a.Header["Set-Cookie"])

		a = n.Do("DELETE", "/api/sessions/current/", "", cookie).Want(204).WantHeader("Cache-Control", "no-store")
		want := []string{name + "=; Max-Age=0; Path=" + attributes, name + "-index=; Max-Age=0; Path=" + attributes}
		if c.cookie.Domain != "" || c.cookie.Partitioned { // the response also deletes a cookie that was set before that was configured
			_, sameSite, _ := strings.Cut(strings.TrimSuffix(c.want, "; Partitioned"), "SameSite=")
			want = append([]string{name + "=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=" + sameSite}, want...)
		}
		Same(t, want, a.Header["Set-Cookie"])
	}
}

func TestCookie_ReadStrictly(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	n.Do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast="+tok+"; __Host-holdfast="+tok).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/", "", AsCookie(tok), AsCookie(tok)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/", "", "Cookie: __host-holdfast="+tok).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", "Cookie: holdfast="+tok).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", "Cookie: x__Host-holdfast="+tok).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", "Cookie: "+strings.Repeat("a=b; ", 2000)+"__Host-holdfast="+tok).Want(200)
	n.Do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast-index=rubbish; __Host-holdfast="+tok).WantCode(400, "invalid_request")
	// Authorization takes precedence over a cookie. Two token cookies are rejected nevertheless, because no browser sends
	// two cookies with the same __Host- name.
	n.Do("GET", "/api/sessions/current/", "", Token(tok), AsCookie(tok), AsCookie("x")).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/", "", Bearer(n.JWT("u1", nil)), AsCookie(tok), AsCookie("x")).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/", "", Token("hfs_x"), AsCookie(tok)).WantCode(401, "session_invalid")
	// With a service key, cookies are ignored, even invalid ones.
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), AsCookie(tok)).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(tok), AsCookie("x"), AsCookie("y"), "Cookie: __Host-holdfast-index=rubbish").Want(200)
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
		n := NewNode(t, func(config *api.Config) { config.Cookie.MaxAge = c.site })
		service := Bearer(n.Service)
		a := n.Do("POST", "/api/sessions/create/", `{"user_id":"ada","remember":`+c.choice+`}`, service).Want(201)
		stepUp := `{"auth":{"time":"` + n.Now().Format(time.RFC3339) + `"}}`
		b := n.Do("POST", "/api/sessions/step-up/", stepUp, service, "Holdfast-Session: "+a.Text("token")).Want(200)
		for _, each := range []Response{a, b} {
			if line := each.Header.Get("Set-Cookie"); !strings.Contains(line, each.Text("token")+c.want) {
				t.Errorf("%+v: got %s", c, line)
			}
		}
	}
}

func TestActingCookie_WriteIsNotTheStaffMembers(t *testing.T) {
	const current = "/api/sessions/current/"
	for _, name := range []string{"login-acting", "holdfast-acting"} {
		n := NewNode(t, func(c *api.Config) { c.Cookie = api.Cookie{Name: "login", FormerName: "holdfast"} })
		staff, _ := n.Login(`{"user_id":"staff"}`)
		cookies := "Cookie: login=" + staff + "; " + name + "=ended"
		n.Do("PATCH", current, `{"theme":"dark"}`, cookies).WantCode(401, "session_invalid")
		Same(t, 1, strings.Count(n.Log.String(), "cookie of an impersonation"))
		for _, path := range []string{"/api/sessions/refresh/", "/api/sessions/invalidate-all/", "/api/tokens/"} {
			n.Do("POST", path, "", cookies).WantCode(401, "session_invalid")
		}
		n.Do("GET", current, "", cookies).Want(200).WantMember("session.user_id", "staff")
		n.Do("POST", "/api/sessions/refresh/", "", cookies, Token(staff)).Want(200)
		n.Do("POST", "/api/sessions/refresh/", "", strings.TrimSuffix(cookies, "ended")).Want(200)
		n.Do("DELETE", current, "", cookies).Want(204)
		n.Do("GET", current, "", Token(staff)).Want(401)

		staff, _ = n.Login(`{"user_id":"staff"}`)
		n.Do("POST", "/api/sessions/create/", "", Bearer(n.JWT("staff", nil)), "Cookie: login="+staff+"; "+name+"=ended").Want(201)
		n.Do("GET", current, "", Token(staff)).Want(401)
	}
}
