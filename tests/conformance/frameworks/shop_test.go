package frameworks

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

const trustedOrigin = "https://app.example"

// shop is a running process of a framework's shop.
type shop struct {
	framework
	*nodes.Program
	url     string
	cluster *nodes.Cluster
	hf      *holdfast.Client // for looking at the cluster from outside
	dir     string           // shared by all processes of the shop
	env     []string         // names the usual store, if the shop uses it

	// second returns another process, which trusts proxies on loopback, and reaches the nodes through a link.
	second func() (*shop, *link)
	// opened has the browsers that logged in when the shop started, by their choice of "remember me".
	opened map[any]*browser
}

func usualSettings() Settings {
	return Settings{BrowserWritable: []string{"cart", "theme"}, TrustedOrigins: []string{trustedOrigin}, TrustedProxies: []string{}}
}

// openShop starts a framework's shop with the usual settings.
func openShop(t *testing.T, f framework, cluster *nodes.Cluster) *shop {
	t.Helper()
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: cluster.Addresses(), Key: cluster.Key}))(t)
	t.Cleanup(hf.Close)
	f.cookie = cmp.Or(f.cookie, "__Host-holdfast")
	s := &shop{framework: f, cluster: cluster, hf: hf, dir: t.TempDir()}
	if f.usualStore != nil {
		s.env = f.usualStore(t)
	}
	s = s.another(t, usualSettings())
	s.second = sync.OnceValues(func() (*shop, *link) {
		settings, l := usualSettings(), newLink(t, cluster)
		settings.Timeout, settings.TrustedProxies = 3, []string{"127.0.0.0/8"}
		return s.another(t, settings, l.env...), l
	})
	s.opened = make(map[any]*browser)
	for _, choice := range []any{true, false, nil} {
		s.opened[choice] = s.browser(t)
		s.opened[choice].post("/login", body{"user": newUser(), "remember": choice}).want(200)
	}
	return s
}

// another starts another process of the shop. env overrides variables of its environment.
func (s *shop) another(t *testing.T, settings Settings, env ...string) *shop {
	t.Helper()
	next := *s
	if settings.Cookie != nil {
		next.cookie = settings.Cookie.Name
	}
	next.url, next.Program = serve(t, "apps", s.cluster, s.command(t), slices.Concat([]string{
		"SHOP=" + string(must.Get(json.Marshal(settings))(t)), "SHOP_DIR=" + s.dir, "PYTHONPATH=../../../../client/python:../../../../client/django", "PYTHONDONTWRITEBYTECODE=1",
	}, s.env, env))
	return &next
}

// serve starts an application on a free address, and returns its URL once it responds.
func serve(t *testing.T, dir string, cluster *nodes.Cluster, command, env []string) (string, *nodes.Program) {
	t.Helper()
	address := nodes.FreeAddresses(t, 1)[0]
	host, port, _ := net.SplitHostPort(address)
	own := strings.NewReplacer("$HOST", host, "$PORT", port)
	for i, word := range command {
		command[i] = own.Replace(word)
	}
	usual := []string{
		"HOST=" + host, "PORT=" + port, "NODE_ENV=production", "HOLDFAST_INSECURE_COOKIES=false",
		"HOLDFAST_ADDR=" + strings.Join(cluster.Addresses(), ","), "HOLDFAST_KEY=" + cluster.Key,
	}
	program := nodes.Run(t, dir, append(append(usual, noTelemetry...), env...), command...)
	nodes.Await(t, "the application", func() error {
		if program.HasEnded() {
			t.Fatal("the application has ended:\n", program.Output())
		}
		response, err := transport.RoundTrip(must.Get(http.NewRequest(http.MethodGet, "http://"+address+"/static", nil))(t))
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	return "http://" + address, program
}

func newUser() string { return "user-" + rand.Text() }

// wantWarning waits until the shop has logged a text.
func (s *shop) wantWarning(t *testing.T, text string) {
	t.Helper()
	nodes.Await(t, fmt.Sprintf("the warning %q", text), func() error {
		if !strings.Contains(s.Output(), text) {
			return fmt.Errorf("the log has only:\n%s", s.Output())
		}
		return nil
	})
}

// link is a proxy with TLS between a shop and one node. It can pretend that the node is down.
type link struct {
	env    []string // makes a shop use the link
	isDown atomic.Bool
}

func newLink(t *testing.T, cluster *nodes.Cluster) *link {
	l := &link{}
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(cluster.Nodes[0].URL))(t))
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.isDown.Load() {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusServiceUnavailable)
			problem := body{"status": http.StatusServiceUnavailable, "code": "no_leader", "detail": "there is no leader"}
			_ = json.NewEncoder(w).Encode(problem) // the shop notices a missing body
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	authority := filepath.Join(t.TempDir(), "ca.pem")
	must.Do(t, os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	l.env = []string{"HOLDFAST_ADDR=" + server.URL, "SSL_CERT_FILE=" + authority, "NODE_EXTRA_CA_CERTS=" + authority}
	return l
}
