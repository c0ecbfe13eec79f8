package e2e

import (
	"bytes"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// realProvider is an identity provider that others wrote. Its access tokens last six seconds. Its user ada exists as long as the
// file "groups" does, which lists her groups.
type realProvider struct {
	// command runs the provider in a directory with the files of testdata/providers. The variables ISSUER and APP hold the URLs.
	command func(t *testing.T, dir, addr string) *exec.Cmd
	flags   string // as in docs/providers.md
}

var realProviders = map[string]realProvider{
	"oidc-provider": {oidcProvider, "--auth-oidc-scopes profile,email,offline_access --auth-oidc-params prompt=consent"},
	"LemonLDAP": {command: func(t *testing.T, _, addr string) *exec.Cmd {
		needed.Program(t, "/usr/share/lemonldap-ng/bin/purgeCentralCache") // a part of the portal's package
		return exec.Command(needed.Program(t, "plackup"), "--env", "deployment", "--listen", addr, "lemonldap.psgi")
	}},
}

// oidcProvider installs only that package and its dependencies, in the versions that the console's tests use.
func oidcProvider(t *testing.T, dir, _ string) *exec.Cmd {
	needed.Program(t, "npm")
	must.Do(t, os.WriteFile(filepath.Join(dir, "package-lock.json"), must.Get(os.ReadFile("../../api/console/web/package-lock.json"))(t), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(dir, "package.json"), []byte(`{"dependencies": {"oidc-provider": "*"}}`), 0o600))
	install := exec.CommandContext(t.Context(), must.Get(filepath.Abs("../../scripts/with-node"))(t),
		"sh", "-c", "npm install --prefer-offline --ignore-scripts --no-audit --no-fund --no-update-notifier >&2 && node -p process.execPath")
	install.Dir, install.Stderr = dir, t.Output()
	return exec.Command(strings.TrimSpace(string(must.Get(install.Output())(t))), "oidc-provider.mjs")
}

// start runs the provider and a node that uses it. It returns the URL of a proxy whose pages are the responses of the check.
func (p realProvider) start(t *testing.T, flags ...string) (c *processCluster, app, dir string) {
	proxy := httptest.NewUnstartedServer(nil)
	t.Cleanup(proxy.Close)
	dir, addr := t.TempDir(), must.Get(harness.FreeAddrs(1))(t)[0]
	issuer, app := "http://"+addr, "http://"+proxy.Listener.Addr().String()
	must.Do(t, os.CopyFS(dir, os.DirFS("testdata/providers")))

	cmd := p.command(t, dir, addr)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(cmd.Environ(), "ISSUER="+issuer, "APP="+app), t.Output()
	runProvider(t, cmd, issuer)
	return protect(t, proxy, issuer, "wiki", "secret", append(strings.Fields(p.flags), flags...)...), app, dir
}

// runProvider starts a provider, and waits until it responds.
func runProvider(t *testing.T, cmd *exec.Cmd, issuer string) (kill func()) {
	process := must.Get(child.Start(cmd))(t)
	t.Cleanup(process.Kill)
	must.Do(t, harness.Poll(t.Context(), time.Minute, func() error {
		if process.Ended() {
			t.Fatal("the provider has exited")
		}
		response, err := http.Head(issuer + "/.well-known/openid-configuration")
		if err != nil {
			return err
		}
		return response.Body.Close()
	}))
	return process.Kill
}

// protect starts a node that uses a provider, and the proxy.
func protect(t *testing.T, proxy *httptest.Server, issuer, client, secret string, flags ...string) *processCluster {
	app, dir := "http://"+proxy.Listener.Addr().String(), t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret), 0o600))
	c := startProcesses(t, 1, append(flags,
		"--auth-apps", "wiki="+app, "--auth-allow", "staff", "--auth-oidc-logout", "--trusted-proxies", "127.0.0.0/8",
		"--auth-oidc-issuer", issuer, "--auth-oidc-client-id", client, "--auth-oidc-secret-file", filepath.Join(dir, "secret"))...)
	c.awaitNewestLevel()
	proxy.Config.Handler = &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: c.nodes[0].HTTPAddr})
		r.SetXForwarded()
		if !strings.HasPrefix(r.In.URL.Path, "/auth/") {
			r.Out.URL.Path, r.Out.URL.RawQuery = "/auth/check", "app=wiki"
			r.Out.Header.Set("X-Forwarded-Method", r.In.Method)
			r.Out.Header.Set("X-Forwarded-Uri", r.In.RequestURI)
			r.Out.Header.Set("Holdfast-Key", c.Service)
		}
	}}
	proxy.Start()
	return c
}

// visitor is ada's browser. It submits every form that the provider shows.
type visitor struct {
	t         *testing.T
	app       string
	name      string // at Gitea, which has more users than ada
	client    http.Client
	passwords int // how often ada has entered hers
}

var (
	formAction  = regexp.MustCompile(`<form[^>]* action="([^"]*)"`)
	hiddenField = regexp.MustCompile(`<input[^>]*type="hidden"[^>]* name="([^"]+)"[^>]* value="([^"]*)"`)
)

// open returns the headers of the application's page at which a request ends. That page must have the status 200.
func (v *visitor) open(method, path string) http.Header {
	v.t.Helper()
	target, form := v.app+path, url.Values{}
	for range 6 {
		request := must.Get(http.NewRequestWithContext(v.t.Context(), method, target, strings.NewReader(form.Encode())))(v.t)
		request.Header = http.Header{"Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}}
		response := must.Get(v.client.Do(request))(v.t)
		page := must.Get(io.ReadAll(response.Body))(v.t)
		response.Body.Close()
		at, action := response.Request.URL, formAction.FindSubmatch(page)
		switch home := "http://"+at.Host == v.app; {
		case home && response.StatusCode == http.StatusOK:
			return response.Header
		case home || action == nil:
			v.t.Fatalf("%s ends with %s at %s:\n%s", path, response.Status, at, page)
		case bytes.Contains(page, []byte(`name="password"`)):
			v.passwords++
		}
		method, target = http.MethodPost, must.Get(at.Parse(html.UnescapeString(string(action[1]))))(v.t).String()
		form = url.Values{"login": {"ada@example.com"}, "user": {"ada"}, "password": {"ada"}, "logout": {"yes"}, "user_name": {v.name}, "granted": {"true"}}
		if !bytes.Contains(page, []byte(`name="logout"`)) {
			form.Del("logout")
		}
		for _, field := range hiddenField.FindAllStringSubmatch(string(page), -1) {
			form.Set(field[1], html.UnescapeString(field[2]))
		}
	}
	v.t.Fatalf("%s never gets past the form at %s", path, target)
	return nil
}

// logIn opens a page that must ask for the password once, and returns the user's ID.
func (v *visitor) logIn(when string) string {
	v.t.Helper()
	v.passwords = 0
	got := v.open("GET", "/")
	if v.passwords != 1 || got.Get("X-Auth-Request-Groups") != "staff" || got.Get("X-Auth-Request-Email") != "ada@example.com" {
		v.t.Fatalf("%s: after %d passwords, the application gets %v", when, v.passwords, got)
	}
	return got.Get("X-Auth-Request-User")
}

// awaitNewToken reloads a page until the application gets another access token.
func (v *visitor) awaitNewToken() {
	v.t.Helper()
	token := func() string { return v.open("GET", "/").Get("X-Auth-Request-Access-Token") }
	old := token()
	testkit.Eventually(v.t, "a new access token", func() bool { return token() != old })
}

func TestProviders_LoginToRevocation(t *testing.T) {
	needed.Time(t)
	t.Parallel()
	for name, provider := range realProviders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, app, _ := provider.start(t)
			laptop := visitor{t: t, app: app, client: http.Client{Jar: must.Get(cookiejar.New(nil))(t)}}
			phone := visitor{t: t, app: app, client: http.Client{Jar: must.Get(cookiejar.New(nil))(t)}}
			kiosk := visitor{t: t, app: app, client: http.Client{Jar: must.Get(cookiejar.New(nil))(t)}}
			kiosk.logIn("early, because LemonLDAP ignores prompt=login for five seconds")
			user := laptop.logIn("at first")

			laptop.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // a refresh needs no login
			laptop.awaitNewToken()
			laptop.awaitNewToken() // with the refresh token from the first refresh
			laptop.client.CheckRedirect = nil

			phone.logIn("on a second device")
			laptop.awaitNewToken() // the second login may have replaced the refresh token

			phone.open("POST", "/auth/logout")
			phone.logIn("after a logout")

			kiosk.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			must.Get(kiosk.client.PostForm(app+"/auth/logout", nil))(t).Body.Close()
			kiosk.client.CheckRedirect = nil
			kiosk.logIn("after a logout that didn't reach the provider")

			c.says(exitDone, "sessions revoke-user "+user)
			revoked := time.Now().Unix()
			testkit.Eventually(t, "the next second, because auth_time has no fractions", func() bool { return time.Now().Unix() > revoked })
			laptop.logIn("after revoke-user")
		})
	}
}

func TestProviders_Confirmation(t *testing.T) {
	needed.Time(t)
	t.Parallel()
	for name, provider := range realProviders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// LemonLDAP looks the user up only with offline_access, which it doesn't announce.
			provider.flags = "--auth-oidc-scopes profile,email,offline_access --auth-oidc-params prompt=consent"
			_, app, dir := provider.start(t, "--auth-confirm-interval", "1s", "--auth-groups", "admins")
			ada := visitor{t: t, app: app, client: http.Client{Jar: must.Get(cookiejar.New(nil))(t)}}
			ada.logIn("at first")
			ada.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // a confirmation needs no login

			groups := filepath.Join(dir, "groups")
			for _, want := range []string{"admins,staff", "staff"} {
				must.Do(t, os.WriteFile(groups+".new", []byte(strings.ReplaceAll(want, ",", " ")), 0o600))
				must.Do(t, os.Rename(groups+".new", groups))
				testkit.Eventually(t, "the groups "+want, func() bool {
					got := ada.open("GET", "/")
					if got.Get("X-Auth-Request-Preferred-Username") != "ada" {
						t.Fatalf("the application doesn't get the name: %v", got)
					}
					return got.Get("X-Auth-Request-Groups") == want
				})
			}

			must.Do(t, os.Remove(groups))
			testkit.Eventually(t, "401 for the removed user", func() bool {
				response := must.Get(ada.client.Get(app))(t)
				response.Body.Close()
				return response.StatusCode == http.StatusUnauthorized
			})
		})
	}
}
