package forward_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/forward"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
)

func TestForwardAuth_OffUntilConfigured(t *testing.T) {
	n := NewNode(t, nil)
	for _, line := range []string{"GET /auth/check?app=wiki", "GET /auth/login", "GET /auth/callback", "GET /auth/logout", "POST /auth/logout"} {
		method, path, _ := strings.Cut(line, " ")
		n.Do(method, path, "").WantCode(404, "not_found").Has("--auth-apps")
	}
}

func TestCheck_DescribesTheUser(t *testing.T) {
	s := newSite(t, nil)
	groups := []string{"staff", "a,b", "admins"}
	for i := range 500 {
		groups = append(groups, fmt.Sprint("/departments/engineering/team-", i))
	}
	s.provider.Users["ada"]["groups"], s.provider.Users["ada"]["org"] = groups, "acme"
	b := s.browser()
	login := b.check("app=wiki", navigation...).Want(302).Header.Get("Location")
	b.logIn("ada", login).Want(303).WantHeader("Location", wikiURL+"/page?a=1")

	got := b.check("app=wiki&groups=x,a%2Cb&tenant=acme", "Authorization: Bearer the application's own", "Holdfast-Touch: no").Want(200)
	got.WantHeader("X-Auth-Request-User", "ada").WantHeader("X-Auth-Request-Email", "ada@example.com").WantHeader("X-Auth-Request-Tenant", "acme")
	got.WantHeader("X-Auth-Request-Groups", "a%2Cb,admins,staff").WantHeader("Cookie", "theme=dark")
	Same(t, []string{""}, got.Header["X-Auth-Request-Access-Token"])
	if got.Header["Set-Cookie"] != nil || !s.Sessions.Touched || len(b.cookies) != 1 {
		t.Errorf("the check has set %q, or was no activity; the browser has %v", got.Header["Set-Cookie"], b.cookies)
	}
	var claims tokens.Claims
	if _, _, err := jwt.NewParser().ParseUnverified(strings.TrimPrefix(got.Header.Get("Authorization"), "Bearer "), &claims); err != nil {
		t.Fatal(err)
	}
	Same(t, "wiki wiki ada ada@example.com [a,b admins staff]", fmt.Sprintf("%s %s %s %s %v", claims.App, claims.Audience, claims.Subject, claims.Email, claims.Groups))
	b.check("app=wiki").WantHeader("Authorization", got.Header.Get("Authorization"))
	s.wait(3 * time.Minute)
	if b.check("app=wiki").Header.Get("Authorization") == got.Header.Get("Authorization") {
		t.Error("a JWT that expires soon was handed out again")
	}
	s.Do("GET", "/api/sessions/current/", "", Token(b.token())).WantMember("session.app", "wiki").WantMember("session.auth.subject", "ada")
	s.Do("POST", "/api/tokens/", `{"audience":"wiki"}`, Token(b.token())).WantCode(403, "forbidden")
	other := s.Do("POST", "/api/tokens/", `{"audience":"shop"}`, Token(b.token())).Text("token")
	if payload := Must(base64.RawURLEncoding.DecodeString(strings.Split(other, ".")[1])); bytes.Contains(payload, []byte(`"app"`)) {
		t.Errorf("any session can get %s", payload)
	}
}

func TestCheck_WhoPasses(t *testing.T) {
	s := newSite(t, nil)
	tenantKey := Must(auth.AddKey(s.KeysFile, auth.Key{Name: "acme", Role: auth.RoleService, Tenant: "acme", Created: time.Now()}))
	if err := s.Config.Keys.Reload(); err != nil {
		t.Fatal(err)
	}
	recent := `"auth":{"acr":"mfa","time":"` + s.Now().Add(-time.Minute).Format(time.RFC3339) + `"}`
	for i, test := range []struct {
		key, session, query string
		status              int
	}{
		{s.Service, `"app":"wiki"`, "", 200},
		{s.Service, `"app":"blog"`, "", 401},
		{s.Service, `"data":{"app":"wiki"}`, "", 401},
		{s.Service, `"app":"wiki","user_id":null`, "", 401},
		{s.Service, `"app":"wiki","user_id":"admin "`, "", 403},
		{s.Service, `"app":"wiki","groups":["admins"]`, "&groups=admins,owners", 200},
		{s.Service, `"app":"wiki","groups":["admins2"],"data":{"groups":["admins"]}`, "&groups=admins", 403},
		{s.Service, `"app":"wiki","tenant_id":"acme"`, "&tenant=globex", 403},
		{s.Service, `"app":"wiki"`, "&tenant=*", 403},
		{tenantKey, `"app":"wiki"`, "", 403},
		{tenantKey, `"app":"wiki"`, "&tenant=globex", 403},
		{tenantKey, `"app":"wiki"`, "&tenant=acme", 200},
		{tenantKey, `"app":"wiki"`, "&tenant=*", 403},
		{tenantKey, `"app":"wiki"`, "&tenant=*,acme", 200},
		{s.Service, `"app":"wiki","tenant_id":"acme"`, "&tenant=*", 200},
		{s.Service, `"app":"wiki",` + recent, "&acr=hwk,mfa&max_age=2m", 200},
		{s.Service, `"app":"wiki",` + recent, "&max_age=30", 401},
		{s.Service, `"app":"wiki",` + recent, "&acr=hwk", 401},
		{s.Service, `"app":"wiki"`, "&max_age=30d", 401},
	} {
		if !strings.Contains(test.session, "user_id") {
			test.session += fmt.Sprintf(`,"user_id":"u%d"`, i)
		}
		if got := s.backendSession(test.key, "{"+test.session+"}").check("app=wiki" + test.query); got.Status != test.status {
			t.Errorf("%s with %q: %d %s", test.session, test.query, got.Status, got.Body)
		}
	}
	b := s.backendSession(s.Service, `{"user_id":"ada","app":"wiki"}`)
	s.browser().check("app=wiki", Token(b.token())).Want(401) // only the cookie counts
}

func TestCheck_SeesTheBrowsersLastWrite(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	b.check("app=wiki").Want(200) // the first check also reads the signing key
	for text, want := range map[string]uint64{s.Sessions.Index().String(): s.Sessions.Index().Index, "damaged": 0} {
		b.cookies["__Host-holdfast-index"] = text
		b.check("app=wiki").Want(200).WantHeader("Set-Cookie", "")
		_, _, at := s.Sessions.Last()
		Same(t, want, at.AtLeast.Index)
	}
}

func TestCheck_RejectsMisconfiguredProxy(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	for _, query := range []string{"", "groups=staff", "app=wiki&group=admins", "app=wiki&groups=", "app=wiki&groups=a&groups=b", "app=wiki&max_age=0", "app=wiki&preflight=no", "app=blog", "app=shop"} {
		b.check(query).WantCode(400, "invalid_request")
	}
	b.send("GET", "/auth/check?app=wiki").WantCode(400, "invalid_request").Has("X-Forwarded-Method")
	b.check("app=wiki", "Holdfast-Key: hfk_unknown").WantCode(403, "forbidden")
	Same(t, 1, strings.Count(s.Log.String(), "correct the proxy's configuration"))
	newSite(t, func(cfg *api.Config) { cfg.TrustedProxies = nil }).browser().check("app=wiki").WantCode(403, "forbidden").Has("--trusted-proxies")
}

func TestCheck_EvaluatesForwardedRequest(t *testing.T) {
	s := newSite(t, nil)
	in, out := s.loggedIn("ada"), s.browser()
	for _, test := range []struct {
		method, headers string
		in, out         int
	}{
		{"GET", "Accept: text/html", 200, 302},
		{"GET", "Sec-Fetch-Mode: navigate|Sec-Fetch-Dest: document|Sec-Fetch-Site: cross-site", 200, 302},
		{"GET", "Sec-Fetch-Mode: navigate|Sec-Fetch-Dest: iframe|Sec-Fetch-Site: cross-site", 200, 401},
		{"GET", "Sec-Fetch-Mode: navigate|Sec-Fetch-Dest: iframe|Sec-Fetch-Site: same-site", 200, 302},
		{"GET", "Sec-Fetch-Mode: navigate|Sec-Fetch-Dest: document|Sec-Purpose: prefetch", 200, 401},
		{"GET", "Accept: text/html|Sec-Fetch-Mode: cors", 200, 401},
		{"GET", "Accept: image/png", 200, 401},
		{"POST", "Accept: text/html|Sec-Fetch-Site: same-origin", 200, 401},
		{"POST", "Sec-Fetch-Site: same-site", 403, 403},
		{"DELETE", "Origin: https://blog.example", 403, 403},
		{"GET", "Sec-WebSocket-Key: x|Origin: https://blog.example", 403, 403},
		{"GET", "Sec-WebSocket-Key: x|Origin: " + wikiURL, 200, 401},
		{"GET", "X-Auth-Request-User: root", 200, 401},
		{"GET", "x-auth_request.user: root", 403, 403},
		{"GET", "X-Auth-Request-Preferred-Username: root", 403, 403},
		{"GET", "X-Auth-Request-Claim-1: root", 403, 403},
	} {
		headers := append(strings.Split(test.headers, "|"), "X-Forwarded-Uri: /", "X-Forwarded-Method: "+test.method)
		if a, b := in.send("GET", "/auth/check?app=wiki", headers...), out.send("GET", "/auth/check?app=wiki", headers...); a.Status != test.in || b.Status != test.out {
			t.Errorf("%s with %s: %d and %d, want %d and %d", test.method, test.headers, a.Status, b.Status, test.in, test.out)
		}
	}
	out.check("app=wiki&redirect=false", navigation...).Want(401).WantHeader("Location", wikiURL+"/auth/login?rd=%2Fpage%3Fa%3D1")

	s.Sessions.Mu.Lock()
	s.Sessions.Fail = session.ErrStaleNode
	s.Sessions.Mu.Unlock()
	if got := in.check("app=wiki", navigation...).Want(503).Has("Reload this page"); got.Header["Location"] != nil {
		t.Error("an outage leads to the login")
	}
	in.send("POST", "/auth/logout").Want(503)
	if in.token() == "" {
		t.Error("a logout that failed has deleted the cookie")
	}
}

func TestCheck_RejectsDotSegments(t *testing.T) {
	b := newSite(t, nil).loggedIn("ada")
	for status, uris := range map[int]string{
		403: `/a/../b /a/./b /a/.. /a/..?q /a/..#f /a/..%2fb /a%2F%2E%2e%2Fb /a/%252e%252e/b /100%/%25%32%65./b /a\..\b /a/..%5cb /a/..;x/b /a/..%00 /a/%c0%ae%c0%ae/b`,
		200: `/ /tree/feature%2Fx /.well-known/a /a..b/... /compare/a...b /100%25 /a;b=.. /?next=/../a /%`,
	} {
		for uri := range strings.FieldsSeq(uris) {
			if got := b.send("GET", "/auth/check?app=wiki", "X-Forwarded-Method: GET", "X-Forwarded-Uri: "+uri); got.Status != status {
				t.Errorf("%s: %d, want %d", uri, got.Status, status)
			}
		}
	}
}

func TestCheck_PreflightPassesAnonymously(t *testing.T) {
	s := newSite(t, nil)
	const origin, asks = "|Origin: https://blog.example", "|Access-Control-Request-Method: PUT"
	check := func(b *browser, query, request string) Response {
		return b.send("GET", "/auth/check?app=wiki"+query, strings.Split("X-Forwarded-Uri: /|X-Forwarded-Method: "+request, "|")...)
	}
	for _, b := range []*browser{s.browser(), s.loggedIn("ada")} {
		got := check(b, "&groups=nobody&preflight=allow", "OPTIONS"+origin+asks).Want(200).WantHeader("Cookie", "theme=dark")
		for _, name := range []string{"X-Auth-Request-User", "X-Auth-Request-Email", "X-Auth-Request-Groups", "X-Auth-Request-Tenant", "X-Auth-Request-Access-Token", "Authorization"} {
			Same(t, []string{""}, got.Header[name])
		}
	}
	check(s.browser(), "", "OPTIONS"+origin+asks).Want(401)
	for _, request := range []string{
		"GET" + origin + asks, "OPTIONS" + origin, "OPTIONS" + asks, "OPTIONS" + origin + asks + "|Content-Type: text/plain", "OPTIONS" + origin + asks + "|X-HTTP-Method-Override: GET",
	} {
		check(s.browser(), "&preflight=allow", request).Want(401)
	}
}

func TestLogin_WhoMayEnter(t *testing.T) {
	s := newSite(t, nil)
	for name, test := range map[string]struct {
		claims jwt.MapClaims
		status int
	}{
		"listed domain":         {jwt.MapClaims{"email": "x@Partner.example", "email_verified": true}, 303},
		"the same, as a string": {jwt.MapClaims{"email": "x@partner.example", "xms_edov": "1"}, 303},
		"verified by Entra":     {jwt.MapClaims{"email": "x@partner.example", "xms_edov": true}, 303},
		"unverified":            {jwt.MapClaims{"email": "x@partner.example"}, 403},
		"subdomain":             {jwt.MapClaims{"email": "x@evil.partner.example", "email_verified": true}, 403},
		"domain as local part":  {jwt.MapClaims{"email": "x@partner.example@evil.example", "email_verified": true}, 403},
		"domain as group":       {jwt.MapClaims{"groups": []string{"@partner.example", "*"}}, 403},
		"group only passed on":  {jwt.MapClaims{"groups": []string{"admins", "<script>"}}, 403},
	} {
		user := strings.ReplaceAll(name, " ", "-")
		s.provider.Users[user] = test.claims
		b := s.browser()
		if got := b.logIn(user, "/auth/login"); got.Status != test.status || (b.token() != "") != (test.status == 303) || strings.Contains(got.Body, "<script>") {
			t.Errorf("%s: %d %s", name, got.Status, got.Body)
		}
	}
	s.browser().logIn("eve", "/auth/login").Has("--auth-allow").Has("Use another account")

	b, steppedUp := s.loggedIn("bob"), s.loggedIn("bob")
	stepUp := `{"auth":{"method":"otp","time":"` + s.Now().Add(10*time.Second).Format(time.RFC3339) + `"}}`
	s.Do("POST", "/api/sessions/step-up/", stepUp, Bearer(s.Service), Beside(steppedUp.token())).Want(200)
	steppedUp.check("app=wiki").Want(200)
	copy(s.Config.ForwardAuth.Allow, []string{"ada@example.com", "ada@example.com"}) // as after a restart with other flags
	b.check("app=wiki").Want(401)
	steppedUp.check("app=wiki").Want(401)

	idToken := s.provider.Sign(jwt.MapClaims{"sub": "eve", "aud": "wiki"})
	s.Do("POST", "/api/sessions/create/", "", Bearer(idToken)).WantCode(401, "login_invalid")
	n := NewNode(t, nil)
	n.Do("POST", "/api/sessions/create/", `{"app":"wiki"}`, Bearer(n.JWT("eve", nil))).WantCode(403, "forbidden")
	for _, body := range []string{`{"app":"My Wiki"}`, `{"groups":[" admins"]}`, `{"email":"a\nb"}`, `{"groups":["` + strings.Repeat("x", 4097) + `"]}`} {
		n.Do("POST", "/api/sessions/create/", body, Bearer(n.Service)).WantCode(400, "invalid_request")
	}
}

func TestLogin_ReturnsOnlyToConfiguredHosts(t *testing.T) {
	b := newSite(t, nil).browser()
	long := "/d?" + strings.Repeat("a=1&", 500)
	for wanted, to := range map[string]string{
		"https://blog.example/a": "https://blog.example/a", "//evil.example": wikiURL + "//evil.example", long: wikiURL + long, long + long: wikiURL + "/",
		"https://evil.example/": wikiURL + "/", wikiURL + ".evil.example/": wikiURL + "/", wikiURL + "@evil.example/": wikiURL + "/", "javascript:alert(1)": wikiURL + "/",
	} {
		delete(b.cookies, "__Host-holdfast")
		begun := b.send("GET", "/auth/login?rd="+url.QueryEscape(wanted))
		if cookie := begun.Header.Get("Set-Cookie"); len(cookie) > 4096 {
			t.Errorf("browsers ignore a cookie of %d bytes", len(cookie))
		}
		callback, _ := b.atProvider(begun, "ada")
		b.send("GET", callback).WantHeader("Location", to)
		b.send("POST", "/auth/logout")
	}
	b.Do("GET", "/auth/login", "", "X-Forwarded-Host: evil.example").WantCode(421, "misdirected_request")
}

func TestLogin_SeveralTabsShareOneSession(t *testing.T) {
	s := newSite(t, nil)
	b := s.browser()
	var callbacks []string
	for i := range 8 {
		callback, _ := b.atProvider(b.send("GET", fmt.Sprint("/auth/login?rd=/tab", i)), "ada")
		callbacks = append(callbacks, callback)
	}
	s.browser().send("GET", callbacks[0]).Want(400).Has("another browser")
	s.wait(time.Second)
	for i, callback := range slices.Backward(callbacks) {
		b.send("GET", callback).WantHeader("Location", fmt.Sprint(wikiURL, "/tab", i))
	}
	b.send("GET", callbacks[0]).WantHeader("Location", wikiURL+"/") // the back button
	if created := s.Do("GET", "/api/stats/", "", Bearer(s.Service)).Body; len(b.cookies) != 1 || !strings.Contains(created, `"created":1,`) {
		t.Errorf("cookies %v, stats %s", b.cookies, created)
	}
}

func TestLogin_BrowserThatLeavesIsNoError(t *testing.T) {
	b := newSite(t, nil).browser()
	callback, _ := b.atProvider(b.send("GET", "/auth/login", navigation...), "ada")
	left, cancel := context.WithCancel(t.Context())
	cancel()
	for target, want := range map[string]int{wikiURL + "/auth/login": 303, callback: 499} {
		r, w := httptest.NewRequestWithContext(left, "GET", strings.TrimPrefix(target, wikiURL), nil), httptest.NewRecorder()
		r.Host = "wiki.example"
		for name, value := range b.cookies {
			r.AddCookie(&http.Cookie{Name: name, Value: value})
		}
		b.Server.Handler().ServeHTTP(w, r)
		Same(t, want, w.Code)
	}
	b.Do("GET", "/api/stats/", "", Bearer(b.Service)).WantMember("sessions", 0.0)
}

func TestLogin_StaysEndedAfterALogout(t *testing.T) {
	for name, logOut := range map[string]func(*browser){
		"everywhere": func(b *browser) { b.Do("POST", "/api/sessions/invalidate-all/", "", Token(b.token())).Want(200) },
		"revoke-all": func(b *browser) { b.Do("POST", "/cluster/sessions/revoke-all/", "", Bearer(b.Operator)).Want(200) },
		"back channel": func(b *browser) {
			events := map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}}
			form := "logout_token=" + b.site.provider.Sign(jwt.MapClaims{"sub": "ada", "aud": "wiki", "jti": "1", "events": events})
			b.Do("POST", "/api/backchannel-logout/", form, "Content-Type: application/x-www-form-urlencoded").Want(200)
		},
	} {
		s := newSite(t, nil)
		b := s.loggedIn("ada")
		s.wait(2 * time.Second)
		logOut(b)
		s.wait(2 * time.Second)
		b.check("app=wiki").Want(401)
		callback, askedFirst := b.atProvider(b.send("GET", "/auth/login"), "ada")
		again := b.send("GET", callback)
		b.check("app=wiki").Want(401)
		callback, asked := b.atProvider(again, "ada")
		b.send("GET", callback).Want(303)
		if b.check("app=wiki").Want(200); askedFirst || !asked || !strings.Contains(again.Header.Get("Location"), "max_age=0") {
			t.Errorf("%s: the provider has asked for a password: %t, then %t", name, askedFirst, asked)
		}
	}
}

func TestLogin_OutlivesALateLogoutWithoutAuthTime(t *testing.T) {
	s := newSite(t, nil)
	s.provider.Users["ada"]["auth_time"] = nil
	earlier := s.loggedIn("ada")
	s.wait(2 * time.Second)
	events := map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}}
	form := "logout_token=" + s.provider.Sign(jwt.MapClaims{"sub": "ada", "aud": "wiki", "jti": "1", "events": events})
	s.wait(20 * time.Second)
	later := s.loggedIn("ada")
	s.Do("POST", "/api/backchannel-logout/", form, "Content-Type: application/x-www-form-urlencoded").Want(200)
	earlier.check("app=wiki").Want(401)
	later.check("app=wiki").Want(200)
}

func TestLogin_MeetsRequirementsOrStops(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	s.wait(10 * time.Minute)
	for _, query := range []string{"app=wiki&max_age=5m", "app=wiki&acr=mfa"} {
		b.logIn("ada", b.check(query, navigation...).Want(302).Header.Get("Location")).Want(303)
		b.check(query).Want(200)
		s.wait(time.Second)
	}
	b.logIn("ada", b.check("app=wiki&acr=hwk", navigation...).Header.Get("Location")).Want(403).Has("stronger login")
	b.check("app=wiki").Want(200)

	s.provider.Users["bob"]["auth_time"] = nil // as Google
	b = s.browser()
	callback, _ := b.atProvider(b.logIn("bob", "/auth/login?max_age=300"), "bob")
	b.send("GET", callback).Want(403).Has("auth_time")
}

func TestCheck_LogClockAhead(t *testing.T) {
	s := newSite(t, nil)
	early := s.loggedIn("bob")
	early.check("app=wiki").Want(200) // caches a JWT by the wrong clock
	s.clockGap.Store(int64(2 * time.Hour))
	b := s.loggedIn("ada")
	for _, got := range []Response{early.check("app=wiki").Want(200), b.check("app=wiki&max_age=5m").Want(200)} {
		Same(t, 5*time.Minute, appClaims(got).ExpiresAt.Sub(s.provider.Now().Truncate(time.Second)))
	}
	s.wait(6 * time.Minute)
	b.logIn("ada", b.check("app=wiki&max_age=5m", navigation...).Want(302).Header.Get("Location")).Want(303)
	b.check("app=wiki&max_age=5m").Want(200)
}

func TestCheck_LoginKeepsItsAgeIfClocksFallBehind(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	s.wait(6 * time.Minute)
	s.clockGap.Store(int64(time.Hour))
	b.check("app=wiki&max_age=5m").Want(401)
	b.check("app=wiki&max_age=7m").Want(200)
}

func TestLogin_StrictCookieNeedsAPageInBetween(t *testing.T) {
	s := newSite(t, func(cfg *api.Config) { cfg.Cookie.SameSite = "strict" })
	s.browser().logIn("ada", "/auth/login?rd=/a").Want(200).WantHeader("Refresh", "0; url="+wikiURL+"/a")
}

func TestLogout_RequiresUserIntent(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	copied := s.browser()
	maps.Copy(copied.cookies, b.cookies)
	b.send("GET", "/auth/logout", append(navigation, "Sec-Fetch-Site: cross-site")...).Want(200).Has("<button>")
	b.send("GET", "/auth/logout", "Sec-Fetch-Mode: no-cors", "Sec-Fetch-Site: same-origin").Want(200).Has("<button>")
	b.send("POST", "/auth/logout", "Sec-Fetch-Site: cross-site").Want(403)
	b.check("app=wiki").Want(200)
	b.send("GET", "/auth/logout", append(navigation, "Sec-Fetch-Site: same-origin")...).Want(200).Has("You are logged out")
	copied.check("app=wiki").Want(401)
	b.send("POST", "/auth/logout").Want(200)
	Same(t, "", b.token())
}

func TestLogout_AsksIfAStrictCookieMayBeWithheld(t *testing.T) {
	b := newSite(t, func(cfg *api.Config) { cfg.Cookie.SameSite = "strict" }).browser()
	b.logIn("ada", "/auth/login")
	token, link := b.token(), append(navigation, "Sec-Fetch-Site: cross-site")
	delete(b.cookies, "__Host-holdfast") // as for a link on another site
	b.send("GET", "/auth/logout", link...).Want(200).Has("Do you want to log out?")
	b.cookies["__Host-holdfast"] = token
	b.send("POST", "/auth/logout").Want(200)
	b.send("GET", "/auth/logout", link...).Want(200).Has("You are logged out") // as on the way back from the provider
}

func TestLogout_OutagePageClaimsNothing(t *testing.T) {
	b := newSite(t, nil).loggedIn("ada")
	b.Sessions.FailWith(session.ErrNoLeader)
	b.send("POST", "/auth/logout", navigation...).Want(503).Has("you may still be logged in").Has(`<a href="/">`)
}

func TestLogout_EndsTheLoginsOtherSessions(t *testing.T) {
	for name, test := range map[string]struct {
		without    []string // claims
		atProvider bool
		idle       time.Duration
		other      int
	}{
		"by sid":                 {[]string{"auth_time"}, true, 0, 401},
		"by auth_time":           {[]string{"sid"}, true, 0, 401},
		"after an idle timeout":  {nil, true, 50 * time.Minute, 401},
		"an unidentified login":  {[]string{"sid", "auth_time"}, true, 0, 200},
		"without the provider's": {nil, false, 0, 200},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = test.atProvider })
			for _, claim := range test.without {
				s.provider.Users["ada"][claim] = nil
			}
			b := s.loggedIn("ada")
			s.wait(time.Second + test.idle)
			other, phone := b.anotherSession("ada"), s.loggedIn("ada")
			s.wait(test.idle)
			b.send("POST", "/auth/logout")
			b.check("app=wiki").Want(401)
			other.check("app=wiki").Want(test.other)
			phone.check("app=wiki").Want(200)
		})
	}
}

func TestLogout_OutlastsItsClient(t *testing.T) {
	left, cancel := context.WithCancel(t.Context())
	cancel()
	abandon := func(s *site, cookies string) int {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(left, "POST", "/auth/logout", nil)
		r.Host = "wiki.example"
		r.Header.Set("Cookie", cookies)
		s.Server.Handler().ServeHTTP(w, r)
		return w.Code
	}
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = true })
	Same(t, 499, abandon(s, "__Host-holdfast=ended")) // not 502, although the provider's discovery is canceled
	for _, isBehind := range []bool{false, true} {
		b := s.loggedIn("ada")
		s.wait(time.Second)
		b.anotherSession("ada")
		cookies := "__Host-holdfast=" + b.token()
		if isBehind {
			cookies += "; __Host-holdfast-index=" + s.Sessions.Index().String()
		}
		abandon(s, cookies)
		b.check("app=wiki").Want(401)
	}
}

func TestLogout_ReachesSessionsAfterAStepUp(t *testing.T) {
	for name, test := range map[string]struct{ without, auth string }{
		"by sid":            {"auth_time", `"method":"passkey"`},
		"by auth_time":      {"sid", `"method":"passkey"`},
		"at another issuer": {"", `"method":"push","issuer":"https://mfa.example","subject":"a"`},
	} {
		for i, steppedUp := range []string{"own", "other"} {
			t.Run(name+"/"+steppedUp, func(t *testing.T) {
				s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = true })
				s.provider.Users["ada"][test.without] = nil
				own := s.loggedIn("ada")
				s.wait(time.Second)
				other, phone := own.anotherSession("ada"), s.loggedIn("ada")
				for _, b := range []*browser{[]*browser{own, other}[i], phone} {
					s.wait(time.Minute)
					body := fmt.Sprintf(`{"auth":{%s,"time":%q}}`, test.auth, s.Now().Format(time.RFC3339Nano))
					token := s.Do("POST", "/api/sessions/step-up/", body, Bearer(s.Service), Beside(b.token())).Want(200).Text("token")
					b.cookies = map[string]string{"__Host-holdfast": token} // without a hint, as after a change of the cluster key
				}
				own.send("POST", "/auth/logout").Want(303)
				other.check("app=wiki").Want(401)
				phone.check("app=wiki").Want(200)
			})
		}
	}
}

func TestLogout_HintIsSealedSmallAndHidden(t *testing.T) {
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = true })
	for _, padding := range []int{0, 1000, 2000, 5000} {
		s.provider.Users["ada"]["padding"] = strings.Repeat("x", padding)
		b := s.browser()
		lines := b.logIn("ada", "/auth/login").Header["Set-Cookie"]
		hint := lines[slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "__Secure-hint-") })]
		if len(hint) > 3300 || strings.Contains(hint, "eyJhbGci") || !strings.Contains(hint, "; Path=/auth/logout;") || !strings.Contains(hint, "HttpOnly") {
			t.Errorf("the cookie is %s", hint)
		}
		b.check("app=wiki").Want(200).WantHeader("Cookie", "theme=dark")
		delete(b.cookies, "__Host-holdfast")
		b.send("GET", "/auth/logout", append(navigation, "Sec-Fetch-Site: cross-site")...).Want(200).Has("<button>")
		b.send("POST", "/auth/logout").Want(303)
		b.send("GET", "/auth/logout", navigation...).Want(200).Has("You are logged out") // back from the provider
	}
}

func TestLogin_InAFrame(t *testing.T) {
	frame := []string{"Accept: text/html", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: iframe", "Sec-Fetch-Site: same-site"}
	open := func(b *browser) Response {
		callback, asked := b.atProvider(b.send("GET", b.check("app=wiki", frame...).Want(302).Header.Get("Location"), frame...), "ada")
		Same(t, false, asked)
		return b.send("GET", callback, frame...)
	}
	wantLink := func(got Response) {
		got.Want(401).Has(`href="/auth/login?rd=https%3A%2F%2Fwiki.example%2Fpage%3Fa%3D1" target="_blank"`)
		Same(t, false, strings.Contains(got.Header.Get("Content-Security-Policy"), "frame-ancestors"))
	}
	s := newSite(t, nil)
	wantLink(open(s.browser()))

	b := s.loggedIn("ada")
	clear(b.cookies)
	open(b).WantHeader("Location", wikiURL+"/page?a=1")
	b.check("app=wiki", frame...).Want(200)

	b.Do("POST", "/api/sessions/invalidate-all/", "", Token(b.token())).Want(200)
	wantLink(open(b))
}

func TestParseApps_RejectsWhatCannotWork(t *testing.T) {
	Same(t, []forward.App{{"wiki", "https://wiki.example"}, {"wiki", "https://wiki.example:8443"}}, Must(forward.ParseApps([]string{"wiki=https://Wiki.example:443/", "wiki=https://wiki.example:8443"}, false, api.Cookie{})))
	for apps, says := range map[string]string{
		"https://wiki.example": "NAME=URL", "wiki=wiki.example": "NAME=URL", "wiki=https://wiki.example/docs": "without a user, a path", "wiki=http://wiki.example": "use https",
		"a=https://x.example b=https://x.example:8443": "share its cookie",
	} {
		if _, err := forward.ParseApps(strings.Fields(apps), false, api.Cookie{}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", apps, err)
		}
	}
}

func TestCheck_ActingCookieGivesWritesNoSession(t *testing.T) {
	staff := newSite(t, nil).loggedIn("ada")
	check := func(method string, headers ...string) Response {
		return staff.send("GET", "/auth/check?app=wiki", append(headers, "X-Forwarded-Uri: /", "X-Forwarded-Method: "+method)...)
	}
	check("POST").Want(200)
	staff.cookies["__Host-holdfast-acting"] = "ended"
	check("POST").WantCode(401, "session_invalid")
	check("GET", "Sec-WebSocket-Key: x").WantCode(401, "session_invalid")
	Same(t, "theme=dark", check("GET").Want(200).Header.Get("Cookie"))
	token := staff.token()
	staff.send("POST", "/auth/logout").Want(200)
	staff.cookies["__Host-holdfast"] = token
	check("GET").Want(401)
}
