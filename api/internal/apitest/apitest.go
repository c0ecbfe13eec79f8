// Package apitest runs an api.Server with its sessions and its cluster in memory, for the tests of api and its packages of routes.
// It checks every response against docs/openapi.yaml.
package apitest

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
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
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
)

const (
	Issuer   = "https://tenant.example.auth0.com/"
	Audience = "https://api.example.com"
)

// Node is a server on a real socket, with its sessions and its cluster in memory. Its client checks every response
// against docs/openapi.yaml. At the end of the test, its log must not contain a secret.
type Node struct {
	T        *testing.T
	Server   *api.Server
	Config   api.Config
	Sessions *Memory
	Cluster  *FixedCluster
	Addr     string
	URL      string
	Connect  func() (net.Conn, error)
	Log      *lockedBuffer
	Registry *prometheus.Registry
	Client   *http.Client
	Service  string
	Operator string
	KeysFile string
	Signer   *ecdsa.PrivateKey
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

func NewNode(t *testing.T, change func(*api.Config)) *Node {
	t.Helper()
	return serveNode(t, change, Must(net.Listen("tcp", "127.0.0.1:0")), new(net.Dialer).DialContext)
}

// NewNodeInMemory returns a node without a socket, for tests in fake time.
func NewNodeInMemory(t *testing.T, change func(*api.Config)) *Node {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Second) }) // net/http waits before it closes a connection with an unread body
	network := simnet.New()
	client := network.Node("client")
	return serveNode(t, change, Must(network.Node("n1").Listen("http")), func(ctx context.Context, _, _ string) (net.Conn, error) {
		return client.Dial(ctx, "n1", "http")
	})
}

// OverTLS makes a node and its client speak a protocol over TLS: "http/1.1" or "h2".
func OverTLS(protocol string) func(*api.Config) {
	key := Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	certificate := Must(x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key))
	return func(c *api.Config) {
		c.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}, NextProtos: []string{protocol}}
	}
}

// EachProtocol runs a test in fake time, with a node for each of HTTP/1.1 and HTTP/2 over TLS.
func EachProtocol(t *testing.T, change func(*api.Config), test func(t *testing.T, n *Node)) {
	for _, protocol := range []string{"http/1.1", "h2"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, NewNodeInMemory(t, func(c *api.Config) {
					OverTLS(protocol)(c)
					if change != nil {
						change(c)
					}
				}))
			})
		})
	}
}

func serveNode(t *testing.T, change func(*api.Config), ln net.Listener, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *Node {
	t.Helper()
	n := &Node{T: t, Sessions: NewMemory(t), Cluster: &FixedCluster{Leader: true, Checks: []api.Check{{Name: "fresh", OK: true}}}, Log: &lockedBuffer{}}
	dir := t.TempDir()
	keysPath := filepath.Join(dir, "keys.json")
	n.KeysFile = keysPath
	n.Service = Must(auth.AddKey(keysPath, auth.Key{Name: "web", Role: auth.RoleService, Created: time.Now()}))
	n.Operator = Must(auth.AddKey(keysPath, auth.Key{Name: "ops", Role: auth.RoleOperator, Created: time.Now()}))
	n.Signer = Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	public := Must(n.Signer.PublicKey.Bytes())
	jwks := Must(json.Marshal(map[string]any{"keys": []any{map[string]string{
		"kty": "EC", "crv": "P-256", "kid": "k1", "use": "sig", "alg": "ES256",
		"x": base64.RawURLEncoding.EncodeToString(public[1:33]), "y": base64.RawURLEncoding.EncodeToString(public[33:]),
	}}}))
	jwksPath := filepath.Join(dir, "jwks.json")
	if err := os.WriteFile(jwksPath, jwks, 0o600); err != nil {
		t.Fatal(err)
	}
	logins := Must(auth.OpenLogins(auth.LoginConfig{
		Issuers: []auth.Issuer{{Issuer: Issuer, Audiences: []string{Audience}, JWKSFile: jwksPath, TenantClaim: "org_id"}},
		Now:     func() time.Time { return n.Now() },
	}))
	registry := prometheus.NewRegistry()
	n.Registry = registry
	cfg := api.Config{
		CallConfig: api.CallConfig{NodeID: "n1", Keys: Must(auth.OpenKeys(keysPath)), Logins: logins, Logger: slog.New(slog.NewJSONHandler(n.Log, nil))},
		Policy:     n.Sessions.Policy, AccessLog: api.AccessLogAll,
		Metrics: registry, MetricsHandler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}),
	}
	signer := Must(tokens.Open(tokens.Config{
		Issuer: "holdfast", Secrets: func() [][]byte { return [][]byte{make([]byte, 32)} }, Leading: func() bool { return false },
		Now: func() int64 { return n.Now().UnixMilli() }, Rand: rand.Reader, Logger: slog.New(slog.DiscardHandler),
	}, n.Sessions))
	t.Cleanup(func() { _ = signer.Close() })
	cfg.Tokens = signer
	if change != nil {
		change(&cfg)
	}
	n.Config = cfg
	n.Server = Must(api.New(cfg, n.Sessions.Services(), n.Cluster))
	n.Addr = ln.Addr().String()
	n.URL = "http://" + n.Addr
	if cfg.TLS != nil {
		n.URL = "https://" + n.Addr
	}
	n.Connect = func() (net.Conn, error) { return dial(t.Context(), "tcp", n.Addr) }
	served := make(chan error, 1)
	go func() { served <- n.Server.Serve(ln) }()
	transport := &http.Transport{DisableCompression: true, DialContext: dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	n.Client = &http.Client{Transport: &Contract{T: t, Next: transport}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	n.secrets = []string{n.Service, n.Operator}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := errors.Join(n.Server.Shutdown(t.Context()), <-served, logins.Close()); err != nil && !strings.Contains(err.Error(), "context canceled") {
			t.Error(err)
		}
		n.checkLog()
	})
	return n
}

func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (n *Node) Now() time.Time {
	n.Sessions.Mu.Lock()
	defer n.Sessions.Mu.Unlock()
	return n.Sessions.Clock.Std()
}

// checkLog checks that every line of the log is a JSON object, and that neither the log nor the metrics contain a
// secret.
func (n *Node) checkLog() {
	text := n.Log.String()
	series := fmt.Sprint(Must(n.Registry.Gather()))
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, secret := range n.secrets {
		for _, part := range strings.Split(secret, ".") {
			if len(part) > 38 && (strings.Contains(text, part) || strings.Contains(series, part)) {
				n.T.Error("a secret is in the log or in the metrics")
			}
		}
	}
	for _, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if line != "" && !json.Valid([]byte(line)) {
			n.T.Errorf("a line of the log is no JSON: %q", line)
		}
	}
}

func (n *Node) Secret(text string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.secrets = append(n.secrets, text)
	return text
}

// JWT returns a login JWT for a user, issued now. The given claims replace the default ones.
func (n *Node) JWT(sub string, more map[string]any) string {
	claims := jwt.MapClaims{"iss": Issuer, "aud": Audience, "sub": sub, "iat": n.Now().Unix(), "exp": n.Now().Add(time.Hour).Unix()}
	for name, value := range more {
		claims[name] = value
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"] = "k1"
	return n.Secret(Must(token.SignedString(n.Signer)))
}

var TokenInResponse = regexp.MustCompile(`"token":"([^"]+)"`)

// Do sends a request. The log must not contain a token from the response. The headers are given as "Name: value"; with a body, the default Content-Type is JSON.
func (n *Node) Do(method, path, body string, headers ...string) Response {
	n.T.Helper()
	request := Must(http.NewRequestWithContext(n.T.Context(), method, n.URL+path, strings.NewReader(body)))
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
	response, err := n.Client.Do(request)
	if err != nil {
		n.T.Fatalf("%s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	raw := Must(io.ReadAll(response.Body))
	for _, token := range TokenInResponse.FindAllSubmatch(raw, -1) {
		n.Secret(string(token[1]))
	}
	return Response{n.T, response.StatusCode, response.Header, string(raw), response.Close}
}

func Bearer(text string) string { return "Authorization: Bearer " + text }
func Token(text string) string  { return "Authorization: Session " + text }
func Beside(text string) string { return "Holdfast-Session: " + text }
func AsCookie(t string) string  { return "Cookie: a=b; __Host-holdfast=" + t }

// Login creates a session with the service key and returns its token and id.
func (n *Node) Login(body string, headers ...string) (tokenText, id string) {
	n.T.Helper()
	a := n.Do("POST", "/api/sessions/create/", body, append(headers, Bearer(n.Service))...).Want(201)
	return a.Text("token"), a.Text("session.id")
}

// Plain sends a request without a body. It does not check the response against docs/openapi.yaml, which does not describe
// preflight requests.
func (n *Node) Plain(method, path string, headers ...string) Response {
	n.T.Helper()
	guarded := n.Client
	n.Client = &http.Client{Transport: guarded.Transport.(*Contract).Next}
	defer func() { n.Client = guarded }()
	return n.Do(method, path, "", headers...)
}

// Gauge returns the value of a metric without labels.
func (n *Node) Gauge(name string) float64 {
	for _, metric := range Must(n.Registry.Gather()) {
		if metric.GetName() == name {
			return metric.GetMetric()[0].GetGauge().GetValue()
		}
	}
	panic("no metric " + name)
}

func TTL(seconds int) string { return fmt.Sprintf("Holdfast-TTL: %d", seconds) }

// Entries returns the entries of the audit trail since the last call, without their times, addresses and request ids.
func (n *Node) Entries() (all []string) {
	n.Sessions.Mu.Lock()
	defer n.Sessions.Mu.Unlock()
	for _, a := range n.Sessions.Audits {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s(%s) %s %s %s %s", a.Key, a.UserID, a.Action, a.Target, a.Details, a.Failure)))
		if a.IP != "127.0.0.1" || a.Node != "n1" || len(a.RequestID) != 24 || a.Role == "" {
			n.T.Errorf("incomplete entry %+v", a)
		}
	}
	n.Sessions.Audits = nil
	return all
}
