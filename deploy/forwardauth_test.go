package deploy

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/scripts/harness"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/scripts/harness/needed"
)

// These tests run the proxies with the files in forward-auth, in front of real nodes. Only the addresses are replaced.

// protectedApp is an application behind a proxy. It responds with the headers that reach it.
type protectedApp struct {
	t        *testing.T
	url      string
	cluster  *harness.Cluster
	provider *devprovider.Provider
}

func startProtectedApp(t *testing.T, proxy string) *protectedApp {
	program, dir := needed.Program(t, harness.FromCondaForge("proxies", proxy)), t.TempDir()
	free := must.Get(harness.FreeAddrs(2))(t)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "%s %s with %d bytes\r\n", r.Method, r.RequestURI, size)
		_ = r.Header.Write(w)
	}))
	t.Cleanup(app.Close)
	provider := httptest.NewUnstartedServer(nil)
	a := &protectedApp{t: t, url: "http://" + free[0], provider: devprovider.New("http://"+provider.Listener.Addr().String(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))}
	provider.Config.Handler = a.provider
	provider.Start()
	t.Cleanup(provider.Close)

	var children harness.Children
	t.Cleanup(children.KillAll)
	a.cluster = must.Get(harness.StartCluster(t.Context(), &children, harness.ClusterConfig{Bin: must.Get(harness.Build(t.Context(), dir))(t), Dir: dir, Size: 3, Args: []string{
		"--auth-apps", "wiki=" + a.url, "--auth-allow", "staff", "--auth-groups", "admins", "--auth-oidc-issuer", a.provider.Issuer, "--auth-oidc-client-id", "wiki",
		"--auth-oidc-logout", "--trusted-proxies", "127.0.0.0/8", "--insecure-cookies",
	}}))(t)
	nodes := a.cluster.Addrs()
	replace := strings.NewReplacer(
		"listen 8000", "listen "+free[0], `":8000"`, strconv.Quote(free[0]), "http://:8000", a.url, "127.0.0.1:8001", free[1], "127.0.0.1:3000", app.Listener.Addr().String(),
		"127.0.0.1:8081", nodes[0], "127.0.0.1:8082", nodes[1], "127.0.0.1:8083", nodes[2],
		"include holdfast-routes.conf;", "include holdfast-routes.conf; access_log off; client_max_body_size 8m; underscores_in_headers on;",
	)
	for _, path := range must.Get(filepath.Glob("forward-auth/" + proxy + "/*"))(t) {
		must.Do(t, os.WriteFile(filepath.Join(dir, filepath.Base(path)), []byte(replace.Replace(read(t, path))), 0o600))
	}
	cmd := exec.Command(program, map[string][]string{
		"nginx": {"-p", dir, "-c", nginxMain(t, dir, "wiki.conf"), "-e", "stderr"}, "caddy": {"run", "--adapter", "caddyfile", "--config", "Caddyfile"}, "traefik": {"--configFile", "traefik.yml"},
	}[proxy]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	cmd.Stderr = t.Output()
	must.Get(children.Run(cmd))(t)
	must.Do(t, harness.Poll(t.Context(), 30*time.Second, func() error {
		response, err := send(t, free[0], "GET", "/", "")
		if err == nil && response.Body.Close() == nil && response.StatusCode != http.StatusUnauthorized {
			err = errors.New(response.Status)
		}
		return err
	}))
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
	if response.StatusCode != status && (status != anyServerError || response.StatusCode < 500) || !strings.Contains(page, text) {
		v.t.Fatalf("%s %s: %s at %s, want %d and %q:\n%.2000s", method, target, response.Status, response.Request.URL, status, text, page)
	}
	return page, response.Request.URL.String()
}

const anyServerError = 500

// logIn opens a page, and chooses the user at the provider. It returns the application's page.
func (v *visitor) logIn(user, path string) string {
	v.t.Helper()
	_, at := v.expect(200, "stands in for", "GET", path, "", "Accept", "text/html")
	page, _ := v.expect(200, "GET "+path+" with", "GET", at+"&user="+user, "", "Accept", "text/html")
	return page
}

func TestForwardAuth_BehindEachProxy(t *testing.T) {
	for _, proxy := range []string{"nginx", "caddy", "traefik"} {
		t.Run(proxy, func(t *testing.T) {
			a := startProtectedApp(t, proxy)
			ada, bob := a.visitor(), a.visitor()
			ada.expect(401, "", "GET", "/api/data", "", "Accept", "application/json")
			ada.expect(401, "", "POST", "/form", "a=b", "Accept", "text/html")

			page := ada.logIn("ada", "/admin/a%2Fb?x=1&y=%26")
			for _, want := range []string{"User: ada\r", "Email: ada@example.com\r", "Groups: admins,staff\r", "Authorization: Bearer ey"} {
				if !strings.Contains(page, want) {
					t.Errorf("the application lacks %q:\n%s", want, page)
				}
			}
			bob.logIn("bob", "/")
			bob.checkForgeries()
			bob.expect(200, "POST /upload with 3000000 bytes", "POST", "/upload", strings.Repeat("x", 3e6), "Origin", a.url)
			bob.expect(403, "", "POST", "/upload", "x", "Sec-Fetch-Site", "same-site", "X-Forwarded-Method", "GET")
			bob.expect(200, "GET /auth/check?app=wiki with", "GET", "/auth/check?app=wiki", "") // the application's page, not the check

			bob.expect(200, "You are logged out", "POST", "/auth/logout", "")
			bob.expect(200, "stands in for", "GET", "/", "", "Accept", "text/html")

			must.Get(a.cluster.Leader(t.Context()))(t).Kill()
			for range 12 {
				ada.expect(200, "User: ada", "POST", "/", "x")
			}
			a.cluster.Kill()
			ada.expect(anyServerError, "", "GET", "/", "", "Accept", "text/html")
		})
	}
}

// checkForgeries checks that bob can't influence what the application learns about him, or what the check requires.
func (v *visitor) checkForgeries() {
	v.t.Helper()
	for _, path := range []string{"/admin", "/admin?app=wiki", "/admin?groups=staff", "/admin?app=wiki&groups=staff"} {
		v.expect(403, "", "GET", path, "")
	}
	v.expect(200, "User: bob", "GET", "/?app=blog&groups=nobody&page=2", "")
	v.expect(403, "", "GET", "/", "", "X_Auth_Request_User", "forged")
	v.expect(403, "", "GET", "/", "", "X-Auth-Request-Preferred-Username", "forged")

	forged := []string{"Authorization", "Bearer forged"}
	for _, name := range []string{"User", "Email", "Groups", "Tenant", "Access-Token"} {
		forged = append(forged, "X-Auth-Request-"+name, "forged")
	}
	big := "theme=" + strings.Repeat("x", 6000)
	alone, _ := v.expect(200, "User: bob", "GET", "/", "", forged...)
	beside, _ := v.expect(200, "Cookie: "+big+"\r", "GET", "/", "", "Cookie", big)
	if strings.Contains(alone, "forged") || strings.Contains(alone+beside, "hfs_") {
		v.t.Errorf("the application has received a forged header or the session's token:\n%s\n%.500s", alone, beside)
	}
}
