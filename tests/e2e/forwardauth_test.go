package e2e

import (
	"context"
	"crypto/ed25519"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

var leaderKills = flag.Int("leader-kills", 3, "how often TestProviderTokens_LeaderKillsLogNobodyOut kills the leader")

// protectedCluster is a cluster that protects the application wiki, with a provider whose access tokens last two seconds.
type protectedCluster struct {
	*processCluster
	refreshes atomic.Int64
	flags     []string
}

func startProtected(t *testing.T, flags ...string) *protectedCluster {
	c := new(protectedCluster)
	server := httptest.NewUnstartedServer(nil)
	provider := devprovider.New("http://"+server.Listener.Addr().String(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	provider.AccessLifetime = 2 * time.Second
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("refresh_token") == "" {
			provider.ServeHTTP(w, r)
			return
		}
		c.refreshes.Add(1)
		provider.ServeHTTP(w, r) // the response stays in the buffer
		<-time.After(30 * time.Millisecond)
	})
	server.Start()
	t.Cleanup(server.Close)
	c.flags = append(flags,
		"--auth-apps", "wiki=http://wiki.example", "--auth-allow", "staff", "--auth-oidc-issuer", provider.Issuer, "--auth-oidc-client-id", "wiki",
		"--trusted-proxies", "127.0.0.0/8", "--insecure-cookies", "--create-rate", "0",
	)
	c.processCluster = startProcesses(t, 3, c.flags...)
	c.awaitNewestLevel()
	return c
}

// logIn begins a login on one node and finishes it on another. It returns the session's token.
func (c *protectedCluster) logIn() string {
	c.t.Helper()
	token, page := c.tryLogIn()
	if token == "" {
		c.t.Fatalf("the login ends with %s", page)
	}
	return token
}

// tryLogIn returns the session's token, or else the last page.
func (c *protectedCluster) tryLogIn() (token, page string) {
	c.t.Helper()
	jar := must.Get(cookiejar.New(nil))(c.t)
	hop := 0
	client := http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == "wiki.example:80" {
			addr = c.nodes[hop].HTTPAddr
			hop++
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}}}
	client.CheckRedirect = func(next *http.Request, _ []*http.Request) error {
		if next.URL.Path == "/authorize" {
			next.URL.RawQuery += "&user=ada"
		}
		return nil
	}
	response := must.Get(client.Get("http://wiki.example/auth/login"))(c.t)
	defer response.Body.Close()
	for _, cookie := range jar.Cookies(response.Request.URL) {
		if cookie.Name == "holdfast" {
			return cookie.Value, ""
		}
	}
	return "", fmt.Sprintf("%s at %s: %s", response.Status, response.Request.URL, must.Get(io.ReadAll(response.Body))(c.t))
}

func (n *processNode) accessToken(token string) (nodetest.Response, error) {
	return n.request("POST", "/api/sessions/current/access-token/", "Bearer "+n.cluster.Service, "", "Holdfast-Session", token)
}

// awaitExpiry waits until all access tokens that exist now have expired.
func awaitExpiry() { <-time.After(2100 * time.Millisecond) }

func TestProviderTokens_OneRefreshAtATime(t *testing.T) {
	t.Parallel()
	c := startProtected(t)
	token, racing := c.logIn(), make([]string, 100)
	for i := range racing {
		racing[i] = c.logIn()
	}
	awaitExpiry()

	var requests sync.WaitGroup
	for i := range 50 {
		requests.Go(func() {
			if got, err := c.nodes[i%3].accessToken(token); err != nil || got.Status != http.StatusOK {
				t.Errorf("%v, %v", got, err)
			}
		})
	}
	began := time.Now()
	requests.Wait()
	if n := c.refreshes.Load(); n < 1 || n > 1+int64(time.Since(began)/(900*time.Millisecond)) { // each token is refreshed after a second
		t.Errorf("50 requests have caused %d refreshes", n)
	}

	for i, token := range racing {
		requests.Go(func() { _, _ = c.nodes[i%3].accessToken(token) })
		requests.Go(func() {
			<-time.After(time.Duration(i) * time.Millisecond)
			if got, err := c.nodes[(i+1)%3].request("DELETE", "/api/sessions/current/", "Session "+token, ""); err != nil || got.Status != http.StatusNoContent {
				t.Errorf("%v, %v", got, err)
			}
		})
	}
	requests.Wait()
	c.converge()
	for _, token := range racing {
		if got := must.Get(c.nodes[0].accessToken(token))(t); c.accepting("Session "+token) != 0 || got.Status != http.StatusUnauthorized {
			t.Fatalf("a refresh has undone a logout: %v", got)
		}
	}
}

func TestProviderTokens_LeaderKillsLogNobodyOut(t *testing.T) {
	t.Parallel()
	c := startProtected(t)
	var load sync.WaitGroup
	var stop atomic.Bool
	var served, lost atomic.Int64
	for user := range 30 {
		token := c.logIn()
		load.Go(func() {
			for i, hasTokens := user, true; !stop.Load(); i++ {
				<-time.After(100 * time.Millisecond)
				spared := user%2 == 0 // these users stay with the node that is never killed, so no election may lose their tokens
				n := c.nodes[i%3]
				if spared {
					n = c.nodes[0]
				}
				switch got, _ := n.accessToken(token); got.Status {
				case http.StatusOK:
					served.Add(1)
				case http.StatusConflict:
					if spared {
						t.Errorf("a node that survived has lost a token: %v", got)
						return
					}
					if hasTokens {
						lost.Add(1)
					}
					hasTokens = false
				case 0, http.StatusFailedDependency, http.StatusServiceUnavailable:
				default:
					t.Errorf("%v", got)
					return
				}
			}
		})
	}
	for range *leaderKills {
		leader := c.leader()
		for ; leader == c.nodes[0]; leader = c.leader() {
			must.Do(t, c.Transfer(t.Context(), leader.Node, ""))
		}
		before := c.refreshes.Load()
		testkit.Eventually(t, "refreshes", func() bool { return c.refreshes.Load() > before+10 })
		leader.Kill()
		leader.start()
		leader.awaitReady()
	}
	<-time.After(26 * time.Second) // until the claims of the last leader have run out
	stop.Store(true)
	load.Wait()
	t.Logf("%d kills, %d refreshes, %d tokens served, %d sessions lost their tokens with a node", *leaderKills, c.refreshes.Load(), served.Load(), lost.Load())
}

func TestProviderTokens_SurviveRotationButNotRestore(t *testing.T) {
	t.Parallel()
	c := startProtected(t)
	token := c.logIn()
	backup := filepath.Join(t.TempDir(), "backup")
	c.says(exitDone, "snapshot save "+backup)

	// This node gets the tokens in a snapshot, and has never had the old key.
	c.says(exitDone, "cluster-key rotate")
	for _, n := range c.nodes {
		n.stop()
		c.says(exitDone, "compact --trim-log --data-dir "+n.Dir)
		n.start()
		n.awaitReady()
	}
	joined := &processNode{must.Get(c.Join("n4", must.Get(harness.OnLoopback(t.TempDir(), 1))(t)[0]))(t), c.processCluster}
	c.nodes = append(c.nodes, joined)
	joined.awaitReady()
	if got := must.Get(joined.accessToken(token))(t); got.Status != http.StatusOK {
		t.Errorf("after a rotation: %v", got)
	}
	for _, path := range must.Get(filepath.Glob(filepath.Join(c.nodes[0].Dir, "*.*")))(t) {
		if content, _ := os.ReadFile(path); regexp.MustCompile(`(access|refresh)-[A-Z2-7]{26}`).Match(content) {
			t.Errorf("%s has a token in plaintext", path)
		}
	}
	joined.stop()

	fresh := startProcesses(t, 1, c.flags...)
	fresh.awaitNewestLevel()
	fresh.says(exitDone, "snapshot restore --yes --sessions all "+backup)
	if got := must.Get(fresh.nodes[0].accessToken(token))(t); got.Member(t, "code") != "no_provider_tokens" || fresh.accepting("Session "+token) != 1 {
		t.Errorf("after a restore: %v", got)
	}
}

func TestLostClusterKey_LoginNamesTheStepsAndLeavesNoSession(t *testing.T) {
	t.Parallel()
	c := startProtected(t)
	c.logIn()
	for _, n := range c.nodes {
		n.stop()
		must.Do(t, os.Remove(filepath.Join(n.Dir, "identity.json")))
	}
	must.Do(t, os.WriteFile(c.ClusterKeyFile(), []byte(pki.NewKey().Reveal()), 0o600))
	c.startAll()
	if token, page := c.tryLogIn(); token != "" || !strings.Contains(page, "recovery.md#if-you-lose-the-cluster-key") {
		t.Errorf("the login ends with %s", page)
	}
	c.converge()
	if got := c.nodes[0].ask("GET", "/api/sessions/?user_id=ada", "Bearer "+c.Service, ""); len(got.Member(t, "sessions").([]any)) != 1 {
		t.Errorf("want only the earlier session: %v", got)
	}
}
