package auth

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// site is an HTTP server of an issuer. It responds to each path with the status code or the body that the test has set. In
// a body, {base} stands for the server's address.
type site struct {
	mu        sync.Mutex
	responses map[string]any
	asked     string
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked += r.URL.Path + " "
	switch response := s.responses[r.URL.Path].(type) {
	case string:
		io.WriteString(w, strings.ReplaceAll(response, "{base}", "http://"+r.Host))
	case int:
		w.WriteHeader(response)
	default:
		http.NotFound(w, r)
	}
}

func (s *site) paths() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func (s *site) add(path string, response any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses = maps.Clone(s.responses)
	s.responses[path] = response
}

// openDiscovered starts a site with these responses. It returns Logins that trust one issuer, whose URL is the site's
// address followed by path.
func openDiscovered(t *testing.T, path string, responses map[string]any, change func(*LoginConfig)) (l *Logins, issuer string, s *site) {
	t.Helper()
	s = &site{responses: responses}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	base := server.URL
	cfg := LoginConfig{
		Issuers: []Issuer{{Issuer: base + path, Audiences: []string{testAudience}}}, Now: func() time.Time { return testNow },
	}
	if change != nil {
		change(&cfg)
	}
	l = must.Get(OpenLogins(cfg))(t)
	t.Cleanup(func() { l.Close() })
	l.issuers[0].source.downloads.SetLimit(rate.Inf)
	return l, base + path, s
}

func signFrom(t *testing.T, issuer string) string {
	claims := goodClaims()
	claims["iss"] = issuer
	return signRS(t, claims)
}

func TestDiscovery_FindsKeySet(t *testing.T) {
	keys := string(allKeys())
	const document = `{"issuer":"{base}/realm","jwks_uri":"{base}/certs"}`
	for name, c := range map[string]struct {
		path      string
		responses map[string]any
		asked     string
	}{
		"where the document says": {
			"/realm",
			map[string]any{"/realm/.well-known/openid-configuration": document, "/certs": keys},
			"/realm/.well-known/openid-configuration /certs ",
		},
		"with a slash at its end": {"/realm/", map[string]any{
			"/realm/.well-known/openid-configuration": `{"issuer":"{base}/realm/","jwks_uri":"{base}/certs"}`, "/certs": keys,
		}, "/realm/.well-known/openid-configuration /certs "},
		"without a document": {
			"/realm",
			map[string]any{"/realm/.well-known/jwks.json": keys},
			"/realm/.well-known/openid-configuration /realm/.well-known/jwks.json ",
		},
		"where every path is a page": {
			"/realm",
			map[string]any{"/realm/.well-known/openid-configuration": "<html>", "/realm/.well-known/jwks.json": keys},
			"/realm/.well-known/openid-configuration /realm/.well-known/jwks.json ",
		},
		"where the document is refused": {
			"/realm",
			map[string]any{"/realm/.well-known/openid-configuration": 403, "/realm/.well-known/jwks.json": keys},
			"/realm/.well-known/openid-configuration /realm/.well-known/jwks.json ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, issuer, site := openDiscovered(t, c.path, c.responses, nil)
			if _, err := l.Verify(t.Context(), signFrom(t, issuer)); err != nil {
				t.Error(err)
			}
			if got := site.paths(); got != c.asked {
				t.Errorf("asked for %s, want %s", got, c.asked)
			}
		})
	}
}

func TestDiscovery_IgnoresInvalidDocument(t *testing.T) {
	keys := string(allKeys())
	for name, c := range map[string]struct{ document, want string }{
		"another issuer":        {`{"issuer":"https://other.example","jwks_uri":"{base}/certs"}`, `names the issuer "https://other.example"`},
		"a slash more":          {`{"issuer":"{base}/realm/","jwks_uri":"{base}/certs"}`, "they must be equal, byte for byte"},
		"no issuer":             {`{"jwks_uri":"{base}/certs"}`, `names the issuer ""`},
		"no key set":            {`{"issuer":"{base}/realm"}`, "is not an http or https address"},
		"a file":                {`{"issuer":"{base}/realm","jwks_uri":"file:///etc/passwd"}`, "is not an http or https address"},
		"more than can be read": {`{"issuer":"{base}/realm","jwks_uri":"{base}/certs","pad":"` + strings.Repeat("x", maxDiscoveryBytes) + `"}`, "is larger than"},
	} {
		t.Run(name, func(t *testing.T) {
			responses := map[string]any{"/realm/.well-known/openid-configuration": c.document, "/certs": keys}
			l, issuer, site := openDiscovered(t, "/realm", responses, nil)
			if _, err := l.Verify(t.Context(), signFrom(t, issuer)); session.CodeOf(err) != session.CodeStaleNode {
				t.Errorf("got %v", err)
			}
			if strings.Contains(site.paths(), "/certs") {
				t.Error("its key set was fetched")
			}
			if state := l.KeySets(t.Context())[0]; state.Err == nil || !strings.Contains(state.Err.Error(), c.want) {
				t.Errorf("%v does not say %q", state.Err, c.want)
			}
			site.add("/realm/.well-known/jwks.json", keys) // the default address, for issuers without a discovery document
			if _, err := l.Verify(t.Context(), signFrom(t, issuer)); err != nil {
				t.Error(err)
			}
			if state := l.KeySets(t.Context())[0]; state.Err != nil || state.Ignored == nil || !strings.Contains(state.Ignored.Error(), c.want) {
				t.Errorf("%v, %v does not say %q", state.Err, state.Ignored, c.want)
			}
		})
	}
}

// responder is an http.RoundTripper that gets the responses from a function instead of the network.
type responder func(*http.Request) (status int, body string)

func (f responder) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := f(r)
	return &http.Response{StatusCode: status, Status: http.StatusText(status), Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func TestDiscovery_HTTPSIssuerRequiresHTTPSKeys(t *testing.T) {
	var plain atomic.Bool
	l := must.Get(OpenLogins(LoginConfig{Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{testAudience}}}, Now: func() time.Time { return testNow }}))(t)
	defer l.Close()
	l.client.Transport = responder(func(r *http.Request) (int, string) {
		if r.URL.Scheme != "https" {
			plain.Store(true)
		}
		if r.URL.Path == discoveryPath {
			return 200, `{"issuer":"` + testIssuer + `","jwks_uri":"http://tenant.example.auth0.com/keys"}`
		}
		return 404, ""
	})
	if _, err := l.Verify(t.Context(), signRS(t, goodClaims())); session.CodeOf(err) != session.CodeStaleNode || plain.Load() {
		t.Errorf("%v; asked without TLS: %t", err, plain.Load())
	}
}

// A provider may be unavailable, rotate its keys, or change the address of its key set. Known keys are accepted while
// it is unavailable, and new keys once they have been downloaded.
func TestDiscovery_SurvivesOutagesAndKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys, place := jwks(jwk("rs", testKeys()["rs"], nil)), "/a"
		up, documented := false, true
		l := must.Get(OpenLogins(LoginConfig{
			Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{testAudience}}}, Now: func() time.Time { return testNow },
			Logger: slog.New(slog.DiscardHandler),
		}))(t)
		defer l.Close()
		l.client.Transport = responder(func(r *http.Request) (int, string) {
			switch {
			case !up:
				return 502, ""
			case r.URL.Path == discoveryPath && documented:
				return 200, `{"issuer":"` + testIssuer + `","jwks_uri":"https://keys.example` + place + `"}`
			case r.URL.Path == place && r.URL.Host == "keys.example":
				return 200, string(keys)
			}
			return 500, ""
		})
		old, young := signRS(t, goodClaims()), sign(t, jwt.SigningMethodES256, map[string]any{"kid": "es"}, goodClaims(), testKeys()["es"])
		demand := func(what, text string, want session.Code) {
			t.Helper()
			if _, err := l.Verify(t.Context(), text); session.CodeOf(err) != want {
				t.Errorf("%s: %v", what, err)
			}
			synctest.Wait()
		}
		demand("away at the start", old, session.CodeStaleNode)
		up = true
		time.Sleep(downloadInterval)
		demand("back again", old, "")
		up = false
		time.Sleep(refreshAge)
		demand("away later", old, "")
		up, documented = true, false
		keys = jwks(jwk("es", testKeys()["es"], nil))
		time.Sleep(downloadInterval)
		demand("a new key while the document cannot be had", young, "")
		documented, place = true, "/b"
		keys = allKeys()
		time.Sleep(refreshAge)
		demand("a known key while the set is refreshed", young, "")
		demand("a key of the set that has moved", old, "")
	})
}

// slowly delays each response, or returns early if the request's context ends.
type slowly struct {
	http.RoundTripper
	delay time.Duration
}

func (s slowly) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(s.delay):
		return s.RoundTripper.RoundTrip(r)
	}
}

func TestDiscovery_SlowDownloadServesLaterLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := must.Get(OpenLogins(LoginConfig{Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{testAudience}}}, Now: func() time.Time { return testNow }}))(t)
		defer l.Close()
		l.client.Transport = slowly{delay: fetchTimeout - time.Second, RoundTripper: responder(func(r *http.Request) (int, string) {
			switch r.URL.Path {
			case discoveryPath:
				return 200, `{"issuer":"` + testIssuer + `","jwks_uri":"https://keys.example/certs"}`
			case "/certs":
				return 200, string(allKeys())
			}
			return 404, ""
		})}
		// The context of this login ends before the download does. The download continues, and later logins use its
		// result.
		ctx, cancel := context.WithTimeout(t.Context(), fetchTimeout)
		defer cancel()
		if _, err := l.Verify(ctx, signRS(t, goodClaims())); session.CodeOf(err) != session.CodeStaleNode {
			t.Errorf("the first login: %v", err)
		}
		time.Sleep(fetchTimeout)
		if _, err := l.Verify(t.Context(), signRS(t, goodClaims())); err != nil {
			t.Errorf("the next: %v", err)
		}
	})
}

func TestProvider_PrefetchesKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, err := OpenProvider(LoginConfig{Issuers: []Issuer{{Issuer: testIssuer}}}, testAudience)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		p.logins.client.Transport = slowly{delay: 3 * time.Second, RoundTripper: responder(func(r *http.Request) (int, string) {
			if r.URL.Path == discoveryPath {
				return 200, `{"issuer":"` + testIssuer + `","jwks_uri":"https://keys.example/certs","authorization_endpoint":"https://a.example","token_endpoint":"https://a.example"}`
			}
			return 200, string(allKeys())
		})}
		must.Get(p.Endpoints(t.Context()))(t)
		time.Sleep(10 * time.Second) // somebody types a password
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = p.Verify(ctx, signRS(t, goodClaims()), "n", "groups")
		demandRejection(t, "a token of another login", err, "nonce")
	})
}

func TestDiscovery_DerivesURLFromIssuer(t *testing.T) {
	for issuer, want := range map[string]string{
		"https://t.auth0.com/":                              "https://t.auth0.com",
		"https://login.microsoftonline.com/{tenantid}/v2.0": "https://login.microsoftonline.com/common/v2.0",
		"accounts.google.com":                               "https://accounts.google.com",
	} {
		if got := (Issuer{Issuer: issuer}).discoveryURL(); got != want+discoveryPath {
			t.Errorf("%s: %s", issuer, got)
		}
	}
}
