// Package e2e tests the built program: it runs clusters of real processes, and the commands that operators use on them.
package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// The program's exit codes.
const exitDone, exitFailed, exitUsage = 0, 1, 2

// program is the path of the built program.
var program string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "holdfast-e2e-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	if program, err = harness.Build(context.Background(), dir); err != nil {
		panic(err)
	}
	m.Run()
}

// holdfast runs a command with the given environment variables only.
func holdfast(t *testing.T, environ []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	needed.NoInstallation(t)
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append([]string{}, environ...), &out, &errs // nil would inherit all variables
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		t.Fatalf("holdfast %q: %v\n%s", args, err, &errs)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// processCluster is a cluster of real processes, which tests can kill and pause.
type processCluster struct {
	*harness.Cluster
	t        *testing.T
	children harness.Children
	nodes    []*processNode
}

// processNode is a node whose methods fail the test if they cannot do their work.
type processNode struct {
	*harness.Node
	cluster *processCluster
}

// waitTimeout limits how long the commands of a test wait.
const waitTimeout = time.Minute

// startProcesses starts a cluster of real processes.
func startProcesses(t *testing.T, size int, flags ...string) *processCluster {
	t.Helper()
	c := newProcesses(t, harness.ClusterConfig{Size: size, Args: flags})
	c.startAll()
	return c
}

// mainProcessTest is the only test with processes that `make test` runs.
const mainProcessTest = "TestLeaderKill_LosesNoRequestsOrWrites"

// newProcesses makes a cluster whose nodes are not started yet.
func newProcesses(t *testing.T, cfg harness.ClusterConfig) *processCluster {
	t.Helper()
	if t.Name() != mainProcessTest {
		needed.Time(t)
	}
	cfg.Bin, cfg.Dir = program, t.TempDir()
	cfg.Args = append([]string{"--insecure-cookies", "--drain-wait", "0s", "--disk-timeout", "1m", "--writable-keys", "n"}, cfg.Args...)
	c := &processCluster{t: t}
	var err error
	if c.Cluster, err = harness.NewCluster(t.Context(), &c.children, cfg); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		c.nodes = append(c.nodes, &processNode{n, c})
	}
	t.Cleanup(c.end)
	return c
}

// end kills the remaining processes, and prints the nodes' logs if the test has failed.
func (c *processCluster) end() {
	c.children.KillAll()
	if !c.t.Failed() {
		return
	}
	for _, n := range c.nodes {
		said := n.log()
		c.t.Logf("log of %s:\n%s", n.ID, said[max(0, len(said)-8<<10):])
	}
}

// log returns what the node has logged. It is empty if the node was never started.
func (n *processNode) log() string {
	said, _ := os.ReadFile(n.LogFile())
	return string(said)
}

// logged reports whether a single line of the node's log contains all parts.
func (n *processNode) logged(parts ...string) bool {
	for line := range strings.Lines(n.log()) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return true
		}
	}
	return false
}

// startAll starts every node and waits until all are ready.
func (c *processCluster) startAll() {
	c.t.Helper()
	must.Do(c.t, c.Start(c.t.Context()))
}

func (n *processNode) start() {
	n.cluster.t.Helper()
	must.Do(n.cluster.t, n.Start())
}

func (n *processNode) awaitReady() {
	n.cluster.t.Helper()
	must.Do(n.cluster.t, n.AwaitReady(n.cluster.t.Context()))
}

func (n *processNode) signal(s os.Signal) {
	n.cluster.t.Helper()
	must.Do(n.cluster.t, n.Child().Signal(s))
}

// stop sends SIGTERM, and checks that the node drains and ends with exit code 0.
func (n *processNode) stop() {
	n.cluster.t.Helper()
	must.Do(n.cluster.t, n.Terminate(n.cluster.t.Context()))
}

// awaitEnd waits until the node has ended by itself.
func (n *processNode) awaitEnd() *os.ProcessState {
	n.cluster.t.Helper()
	testkit.Eventually(n.cluster.t, n.ID+" ends", n.Child().Ended)
	return n.Child().State()
}

// holdfast runs a command that may use the operator key and the addresses of all nodes. It returns all that the command prints.
func (c *processCluster) holdfast(args ...string) (code int, said string) {
	c.t.Helper()
	code, out, errs := holdfast(c.t, []string{"HOLDFAST_KEY=" + c.Operator, "HOLDFAST_ADDR=" + strings.Join(c.Addrs(), ",")}, args...)
	return code, out + errs
}

func (c *processCluster) leader() *processNode {
	c.t.Helper()
	leader := must.Get(c.Leader(c.t.Context()))(c.t)
	return c.nodes[slices.Index(c.Nodes, leader)]
}

func (c *processCluster) others(than *processNode) []*processNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *processNode) bool { return n == than })
}

// request sends one request. It returns an error only if there is no response. It may be called from any goroutine.
func (n *processNode) request(method, path, authorization, body string, headers ...string) (nodetest.Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return nodetest.Request(ctx, method, "http://"+n.HTTPAddr+path, authorization, body, headers...)
}

func (n *processNode) ask(method, path, authorization, body string, headers ...string) nodetest.Response {
	n.cluster.t.Helper()
	got, err := n.request(method, path, authorization, body, headers...)
	if err != nil {
		n.cluster.t.Fatalf("%s %s on %s: %v", method, path, n.ID, err)
	}
	return got
}

// create creates a session with the service key. It returns the Authorization header for requests of this session.
func (n *processNode) create(data string) string {
	n.cluster.t.Helper()
	got := n.ask("POST", "/api/sessions/create/", "Bearer "+n.cluster.Service, `{"user_id":"u`+rand.Text()+`","data":`+data+`}`)
	if got.Status != http.StatusCreated {
		n.cluster.t.Fatal(got)
	}
	return "Session " + got.Member(n.cluster.t, "token").(string)
}

// status asks this node for the status of the cluster. It returns an empty status if the node does not respond.
func (n *processNode) status() clusterstatus.Status {
	status, _ := n.cluster.Status(n.cluster.t.Context(), n.Node)
	return status
}

// converge waits until all nodes are healthy and have the same data: the same state hash at the same log index.
func (c *processCluster) converge() {
	c.t.Helper()
	testkit.Eventually(c.t, "all nodes are healthy and have one state", func() bool {
		status := c.nodes[0].status()
		hashes := make(map[string]bool)
		for _, m := range status.Members {
			hashes[m.StateHash] = true
		}
		return status.Healthy && len(status.Members) == len(c.nodes) && len(hashes) == 1
	})
}

// countingClient increments a number in one session through one node, and remembers the last acknowledged value.
type countingClient struct {
	node    *processNode
	session string
	acked   int // the last acknowledged value
	failed  []string
}

// run increments the number until stop is closed.
func (w *countingClient) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		got, err := w.node.request("PATCH", "/api/sessions/current/", w.session, fmt.Sprintf(`{"n":%d}`, w.acked+1))
		if err != nil || got.Status != http.StatusOK {
			w.failed = append(w.failed, fmt.Sprintf("%s: %v %v", w.node.ID, got, err))
			return
		}
		w.acked++
	}
}

// count starts countingClients for each of the given nodes, and stops them when the callback returns.
func (c *processCluster) count(nodes []*processNode, each int, during func(progress func())) []*countingClient {
	c.t.Helper()
	stop := make(chan struct{})
	var counters []*countingClient
	var running sync.WaitGroup
	for _, n := range nodes {
		for range each {
			w := &countingClient{node: n, session: n.create(`{"n":0}`)}
			counters = append(counters, w)
			running.Go(func() { w.run(stop) })
		}
	}
	// progress waits until the clients have written so much that the applied index has grown by 50.
	progress := func() {
		before := nodes[0].status()
		testkit.Eventually(c.t, "writes go on", func() bool { return applied(nodes[0].status(), nodes[0].ID) >= applied(before, nodes[0].ID)+50 })
	}
	during(progress)
	close(stop)
	running.Wait()
	return counters
}

func applied(s clusterstatus.Status, id string) uint64 {
	for _, m := range s.Members {
		if m.ID == id {
			return m.AppliedIndex
		}
	}
	return 0
}
