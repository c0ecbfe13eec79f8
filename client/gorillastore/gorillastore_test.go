package gorillastore_test

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
)

var _ sessions.Store = (*gorillastore.Store)(nil)

// app is one process of an application.
type app struct {
	*gorillastore.Store
	t     *testing.T
	items *holdfast.Items
}

func newApp(t *testing.T, cluster *twin.Twin) app {
	t.Helper()
	hf := cluster.Client()
	t.Cleanup(hf.Close)
	items := hf.Items("shop")
	return app{gorillastore.New(items), t, items}
}

// visit is one request of a browser to an app.
type visit struct {
	app
	*sessions.Session
	request *http.Request
}

// load begins a request with this value of the session cookie. The value may be followed by other cookies, as in a
// Cookie header. If it is "", there is no cookie.
func (a app) load(cookie string) visit {
	a.t.Helper()
	r := httptest.NewRequest("GET", "/", nil)
	if cookie != "" {
		r.Header.Set("Cookie", "session="+cookie)
	}
	session := must.Get(a.Get(r, "session"))(a.t)
	return visit{a, session, r}
}

// save saves the session at the end of the request, and returns the cookie in the response, or "" if there is none.
func (v visit) save() string {
	v.t.Helper()
	answer := httptest.NewRecorder()
	must.Do(v.t, v.Session.Save(v.request, answer))
	for _, cookie := range answer.Result().Cookies() {
		return cookie.Value
	}
	return ""
}

func (a app) begin() string {
	a.t.Helper()
	v := a.load("")
	v.Values["n"] = 1
	return v.save()
}

func (a app) want(cookie string, n any) {
	a.t.Helper()
	if v := a.load(cookie); v.Values["n"] != n || v.IsNew != (n == nil) {
		a.t.Errorf("the session holds %v, is new: %v; want %v", v.Values, v.IsNew, n)
	}
}

func TestStore_SharesSessionsAcrossProcesses(t *testing.T) {
	cluster := twin.New(twin.Config{})
	one, other := newApp(t, cluster), newApp(t, cluster)
	cookie := one.begin()
	for n := 2; n < 5; n++ {
		other.want(cookie, n-1)
		v := one.load(cookie)
		v.Values["n"] = n
		cookie = v.save()
		one, other = other, one
	}
	v := one.load(cookie)
	if again, err := one.Get(v.request, "session"); again != v.Session || err != nil {
		t.Errorf("a request has two sessions of one name, %v", err)
	}
}

func TestSave_NeverRevivesEndedSession(t *testing.T) {
	for name, end := range map[string]func(a app, cluster *twin.Twin, cookie string){
		"deleted": func(a app, _ *twin.Twin, cookie string) {
			v := a.load(cookie)
			v.Options.MaxAge = -1
			if v.save() != "" {
				t.Error("the cookie is still there")
			}
		},
		"renewed": func(a app, _ *twin.Twin, cookie string) {
			v := a.load(cookie)
			must.Do(t, a.Renew(v.request, v.Session))
			a.want(v.save(), 1)
		},
		"expired": func(_ app, cluster *twin.Twin, _ string) { cluster.Advance(31 * 24 * time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			cluster := twin.New(twin.Config{})
			a := newApp(t, cluster)
			cookie := a.begin()
			late := a.load(cookie)
			late.Values["n"] = 2
			end(a, cluster, cookie)
			if set := late.save(); set != "" {
				t.Errorf("the late request set the cookie %q, and might undo a login", set)
			}
			a.want(cookie, nil)
		})
	}
}

func TestMaxAge_IsCappedAt400Days(t *testing.T) {
	for _, seconds := range []int{0, 10 * 365 * 24 * 60 * 60, math.MaxInt} { // 0: until the browser is closed
		a := newApp(t, twin.New(twin.Config{}))
		a.BrowserSession = 1000 * 24 * time.Hour
		v := a.load("")
		v.Options.MaxAge = seconds
		v.save()
		page := must.Get(a.items.Keys(t.Context()))(t)
		item, err := a.items.Get(t.Context(), page.Keys[0])
		if err != nil || item.TTL.Round(time.Minute) != 400*24*time.Hour {
			t.Errorf("with a MaxAge of %d: %v, %v", seconds, item, err)
		}
	}
}

// In sessions.Options, a MaxAge of 0 means that the cookie has no attribute Max-Age. It does not mean that the cookie
// is deleted.
func TestMaxAge_ZeroSetsBrowserSessionCookie(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a := newApp(t, cluster)
	v := a.load("")
	v.Options.MaxAge, v.Values["n"] = 0, 1
	answer := httptest.NewRecorder()
	must.Do(t, v.Session.Save(v.request, answer))
	cookie := answer.Result().Cookies()[0]
	if cookie.Value == "" || cookie.MaxAge != 0 || !cookie.Expires.IsZero() {
		t.Errorf("the cookie is %v", cookie)
	}
	cluster.Advance(a.BrowserSession - time.Hour)
	a.want(cookie.Value, 1)
	cluster.Advance(2 * time.Hour)
	a.want(cookie.Value, nil)
}

func TestGet_FindsSessionAmongDuplicateCookies(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	ended, lives := a.begin(), a.begin()
	if v := a.load(ended); a.Renew(v.request, v.Session) != nil {
		t.Fatal("it was not ended")
	}
	for _, other := range []string{"older", strings.Repeat("A", 52), ended} {
		a.want(other+"; session="+lives, 1)
		a.want(lives+"; session="+other, 1)
	}
}

// If a logout ended only one of several sessions, the browser would continue with another one.
func TestSave_LogoutEndsAllDuplicateCookies(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	first, second := a.begin(), a.begin()
	v := a.load(first + "; session=" + second)
	v.Options.MaxAge = -1
	v.save()
	a.want(first, nil)
	a.want(second, nil)
}

func TestStore_PreventsSessionFixation(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	planted := strings.Repeat("A", 52)
	v := a.load(planted)
	v.Values["n"] = 1
	if cookie := v.save(); strings.HasPrefix(cookie, planted) {
		t.Errorf("it was adopted: %q", cookie)
	}
	a.want(planted, nil)
	for _, rubbish := range []string{".", "..", "a/b", "é"} {
		a.want(rubbish, nil)
	}
}

func TestSave_WorksTwicePerRequest(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	v := a.load("")
	v.Values["n"] = 1
	v.save()
	v.AddFlash("welcome")
	v.Values["n"] = 2
	cookie := v.save()
	a.want(cookie, 2)
	if flashes := a.load(cookie).Flashes(); len(flashes) != 1 || flashes[0] != "welcome" {
		t.Errorf("got %v", flashes)
	}
}

func TestStore_OutageLogsNobodyOut(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a := newApp(t, cluster)
	cookie := a.begin()
	cluster.SetOutage(true)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // otherwise the client would retry for 10 s
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
	r.AddCookie(&http.Cookie{Name: "session", Value: cookie})
	session, err := a.Get(r, "session")
	if session == nil || !errors.Is(err, holdfast.ErrUnavailable) {
		t.Fatalf("got %v, %v", session, err)
	}
	cluster.SetOutage(false)
	session.Values["n"] = 7
	answer := httptest.NewRecorder()
	if err := session.Save(httptest.NewRequest("GET", "/", nil), answer); !errors.Is(err, holdfast.ErrUnavailable) || answer.Header()["Set-Cookie"] != nil {
		t.Errorf("saved with %v, cookies %v", err, answer.Header()["Set-Cookie"])
	}
	a.want(cookie, 1)
}

func TestOwner_DeleteOwnedEndsAllSessions(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	a.Owner = func(s *sessions.Session) string {
		user, _ := s.Values["user"].(string)
		return user
	}
	logIn := func(user string) string {
		v := a.load(a.begin())
		v.Values["user"] = user
		return v.save()
	}
	here, there, other := logIn("ada"), logIn("ada"), logIn("bob")
	if n, err := a.items.DeleteOwned(t.Context(), "ada"); n != 2 || err != nil {
		t.Errorf("%d ended, %v", n, err)
	}
	a.want(here, nil)
	a.want(there, nil)
	a.want(other, 1)
}

func TestSave_SendsDeviceOfOwnBrowserOnly(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a, hf := newApp(t, cluster), cluster.Client()
	t.Cleanup(hf.Close)
	a.LinkSessions, a.Owner = true, func(*sessions.Session) string { return "ada" }
	saveAs := func(v visit, agent, want string) string {
		t.Helper()
		v.request.Header.Set("User-Agent", agent)
		cookie := v.save()
		listed := must.Get(hf.User("ada").List(t.Context()))(t).Sessions
		if len(listed) != 1 || listed[0].Device.UserAgent != want {
			t.Errorf("after a save by %s, the sessions are %+v; want one with %s", agent, listed, want)
		}
		return cookie
	}
	cookie := saveAs(a.load(""), "phone", "phone")
	saveAs(a.load(cookie), "laptop", "laptop")

	staff := a.load("")
	staff.Session = a.load(cookie).Session
	saveAs(staff, "staff", "laptop")

	renewed := a.load(cookie)
	must.Do(t, a.RevokeOthers(renewed.request, renewed.Session, "ada"))
	saveAs(renewed, "tablet", "tablet")
}

func TestGet_IsActivityOfALinkedLogin(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a, hf := newApp(t, cluster), cluster.Client()
	t.Cleanup(hf.Close)
	a.LinkSessions, a.Owner = true, func(*sessions.Session) string { return "ada" }
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Cookie", "session="+a.begin())
	r.Header.Set("User-Agent", "curl")
	r.RemoteAddr = "198.51.100.1:1234"
	must.Get(a.Get(r, "session"))(t)
	got := must.Get(hf.User("ada").List(t.Context()))(t).Sessions[0].Device
	if got.IP != "198.51.100.1" || got.UserAgent != "curl" {
		t.Errorf("after a read, the device is %+v", got)
	}
}

func TestSave_NewOwnerGetsNewID(t *testing.T) {
	for _, linked := range []bool{false, true} {
		a := newApp(t, twin.New(twin.Config{}))
		a.LinkSessions, a.Owner = linked, func(s *sessions.Session) string {
			user, _ := s.Values["user"].(string)
			return user
		}
		cookie := a.begin()
		for _, step := range []struct {
			user    string
			changes bool
		}{{"", false}, {"ada", true}, {"ada", false}, {"bob", true}, {"", false}, {"bob", true}} {
			v, late := a.load(cookie), a.load(cookie)
			v.Values["user"] = step.user
			next := v.save()
			id := v.ID
			if changed := id != late.ID; changed != step.changes {
				t.Fatalf("linked: %v, %+v: the ID has changed: %v", linked, step, changed)
			}
			if v.save(); v.ID != id {
				t.Errorf("linked: %v, %+v: a second Save has changed the ID", linked, step)
			}
			if step.changes {
				if set := late.save(); set != "" {
					t.Errorf("linked: %v, %+v: a late request overwrites the login's cookie", linked, step)
				}
				a.want(cookie, nil)
			}
			a.want(next, 1)
			cookie = next
		}

		rejected := a.load(cookie)
		rejected.Values["user"], rejected.Values["n"] = "eve", strings.Repeat("x", 600<<10)
		if rejected.Session.Save(rejected.request, httptest.NewRecorder()) == nil {
			t.Error("a session of 600 KiB was saved")
		}
		a.want(cookie, 1)
	}
}

func TestStore_HidesIDsFromCluster(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	id, _, _ := strings.Cut(a.begin(), ".")
	page, err := a.items.Keys(t.Context())
	if err != nil || len(page.Keys) != 1 || page.Keys[0] == id {
		t.Errorf("%+v, %v", page, err)
	}
	a.want(page.Keys[0], nil)
}

func TestRenew_GuestContinuesAfterALogout(t *testing.T) {
	a, user := newApp(t, twin.New(twin.Config{})), "ada"
	a.LinkSessions, a.Owner = true, func(*sessions.Session) string { return user }
	v := a.load(a.begin())
	must.Get(a.items.DeleteOwned(t.Context(), user))(t)
	user = ""
	must.Do(t, a.Renew(v.request, v.Session))
	a.want(v.save(), 1)
}
