package frameworks

import (
	"errors"
	"net/http"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

func fromBrowser(key string) body { return body{"patch": body{key: "x"}, "from_browser": true} }

func writableFields(t *testing.T, s *shop) {
	own := s.browser(t)
	own.post("/login", body{"user": newUser(), "writable_keys": []string{"plan", "role"}}).want(200)
	own.post("/data", fromBrowser("plan")).want(200)
	own.post("/data", fromBrowser("theme")).want(403)
	own.post("/data", fromBrowser("role")).want(403) // the operator protects it

	s.browser(t).post("/data", fromBrowser("plan")).want(403)
	for _, b := range []*browser{s.loggedIn(t, newUser()), s.guest(t)} {
		b.post("/data", fromBrowser("theme")).want(200)
		b.post("/data", fromBrowser("plan")).want(403)
		b.patch("plan", "pro").want(200)
		// The list also applies to a user who calls a node.
		if _, err := s.hf.Session(b.token()).Update(t.Context(), body{"plan": "x"}, holdfast.SessionAuthority()); !errors.Is(err, holdfast.ErrProtectedKey) {
			t.Error("a node has accepted the field:", err)
		}
	}
}

func requireStepUp(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser())
	b.get("/recent").want(200)
	if r := b.get("/strong").want(403); r.Code != "step_up_required" || r.Levels != "aal2" {
		r.failf("want the code step_up_required, and the level")
	}
	before := b.copy()
	b.post("/step-up", nil).want(200)
	b.get("/strong").want(200)
	before.get("/strong").want(403)
	s.browser(t).get("/strong").want(401)
	s.browser(t).post("/step-up", nil).want(401)
}

func impersonatorIsLimited(t *testing.T, s *shop) {
	user := newUser()
	own, staff := s.loggedIn(t, user), s.loggedIn(t, newUser())
	acting := must.Get(s.hf.Session(staff.token()).Impersonate(t.Context(), holdfast.Impersonation{UserID: user, Reason: "test"}, holdfast.Strong()))(t)
	staff.cookies[s.cookie] = acting.Token
	staff.get("/account").wantUser(user)
	staff.get("/recent").want(403)
	staff.post("/step-up", nil).want(403)
	staff.post("/logout", body{"everywhere": true}).want(403)
	staff.post("/logout-others", nil).want(403)
	staff.post("/devices/logout", body{"id": own.current().ID}).want(403)
	staff.patch("role", "admin").want(403)
	staff.post("/logout", nil).want(200)
	own.get("/account").wantUser(user)
}

func staffReturnsToItsOwnSession(t *testing.T, s *shop) {
	staff, user := newUser(), newUser()
	b := s.loggedIn(t, staff)
	b.post("/impersonate", body{"user": user}).want(200)
	b.get("/account").wantUser(user)
	b.post("/data", fromBrowser("plan")).want(403)
	b.post("/logout", nil).want(200)
	b.get("/account").wantUser(staff)
}

// The application swaps the token in the browser's cookie itself. TestSafeguards has the frontend's second cookie.
func endImpersonationInTheFirstCookie(t *testing.T, s *shop) {
	staff, user := newUser(), newUser()
	customer, own := s.loggedIn(t, user), s.loggedIn(t, staff)
	wanted := holdfast.Impersonation{UserID: user, Reason: "test"}
	acting := own.copy()
	made := must.Get(s.hf.Session(own.token()).Impersonate(t.Context(), wanted, holdfast.Strong()))(t)
	acting.cookies[s.cookie] = made.Token
	for range 2 {
		acting.post("/end-impersonation", nil).wantUser("").wantNoCookie() // a deletion could undo the swap back
		own.post("/end-impersonation", nil).wantUser(staff)
	}
	acting.get("/account").want(401)
	own.get("/account").wantUser(staff)
	customer.get("/account").wantUser(user)
	s.browser(t).post("/end-impersonation", nil).want(200)
}

// otherOrigins covers logins and logouts in all frameworks. The table of safeguards has the other entry points and headers.
func otherOrigins(t *testing.T, s *shop) {
	user := newUser()
	b := s.loggedIn(t, user)
	for _, headers := range [][]string{
		{"Origin: https://evil.example", "Sec-Fetch-Site: same-site"},
		{"Sec-Fetch-Site: cross-site"},
	} {
		headers = append(headers, "X-CSRFToken: ") // a page of another origin doesn't know it
		b.patch("theme", "evil", headers...).want(403)
		b.post("/logout", nil, headers...).want(403)
		s.browser(t).post("/login", body{"user": newUser()}, headers...).wantNoCookie()
		b.get("/me", headers...).wantUser(user).wantData(`{}`) // visitors follow links
	}
	b.patch("theme", "own", "Origin: "+s.url).want(200)
	b.patch("theme", "own", "Origin: "+s.url, "Sec-Fetch-Site: same-origin").want(200)

	trusted := []string{"Origin: " + trustedOrigin, "Sec-Fetch-Site: same-site"}
	b = s.loggedIn(t, user, trusted...)
	b.patch("theme", "dark", trusted...).wantUser(user)
	b.post("/logout", nil, trusted...).wantUser("")
}

func otherOriginsByDefault(t *testing.T, s *shop) {
	settings, user := usualSettings(), newUser()
	settings.TrustedOrigins = nil
	plain := s.another(t, settings)
	b := plain.loggedIn(t, user)
	other := []string{"Origin: " + trustedOrigin, "Sec-Fetch-Site: same-site", "X-CSRFToken: "}
	b.patch("theme", "other", other...).want(403)
	b.post("/logout", nil, other...).want(403)
	b.patch("theme", "own", "Origin: "+plain.url, "Sec-Fetch-Site: same-origin").wantUser(user)
}

func reactOnATrustedOrigin(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser())
	trusted := []string{"Origin: " + trustedOrigin, "Sec-Fetch-Site: same-site"}
	b.send(http.MethodPatch, "/api/session", body{"plan": "pro"}, trusted...).want(403)
	if r := b.send(http.MethodPatch, "/api/session", body{"theme": "dark"}, trusted...).want(200); r.Header.Get("Access-Control-Allow-Origin") != trustedOrigin {
		r.failf("want the headers for CORS")
	}
	b.send(http.MethodDelete, "/api/session", nil, trusted...).want(204)
	b.get("/account").want(401)
}

// tenantKeys runs two applications on one cluster, with the keys that the guides recommend. The second lacks a namespace.
func tenantKeys(t *testing.T, s *shop) {
	namespaces := "shop_django,shop_django.auth"
	store := s.another(t, usualSettings(), "HOLDFAST_KEY="+s.cluster.TenantKey(t, namespaces+",shop_django.sign-ins,holdfast.sign-ins"))
	office := s.another(t, usualSettings(), "HOLDFAST_KEY="+s.cluster.TenantKey(t, namespaces))
	user := newUser()
	customer, administrator := store.loggedIn(t, user), office.guest(t)
	administrator.post("/login", body{"user": user}).want(200)
	office.wantWarning(t, "double clicks and late responses can undo logins")

	customer.at(office).get("/account").want(401)
	if all := customer.get("/devices").want(200); len(all.Devices) != 1 {
		all.failf("want only the device in the store")
	}
	customer.post("/logout", body{"everywhere": true}).want(200)
	administrator.get("/account").wantUser(user)
	lateRequest(t, store)
}
