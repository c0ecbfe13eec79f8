package forward_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
)

const confirmEvery = 5 * time.Minute

func newConfirmingSite(t *testing.T) *site {
	return newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.ConfirmInterval = confirmEvery })
}

// passes checks the statuses of a navigation and of a background request.
func (b *browser) passes(page, background int) {
	b.T.Helper()
	b.check("app=wiki", navigation...).Want(page)
	b.check("app=wiki").Want(background)
	b.Do("POST", "/api/sessions/refresh/", "", Token(b.token())) // the fake log never commits a check's activity
}

func appClaims(a Response) (claims tokens.Claims) {
	if _, _, err := jwt.NewParser().ParseUnverified(strings.TrimPrefix(a.Header.Get("Authorization"), "Bearer "), &claims); err != nil {
		panic(err)
	}
	return claims
}

func (s *site) failRefreshes(status int) {
	s.refreshWith(func(w http.ResponseWriter, _ *http.Request) { respondJSON(w, status, `{"error":"invalid_request"}`) })
}

// keepOneToken makes the provider accept only the given session's refresh token, and its successors, as Dex does after a second login.
func (s *site) keepOneToken(of *browser) {
	valid := Must(s.Sessions.StoredTokens(Must(session.ParseToken(of.token())).ID)).Refresh
	s.refreshWith(func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("refresh_token") != valid {
			respondJSON(w, 400, `{"error":"invalid_request"}`)
			return
		}
		issued := httptest.NewRecorder()
		s.provider.ServeHTTP(issued, r)
		_, valid, _ = strings.Cut(issued.Body.String(), `"refresh_token":"`)
		valid, _, _ = strings.Cut(valid, `"`)
		respondJSON(w, issued.Code, issued.Body.String())
	})
}

func TestConfirm_OneRefreshForEachInterval(t *testing.T) {
	s := newConfirmingSite(t)
	b, backend := s.loggedIn("ada"), s.backendSession(s.Service, `{"user_id":"eve","app":"wiki"}`)
	for round := range int32(3) {
		s.wait(confirmEvery - time.Second)
		b.passes(200, 200)
		Same(t, round, s.refreshes.Load())
		s.wait(time.Second)
		var requests sync.WaitGroup
		for range 8 {
			requests.Go(func() { b.check("app=wiki").Want(200) })
		}
		requests.Wait()
		Same(t, round+1, s.refreshes.Load())
	}
	backend.passes(200, 200)
}

func TestConfirm_ProfileFollowsTheProvider(t *testing.T) {
	s := newConfirmingSite(t)
	b, ada := s.loggedIn("ada"), s.provider.Users["ada"]
	s.wait(confirmEvery - time.Second)
	b.check("app=wiki&groups=admins").Want(200) // its JWT is still cached below

	ada["groups"], ada["preferred_username"] = []string{"staff"}, "lovelace"
	s.wait(time.Second)
	b.check("app=wiki&groups=admins").Want(403)
	got := appClaims(b.check("app=wiki").Want(200).WantHeader("X-Auth-Request-Groups", "staff").WantHeader("X-Auth-Request-Preferred-Username", "lovelace"))
	Same(t, []string{"staff", "lovelace"}, append(got.Groups, got.Name))

	delete(ada, "groups") // Dex and Keycloak leave out an empty list
	s.wait(confirmEvery)
	b.passes(302, 401)
}

func TestConfirm_RemovedUserLosesAccess(t *testing.T) {
	for name, test := range map[string]struct {
		remove     func(*site)
		background int // in the interval after the failure
	}{
		"invalid_grant":    {func(s *site) { delete(s.provider.Users, "ada") }, 401},
		"another code":     {func(s *site) { s.failRefreshes(400) }, 200},
		"another subject":  {func(s *site) { s.provider.Users["ada"]["sub"] = "bob" }, 200},
		"another tenant":   {func(s *site) { s.provider.Users["ada"]["org"] = "acme" }, 200},
		"another audience": {func(s *site) { s.provider.Users["ada"]["aud"] = "shop" }, 200},
	} {
		t.Run(name, func(t *testing.T) {
			s := newConfirmingSite(t)
			b, bob := s.loggedIn("ada"), s.loggedIn("bob")
			test.remove(s)
			s.wait(confirmEvery)
			b.passes(302, test.background)
			asked := s.refreshes.Load()
			b.passes(302, test.background)
			Same(t, asked, s.refreshes.Load())
			s.wait(confirmEvery)
			b.passes(302, 401)

			s.refreshWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) })
			s.wait(time.Minute)
			bob.passes(200, 200)
			b.passes(302, 401) // an outage doesn't bring her back
		})
	}
}

func TestConfirm_AppliesAfterAStepUp(t *testing.T) {
	s := newConfirmingSite(t)
	b := s.loggedIn("ada")
	stepUp := `{"auth":{"method":"passkey","time":"` + s.Now().Format(time.RFC3339Nano) + `"}}`
	b.cookies["__Host-holdfast"] = s.Do("POST", "/api/sessions/step-up/", stepUp, Bearer(s.Service), Beside(b.token())).Want(200).Text("token")
	s.wait(2 * confirmEvery)
	b.passes(200, 200)
	delete(s.provider.Users, "ada")
	s.wait(confirmEvery)
	b.passes(302, 401)
}

func TestConfirm_OutageHasGracePeriod(t *testing.T) {
	for name, fault := range map[string]func(http.ResponseWriter, *http.Request){
		"bad gateway":    func(w http.ResponseWriter, _ *http.Request) { respondJSON(w, 502, `{"error":"invalid_request"}`) },
		"expired secret": func(w http.ResponseWriter, _ *http.Request) { respondJSON(w, 401, `{"error":"invalid_client"}`) },
		"no response":    func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newConfirmingSite(t)
			b := s.loggedIn("ada")
			s.refreshWith(fault)
			for range session.ConfirmGrace / confirmEvery {
				s.wait(confirmEvery)
				b.passes(200, 200)
			}
			s.wait(confirmEvery)
			b.passes(302, 401)

			s.onRefresh.Store(nil)
			s.wait(time.Minute)
			b.passes(200, 200)
		})
	}
}

func TestConfirm_SessionsShareTheOnlyRefreshToken(t *testing.T) {
	s := newConfirmingSite(t)
	laptop := s.loggedIn("ada")
	s.wait(time.Minute)
	phone := s.loggedIn("ada")
	s.keepOneToken(phone)
	for range 3 {
		s.wait(confirmEvery - time.Minute)
		laptop.passes(200, 200)
		s.wait(time.Minute)
		phone.passes(200, 200)
	}
	s.provider.Users["ada"]["groups"] = []string{"staff"}
	s.wait(confirmEvery)
	asked := s.refreshes.Load()
	phone.check("app=wiki").WantHeader("X-Auth-Request-Groups", "staff")
	laptop.check("app=wiki").WantHeader("X-Auth-Request-Groups", "staff")
	Same(t, asked+1, s.refreshes.Load())

	for range 15 { // the phone's session expires
		s.wait(confirmEvery)
		laptop.passes(200, 200)
	}
	phone.passes(302, 401)
}

func TestConfirm_SharesOnlyBetweenEqualLogins(t *testing.T) {
	s := newConfirmingSite(t)
	weak, strong := s.loggedIn("ada"), s.browser()
	strong.logIn("ada", "/auth/login?acr=mfa").Want(303)
	forged := s.backendSession(s.Service, `{"user_id":"ada","app":"wiki","groups":["staff"],"auth":{"method":"jwt","acr":"mfa","issuer":"`+s.provider.Issuer+`"}}`)
	s.Do("PUT", providerTokensPath, `{"access_token":"a","refresh_token":"r","issuer":"`+s.provider.Issuer+`","client_id":"wiki"}`, Bearer(s.Service), Beside(forged.token())).Want(204)
	s.keepOneToken(strong)
	s.wait(2 * confirmEvery)
	weak.passes(302, 401)
	forged.passes(302, 401)
	strong.passes(200, 200)
}

func TestCallback_BadCodesAreBounded(t *testing.T) {
	s := newConfirmingSite(t)
	leaver := s.loggedIn("ada")
	for i := range 10 {
		b := s.browser()
		callback, _ := b.atProvider(b.send("GET", "/auth/login", navigation...), "bob")
		want := map[bool]int{true: 502, false: 429}[i < 8]
		b.send("GET", strings.Replace(callback, "code=", "code=x", 1), "X-Forwarded-For: 192.0.2.1").Want(want)
	}
	s.loggedIn("bob") // from another address

	s.failRefreshes(429)
	s.wait(2 * confirmEvery)
	leaver.check("app=wiki").WantCode(504, "unconfirmed") // a rate limit that may be her doing earns no grace
}
