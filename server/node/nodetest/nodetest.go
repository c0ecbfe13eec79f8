// Package nodetest runs clusters of real nodes on loopback in the process of a test.
//
// It uses a node as its clients do: through the exported functions of package node and the HTTP API.
package nodetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/devcluster"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/node"
)

// SteadyLeader is a flag for tests that need one leader throughout, even if the machine stalls. It delays the cluster's start.
const SteadyLeader = "--raft-multiplier=5"

// Cluster is a cluster of real nodes that run in this process on loopback.
type Cluster struct {
	T        *testing.T
	Files    devcluster.Files
	Service  string
	Operator string
	Nodes    []*Node
}

type Node struct {
	Cluster   *Cluster
	Args      []string
	Logs      *Buffer
	Server    *node.Server // nil while the node is stopped
	Registry  *prometheus.Registry
	URL       string
	Interrupt context.CancelFunc
	ended     chan error
}

type Buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *Buffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *Buffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func NewCluster(t *testing.T, size int, extra ...string) *Cluster {
	t.Helper()
	files, err := devcluster.OpenFiles(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{T: t, Files: files}
	if c.Service, err = files.ReadKey(auth.RoleService); err != nil {
		t.Fatal(err)
	}
	if c.Operator, err = files.ReadKey(auth.RoleOperator); err != nil {
		t.Fatal(err)
	}
	if slices.Contains(extra, "--redis-addr") {
		if err := files.EnsureRedisKey(); err != nil {
			t.Fatal(err)
		}
	}
	ports := testkit.FreePorts(t, 2*size)
	join := strings.Join(ports[size:], ",")
	if !slices.Contains(extra, "--jwt-issuer") {
		extra = append([]string{"--jwt-issuer", devcluster.Issuer, "--jwt-audience", devcluster.Audience, "--jwt-jwks-file", files.Jwks()}, extra...)
	}
	for i := range size {
		id := fmt.Sprintf("n%d", i+1)
		n := &Node{Cluster: c, Logs: &Buffer{}, Args: append([]string{
			"--node-id", id, "--data-dir", filepath.Join(files.Dir, id), "--http-addr", "127.0.0.1:0",
			"--cluster-addr", ports[i], "--gossip-addr", ports[size+i], "--join", join, "--bootstrap-expect", fmt.Sprint(size),
			"--cluster-key-file", files.ClusterKey(), "--keys-file", files.Keys(),
			"--insecure-cookies", "--log-level", "debug", "--drain-wait", "0s", "--disk-timeout", "1m", "--writable-keys", "*",
		}, extra...)}
		c.Nodes = append(c.Nodes, n)
		n.Start()
	}
	t.Cleanup(func() {
		for _, n := range c.Nodes {
			n.Stop()
		}
		if t.Failed() {
			for _, n := range c.Nodes {
				t.Logf("log of %s:\n%s", n.Args[1], n.Logs)
			}
		}
	})
	for _, n := range c.Nodes {
		n.AwaitReady()
	}
	return c
}

// Start opens and runs the node as `holdfast server` does.
func (n *Node) Start() {
	n.Cluster.T.Helper()
	cfg, faults := config.Parse(n.Args, nil)
	if faults != nil {
		n.Cluster.T.Fatal(faults)
	}
	log := slog.New(slog.NewJSONHandler(n.Logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n.Registry = prometheus.NewRegistry()
	server, err := node.Open(cfg, log, n.Registry)
	if err != nil {
		n.Cluster.T.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	n.Server, n.Interrupt, n.ended, n.URL = server, stop, make(chan error, 1), "http://"+server.Addr()
	ended := n.ended
	go func() {
		err := server.Run(ctx)
		if closed := server.Close(); err == nil {
			err = closed
		}
		ended <- err
	}()
}

// Stop stops the node as SIGTERM does, and fails the test if the node returns an error.
func (n *Node) Stop() {
	n.Cluster.T.Helper()
	if n.Server == nil {
		return
	}
	n.Interrupt()
	select {
	case err := <-n.ended:
		if err != nil {
			n.Cluster.T.Errorf("%s: %v", n.Args[1], err)
		}
	case <-time.After(30 * time.Second):
		n.Cluster.T.Fatalf("%s does not end", n.Args[1])
	}
	n.Server = nil
}

// AwaitReady waits until the node can serve requests. It does not ask over HTTP, because the node may require TLS.
func (n *Node) AwaitReady() {
	n.Cluster.T.Helper()
	ctx, cancel := context.WithTimeout(n.Cluster.T.Context(), 30*time.Second)
	defer cancel()
	if !n.Server.AwaitReady(ctx) {
		n.Cluster.T.Fatalf("%s is not ready", n.Args[1])
	}
}

// Response is what a node returns for a request.
type Response struct {
	Status int
	Index  string
	Body   string
}

func (a Response) Member(t *testing.T, path ...string) any {
	t.Helper()
	var value any
	if err := json.Unmarshal([]byte(a.Body), &value); err != nil {
		t.Fatalf("%v: %s", err, a.Body)
	}
	for _, name := range path {
		object, ok := value.(map[string]any)
		if !ok {
			t.Fatalf("%v is not in %s", path, a.Body)
		}
		value = object[name]
	}
	return value
}

// Ask sends a request to the node, and fails the test if there is no response.
func (n *Node) Ask(method, path, authorization, body string, headers ...string) Response {
	n.Cluster.T.Helper()
	got, err := Request(n.Cluster.T.Context(), method, n.URL+path, authorization, body, headers...)
	if err != nil {
		n.Cluster.T.Fatal(err)
	}
	return got
}

// Request sends a request. The headers are given as names and values in turn.
func Request(ctx context.Context, method, url, authorization, body string, headers ...string) (Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	request.Header.Set("Authorization", authorization)
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := remote.AskClient.Do(request)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	return Response{response.StatusCode, response.Header.Get("Holdfast-Index"), string(raw)}, err
}

// Login creates a session with a signed login JWT. It returns the Authorization header for requests of this session.
func (n *Node) Login() string {
	t := n.Cluster.T
	t.Helper()
	jwt, err := n.Cluster.Files.Login("user|"+rand.Text(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	created := n.Ask("POST", "/api/sessions/create/", "Bearer "+jwt, `{"data":{"cart":[1]}}`)
	if created.Status != http.StatusCreated {
		t.Fatal(created)
	}
	return "Session " + created.Member(t, "token").(string)
}

func (c *Cluster) Leader() (leader *Node) {
	c.T.Helper()
	testkit.Eventually(c.T, "there is a leader", func() bool {
		for _, n := range c.Nodes {
			if n.Server != nil && n.Ask("GET", "/leaderz", "", "").Status == http.StatusOK {
				leader = n
			}
		}
		return leader != nil
	})
	return leader
}

func (c *Cluster) Status(n *Node) clusterstatus.Status {
	c.T.Helper()
	got := n.Ask("GET", "/cluster/status", "Bearer "+c.Operator, "")
	var status clusterstatus.Status
	if err := json.Unmarshal([]byte(got.Body), &status); err != nil || got.Status != http.StatusOK {
		c.T.Fatal(got, err)
	}
	return status
}
