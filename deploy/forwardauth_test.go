package deploy

import (
	"bufio"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// These tests run the proxies with the files in forward-auth, in front of real nodes. They replace the addresses, and exempt /public/
// as the guide does.

// protectedApp is an application behind a proxy. It responds with the headers that reach it.
type protectedApp struct {
	t        *testing.T
	url      string
	cluster  *harness.Cluster
	provider *devprovider.Provider
	users    sync.Mutex // guards provider.Users
}

// startProtectedApp starts a provider, nodes with further flags, and a proxy with these replacements in its files.
func startProtectedApp(t *testing.T, p proxy, nodes int, flags []string, edits ...string) *protectedApp {
	dir, free := t.TempDir(), must.Get(harness.FreeAddrs(2))(t)
	provider := httptest.NewUnstartedServer(nil)
	a := &protectedApp{t: t, url: "http://" + free[0], provider: devprovider.New("http://"+provider.Listener.Addr().String(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))}
	provider.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.users.Lock()
		defer a.users.Unlock()
		a.provider.ServeHTTP(w, r)
	})
	provider.Start()
	t.Cleanup(provider.Close)

	var children harness.Children
	t.Cleanup(children.KillAll)
	a.cluster = must.Get(harness.StartCluster(t.Context(), &children, harness.ClusterConfig{Bin: must.Get(harness.Build(t.Context(), dir))(t), Dir: dir, Size: nodes, Args: append([]string{
		"--auth-apps", "wiki=" + a.url, "--auth-allow", "staff", "--auth-groups", "admins", "--auth-oidc-issuer", a.provider.Issuer, "--auth-oidc-client-id", "wiki",
		"--auth-oidc-logout", "--trusted-proxies", "127.0.0.0/8", "--insecure-cookies",
	}, flags...)}))(t)
	p.start(t, free, slices.Repeat(a.cluster.Addrs(), 3), edits...)
	return a
}

type visitor struct {
	*protectedApp
	client http.Client
}

func (a *protectedApp) visitor() *visitor {
	return &visitor{a, http.Client{Jar: must.Get(cookiejar.New(nil))(a.t), Transport: &http.Transport{DisableKeepAlives: true}}}
}

// expect sends a request and follows redirects. It checks the status, and that the page has the text. It returns the page and its URL.
func (v *visitor) expect(status int, text, method, target, body string, header ...string) (page, at string) {
	v.t.Helper()
	if target[0] == '/' {
		target = v.url + target
	}
	request := must.Get(http.NewRequestWithContext(v.t.Context(), method, target, strings.NewReader(body)))(v.t)
	for i := 0; i < len(header); i += 2 {
		request.Header[header[i]] = []string{header[i+1]}
	}
	response := must.Get(v.client.Do(request))(v.t)
	defer response.Body.Close()
	page = string(must.Get(io.ReadAll(response.Body))(v.t))
	if response.StatusCode != status || !strings.Contains(page, text) {
		v.t.Fatalf("%s %s: %s at %s, want %d and %q:\n%.2000s", method, target, response.Status, response.Request.URL, status, text, page)
	}
	return page, response.Request.URL.String()
}

// cookies returns the value of the header Cookie that the visitor would send to the login.
func (v *visitor) cookies() string {
	var pairs []string
	for _, cookie := range v.client.Jar.Cookies(must.Get(url.Parse(v.url + "/auth/callback"))(v.t)) {
		pairs = append(pairs, cookie.String())
	}
	return strings.Join(pairs, "; ")
}

// logIn opens a page, and chooses the user at the provider. It returns the application's page.
func (v *visitor) logIn(user, path string) string {
	v.t.Helper()
	_, at := v.expect(200, "stands in for", "GET", path, "", "Accept", "text/html")
	page, _ := v.expect(200, "GET "+path+" with", "GET", at+"&user="+user, "", "Accept", "text/html")
	return page
}

func TestForwardAuth_BehindEachProxy(t *testing.T) {
	forEachProxy(t, func(t *testing.T, p proxy) {
		var edits []string
		if p.name != "ingress-nginx" {
			edits = []string{"groups=admins", "groups=admins&preflight=allow"}
		}
		a := startProtectedApp(t, p, 3, nil, edits...)
		ada, bob := a.visitor(), a.visitor()
		page := ada.logIn("ada", "/admin/a%2Fb?x=1&y=%26")
		for _, want := range []string{"User: ada\r", "Email: ada@example.com\r", "Groups: admins,staff\r", "X-Forwarded-Proto: http\r", "Authorization: Bearer ey"} {
			if !strings.Contains(page, want) {
				t.Errorf("the application lacks %q:\n%s", want, page)
			}
		}
		bob.logIn("bob", "/")
		a.checkAll(p, proxyRequests(bob.cookies()))
		stranger := a.visitor()
		stranger.expect(401, "", "GET", "/api/data", "", "Sec-Fetch-Mode", "cors")
		if cookies := stranger.cookies(); cookies != "" {
			t.Errorf("a background request has left the cookies %s", cookies)
		}
		findings := map[string]string{"/admin": "4 ok, 0 warn, 0 FAIL", "/public/": " 0 FAIL"}
		if p.name == "ingress-nginx" {
			findings["/public/"] = "FAIL  paths"
		}
		for path, want := range findings {
			if _, out := holdfast(t, nil, "doctor", "--url", a.url+path); !strings.Contains(out, want) {
				t.Errorf("doctor for %s:\n%s", path, out)
			}
		}
		bob.expect(200, "You are logged out", "POST", "/auth/logout", "")
		bob.expect(200, "stands in for", "GET", "/", "", "Accept", "text/html")

		must.Get(a.cluster.Leader(t.Context()))(t).Kill()
		for range 12 {
			ada.expect(200, "User: ada", "POST", "/", "x")
		}
		a.cluster.Kill()
		ada.expect(200, "GET /public/ with", "GET", "/public/", "")
		if p.name != "traefik" && p.name != "ingress-nginx" { // these have no pages of their own
			ada.expect(503, outagePage, "GET", "/", "", "Accept", "text/html")
			ada.expect(503, outagePage, "GET", "/auth/login", "", "Accept", "text/html")
		}
	})
}

// Here, /admin requires an email address and accepts bearer tokens, and the login is under /sso.
func TestForwardAuth_OptionsBehindEachProxy(t *testing.T) {
	forEachProxy(t, func(t *testing.T, p proxy) {
		edits := []string{"groups=admins", "emails=bob@example.com&bearer=allow", "/auth/log", "/sso/log", "/auth/callback", "/sso/callback", "/auth/(", "/sso/("}
		if p.name == "ingress-nginx" { // as docs/ingress.md says
			edits[0], edits[1] = "groups=admins\n    "+annotation+"auth-signin", "emails=bob:example.com&bearer=allow\n    unused"
		}
		a := startProtectedApp(t, p, 1, []string{
			"--auth-path-prefix", "/sso", "--auth-claims", "sub,missing,email,groups", "--auth-bearer-audiences", "wiki=wiki-api", "--auth-confirm-interval", "1s",
		}, edits...)
		ada, bob := a.visitor(), a.visitor()
		ada.logIn("ada", "/")
		bob.logIn("bob", "/page?a=1&b=%26")
		token := func(user, audience string) string {
			claims := maps.Clone(a.provider.Users[user])
			claims["sub"], claims["aud"] = user, audience
			return "Authorization: Bearer " + a.provider.Sign(claims)
		}
		const isBob = `(?s)Claim-1: bob\r.*Claim-3: bob@example.com\r.*Claim-4: staff\r.*Preferred-Username: bob\r.*User: bob\r`
		table := []proxyRequest{
			{"GET /admin", "Cookie: " + bob.cookies(), "", "200", isBob},
			{"GET /admin", "Cookie: " + ada.cookies(), "", "403", ""},
			{"GET /admin?emails=ada@example.com", "Cookie: " + ada.cookies() + "|X-Auth-Request-Email: bob@example.com", "", "400 403", ""},
			{"GET /auth/login", "Cookie: " + bob.cookies(), "", "200", "GET /auth/login with"}, // the application's page
			{"POST /admin", token("bob", "wiki-api") + "|Content-Length: 1", "x", "200", isBob},
			{"GET /admin", token("ada", "wiki-api"), "", "403", ""},
			{"GET /admin", token("bob", "wiki") + "|Accept: text/html", "", "401", ""},
			{"GET /admin", "Authorization: Bearer forged|Accept: text/html", "", "401", ""},
		}
		for name := range strings.FieldsSeq("Preferred-Username Claim-1 Claim-2 Claim-3 Claim-4") {
			for _, credential := range []string{"Cookie: " + bob.cookies(), token("bob", "wiki-api")} {
				table = append(table, proxyRequest{"GET /admin", credential + "|X-Auth-Request-" + name + ": forged", "", "200 400 403", isBob})
			}
		}
		if p.name != "ingress-nginx" { // its limit is a setting of the controller
			a.provider.Users["bob"]["padding"] = strings.Repeat("x", 11000)
			table = append(table, proxyRequest{"GET /admin", token("bob", "wiki-api"), "", "200", isBob})
			delete(a.provider.Users["bob"], "padding")
		}
		for _, request := range table {
			request.check(t, strings.TrimPrefix(a.url, "http://"))
		}
		a.checkAll(p, []proxyRequest{{"GET /?bearer=allow", token("bob", "wiki-api"), "", "401", ""}})

		a.users.Lock()
		delete(a.provider.Users, "bob")
		a.users.Unlock()
		must.Do(t, harness.Poll(t.Context(), 10*time.Second, func() error {
			response := must.Get(bob.client.Get(a.url))(t)
			if response.Body.Close(); response.StatusCode != http.StatusUnauthorized {
				return fmt.Errorf("bob is removed at the provider, and gets %s", response.Status)
			}
			return nil
		}))
		ada.expect(200, "User: ada", "GET", "/", "")
		ada.expect(200, "You are logged out", "POST", "/sso/logout", "")
		ada.expect(401, "", "GET", "/", "")
	})
}

const outagePage = "The login service is unavailable"

// The node here is a stand-in, which shows what it receives and can lose its quorum at once.
func TestForwardAuth_ProxyNamesVisitorAndShowsOutage(t *testing.T) {
	forEachProxy(t, func(t *testing.T, p proxy) {
		var down atomic.Bool
		var failedProbes atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/livez":
			case down.Load():
				if r.URL.Path == "/readyz" {
					failedProbes.Add(1)
				}
				http.Error(w, outagePage, http.StatusServiceUnavailable)
			case r.URL.Path == "/auth/check" && r.Header["Cookie"] == nil:
				w.WriteHeader(http.StatusUnauthorized)
			case r.Header.Get("Cookie") == "provider=failed":
				http.Error(w, "ask an operator", http.StatusFailedDependency)
			case r.Header.Get("Cookie") == "limit=reached":
				w.WriteHeader(http.StatusTooManyRequests)
			case r.Header.Get("Cookie") == "provider=slow":
				http.Error(w, outagePage, http.StatusGatewayTimeout)
			default:
				w.Header().Set("X-Auth-Request-Claim-4", r.Header.Get("X-Forwarded-For"))
			}
		}))
		t.Cleanup(node.Close)
		free := must.Get(harness.FreeAddrs(2))(t)
		p.start(t, free, slices.Repeat([]string{node.Listener.Addr().String()}, 3))
		v := (&protectedApp{t: t, url: "http://" + free[0]}).visitor()
		v.expect(200, "Claim-4: 127.0.0.1\r", "GET", "/", "", "Cookie", "a=b", "X-Forwarded-For", "192.0.2.1")
		if p.name == "ingress-nginx" {
			return // it shows every failure as 500
		}
		v.expect(424, "ask an operator", "GET", "/", "", "Cookie", "provider=failed")
		if strings.Contains(p.name, "nginx") { // the other proxies show the node's pages
			v.expect(401, "<a href='/'>", "POST", "/save", "text=draft", "Accept", "text/html")
			v.expect(429, "Wait a minute", "GET", "/", "", "Cookie", "limit=reached")
		}
		for range 20 { // one user's unfinished confirmation takes no node out of service
			proxyRequest{"POST /", "Cookie: provider=slow|Content-Length: 0", "", "503 504", ""}.check(t, free[0])
		}
		v.expect(200, "GET / with", "GET", "/", "", "Cookie", "a=b")

		down.Store(true)
		wanted := map[string]int32{"caddy": 4, "traefik": 4, "haproxy": 4}[p.name] // nginx sends no probes
		must.Do(t, harness.Poll(t.Context(), 30*time.Second, func() error {
			if failedProbes.Load() < wanted {
				return errors.New("the proxy hasn't noticed the outage")
			}
			return nil
		}))
		page, _ := v.expect(503, outagePage, "GET", "/", "", "Accept", "text/html")
		if isProxys := strings.Contains(page, "<h1>"); isProxys && !strings.Contains(page, "may still be logged in.</p><a href=/>") {
			t.Errorf("the proxy's page must claim no login, and link to the site: %s", page)
		}
	})
}

func TestForwardAuth_ProxyLogsNoCredentials(t *testing.T) {
	forEachProxy(t, func(t *testing.T, p proxy) {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("Cookie") == "broken=s3cret":
				panic(http.ErrAbortHandler)
			case r.URL.Path == "/auth/check" && r.Header["Cookie"] == nil:
				w.WriteHeader(http.StatusUnauthorized)
			default:
				w.Header().Set("Authorization", "Bearer s3cret")
				w.Header().Set("X-Auth-Request-Access-Token", "s3cret")
			}
		}))
		t.Cleanup(node.Close)
		free := must.Get(harness.FreeAddrs(2))(t)
		logFile := p.start(t, free, slices.Repeat([]string{node.Listener.Addr().String()}, 3))
		query := "?code=s3cret"
		if strings.Contains(p.name, "nginx") {
			query = "" // docs/forward-auth.md states this limit
		}
		for _, failure := range [][2]string{{"/broken", "holdfast"}, {"/cut", "holdfast"}, {"/", "broken"}, {"/auth/callback", "broken"}} {
			response, err := send(t, free[0], "GET", failure[0]+query, "", "Cookie", failure[1]+"=s3cret", "Holdfast-Session", "s3cret")
			if err == nil {
				_, err = io.Copy(io.Discard, response.Body)
				response.Body.Close()
			}
			if err == nil && response.StatusCode < 500 {
				t.Errorf("%v didn't fail: %s", failure, response.Status)
			}
		}
		if strings.Contains(read(t, logFile), "s3cret") {
			t.Error("the proxy has logged a credential")
		}
	})
}

// proxyRequest is a request as it's sent, and what may come of it. The application must never see the word "forged", a placeholder, the
// session's token, or an upgrade to HTTP/2, which would bypass the proxy.
type proxyRequest struct {
	line, headers, body string // "|" separates the headers
	statuses            string // those that are acceptable
	sees                string // a regular expression for what the application gets, if the status is 200
}

// proxyRequests is the table for every proxy. The cookie is that of bob, who isn't an admin.
func proxyRequests(cookie string) []proxyRequest {
	const (
		preflight = "Origin: https://other.example|Access-Control-Request-Method: PUT"
		webSocket = "|Connection: Upgrade|Upgrade: websocket|Sec-WebSocket-Version: 13|Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="
		isBob     = `(?s)Authorization: Bearer ey.*Groups: staff\r.*Preferred-Username: bob\r.*User: bob\r`
	)
	bob, big := "Cookie: "+cookie, "theme="+strings.Repeat("x", 6000)
	table := []proxyRequest{
		{"GET /api/data", "Accept: application/json", "", "401", ""},
		{"GET /health-records", "Accept: application/json", "", "401", ""},
		{"POST /form", "Accept: text/html|Content-Length: 3", "a=b", "401", ""},
		{"GET /", bob + "|Authorization: Bearer forged", "", "200", isBob},
		{"GET /", bob + "; " + big, "", "200", "Cookie: " + big + "\r"},
		{"GET /public/", "Authorization: Basic YTpi", "", "200", "Authorization: Basic YTpi"},
		{"GET /?app=blog&groups=nobody&next=/../a", bob, "", "200", isBob},
		{"GET x:http://wiki.example/admin", bob, "", "400 404", ""},
		{"GET /auth/check?app=wiki", bob, "", "200", `GET /auth/check\?app=wiki with`}, // the application's page, not the check

		{"POST /upload", bob + "|Content-Length: 3000000", strings.Repeat("x", 3e6), "200", "with 3000000 bytes"},
		{"POST /upload", bob + "|Sec-Fetch-Site: same-site|X-Forwarded-Method: GET", "", "403", ""},
		{"POST /upload", bob + "|Sec-Fetch-Site: same-site|X-Original-Method: GET|X-Original-URL: http://wiki.example/", "", "403", ""},
		{"GET /admin?&proxy=envoy&uri=/", bob, "", "403", ""},
		{"GET /socket", bob + webSocket, "", "101", ""},
		{"GET /socket", bob + webSocket + "|Origin: https://other.example", "", "403", ""},
		{"GET /", bob + "|Connection: Upgrade, HTTP2-Settings|Upgrade: h2c|HTTP2-Settings: AAMAAABk", "", "200", isBob},

		{"OPTIONS /", preflight, "", "401", ""},
		{"OPTIONS /admin", preflight, "", "200", "OPTIONS /admin with 0 bytes"},
		{"OPTIONS /admin", preflight + "|Content-Length: 0|Authorization: forged", "", "200", "with 0 bytes"},
		{"OPTIONS /admin", preflight + "|X-Auth-Request-User: forged", "", "200 400", ""},
		{"OPTIONS /admin", preflight + "|Content-Length: 1", "x", "400", ""},
		{"OPTIONS /admin", preflight + "|Transfer-Encoding: chunked", "2\r\nxx\r\n0\r\n\r\n", "400 401", ""},
		{"OPTIONS /admin", "Origin: https://other.example|Access-Control-Request-Method:|Content-Length: 1", "x", "400 401", ""},
		{"OPTIONS /admin", "Origin: https://other.example", "", "401", ""},
		{"GET /admin", preflight + "|X-Forwarded-Method: OPTIONS", "", "401", ""},
	}
	names := strings.Fields(`X-Forwarded-User X-Forwarded-Email X-Forwarded-Groups X-Forwarded-Preferred-Username X-Forwarded-Access-Token
		Remote-User Remote-Email Remote-Groups Remote-Name X-Remote-User X-WebAuth-User X-WebAuth-Email X-Authentik-Username X-Authentik-Email X-Authentik-Groups`)
	for name := range strings.FieldsSeq("User Email Groups Tenant Access-Token Preferred-Username Claim-1 Claim-2 Claim-3 Claim-4") {
		names = append(names, "X-Auth-Request-"+name)
	}
	for _, name := range names {
		for _, header := range []string{name, strings.ToLower(name), strings.ReplaceAll(name, "-", "_"), strings.Replace(name, "-", "_", 2), strings.ReplaceAll(name, "-", "."), name + ":|" + name} {
			table = append(table,
				proxyRequest{"GET /public/", header + ": forged", "", "200 400", ""},
				proxyRequest{"GET /", bob + "|" + header + ": forged", "", "200 400 403", isBob})
		}
	}
	for name := range strings.FieldsSeq("X-Auth-Request-User x-auth-request-groups Authorization") {
		table = append(table, proxyRequest{"GET /", bob + "|Connection: keep-alive|Connection: te, " + name, "", "200 400", isBob})
	}
	for path := range strings.FieldsSeq("/admin /admin?app=wiki&groups=staff /ADMIN/users /%61dmin /%41DMIN /admin;x/users /admin%2Fusers") {
		table = append(table, proxyRequest{"GET " + path, bob, "", "403", ""})
	}
	for path := range strings.FieldsSeq(`/admin/..%2fx /admin%2F%2e%2E%2Fpublic/x /public/..%2Fadmin /public/%252e%252e/admin /public/%25%32%65./admin
		/public/..\admin /public/..%5cadmin /public/..;x/admin /public/.%3b/x /public/..%00 /public/%c0%ae%c0%ae/admin /admin/..#
		/%2561dmin /;x/admin /\x/admin /%2Fadmin /admin/../public/x /admin/%2e%2E/public/x /public/./x /public/../admin //x/admin`) {
		table = append(table, proxyRequest{"GET " + path, bob, "", "400", ""})
	}
	for path := range strings.FieldsSeq("/tree/feature%2Flogin /.well-known/a /compare/a...b/... /100%25 /a%2520b /;jsessionid=1 /caf%C3%A9") {
		table = append(table, proxyRequest{"GET " + path, bob, "", "200", "GET " + regexp.QuoteMeta(path) + " with"})
	}
	return table
}

// checkAll checks each request of a table, as far as the proxy can follow it.
func (a *protectedApp) checkAll(p proxy, table []proxyRequest) {
	for _, request := range table {
		if p.name == "ingress-nginx" {
			request = request.behindIngressNginx()
		}
		request.check(a.t, strings.TrimPrefix(a.url, "http://"))
	}
}

// check sends the request without a client, which would correct it.
func (r proxyRequest) check(t *testing.T, addr string) {
	conn := must.Get(new(net.Dialer).DialContext(t.Context(), "tcp", addr))(t)
	defer conn.Close()
	must.Do(t, conn.SetDeadline(time.Now().Add(30*time.Second)))
	must.Get(fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n%s", r.line, addr, strings.ReplaceAll(r.headers, "|", "\r\n"), r.body))(t)
	response := must.Get(http.ReadResponse(bufio.NewReader(conn), nil))(t)
	defer response.Body.Close()
	page := must.Get(io.ReadAll(response.Body))(t)
	wrong := regexp.MustCompile(`forged|\{http\.|hfs_|(?s)Http2-Settings.*Upgrade: h2c`).Match(page) || !regexp.MustCompile(r.sees).Match(page)
	if !strings.Contains(r.statuses, strconv.Itoa(response.StatusCode)) || response.StatusCode == http.StatusOK && wrong {
		t.Errorf("%s with %.200s: %s, want %s and %.100q:\n%.1000s", r.line, r.headers, response.Status, r.statuses, r.sees, page)
	}
}
