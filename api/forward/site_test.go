package forward_test

import (
	"cmp"
	"crypto/ed25519"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/forward"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/api/sso/devprovider"
)

const wikiURL = "https://wiki.example"

// site is a node that protects the applications wiki and blog, with its identity provider.
type site struct {
	clockGap atomic.Int64 // how far the log's clock is ahead
	*Node
	provider *devprovider.Provider
	// onRefresh may handle a refresh instead of the provider, or around it.
	onRefresh atomic.Pointer[func(w http.ResponseWriter, r *http.Request)]
	refreshes atomic.Int32
	ignored   []string // NAME=VALUE of the login's parameters that the provider ignores
}

func newSite(t *testing.T, change func(*api.Config)) *site {
	s := new(site)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle := s.provider.ServeHTTP
		if r.PostFormValue("refresh_token") != "" {
			s.refreshes.Add(1)
			handle = *cmp.Or(s.onRefresh.Load(), &handle)
		}
		handle(w, r)
	}))
	s.provider = devprovider.New("http://"+server.Listener.Addr().String(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	s.provider.Now = func() time.Time { return s.Now().Add(-time.Duration(s.clockGap.Load())) }
	server.Start()
	t.Cleanup(server.Close)
	logins, issuer := auth.LoginConfig{Now: s.provider.Now}.WithClient(auth.Issuer{Issuer: s.provider.Issuer, TenantClaim: "org"}, "wiki")
	client := Must(sso.Open(sso.Config{
		OpenID: sso.OpenID{Issuer: issuer, ClientID: "wiki", GroupsClaim: "groups", Scopes: []string{"email"}, NeedsGroups: true},
		Flags:  "auth", Cookie: "holdfast-login", Purpose: "test", Secure: true,
		Seals: func() [][]byte { return [][]byte{make([]byte, 32)} }, Now: s.provider.Now, TokenClock: s.provider.Now, Logger: slog.New(slog.DiscardHandler),
	}))
	verifier := Must(auth.OpenLogins(logins))
	t.Cleanup(func() { _, _ = client.Close(), verifier.Close() })
	s.Node = NewNode(t, func(cfg *api.Config) {
		cfg.TrustedProxies, cfg.Logins = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, verifier
		cfg.ClockGap = func() time.Duration { return time.Duration(s.clockGap.Load()) }
		cfg.ForwardAuth = forward.Config{
			Apps: []forward.App{{"wiki", wikiURL}, {"blog", "https://blog.example"}}, Login: client, Allow: []string{"staff", "@partner.example"}, Groups: []string{"admins", "a,b"},
			NameClaim: "preferred_username",
		}
		if change != nil {
			change(cfg)
		}
	})
	s.Sessions.Provider.Provider, s.Sessions.Forward = client, s.Config.ForwardAuth
	return s
}

func (s *site) wait(d time.Duration) {
	s.Sessions.Mu.Lock()
	defer s.Sessions.Mu.Unlock()
	s.Sessions.Clock = s.Sessions.Clock.Add(d)
}

// browser has cookies for the wiki and for the provider.
type browser struct {
	*site
	cookies  map[string]string
	provider *http.Client
}

func (s *site) browser() *browser {
	return &browser{s, make(map[string]string), &http.Client{
		Jar: Must(cookiejar.New(nil)), Transport: &http.Transport{DisableKeepAlives: true}, CheckRedirect: s.Client.CheckRedirect,
	}}
}

func (b *browser) token() string { return b.cookies["__Host-holdfast"] }

// send sends a request as the proxy forwards it.
func (b *browser) send(method, target string, headers ...string) Response {
	b.T.Helper()
	cookies := "Cookie: theme=dark"
	for name, value := range b.cookies {
		cookies += "; " + name + "=" + value
	}
	got := b.Do(method, strings.TrimPrefix(target, wikiURL), "", append(headers, cookies, "X-Forwarded-Host: wiki.example")...)
	for _, c := range (&http.Response{Header: got.Header}).Cookies() {
		if b.cookies[c.Name] = c.Value; c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		}
	}
	return got
}

// navigation holds the headers of a click on a link.
var navigation = []string{"Accept: text/html", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document"}

func (b *browser) check(query string, headers ...string) Response {
	b.T.Helper()
	return b.send("GET", "/auth/check?"+query, append(headers, "X-Forwarded-Method: GET", "X-Forwarded-Uri: /page?a=1")...)
}

// atProvider follows a redirect to the provider, and returns the callback's URL. If the provider asks, the user logs in.
func (b *browser) atProvider(redirect Response, user string) (callback string, asked bool) {
	b.T.Helper()
	for _, to := range []string{redirect.Want(303).Header.Get("Location"), redirect.Header.Get("Location") + "&user=" + user} {
		for _, parameter := range b.ignored {
			to = strings.Replace(to, "&"+parameter, "", 1)
		}
		response := Must(b.provider.Get(to))
		response.Body.Close()
		if callback = response.Header.Get("Location"); callback != "" {
			break
		}
		asked = true
	}
	return callback, asked
}

// logIn opens a login URL, and returns the callback's response.
func (b *browser) logIn(user, target string) Response {
	b.T.Helper()
	callback, _ := b.atProvider(b.send("GET", target, navigation...), user)
	return b.send("GET", callback, navigation...)
}

func (s *site) loggedIn(user string) *browser {
	s.T.Helper()
	b := s.browser()
	b.logIn(user, "/auth/login").WantHeader("Location", wikiURL+"/")
	return b
}

// anotherSession returns a browser with b's login at the provider and a session of its own, as at another application.
func (b *browser) anotherSession(user string) *browser {
	b.T.Helper()
	other := &browser{b.site, make(map[string]string), b.provider}
	other.logIn(user, "/auth/login").Want(303)
	return other
}

// backendSession returns a browser with a session that a backend has created.
func (s *site) backendSession(key, body string) *browser {
	s.T.Helper()
	b := s.browser()
	b.cookies["__Host-holdfast"] = s.Do("POST", "/api/sessions/create/", body, Bearer(key)).Want(201).Text("token")
	return b
}
