package console

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

// cluster is the part of the state that all nodes of a test share.
type cluster struct {
	documentstest.Store
	t        *testing.T
	keysFile string
	clock    time.Duration // is added to the time

	mu         sync.Mutex
	noMajority bool
	trail      []session.AuditEntry
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, keysFile: filepath.Join(t.TempDir(), "keys.json")}
	c.Fail = func(*session.PutDocument) error { return c.majority() }
	return c
}

// majority returns an error while there is no majority of the nodes.
func (c *cluster) majority() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noMajority {
		return session.ErrNoLeader
	}
	return nil
}

func (c *cluster) loseMajority(lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noMajority = lost
}

func (c *cluster) Audit(_ context.Context, entry session.AuditEntry) error {
	if err := c.majority(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trail = append(c.trail, entry)
	return nil
}

// recorded returns the entries of the audit trail as texts. The caller has waited for the recorders.
func (c *cluster) recorded() (entries []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.trail {
		entries = append(entries, strings.TrimSpace(strings.Join([]string{e.Action, e.Role, e.Key + e.UserID, string(e.Failure)}, " ")))
	}
	return entries
}

// key creates a key for the console.
func (c *cluster) key(role auth.Role, name string) string {
	c.t.Helper()
	text := must.Get(auth.AddKey(c.keysFile, auth.Key{Name: name, Role: role, Created: time.Now()}))(c.t)
	return text
}

// node is the console of one node. Its API responds with the person who has asked.
type node struct {
	*Server
	cluster *cluster
	keys    *auth.Keys
}

func (c *cluster) node(change func(*Config)) *node {
	c.t.Helper()
	n := &node{cluster: c}
	clusterKey := sha256.Sum256([]byte("the cluster key of this test"))
	cfg := Config{
		NodeID: "n1", Version: "v1", API: n, PendingFile: filepath.Join(c.t.TempDir(), "console.json"), Documents: c, Audit: c, Logger: slog.New(slog.DiscardHandler),
		SealKeys: func() [][]byte { return [][]byte{clusterKey[:]} }, Cluster: func() uint64 { return 0xabc },
		Now: func() time.Time { return time.Now().Add(c.clock) }, ClientIP: func(*http.Request) string { return "192.0.2.1" },
	}
	if _, err := auth.ListKeys(c.keysFile); err == nil {
		if n.keys, err = auth.OpenKeys(c.keysFile); err != nil {
			c.t.Fatal(err)
		}
		cfg.Keys = n.keys
	}
	if change != nil {
		change(&cfg)
	}
	var err error
	if n.Server, err = New(cfg); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if err := n.Close(); err != nil {
			c.t.Error(err)
		}
	})
	return n
}

func (n *node) ServeStaff(w http.ResponseWriter, r *http.Request, staff auth.Staff) {
	if r.URL.Query().Has("follow") {
		<-r.Context().Done()
	}
	_, _ = w.Write([]byte(string(staff.Role) + " " + staff.Key + staff.Person))
}

// browser keeps cookies as a browser does.
type browser struct {
	node    *node
	cookies map[string]string
}

func (n *node) browser() *browser { return &browser{n, make(map[string]string)} }

// at returns the same browser in front of another node.
func (b *browser) at(n *node) *browser { return &browser{n, b.cookies} }

// copied returns another browser with the same cookies.
func (b *browser) copied() *browser { return &browser{b.node, maps.Clone(b.cookies)} }

// ask sends a request. The headers are given as names and values in turn. Like a browser, it follows the header Refresh, and sends
// no SameSite=Strict cookie when the company's provider leads to the console.
func (b *browser) ask(method, path string, form url.Values, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for name, value := range b.cookies {
		if r.URL.Path != callbackPath || strings.Contains(name, companyCookie) {
			r.AddCookie(&http.Cookie{Name: name, Value: value})
		}
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	b.node.ServeHTTP(w, r)
	for _, cookie := range w.Result().Cookies() {
		if cookie.MaxAge < 0 {
			delete(b.cookies, cookie.Name)
		} else {
			b.cookies[cookie.Name] = cookie.Value
		}
	}
	if _, next, ok := strings.Cut(w.Header().Get("Refresh"), "url="); ok {
		return b.get(next)
	}
	return w
}

func (b *browser) get(path string) *httptest.ResponseRecorder { return b.ask("GET", path, nil) }

// login logs in with a key and fails the test if that is rejected.
func (b *browser) login(key string) {
	b.node.cluster.t.Helper()
	if got := b.ask("POST", "/login", url.Values{"key": {key}}); got.Code != http.StatusSeeOther {
		b.node.cluster.t.Fatalf("%d %s", got.Code, got.Body)
	}
}

// who returns the person whom the API sees as the caller, or the status of the rejection.
func (b *browser) who() string {
	got := b.get("/api/sessions/?user_id=ada")
	if got.Code != http.StatusOK {
		return http.StatusText(got.Code)
	}
	return got.Body.String()
}
