package forward_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

const (
	accessTokenPath    = "/api/sessions/current/access-token/"
	providerTokensPath = "/api/sessions/current/provider-tokens/"
)

func (b *browser) accessToken() Response {
	b.T.Helper()
	return b.Do("POST", accessTokenPath, "", Bearer(b.Service), Beside(b.token()))
}

func (s *site) refreshWith(handle func(w http.ResponseWriter, r *http.Request)) {
	s.onRefresh.Store(&handle)
}

func respondJSON(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

func TestAccessToken_OnlyForBackends(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	access := s.Secret(b.accessToken().Want(200).Text("access_token"))
	b.check("app=wiki", "Holdfast-Key: "+s.Service).WantHeader("X-Auth-Request-Access-Token", access)
	s.Do("POST", accessTokenPath, "", Token(b.token())).WantCode(403, "forbidden")
	s.Do("POST", accessTokenPath, "", Bearer(s.Service)).WantCode(401, "session_invalid")
	s.Do("PUT", providerTokensPath, `{"access_token":"x"}`, Token(b.token())).WantCode(403, "forbidden")

	staff := s.browser()
	staff.cookies["__Host-holdfast"] = s.Do("POST", "/api/sessions/impersonate/", `{"user_id":"bob","reason":"support","app":"wiki"}`, Bearer(s.Service), Beside(b.token())).Text("token")
	staff.accessToken().WantCode(403, "impersonated")
	staff.check("app=wiki", "Holdfast-Key: "+s.Service).Want(200).WantHeader("X-Auth-Request-Access-Token", "")
}

func TestProviderTokens_FromABackend(t *testing.T) {
	s := newSite(t, nil)
	b := s.backendSession(s.Service, `{"user_id":"ada"}`)
	put := func(body string) Response {
		return s.Do("PUT", providerTokensPath, body, Bearer(s.Service), Beside(b.token()))
	}
	b.accessToken().WantCode(409, "no_provider_tokens")
	put(`{"access_token":"a","refresh_token":"r","issuer":"http://elsewhere.invalid","client_id":"wiki"}`).WantCode(400, "invalid_request").Has("refreshes only")
	put(`{"access_token":"a","refresh_token":"r","issuer":"`+s.provider.Issuer+`","client_id":"shop"}`).WantCode(400, "invalid_request")
	put(`{"refresh_token":"r"}`).WantCode(400, "invalid_request").Has("access_token is missing")
	put(`{"access_token":"`+strings.Repeat("a", 65<<10)+`"}`).WantCode(400, "invalid_request")
	for _, field := range []string{
		`"issuer":"` + strings.Repeat("i", 513) + `"`, `"client_id":"` + strings.Repeat("c", 513) + `"`,
		`"expires_in":-1`, `"expires_in":"soon"`, `"expires_in":"NaN"`, `"refresh_expires_in":{}`,
	} {
		put(`{"access_token":"a",`+field+`}`).WantCode(400, "invalid_request")
	}
	for _, fields := range []string{
		`"expires_in":60`, `"expires_in":"60"`, `"expires_in":59.5,"refresh_token":null,"refresh_expires_in":null`,
		`"expires_in":60,"token_type":"Bearer","scope":["openid"],"id_token":"x","not-before-policy":0,"refresh_expires_in":1e30`,
	} {
		put(`{"access_token":"a",` + fields + `}`).Want(204)
		s.wait(59 * time.Second)
		b.accessToken().WantMember("access_token", "a")
		s.wait(time.Second)
		b.accessToken().WantCode(409, "no_provider_tokens")
	}

	var shown []string
	s.refreshWith(func(w http.ResponseWriter, r *http.Request) {
		shown = append(shown, r.PostFormValue("refresh_token"))
		respondJSON(w, 200, fmt.Sprintf(`{"access_token":"new%d"}`, len(shown)))
	})
	put(`{"access_token":"a","refresh_token":"r","expires_in":60,"issuer":"` + s.provider.Issuer + `","client_id":"wiki"}`).Want(204)
	for _, want := range []string{"new1", "new2"} {
		s.wait(6 * time.Minute)
		b.accessToken().WantMember("access_token", want).WantMember("expires_at", nil)
	}
	Same(t, []string{"r", "r"}, shown)
}

func TestRefresh_Outcomes(t *testing.T) {
	respond := func(status int, code string) func(*site, http.ResponseWriter, *http.Request) {
		return func(_ *site, w http.ResponseWriter, _ *http.Request) {
			respondJSON(w, status, `{"error":"`+code+`"}`)
		}
	}
	for name, test := range map[string]struct {
		fault         func(*site, http.ResponseWriter, *http.Request)
		during, after int // the status while the provider fails, and once it works again
	}{
		"the user was disabled":     {respond(400, "invalid_grant"), 401, 401},
		"the client secret expired": {respond(401, "invalid_client"), 424, 200},
		"rate limit":                {respond(429, "slow_down"), 424, 200},
		"rate limit with any code":  {respond(429, "invalid_grant"), 424, 200},
		"Keycloak, wrong secret":    {respond(401, "unauthorized_client"), 424, 200},
		"Auth0, wrong secret":       {respond(401, "access_denied"), 424, 200},
		"maintenance":               {respond(400, "temporarily_unavailable"), 424, 200},
		"firewall":                  {respond(403, ""), 424, 200},
		"server error":              {respond(503, "invalid_grant"), 424, 200},
		"Dex, server error":         {respond(500, "invalid_request"), 424, 200},
		"unknown code":              {respond(200, "bad_refresh_token"), 409, 409},
		"no code":                   {respond(400, ""), 409, 409},
		"the new token is too long": {func(_ *site, w http.ResponseWriter, _ *http.Request) {
			respondJSON(w, 200, `{"access_token":"`+strings.Repeat("a", 65<<10)+`"}`)
		}, 409, 409},
		"the response is lost": {func(s *site, _ http.ResponseWriter, r *http.Request) {
			s.provider.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}, 424, 409},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, nil)
			b := s.loggedIn("ada")
			s.wait(6 * time.Minute)
			b.check("app=wiki").Want(200)
			Same(t, int32(0), s.refreshes.Load()) // only on use
			s.refreshWith(func(w http.ResponseWriter, r *http.Request) { test.fault(s, w, r) })
			b.accessToken().Want(test.during)
			b.accessToken().Want(test.during)
			Same(t, int32(1), s.refreshes.Load())
			s.onRefresh.Store(nil)
			s.wait(3 * time.Second)
			b.accessToken().Want(test.after)
			if alive := b.check("app=wiki", "Holdfast-Key: "+s.Service).Status == 200; alive != (test.after != 401) {
				t.Errorf("the session is alive: %t", alive)
			}
			if test.after == 409 {
				page := append(navigation, "Holdfast-Key: "+s.Service)
				b.logIn("ada", b.check("app=wiki", page...).Want(302).Header.Get("Location"))
				b.check("app=wiki", page...).Want(200).WantHeader("X-Auth-Request-Access-Token", b.accessToken().Want(200).Text("access_token"))
			}
		})
	}
}

// The provider rejects a refresh token with invalid_grant, half an hour after it was stored.
func TestRefresh_ExpiredTokenKeepsTheSession(t *testing.T) {
	for name, test := range map[string]struct {
		stored, refreshed string // the fields that a backend stores, and those of a refresh a minute later
		want              int
	}{
		"expired":                   {`"refresh_expires_in":1800`, "", 409},
		"about to expire":           {`"refresh_expires_in":1805`, "", 409},
		"another name":              {`"refresh_token_expires_in":"1800"`, "", 409},
		"not expired":               {`"refresh_expires_in":3600`, "", 401},
		"never expires":             {`"refresh_expires_in":0`, "", 401},
		"expired after a refresh":   {`"scope":""`, `"refresh_token":"r2","refresh_expires_in":1700`, 409},
		"extended by a refresh":     {`"refresh_expires_in":1800`, `"refresh_expires_in":3600`, 401},
		"kept by a refresh":         {`"refresh_expires_in":1800`, `"scope":""`, 409},
		"replaced by a lasting one": {`"refresh_expires_in":1800`, `"refresh_token":"r2"`, 401},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, nil)
			b := s.backendSession(s.Service, `{"user_id":"ada"}`)
			body := fmt.Sprintf(`{"access_token":"a","refresh_token":"r","expires_in":60,"issuer":%q,"client_id":"wiki",%s}`, s.provider.Issuer, test.stored)
			s.Do("PUT", providerTokensPath, body, Bearer(s.Service), Beside(b.token())).Want(204)
			s.wait(time.Minute)
			if test.refreshed != "" {
				s.refreshWith(func(w http.ResponseWriter, _ *http.Request) {
					respondJSON(w, 200, `{"access_token":"b","expires_in":60,`+test.refreshed+`}`)
				})
				b.accessToken().WantMember("access_token", "b")
				s.onRefresh.Store(nil)
			}
			s.wait(29 * time.Minute)
			b.accessToken().Want(test.want)
			b.accessToken().Want(test.want)
		})
	}
}

func TestRefresh_DeadTokenKeepsTheLogoutHint(t *testing.T) {
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider = true })
	b := s.loggedIn("ada")
	b.cookies = map[string]string{"__Host-holdfast": b.token()} // a large ID token fits in no cookie
	s.wait(6 * time.Minute)
	s.refreshWith(func(w http.ResponseWriter, _ *http.Request) { respondJSON(w, 400, `{"error":"invalid_request"}`) })
	b.accessToken().Want(409)
	if to := b.send("POST", "/auth/logout").Want(303).Header.Get("Location"); !strings.Contains(to, "id_token_hint=") {
		t.Errorf("the logout continues at %s", to)
	}
}

func TestRefresh_OthersUseTheOldToken(t *testing.T) {
	s := newSite(t, nil)
	b := s.loggedIn("ada")
	old := b.accessToken().Text("access_token")
	s.wait(270 * time.Second)
	s.refreshWith(func(w http.ResponseWriter, r *http.Request) {
		b.accessToken().WantMember("access_token", old)
		s.provider.ServeHTTP(w, r)
	})
	for b.accessToken().Want(200).Text("access_token") == old { // on a slow machine, the first request doesn't wait for the result
	}
	Same(t, int32(1), s.refreshes.Load())
}

// abandoned lets the second write of a login wait until the request ends.
// Like a real node, it proposes nothing after a context has ended.
type abandoned struct{ *Memory }

func (a abandoned) SetTokens(ctx context.Context, _ session.SetTokens) (session.Outcome, error) {
	<-ctx.Done()
	return session.Outcome{}, session.ErrNoLeader
}

func (a abandoned) Revoke(ctx context.Context, r session.Revoke) (session.Outcome, error) {
	if ctx.Err() != nil {
		return session.Outcome{}, session.ErrNoLeader
	}
	return a.Memory.Revoke(ctx, r)
}

func TestCallback_AbandonedLoginLeavesNoSession(t *testing.T) {
	s := newSite(t, nil)
	cfg, services, faulty := s.Config, s.Sessions.Services(), abandoned{s.Sessions}
	cfg.Metrics, cfg.RequestTimeout = prometheus.NewRegistry(), 200*time.Millisecond
	services.Sessions, services.ProviderTokens = faulty, faulty
	server, ln, served := Must(api.New(cfg, services, s.Cluster)), Must(net.Listen("tcp", "127.0.0.1:0")), make(chan error, 1)
	go func() { served <- server.Serve(ln) }()
	t.Cleanup(func() { _, _ = server.Shutdown(t.Context()), <-served })

	b := s.browser()
	callback, _ := b.atProvider(b.send("GET", "/auth/login"), "ada")
	s.URL = "http://" + ln.Addr().String()
	b.send("GET", callback).Want(503)
	Same(t, 0, len(Must(s.Sessions.List(t.Context(), session.List{UserID: "ada"})).Sessions))
}
