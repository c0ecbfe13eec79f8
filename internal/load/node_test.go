package load

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeNode responds to requests like a Holdfast node. It fails the test if it gets a request that a real node would reject.
type fakeNode struct {
	*httptest.Server
	t *testing.T
	// The function "before" is called at the start of each request. It returns true if it has responded to the request. It may
	// be nil.
	before func(w http.ResponseWriter, r *http.Request, number int) bool

	mu       sync.Mutex
	seen     int
	byMethod map[string]int
	bodies   []string
	tokens   map[string]bool // tokens of all created sessions; the value is false after the logout
	steps    map[string]any  // value of "step" in the last patch, by token
}

func newFakeNode(t *testing.T, before func(w http.ResponseWriter, r *http.Request, number int) bool) *fakeNode {
	t.Helper()
	return serveFakeNode(t, before, must.Get(net.Listen("tcp", "127.0.0.1:0"))(t))
}

// newNodeInMemory returns a node for tests in fake time, and the function that connects to it. A request takes 2 ms.
func newNodeInMemory(t *testing.T, before func(http.ResponseWriter, *http.Request, int) bool) (*fakeNode, dialFunc) {
	t.Helper()
	network := simnet.New()
	client := network.Node("client")
	n := serveFakeNode(t, before, must.Get(network.Node("node:80").Listen("tcp"))(t))
	network.Delay("client", n.addr(), 2*time.Millisecond)
	return n, func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		return client.Dial(ctx, addr, protocol)
	}
}

func serveFakeNode(t *testing.T, before func(http.ResponseWriter, *http.Request, int) bool, ln net.Listener) *fakeNode {
	n := &fakeNode{t: t, before: before, byMethod: map[string]int{}, tokens: map[string]bool{}, steps: map[string]any{}}
	n.Server = &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(n.serve)}}
	n.Start()
	t.Cleanup(n.Close)
	return n
}

func (n *fakeNode) addr() string { return strings.TrimPrefix(n.URL, "http://") }

func (n *fakeNode) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.seen
}

func (n *fakeNode) serve(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	number := n.seen
	n.seen++
	n.byMethod[r.Method]++
	n.mu.Unlock()
	if n.before != nil && n.before(w, r, number) {
		return
	}
	var body map[string]any
	if r.Method != http.MethodGet && r.Method != http.MethodDelete {
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			n.t.Errorf("%s %s: body: %v", r.Method, r.URL, err)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Holdfast-Node", "n7")
	if r.Method != http.MethodGet {
		w.Header().Set("Holdfast-Index", fmt.Sprintf("00000000000000aa.%d", number))
	}
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Session ")
	alive, created := n.tokens[token]
	switch {
	case r.Method == http.MethodGet && created && !alive:
		problem(w, http.StatusUnauthorized, "invalid_token")
	case r.Method == http.MethodPost && r.URL.Path == "/api/sessions/create/" &&
		r.Header.Get("Authorization") == "Bearer hfk_test":
		token = testToken(number)
		n.tokens[token] = true
		raw, _ := json.Marshal(body)
		n.bodies = append(n.bodies, string(raw))
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"token":%q,"session":{}}`, token)
	case r.URL.Path == "/api/sessions/current/" && strings.HasPrefix(r.Header.Get("Authorization"), "Session hfs_") &&
		(r.Method == http.MethodGet || r.Method == http.MethodPatch):
		raw, _ := json.Marshal(body)
		n.bodies = append(n.bodies, string(raw))
		if r.Method == http.MethodPatch {
			n.steps[token] = body["step"]
		}
		raw, _ = json.Marshal(map[string]any{"session": map[string]any{"data": map[string]any{"step": n.steps[token]}}})
		_, _ = w.Write(raw)
	case r.URL.Path == "/api/sessions/current/" && r.Method == http.MethodDelete:
		if !alive {
			n.t.Errorf("a session is ended that does not live")
		}
		n.tokens[token] = false
		w.WriteHeader(http.StatusNoContent)
	default:
		n.t.Errorf("unexpected %s %s %q", r.Method, r.URL, r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusBadRequest)
	}
}

func testToken(i int) string {
	return fmt.Sprintf("hfs_%08x-0000-7000-8000-000000000000.%043d", i, i)
}

func testTokens(t *testing.T, n int) *Tokens {
	t.Helper()
	tokens := &Tokens{}
	for i := range n {
		must.Do(t, tokens.Add(testToken(i)))
	}
	return tokens
}

func problem(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"type":"/errors/%[1]s","title":"t","status":%[2]d,"code":"%[1]s","detail":"why %[1]s"}`, code, status)
}

// mustRun calls Run, and fails the test if Run returns an error.
func mustRun(t *testing.T, o Options) Result {
	t.Helper()
	return must.Get(Run(t.Context(), o))(t)
}
