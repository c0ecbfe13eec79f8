package frameworks

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

func defaultCookie(t *testing.T, s *shop) {
	login := s.browser(t).post("/login", body{"user": newUser()}).want(200)
	c := login.cookie()
	if !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != "/" || c.Domain != "" || c.MaxAge < 86_000 || c.MaxAge > 86_401 {
		login.failf("want a cookie for this host only, which scripts can't read, and which lasts as long as the session")
	}
	if strings.Contains(login.text, c.Value) {
		login.failf("the page has the token")
	}
}

func configuredCookie(t *testing.T, s *shop) {
	settings := usualSettings()
	settings.Cookie = &Cookie{Name: "__Secure-shop", Domain: "shop.example", Path: "/app", SameSite: "Strict", MaxAge: -1, FormerName: s.cookie}
	renamed, user := s.another(t, settings), newUser()
	b := s.loggedIn(t, user).at(renamed)
	b.get("/account").wantUser(user)
	r := b.post("/step-up", nil).want(200)
	if c := r.cookie(); c.Domain != "shop.example" || c.Path != "/app" || c.SameSite != http.SameSiteStrictMode || c.MaxAge != 0 || !c.Secure {
		r.failf("want the configured attributes")
	}
	if c := r.cookie(s.cookie); c == nil || c.MaxAge >= 0 || c.Path != "/" || c.Domain != "" {
		r.failf("want the former cookie deleted")
	}
	b.get("/strong").wantUser(user)

	// "Remember me" overrides the site's setting.
	b = renamed.browser(t)
	for _, r := range []*response{b.post("/login", body{"user": user, "remember": true}), b.post("/step-up", nil)} {
		if r.want(200).cookie().MaxAge < 86_000 {
			r.failf("want a cookie that outlives the browser")
		}
	}
}

func partitionedCookie(t *testing.T, s *shop) {
	settings := usualSettings()
	settings.Cookie = &Cookie{Name: "__Host-frame", Path: "/", SameSite: "None", MaxAge: 600, Partitioned: true}
	b := s.another(t, settings).browser(t)
	login := b.post("/login", body{"user": newUser(), "remember": true}).want(200)
	if login.cookie().MaxAge != 600 {
		login.failf("want the site's limit for the cookie's lifetime")
	}
	for _, r := range []*response{login, b.post("/logout", nil).want(200)} {
		if c := r.cookie(); !c.Partitioned || c.SameSite != http.SameSiteNoneMode || !c.Secure {
			r.failf("want a partitioned cookie")
		}
	}
}

// severalCookies sends two cookies with the same name, as browsers do after a change of the cookie's domain or partitions.
func severalCookies(t *testing.T, s *shop) {
	user := newUser()
	older, newer := s.loggedIn(t, newUser()), s.loggedIn(t, user)
	both := func(first, second *browser) string {
		return "Cookie: csrftoken=" + newer.cookies["csrftoken"] + "; " + s.cookie + "=" + first.token() + "; " + s.cookie + "=" + second.token()
	}
	newer.get("/me", both(older, newer)).wantUser(user)
	newer.get("/me", both(newer, older)).wantUser(user)
	s.browser(t).get("/me", "Cookie: "+s.cookie+"=\"; ="+s.cookie+"; "+s.cookie+"=hfs_%00").wantUser("")
	newer.copy().post("/logout", nil, both(older, newer)).want(200)
	older.get("/account").want(401)
	newer.get("/account").want(401)
}

// lists reports whether one line of a header has all of these elements.
func (r *response) lists(name string, elements ...string) bool {
	for _, line := range r.Header.Values(name) {
		found := 0
		for _, element := range elements {
			found += min(1, strings.Count(strings.ToLower(line), strings.ToLower(element)))
		}
		if found == len(elements) {
			return true
		}
	}
	return false
}

func caches(t *testing.T, s *shop) {
	b := s.browser(t)
	if r := b.post("/login", body{"user": newUser()}).want(200); !r.lists("Cache-Control", "max-age=60", `no-cache="Set-Cookie"`) {
		r.failf("want the application's Cache-Control, extended so that no cache stores the cookie")
	}
	for _, visitor := range []*browser{b, s.browser(t)} {
		r := visitor.get("/me", "Origin: "+trustedOrigin).want(200)
		if !r.lists("Vary", "Cookie", "Accept-Language") || r.Header.Get("Access-Control-Allow-Origin") != trustedOrigin {
			r.failf("want the application's Vary with Cookie, and the headers for CORS")
		}
	}
	if r := b.get("/static").want(200); r.lists("Vary", "Cookie") || len(r.Cookies()) > 0 {
		r.failf("want a page that caches can share")
	}
}

// sharedCaches checks what a CDN that ignores Vary may store.
func sharedCaches(t *testing.T, s *shop) {
	b := s.browser(t)
	login := b.post("/login", body{"user": newUser()}).want(200)
	for own, want := range map[string]bool{
		"max-age=60": true, "no-cache": true, "private": true,
		"max-age=60, Public": false, "s-maxage=60": false, "no-store": false,
	} {
		r := b.get("/me", "X-Cache-Control: "+own).want(200)
		if !r.lists("Cache-Control", own) || r.lists("Cache-Control", "private") != want {
			r.failf("want the application's %q, and private: %v", own, want)
		}
	}
	if r := b.get("/static").want(200); r.lists("Cache-Control", "private") {
		r.failf("want a page that caches can share")
	}
	for _, r := range []*response{login, b.post("/logout", nil).want(200)} {
		if !r.lists("Cache-Control", "private") {
			r.failf("want private, because the response sets the cookie")
		}
	}
}

func sharedCachesOfStrangers(t *testing.T, s *shop) {
	if r := s.browser(t).get("/me", "X-Cache-Control: max-age=60").want(200); r.lists("Cache-Control", "private") {
		r.failf("want a page that caches can share, because the visitor has no token")
	}
}

func errorPageBringsTheNewToken(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser())
	b.post("/step-up", body{"fail": true}).want(500)
	b.get("/strong").want(200) // the old token would work for only 30 seconds
}

func loginAfterTheResponseHasBegun(t *testing.T, s *shop) {
	user := newUser()
	b := s.loggedIn(t, user)
	if r := b.get("/streamed-login").want(200); r.text != "begun, failed" {
		r.failf("want the login to fail")
	}
	b.get("/account").wantUser(user)
}

const forwarded = "X-Forwarded-For: 203.0.113.7, 198.51.100.1"

func addressWithoutAProxy(t *testing.T, s *shop) {
	if got := s.loggedIn(t, newUser(), forwarded).current(forwarded).IP; !strings.HasPrefix(got, "127.") {
		t.Errorf("got the address %q, want that of the connection", got)
	}
}

func addressBehindAProxy(t *testing.T, s *shop) {
	second, _ := s.second()
	for shop, trusts := range map[*shop]bool{s: false, second: true} {
		if got := shop.loggedIn(t, newUser(), forwarded).current(forwarded).IP; (got == "198.51.100.1") != trusts || got == "203.0.113.7" {
			t.Errorf("trusts the proxy: %v, but got the address %q", trusts, got)
		}
	}
}

func remember(t *testing.T, s *shop) {
	for choice, opened := range s.opened {
		b := &browser{t, s, opened.cookies}
		login := s.browser(t).post("/login", body{"user": newUser(), "remember": choice})
		var rotation *response
		nodes.Await(t, "a token that is old enough to be rotated", func() error {
			if rotation = b.post("/api/session/refresh", nil).want(200); rotation.cookie() == nil {
				return errors.New("the token is still the same")
			}
			return nil
		})
		for _, r := range []*response{login, rotation, b.post("/step-up", nil)} {
			if c := r.want(200).cookie(); (c.MaxAge > 0 || !c.Expires.IsZero()) != (choice != false) {
				r.failf("want a cookie for remember = %v", choice)
			}
		}
	}
}
