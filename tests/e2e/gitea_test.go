package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

const giteaSettings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = %s
HTTP_PORT = %s
ROOT_URL = %s
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
MIN_PASSWORD_LENGTH = 3
[oauth2]
JWT_SIGNING_ALGORITHM = ES256
[cron.update_checker]
ENABLED = false
`

// gitea is a real Gitea with the organization staff. Every password is "ada".
type gitea struct {
	t                 *testing.T
	program, dir, url string
	kill              func()
}

func startGitea(t *testing.T) *gitea {
	addr := must.Get(harness.FreeAddrs(1))(t)[0]
	g := &gitea{t: t, program: needed.Program(t, harness.FromCondaForge("gitea", "gitea")), dir: t.TempDir(), url: "http://" + addr}
	host, port, _ := net.SplitHostPort(addr)
	must.Do(t, os.WriteFile(filepath.Join(g.dir, "app.ini"), fmt.Appendf(nil, giteaSettings, host, port, g.url), 0o600))
	g.start()
	must.Do(t, g.command("admin user create --admin --username root --password ada --email root@example.com --must-change-password=false").Run())
	g.call("POST", "/orgs", `{"username":"staff"}`)
	return g
}

func (g *gitea) command(args string) *exec.Cmd {
	cmd := exec.Command(g.program, append(strings.Fields(args), "--work-path", g.dir, "--config", filepath.Join(g.dir, "app.ini"))...)
	cmd.Env, cmd.Stderr = append(cmd.Environ(), "HOME="+g.dir), g.t.Output()
	return cmd
}

func (g *gitea) start() { g.kill = runProvider(g.t, g.command("web"), g.url) }

func (g *gitea) call(method, path, body string) []byte {
	request := must.Get(http.NewRequestWithContext(g.t.Context(), method, g.url+"/api/v1"+path, strings.NewReader(body)))(g.t)
	request.Header.Set("Content-Type", "application/json")
	request.SetBasicAuth("root", "ada")
	request.Close = true
	response := must.Get(http.DefaultClient.Do(request))(g.t)
	defer response.Body.Close()
	content := must.Get(io.ReadAll(response.Body))(g.t)
	if response.StatusCode/100 != 2 {
		g.t.Fatalf("%s %s: %s %s", method, path, response.Status, content)
	}
	return content
}

// hire creates a member of staff and logs them in. It returns a function that sends a background request.
func (g *gitea) hire(name, app string) (status func() int) {
	g.call("POST", "/admin/users", fmt.Sprintf(`{"username":%q,"email":"%[1]s@example.com","password":"ada","must_change_password":false}`, name))
	g.call("PUT", "/teams/1/members/"+name, "")
	v := visitor{t: g.t, app: app, name: name, client: http.Client{Jar: must.Get(cookiejar.New(nil))(g.t)}}
	v.open("GET", "/")
	return func() int {
		response := must.Get(v.client.Get(app))(g.t)
		response.Body.Close()
		return response.StatusCode
	}
}

func TestProviders_GiteaRemovalsAroundAnOutage(t *testing.T) {
	needed.Time(t)
	t.Parallel()
	const interval = 2 * time.Second
	g, proxy := startGitea(t), httptest.NewUnstartedServer(nil)
	t.Cleanup(proxy.Close)
	app := "http://" + proxy.Listener.Addr().String()
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	must.Do(t, json.Unmarshal(g.call("POST", "/user/applications/oauth2", `{"name":"wiki","confidential_client":true,"redirect_uris":["`+app+`/auth/callback"]}`), &client))
	protect(t, proxy, g.url, client.ID, client.Secret, "--auth-confirm-interval", interval.String())
	ada, bob, cy := g.hire("ada", app), g.hire("bob", app), g.hire("cy", app)

	g.call("DELETE", "/admin/users/bob?purge=true", "")
	testkit.Eventually(t, "401 for the removed user", func() bool { return bob() == http.StatusUnauthorized })

	g.kill()
	killed := time.Now()
	testkit.Eventually(t, "three intervals of the outage", func() bool {
		if got := [...]int{ada(), bob(), cy()}; got != [...]int{200, 401, 200} {
			t.Fatalf("during the outage, ada, the removed bob, and cy get %v", got)
		}
		return time.Since(killed) > 3*interval
	})

	g.start()
	g.call("DELETE", "/admin/users/cy?purge=true", "")
	testkit.Eventually(t, "401 for the only active user, who was removed after the outage", func() bool { return cy() == http.StatusUnauthorized })
	testkit.Eventually(t, "200 for ada without a login", func() bool { return ada() == http.StatusOK })
}
