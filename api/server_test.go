package api_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

func TestAdminHandler_AcceptsTrailingSlash(t *testing.T) {
	n := NewNode(t, nil)
	for path, want := range map[string]int{
		"/livez": 200, "/livez/": 200, "/readyz/": 200, "/leaderz/": 200, "/metrics": 200, "/metrics/": 200, "/debug/pprof/cmdline": 200,
		"/api/stats/": 404, "/livez/x": 404,
	} {
		w := httptest.NewRecorder()
		n.Server.AdminHandler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if w.Code != want {
			t.Errorf("%s: got %d", path, w.Code)
		}
	}
}

// Profiles can contain tokens from the node's memory, so the public handler must not serve them.
func TestPprof_NotOnPublicHandler(t *testing.T) {
	for _, config := range []func(*api.Config){nil, func(c *api.Config) { c.MetricsOnAdmin = true }} {
		n := NewNode(t, config)
		for _, path := range []string{
			"/debug/pprof", "/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/goroutine", "/debug/pprof/cmdline", "/debug/pprof/profile",
			"/debug/pprof/symbol", "/debug/pprof/trace", "//debug/pprof/heap", "/debug%2Fpprof/heap", "/livez/../debug/pprof/heap",
		} {
			if a := n.Do("GET", path, "", Bearer(n.Operator)); a.Status == 200 {
				t.Errorf("%s is public", path)
			}
		}
	}
}

func TestRoutes_HeadMatchesGetWithoutBody(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	get, head := n.Do("GET", "/api/sessions/current/", "", Token(tok)).Want(200), n.Do("HEAD", "/api/sessions/current", "", Token(tok)).Want(200)
	if head.Body != "" || head.Header.Get("ETag") != get.Header.Get("ETag") || head.Header.Get("Content-Length") != get.Header.Get("Content-Length") {
		t.Errorf("HEAD answered %v, GET %v", head.Header, get.Header)
	}
	n.Do("HEAD", "/api/sessions/current", "", Token("x")).Want(401)
}

func TestResponse_HasStandardHeaders(t *testing.T) {
	n := NewNode(t, nil)
	id := regexp.MustCompile(`^[0-9a-f]{24}$`)
	seen := make(map[string]bool)
	for _, call := range []string{"GET /livez", "GET /nothing", "PUT /livez", "GET /api/sessions/current", "GET /errors/internal", "GET /openapi.json", "GET /metrics", "GET /leaderz", "OPTIONS /livez"} {
		method, path, _ := strings.Cut(call, " ")
		a := n.Do(method, path, "", "Holdfast-Request-ID: forged", "X-Request-ID: forged")
		request := a.Header.Get("Holdfast-Request-ID")
		if !id.MatchString(request) || seen[request] || a.Header.Get("Holdfast-Node") != "n1" || a.Header.Get("Holdfast-Index") == "" || a.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %v", call, a.Header)
		}
		a.WantHeader("X-Content-Type-Options", "nosniff").WantHeader("Cross-Origin-Resource-Policy", "same-origin").
			WantHeader("Content-Security-Policy", "default-src 'none'; base-uri 'none'; frame-ancestors 'none'")
		seen[request] = true
		if a.Status >= 400 && a.Status != 401 && a.Status != 429 && a.Text("request_id") != request {
			t.Errorf("%s: the body says %s", call, a.Body)
		}
	}
	// A browser can send these requests by itself, so a page could show or embed the response.
	for _, credential := range []string{"Cookie: __Host-holdfast=x", "Authorization: Basic c2hvcDp4"} {
		n.Do("GET", "/api/sessions/current", "", credential).WantHeader("Cross-Origin-Resource-Policy", "same-origin")
	}
	n.Do("GET", "/api/sessions/current", "", Token("x")).WantHeader("Cross-Origin-Resource-Policy", "")
}

func TestRoutes_RejectUnknownPathsAndMethods(t *testing.T) {
	n := NewNode(t, nil)
	for _, path := range []string{
		"/", "//", "/api", "/api//sessions/current/", "/api/sessions/current//", "/api/sessions/../sessions/current/", "/api/sessions/%63urrent/", "/api/sessions%2Fcurrent/", "/API/sessions/current/", "/api/sessions/current/x", "/livez/x",
		"//livez", "/./livez", "/%2e%2e/livez", "/%2Flivez", "/livez%00", "/livez;x=y", "/livez/..;/metrics", `/api\sessions\current\`,
	} {
		n.Do("GET", path, "").WantCode(404, "not_found")
	}
	for call, allow := range map[string]string{
		"POST /api/sessions/current/": "DELETE, GET, HEAD, PATCH", "GET /api/sessions/create": "POST", "get /livez": "GET, HEAD", "TRACE /livez": "GET, HEAD", "PUT /leaderz": "GET, HEAD", "DELETE /openapi.json/": "GET, HEAD", "POST /errors/internal": "GET, HEAD",
		"OPTIONS /api/sessions/": "GET, HEAD, PATCH", "MADEUP /cluster/sweep/": "POST",
	} {
		method, path, _ := strings.Cut(call, " ")
		a := n.Do(method, path, "").WantCode(405, "method_not_allowed")
		if a.Header.Get("Allow") != allow {
			t.Errorf("%s: Allow: %s", call, a.Header.Get("Allow"))
		}
	}
}

func TestResponse_NodeFailureIsNever401(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	for err, want := range map[*session.Error]int{
		session.ErrNoLeader: 503, session.ErrStaleNode: 503, session.ErrDraining: 503, session.ErrOverloaded: 503,
		session.ErrOutcomeUnknown: 503, session.ErrDiskLow: 507, session.ErrInternal: 500,
	} {
		n.Sessions.FailWith(fmt.Errorf("get: %w", err))
		for _, method := range []string{"GET", "DELETE", "PATCH"} {
			body := ""
			if method == "PATCH" {
				body = "{}"
			}
			a := n.Do(method, "/api/sessions/current/", body, Token(tok)).WantCode(want, string(err.Code))
			if (a.Header.Get("Retry-After") == "") != (want == 500) {
				t.Errorf("%s: Retry-After %q", err.Code, a.Header.Get("Retry-After"))
			}
		}
	}
	n.Sessions.FailWith(fmt.Errorf("the disk of %s is on fire", "node 7"))
	a := n.Do("GET", "/api/sessions/current/", "", Token(tok)).WantCode(500, "internal")
	if strings.Contains(a.Body, "fire") || !strings.Contains(n.Log.String(), "the disk of node 7 is on fire") || !strings.Contains(n.Log.String(), a.Text("request_id")) {
		t.Errorf("answered %s, logged %s", a.Body, n.Log.String())
	}
}

func TestRequest_FailsOnlyIfNodeIsLate(t *testing.T) {
	EachProtocol(t, func(c *api.Config) { c.RequestTimeout = 20 * time.Second }, func(t *testing.T, n *Node) {
		for _, c := range []struct {
			lag, clientTimeout time.Duration
			fresh              bool
			logged             string
		}{
			{400 * time.Millisecond, time.Millisecond, true, `"status":499,.*"duration_ms":1,`},
			{time.Hour, time.Millisecond, false, `"status":503,.*"duration_ms":1,`},
			{2 * time.Second, time.Second, true, `"status":503,.*"duration_ms":1000,`},
			{19 * time.Second, time.Minute, true, `"status":200,.*"duration_ms":19000,`},
			{time.Hour, time.Minute, true, `"status":503,.*"duration_ms":20000,`},
		} {
			n.Sessions.Mu.Lock()
			n.Sessions.Lag = c.lag
			n.Cluster.Checks = []api.Check{{Name: "fresh", OK: c.fresh}}
			n.Sessions.Mu.Unlock()
			before := len(n.Log.String())
			ctx, cancel := context.WithTimeout(t.Context(), c.clientTimeout)
			err := <-n.Begin(ctx, "GET", "/api/stats/?consistency=strong")
			cancel()
			time.Sleep(time.Minute)
			if log := n.Log.String()[before:]; !regexp.MustCompile(c.logged).MatchString(log) || (err == nil) != (c.clientTimeout == time.Minute) {
				t.Errorf("%+v: the client got %v, and the node logged %s", c, err, log)
			}
		}
	})
}

func TestHealth_ReflectsNodeState(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("GET", "/livez", "").Want(200)
	n.Do("GET", "/leaderz", "").Want(200)
	n.Cluster.Leader = false
	if a := n.Do("GET", "/leaderz", "").WantCode(429, "not_leader").WantMember("leader", false); a.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	n.Do("GET", "/readyz", "").Want(200)
	n.Do("GET", "/readyz?verbose", "").Want(200).Has(`{"name":"fresh","ok":true}`)
	n.Do("GET", "/readyz?draincode=404", "").Want(200)
	n.Do("GET", "/readyz?draincode=200", "").WantCode(400, "invalid_request")
	n.Cluster.Checks = []api.Check{{Name: "disk", OK: true}, {Name: "fresh", Detail: "last proof 7 s ago"}}
	n.Do("GET", "/readyz?draincode=404", "").WantCode(503, "stale_node")
	if a := n.Do("GET", "/readyz?verbose=1", "").WantCode(503, "stale_node"); !strings.Contains(a.Body, `"checks":[`) || !strings.Contains(a.Text("detail"), "fresh: last proof 7 s ago") {
		t.Errorf("verbose: %s", a.Body)
	}
	n.Cluster.Checks = []api.Check{{Name: "fresh", OK: true}, {Name: api.CheckDisk, Detail: "nearly full"}}
	n.Do("GET", "/readyz", "").WantCode(503, "disk_low")
	n.Cluster.Checks = []api.Check{{Name: "fresh", OK: true}, {Name: "draining", Detail: "the node leaves"}}
	if a := n.Do("GET", "/readyz?draincode=404&verbose", "").WantCode(404, "draining"); strings.Count(a.Body, `"name":"draining"`) != 1 {
		t.Errorf("verbose: %s", a.Body)
	}
	n.Cluster.Checks = nil
	n.Server.Drain()
	if a := n.Do("GET", "/readyz", "").WantCode(503, "draining"); a.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	n.Do("GET", "/readyz?draincode=404", "").WantCode(404, "draining")
	n.Do("GET", "/livez", "").Want(200)
}

func TestRoutes_ServeErrorPagesAndOpenAPI(t *testing.T) {
	n := NewNode(t, nil)
	for code, look := range request.ProblemTypes {
		a := n.Do("GET", "/errors/"+string(code), "").Want(200)
		if !strings.Contains(a.Body, look.Title) || !strings.HasPrefix(a.Header.Get("Content-Type"), "text/html") {
			t.Errorf("%s: %s", code, a.Body)
		}
	}
	n.Do("GET", "/errors/%3Cscript%3E", "").WantCode(404, "not_found")
	n.Do("GET", "/openapi.json", "").Want(200).WantMember("openapi", "3.1.0")
}

func TestMetrics_CountByRoute(t *testing.T) {
	n := NewNode(t, nil)
	for range 3 {
		n.Do("GET", "/api/sessions/current/", "")
	}
	n.Do("MADEUP", "/secret-path", "")
	n.Raw("GET /livez HTTP/1.1\nHost: x\r\n\r\n")
	a := n.Do("GET", "/metrics", "").Want(200)
	for limit := time.Now().Add(20 * time.Second); !strings.Contains(a.Body, "holdfast_http_connections 1\n") && time.Now().Before(limit); {
		a = n.Do("GET", "/metrics", "").Want(200) // the server takes a moment to see that the raw connection has ended
	}
	for _, line := range []string{
		`holdfast_http_requests_total{code="401",method="GET",route="/api/sessions/current/"} 3`,
		`holdfast_http_requests_total{code="404",method="other",route="unknown"} 1`,
		`holdfast_http_requests_total{code="400",method="other",route="unknown"} 1`,
		`holdfast_http_request_duration_seconds_count{method="GET",route="/api/sessions/current/"} 3`,
		`holdfast_http_requests_in_flight 1`, `holdfast_http_connections 1`,
		`holdfast_http_problems_total{problem="session_invalid"} 3`, `holdfast_http_problems_total{problem="no_leader"} 0`,
		`holdfast_http_rate_limited_total{limit="bad_tokens"} 0`, `holdfast_ready 1`, `holdfast_ready_check{check="draining"} 1`,
	} {
		if !strings.Contains(a.Body, line+"\n") {
			t.Errorf("no line %s", line)
		}
	}
	if strings.Contains(a.Body, "secret-path") || strings.Contains(a.Body, "MADEUP") {
		t.Error("a caller made a series")
	}
	limited := NewNode(t, func(c *api.Config) { c.RatePerAddress, c.RateBurst = 0.001, 2 })
	for range 4 {
		limited.Do("GET", "/api/sessions/current/", "")
	}
	limited.Do("GET", "/metrics", "").Has(`holdfast_http_rate_limited_total{limit="requests"} 2` + "\n")
	moved := NewNode(t, func(c *api.Config) { c.MetricsOnAdmin = true })
	moved.Do("GET", "/metrics", "").WantCode(404, "not_found")
}

// The alert about errors subtracts this metric, so it must not count the issuer's failures.
func TestMetrics_CountMadeUpKeyIDsAsRateLimited(t *testing.T) {
	for keys, want := range map[string]string{`{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`: "1", "down": "0"} {
		synctest.Test(t, func(t *testing.T) {
			logins := Must(auth.OpenLogins(auth.LoginConfig{Issuers: []auth.Issuer{{Issuer: Issuer, Audiences: []string{Audience}, JWKSURL: Issuer}}, Transport: fixedBody(keys)}))
			defer logins.Close()
			n := NewNodeInMemory(t, func(c *api.Config) { c.Logins = logins })
			var last Response
			for i := range 6 {
				token := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{"iss": Issuer})
				token.Header["kid"] = fmt.Sprint(i)
				last = n.Do("POST", "/api/sessions/create/", "", Bearer(Must(token.SignedString(n.Signer))))
			}
			last.WantCode(503, "stale_node").WantHeader("Retry-After", "10")
			n.Do("GET", "/metrics", "").Has(`holdfast_http_rate_limited_total{limit="key_downloads"} ` + want)
		})
	}
}

type fixedBody string

func (b fixedBody) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Request: r, Body: io.NopCloser(strings.NewReader(string(b)))}, nil
}

func TestRateLimit_ExemptsServiceKeys(t *testing.T) {
	for name, headers := range map[string][]string{
		"nothing":     nil,
		"keys":        {Bearer("hfk_" + strings.Repeat("A", 43))},
		"JWTs":        {Bearer("a.b.c")},
		"two of them": {Bearer("a.b.c"), Bearer("a.b.c")},
		"two cookies": {AsCookie("a"), AsCookie("b")},
	} {
		n := NewNode(t, func(c *api.Config) { c.RatePerAddress, c.RateBurst = 0.001, 2 })
		for range 2 {
			if a := n.Do("GET", "/api/sessions/", "", headers...); a.Status != 401 && a.Status != 400 {
				t.Errorf("%s: got %d %s", name, a.Status, a.Body)
			}
		}
		n.Do("GET", "/api/sessions/", "", headers...).WantCode(429, "rate_limited")
		n.Do("GET", "/api/stats/", "", Bearer(n.Service)).Want(200)
		n.Do("GET", "/readyz", "").Want(200)
	}
}

func TestServer_RecoversFromPanic(t *testing.T) {
	n := NewNode(t, nil)
	n.Sessions.FailWith(panicking{})
	n.Do("GET", "/api/sessions/current/", "", Token(Must(session.Mint(zeros{}, 1)).Reveal())).WantCode(500, "internal")
	if !strings.Contains(n.Log.String(), "goroutine") {
		t.Error("the stack is not logged")
	}
	n.Do("GET", "/livez", "").Want(http.StatusOK)
}

// panicking is an error that makes errors.Is panic.
type panicking struct{}

func (panicking) Error() string { return "never" }
func (panicking) Is(error) bool { panic("looked at") }

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// A node that was frozen finds requests whose clients left long ago. They wait until it has caught up, and must not run then.
func TestAbandonedWrite_DoesNotBeginAfterItsClientHasLeft(t *testing.T) {
	EachProtocol(t, nil, func(t *testing.T, n *Node) {
		n.Sessions.Mu.Lock()
		n.Sessions.Lag = 200 * time.Millisecond
		n.Sessions.Mu.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		<-n.Begin(ctx, "DELETE", "/api/items/shop/?owner=ada")

		n.Do("PUT", "/api/items/shop/login/", "v", Bearer(n.Service), "Holdfast-TTL: 60", "Holdfast-Owner: ada").Want(201)
		time.Sleep(time.Second)
		n.Do("GET", "/api/items/shop/login/", "", Bearer(n.Service)).Want(200)
	})
}
