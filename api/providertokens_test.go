package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

const (
	accessTokenPath    = "/api/sessions/current/access-token/"
	providerTokensPath = "/api/sessions/current/provider-tokens/"
)

func (b *browser) accessToken() answer {
	b.t.Helper()
	return b.do("POST", accessTokenPath, "", bearer(b.service), beside(b.token()))
}

func (s *site) refreshWith(handle func(w http.ResponseWriter, r *http.Request)) {
	s.onRefresh.Store(&handle)
}

func TestAccessToken_OnlyForBackends(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	access := s.secret(b.accessToken().want(200).text("access_token"))
	b.check("app=wiki", "Holdfast-Key: "+s.service).wantHeader("X-Auth-Request-Access-Token", access)
	s.do("POST", accessTokenPath, "", token(b.token())).wantCode(403, "forbidden")
	s.do("POST", accessTokenPath, "", bearer(s.service)).wantCode(401, "session_invalid")
	s.do("PUT", providerTokensPath, `{"access_token":"x"}`, token(b.token())).wantCode(403, "forbidden")

	staff := s.browser()
	staff.cookies["__Host-holdfast"] = s.do("POST", "/api/sessions/impersonate/", `{"user_id":"bob","reason":"support","app":"wiki"}`, bearer(s.service), beside(b.token())).text("token")
	staff.accessToken().wantCode(403, "impersonated")
	staff.check("app=wiki", "Holdfast-Key: "+s.service).want(200).wantHeader("X-Auth-Request-Access-Token", "")
}

func TestProviderTokens_FromABackend(t *testing.T) {
	s := newSite(t, nil)
	b := s.backendSession(s.service, `{"user_id":"ada"}`)
	put := func(body string) answer {
		return s.do("PUT", providerTokensPath, body, bearer(s.service), beside(b.token()))
	}
	b.accessToken().wantCode(409, "no_provider_tokens")
	put(`{"access_token":"a","refresh_token":"r","issuer":"http://elsewhere.invalid","client_id":"wiki"}`).wantCode(400, "invalid_request").has("refreshes only")
	put(`{"access_token":"a","refresh_token":"r","issuer":"`+s.provider.Issuer+`","client_id":"shop"}`).wantCode(400, "invalid_request")
	put(`{"refresh_token":"r"}`).wantCode(400, "invalid_request").has("access_token is missing")
	put(`{"access_token":"`+strings.Repeat("a", 65<<10)+`"}`).wantCode(400, "invalid_request")
	put(`{"access_token":"a","expires_in":60}`).want(204)
	s.wait(59 * time.Second)
	b.accessToken().wantMember("access_token", "a")
	s.wait(time.Second)
	b.accessToken().wantCode(409, "no_provider_tokens")

	var shown []string
	s.refreshWith(func(w http.ResponseWriter, r *http.Request) {
		shown = append(shown, r.PostFormValue("refresh_token"))
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"new%d"}`, len(shown))
	})
	put(`{"access_token":"a","refresh_token":"r","expires_in":60,"issuer":"` + s.provider.Issuer + `","client_id":"wiki"}`).want(204)
	for _, want := range []string{"new1", "new2"} {
		s.wait(6 * time.Minute)
		b.accessToken().wantMember("access_token", want).wantMember("expires_at", nil)
	}
	same(t, []string{"r", "r"}, shown)
}

func TestRefresh_Outcomes(t *testing.T) {
	respond := func(status int, code string) func(*site, http.ResponseWriter, *http.Request) {
		return func(_ *site, w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"error":%q}`, code)
		}
	}
	for name, test := range map[string]struct {
		fault         func(*site, http.ResponseWriter, *http.Request)
		during, after int // the status while the provider fails, and once it works again
	}{
		"the user was disabled":     {respond(400, "invalid_grant"), 401, 401},
		"the client secret expired": {respond(401, "invalid_client"), 424, 200},
		"rate limit":                {respond(429, "slow_down"), 424, 200},
		"server error":              {respond(503, "invalid_grant"), 424, 200},
		"the response is lost": {func(s *site, _ http.ResponseWriter, r *http.Request) {
			s.provider.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}, 424, 409},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, nil)
			b := s.loggedIn("ada")
			s.wait(6 * time.Minute)
			b.check("app=wiki").want(200)
			same(t, int32(0), s.refreshes.Load()) // only on use
			s.refreshWith(func(w http.ResponseWriter, r *http.Request) { test.fault(s, w, r) })
			b.accessToken().want(test.during)
			b.accessToken().want(test.during)
			same(t, int32(1), s.refreshes.Load())
			s.onRefresh.Store(nil)
			s.wait(3 * time.Second)
			b.accessToken().want(test.after)
			if alive := b.check("app=wiki", "Holdfast-Key: "+s.service).status == 200; alive != (test.after != 401) {
				t.Errorf("the session is alive: %t", alive)
			}
			if test.after == 409 {
				b.check("app=wiki", append(navigation, "Holdfast-Key: "+s.service)...).want(302) // for new tokens
			}
		})
	}
}

func TestRefresh_OthersUseTheOldToken(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	old := b.accessToken().text("access_token")
	s.wait(270 * time.Second)
	s.refreshWith(func(w http.ResponseWriter, r *http.Request) {
		b.accessToken().wantMember("access_token", old)
		s.provider.ServeHTTP(w, r)
	})
	for b.accessToken().want(200).text("access_token") == old { // on a slow machine, the first request doesn't wait for the result
	}
	same(t, int32(1), s.refreshes.Load())
}
