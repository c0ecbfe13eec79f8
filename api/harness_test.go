package api

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
)

func TestMain(m *testing.M) {
	// Ignore this goroutine of net/http: it sleeps for half a second before it closes a connection with an unread body.
	goleak.VerifyTestMain(everyAnswer{m}, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

const (
	issuer   = "https://tenant.example.auth0.com/"
	audience = "https://api.example.com"
)

// node is a server on a real socket, with its sessions and its cluster in memory. Its client checks every answer
// against docs/openapi.yaml. At the end of the test, its log must not contain a secret.
type node struct {
	t        *testing.T
	server   *Server
	sessions *memory
	cluster  *fixedCluster
	addr     string
	connect  func() (net.Conn, error)
	log      *lockedBuffer
	registry *prometheus.Registry
	client   *http.Client
	service  string
	operator string
	keysFile string
	signer   *ecdsa.PrivateKey
	secrets  []string
	mu       sync.Mutex
}

type lockedBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}

func newNode(t *testing.T, change func(*Config)) *node {
	t.Helper()
	return serveNode(t, change, must(net.Listen("tcp", "127.0.0.1:0")), new(net.Dialer).DialContext)
}

// newNodeInMemory returns a node without a socket, for tests in fake time.
func newNodeInMemory(t *testing.T, change func(*Config)) *node {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Second) }) // net/http waits before it closes a connection with an unread body
	network := simnet.New()
	client := network.Node("client")
	return serveNode(t, change, must(network.Node("n1").Listen("http")), func(ctx context.Context, _, _ string) (net.Conn, error) {
		return client.Dial(ctx, "n1", "http")
	})
}

func serveNode(t *testing.T, change func(*Config), ln net.Listener, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *node {
	t.Helper()
	n := &node{t: t, sessions: newMemory(t), cluster: &fixedCluster{leader: true, checks: []Check{{Name: "fresh", OK: true}}}, log: &lockedBuffer{}}
	dir := t.TempDir()
	keysPath := filepath.Join(dir, "keys.json")
	n.keysFile = keysPath
	n.service = must(auth.AddKey(keysPath, auth.Key{Name: "web", Role: auth.RoleService, Created: time.Now()}))
	n.operator = must(auth.AddKey(keysPath, auth.Key{Name: "ops", Role: auth.RoleOperator, Created: time.Now()}))
	n.signer = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	public := must(n.signer.PublicKey.Bytes())
	jwks := must(json.Marshal(map[string]any{"keys": []any{map[string]string{
		"kty": "EC", "crv": "P-256", "kid": "k1", "use": "sig", "alg": "ES256",
		"x": base64.RawURLEncoding.EncodeToString(public[1:33]), "y": base64.RawURLEncoding.EncodeToString(public[33:]),
	}}}))
	jwksPath := filepath.Join(dir, "jwks.json")
	if err := os.WriteFile(jwksPath, jwks, 0o600); err != nil {
		t.Fatal(err)
	}
	logins := must(auth.OpenLogins(auth.LoginConfig{
		Issuers: []auth.Issuer{{Issuer: issuer, Audiences: []string{audience}, JWKSFile: jwksPath, TenantClaim: "org_id"}},
		Now:     func() time.Time { return n.now() },
	}))
	registry := prometheus.NewRegistry()
	n.registry = registry
	cfg := Config{
		NodeID: "n1", Keys: must(auth.OpenKeys(keysPath)), Logins: logins, Policy: n.sessions.policy, AccessLog: AccessLogAll,
		Logger:  slog.New(slog.NewJSONHandler(n.log, nil)),
		Metrics: registry, MetricsHandler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}),
	}
	signer := must(tokens.Open(tokens.Config{
		Issuer: "holdfast", Secrets: func() [][]byte { return [][]byte{make([]byte, 32)} }, Leading: func() bool { return false },
		Now: func() int64 { return n.now().UnixMilli() }, Rand: rand.Reader, Logger: slog.New(slog.DiscardHandler),
	}, n.sessions))
	t.Cleanup(func() { _ = signer.Close() })
	cfg.Tokens = signer
	if change != nil {
		change(&cfg)
	}
	n.server = must(New(cfg, n.sessions.services(), n.cluster))
	n.addr = ln.Addr().String()
	n.connect = func() (net.Conn, error) { return dial(t.Context(), "tcp", n.addr) }
	served := make(chan error, 1)
	go func() { served <- n.server.Serve(ln) }()
	transport := &http.Transport{DisableCompression: true, DialContext: dial}
	n.client = &http.Client{Transport: &contract{t: t, next: transport}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	n.secrets = []string{n.service, n.operator}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := errors.Join(n.server.Shutdown(t.Context()), <-served, logins.Close()); err != nil && !strings.Contains(err.Error(), "context canceled") {
			t.Error(err)
		}
		n.checkLog()
	})
	return n
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (n *node) now() time.Time {
	n.sessions.mu.Lock()
	defer n.sessions.mu.Unlock()
	return n.sessions.now.Std()
}

// checkLog checks that every line of the log is a JSON object, and that neither the log nor the metrics contain a
// secret.
func (n *node) checkLog() {
	text := n.log.String()
	series := fmt.Sprint(must(n.registry.Gather()))
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, secret := range n.secrets {
		for _, part := range strings.Split(secret, ".") {
			if len(part) > 38 && (strings.Contains(text, part) || strings.Contains(series, part)) {
				n.t.Error("a secret is in the log or in the metrics")
			}
		}
	}
	for _, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if line != "" && !json.Valid([]byte(line)) {
			n.t.Errorf("a line of the log is no JSON: %q", line)
		}
	}
}

func (n *node) secret(text string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.secrets = append(n.secrets, text)
	return text
}

// jwt returns a login JWT for a user, issued now. The given claims replace the default ones.
func (n *node) jwt(sub string, more map[string]any) string {
	claims := jwt.MapClaims{"iss": issuer, "aud": audience, "sub": sub, "iat": n.now().Unix(), "exp": n.now().Add(time.Hour).Unix()}
	for name, value := range more {
		claims[name] = value
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"] = "k1"
	return n.secret(must(token.SignedString(n.signer)))
}

// answer is an HTTP answer that a test has received.
type answer struct {
	t      *testing.T
	status int
	header http.Header
	body   string
	closes bool // the server closes the connection after this answer
}

var tokenInAnswer = regexp.MustCompile(`"token":"([^"]+)"`)

// do sends a request. The log must not contain a token from the answer. The headers are given as "Name: value"; with a body, the default Content-Type is JSON.
func (n *node) do(method, path, body string, headers ...string) answer {
	n.t.Helper()
	request := must(http.NewRequestWithContext(n.t.Context(), method, "http://"+n.addr+path, strings.NewReader(body)))
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	} else {
		request.Body, request.ContentLength = nil, 0
	}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		if name == "Content-Type" {
			request.Header.Set(name, value)
		} else {
			request.Header.Add(name, value)
		}
	}
	response, err := n.client.Do(request)
	if err != nil {
		n.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	raw := must(io.ReadAll(response.Body))
	for _, token := range tokenInAnswer.FindAllSubmatch(raw, -1) {
		n.secret(string(token[1]))
	}
	return answer{n.t, response.StatusCode, response.Header, string(raw), response.Close}
}

func bearer(text string) string { return "Authorization: Bearer " + text }
func token(text string) string  { return "Authorization: Session " + text }
func beside(text string) string { return "Holdfast-Session: " + text }
func asCookie(t string) string  { return "Cookie: a=b; __Host-holdfast=" + t }

func (a answer) want(status int) answer {
	a.t.Helper()
	if a.status != status {
		a.t.Fatalf("got %d %s, want %d", a.status, a.body, status)
	}
	return a
}

// wantCode checks that the answer is a problem document with this status and code.
func (a answer) wantCode(status int, code string) answer {
	a.t.Helper()
	if got := a.get("code"); a.status != status || got != code || a.header.Get("Content-Type") != "application/problem+json" {
		a.t.Errorf("got %d %v %s, want %d %s", a.status, got, a.body, status, code)
	}
	return a
}

// get returns a member of the JSON body. A path such as "session.data.a" selects a member of nested objects.
func (a answer) get(path string) any {
	a.t.Helper()
	var value any
	if err := json.Unmarshal([]byte(a.body), &value); err != nil {
		a.t.Fatalf("the body %q is no JSON", a.body)
	}
	for _, name := range strings.Split(path, ".") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	return value
}

func (a answer) text(path string) string {
	a.t.Helper()
	text, _ := a.get(path).(string)
	return text
}

func (a answer) wantMember(path string, want any) answer {
	a.t.Helper()
	if got := a.get(path); got != want {
		a.t.Errorf("%s is %v, want %v, in %s", path, got, want, a.body)
	}
	return a
}

// has checks that the body contains a text.
func (a answer) has(text string) answer {
	a.t.Helper()
	if !strings.Contains(a.body, text) {
		a.t.Errorf("%q is not in %s", text, a.body)
	}
	return a
}

func same(t *testing.T, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// login creates a session with the service key and returns its token and id.
func (n *node) login(body string, headers ...string) (tokenText, id string) {
	n.t.Helper()
	a := n.do("POST", "/api/sessions/create/", body, append(headers, bearer(n.service))...).want(201)
	return a.text("token"), a.text("session.id")
}

// plain sends a request without a body. It does not check the answer against docs/openapi.yaml, which does not describe
// preflight requests.
func (n *node) plain(method, path string, headers ...string) answer {
	n.t.Helper()
	guarded := n.client
	n.client = &http.Client{Transport: guarded.Transport.(*contract).next}
	defer func() { n.client = guarded }()
	return n.do(method, path, "", headers...)
}
