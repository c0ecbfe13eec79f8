package forward_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// revokedLogin returns a browser whose user has logged out everywhere, but is still logged in at the provider.
func (s *site) revokedLogin() *browser {
	s.T.Helper()
	b := s.loggedIn("ada")
	s.wait(2 * time.Second)
	b.Do("POST", "/api/sessions/invalidate-all/", "", Token(b.token())).Want(200)
	s.wait(2 * time.Second)
	return b
}

// logInTwice opens a login URL, whose callback must send the browser to the provider again. It returns the second callback's response.
func (b *browser) logInTwice(user, target string) Response {
	b.T.Helper()
	callback, _ := b.atProvider(b.logIn(user, target), user)
	return b.send("GET", callback, navigation...)
}

// logOut returns the parameters that the provider's logout page gets.
func (b *browser) logOut() url.Values {
	b.T.Helper()
	return Must(url.Parse(b.send("POST", "/auth/logout").Want(303).Header.Get("Location"))).Query()
}

// deadRefreshToken returns the case of a provider that rejects a refresh. The session stays, and a page gets new tokens from a login.
func deadRefreshToken(status int, code string) func(*testing.T, *site) {
	return func(_ *testing.T, s *site) {
		b := s.loggedIn("ada")
		s.wait(6 * time.Minute)
		s.refreshWith(func(w http.ResponseWriter, _ *http.Request) { respondJSON(w, status, `{"error":"`+code+`"}`) })
		b.accessToken().Want(409)
		b.check("app=wiki").Want(200)
		b.logIn("ada", b.check("app=wiki", append(navigation, "Holdfast-Key: "+s.Service)...).Want(302).Header.Get("Location"))
		b.accessToken().Want(200)
	}
}

func TestLogout_NextLoginAsksForPassword(t *testing.T) {
	for name, c := range map[string]struct {
		ignored           []string
		noTime            bool // the provider sends no auth_time
		trips             int  // to the provider
		asked, complained bool
	}{
		"a provider that obeys":             {trips: 1, asked: true},
		"one that sends no time":            {noTime: true, trips: 1, asked: true},
		"one that ignores the prompt":       {ignored: []string{"prompt=login"}, trips: 2, asked: true},
		"one that also ignores max_age":     {ignored: []string{"prompt=login", "max_age=0"}, trips: 2, complained: true},
		"one that ignores it, with no time": {ignored: []string{"prompt=login"}, noTime: true, trips: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, nil)
			s.ignored = c.ignored
			if c.noTime {
				s.provider.Users["ada"]["auth_time"] = nil
			}
			b := s.loggedIn("ada")
			s.wait(time.Minute)
			b.send("POST", "/auth/logout").Want(200)
			b.send("GET", "/auth/login", "Sec-Fetch-Dest: iframe").Want(401).Has("Log in in a new tab")
			b.send("GET", "/auth/login").Want(303) // an abandoned login changes nothing

			got, trips, asked := b.send("GET", "/auth/login"), 0, false
			Same(t, false, strings.Contains(got.Header.Get("Location"), "max_age"))
			for ; b.token() == "" && trips < 3; trips++ {
				var callback string
				callback, asked = b.atProvider(got, "ada")
				got = b.send("GET", callback)
			}
			Same(t, []any{c.trips, c.asked, c.complained}, []any{trips, asked, strings.Contains(s.Log.String(), "ask for the password")})
			b.check("app=wiki").Want(200).WantHeader("Cookie", "theme=dark")

			delete(b.cookies, "__Host-holdfast") // as after a timeout
			_, asked = b.atProvider(b.send("GET", "/auth/login"), "ada")
			Same(t, false, asked)
		})
	}
}

func TestLogout_OtherWaysBackIn(t *testing.T) {
	s := newSite(t, nil)
	sent := func(redirect Response) url.Values {
		return Must(url.Parse(redirect.Want(303).Header.Get("Location"))).Query()
	}
	b := s.browser()
	olderTab := b.send("GET", "/auth/login")
	b.logIn("ada", "/auth/login")
	b.send("POST", "/auth/logout")
	callback, _ := b.atProvider(olderTab, "ada")
	Same(t, "login", sent(b.send("GET", callback)).Get("prompt"))
	Same(t, "login select_account", sent(b.send("GET", "/auth/login?choose")).Get("prompt"))
	b.logIn("eve", "/auth/login").Want(403).Has("Use another account")

	for code, prompt := range map[string]string{"access_denied": "login", "invalid_request": "", "login_required": ""} {
		b.send("POST", "/auth/logout")
		b.send("GET", "/auth/callback?error="+code+"&state="+sent(b.send("GET", "/auth/login")).Get("state")).Want(403).Has("Log in again")
		Same(t, prompt, sent(b.send("GET", "/auth/login")).Get("prompt"))
	}
}

func TestForwardAuth_ProviderQuirks(t *testing.T) {
	for name, run := range map[string]func(*testing.T, *site){
		"Dex and Zitadel reject a dead refresh token": deadRefreshToken(400, "invalid_request"),
		"Entra rejects a dead refresh token":          deadRefreshToken(400, "interaction_required"),
		"Pocket ID rejects a dead refresh token":      deadRefreshToken(403, "access_denied"),
		"Keycloak expires an unused refresh token": func(_ *testing.T, s *site) {
			b := s.loggedIn("ada")
			s.wait(6 * time.Minute)
			s.refreshWith(func(w http.ResponseWriter, _ *http.Request) {
				respondJSON(w, 200, `{"access_token":"b","expires_in":300,"refresh_token":"r2","refresh_expires_in":1800}`)
			})
			b.accessToken().Want(200)
			s.onRefresh.Store(nil) // the provider would now respond with invalid_grant
			s.wait(30 * time.Minute)
			b.accessToken().Want(409)
			b.check("app=wiki").Want(200)
		},
		"LemonLDAP, Cognito, and authentik ignore max_age=0": func(_ *testing.T, s *site) {
			s.ignored = []string{"max_age=0"}
			b := s.revokedLogin()
			b.logInTwice("ada", "/auth/login").Want(303)
			b.check("app=wiki").Want(200)
		},
		"a provider never asks for the password again": func(_ *testing.T, s *site) {
			s.ignored = []string{"max_age=0", "prompt=login"}
			b := s.revokedLogin()
			b.logInTwice("ada", "/auth/login").Want(401).Has("ask the people who run this site").Has("<button>Log out")
			b.check("app=wiki").Want(401)
		},
		"Keycloak and LemonLDAP ignore select_account": func(t *testing.T, s *site) {
			s.ignored = []string{"prompt=select_account"}
			b := s.browser()
			b.logIn("eve", "/auth/login").Want(403).Has("&amp;choose")
			b.logInTwice("eve", "/auth/login?choose").Want(403).Has("<button>Log out")
			Same(t, true, b.logOut().Has("id_token_hint"))
			b.logIn("ada", "/auth/login?choose").Want(303)
			b = s.browser()
			b.logIn("eve", "/auth/login").Want(403)
			b.logInTwice("ada", "/auth/login?choose").Want(303)
			b.check("app=wiki").Want(200)
		},
		"Entra dates iat five minutes back": func(_ *testing.T, s *site) {
			s.ignored = []string{"max_age=0", "prompt=login"}
			s.provider.Users["ada"]["iat"] = s.Now().Add(-5 * time.Minute).Unix()
			b := s.revokedLogin()
			s.provider.Users["ada"]["iat"] = s.Now().Add(-5 * time.Minute).Unix()
			b.logInTwice("ada", "/auth/login").Want(401)
			s.ignored = nil
			b.logInTwice("ada", "/auth/login?max_age=2m").Want(303)
			b.check("app=wiki&max_age=2m").Want(200)
		},
		"Entra rejects a large logout hint": func(t *testing.T, s *site) {
			s.provider.Users["ada"]["padding"] = strings.Repeat("x", 2600)
			Same(t, false, s.loggedIn("ada").logOut().Has("id_token_hint"))
		},
		"Cognito needs logout_uri": func(t *testing.T, s *site) {
			query := s.loggedIn("ada").logOut()
			Same(t, []string{"wiki", wikiURL + "/auth/logout", wikiURL + "/auth/logout"}, []string{query.Get("client_id"), query.Get("logout_uri"), query.Get("post_logout_redirect_uri")})
		},
		"Okta needs id_token_hint after the session has expired": func(t *testing.T, s *site) {
			b := s.loggedIn("ada")
			s.wait(48 * time.Hour)
			Same(t, true, b.logOut().Has("id_token_hint"))
		},
		"Okta needs an id_token_hint that is too large for the cookie": func(t *testing.T, s *site) {
			s.provider.Users["ada"]["padding"] = strings.Repeat("x", 2000)
			Same(t, true, s.loggedIn("ada").logOut().Has("id_token_hint"))
		},
		"authentik, Pocket ID, and LemonLDAP don't verify addresses": func(_ *testing.T, s *site) {
			s.provider.Users["eve"] = map[string]any{"email": "eve@Partner.example", "email_verified": false}
			s.browser().logIn("eve", "/auth/login").Want(403)
			eve := s.provider.Users["eve"]
			s = newSite(s.T, func(cfg *api.Config) { cfg.ForwardAuth.TrustedDomains = []string{"partner.example"} })
			s.provider.Users["eve"] = eve
			s.loggedIn("eve").check("app=wiki").WantHeader("X-Auth-Request-Email", "eve@Partner.example")
			for _, email := range []string{"bob@example.com", "bob@sub.partner.example", "bob@partner.example@example.com"} {
				s.provider.Users["bob"] = map[string]any{"email": email, "groups": "staff"}
				s.loggedIn("bob").check("app=wiki").Want(200).WantHeader("X-Auth-Request-Email", "")
			}
		},
		"Dex needs the scope groups": func(t *testing.T, s *site) {
			to := Must(url.Parse(s.browser().send("GET", "/auth/login").Header.Get("Location")))
			Same(t, "openid email groups", to.Query().Get("scope"))
		},
		"a provider sends what no session can store": func(t *testing.T, _ *site) {
			s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.Groups = []string{" admins"} })
			s.provider.Users["ada"]["groups"] = []string{"staff", " admins"}
			s.browser().logIn("ada", "/auth/login").Want(400).Has("ask the people who run this site").Has("Log in again")
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = true }))
		})
	}
}
