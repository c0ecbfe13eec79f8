// Package nodes starts real Holdfast nodes for the tests of this module.
package nodes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// startTime limits how long Await waits, for example until a node is ready.
const startTime = time.Minute

// binary returns the path of the server to test: HOLDFAST_BIN, or a binary that it builds from this repository.
func binary(t testing.TB, dir string) string {
	t.Helper()
	if path := os.Getenv("HOLDFAST_BIN"); path != "" {
		return path
	}
	module := strings.TrimSpace(run(t, "go", "env", "GOMOD"))
	path := filepath.Join(dir, "holdfast")
	build := exec.Command("go", "build", "-trimpath", "-o", path, "./cmd/holdfast")
	build.Dir = filepath.Dir(filepath.Dir(module))
	build.Env = append(build.Environ(), "CGO_ENABLED=0") // like the released binary
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the server, or name one with HOLDFAST_BIN: %v\n%s", err, out)
	}
	return path
}

// Cluster is a cluster of nodes on loopback addresses.
type Cluster struct {
	Nodes    []*Node
	Key      string // the service key
	Operator string // the operator key
	RedisKey string // the password of the Redis ports
	Issuer   *Issuer
}

// RedisNamespaces is the number of namespaces that the password of the Redis ports opens. Clients select them as databases.
const RedisNamespaces = 8

// mainTests are the only tests with nodes that run with -short, as in `make test`.
var mainTests = []string{"TestContract_HoldsWithRealNodes", "TestApplications_RunUnchanged"}

// Start starts three nodes with these additional flags, and waits until all are ready. The nodes are killed at the end
// of the test.
func Start(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	return start(t, 3, t.TempDir(), flags)
}

// StartOne starts a cluster of one node, whose data is in memory if possible. It's for tests that make many writes.
func StartOne(t testing.TB) *Cluster {
	t.Helper()
	return start(t, 1, MemoryDir(t), nil)
}

// MemoryDir is like t.TempDir, but uses a RAM disk if there is one.
func MemoryDir(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-test")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func start(t testing.TB, size int, dataDir string, flags []string) *Cluster {
	t.Helper()
	if testing.Short() && !slices.Contains(mainTests, t.Name()) {
		t.Skip("left out by -short")
	}
	c := &Cluster{Issuer: NewIssuer(t)}
	dir := t.TempDir()
	path := binary(t, dir)
	file := func(name string) string { return filepath.Join(dir, name) }
	run(t, path, "cluster-key", "create", "--out", file("cluster.key"))
	key := func(role string, more ...string) string {
		create := []string{path, "keys", "create", "--keys-file", file("keys.json"), "--role", role, "--name", role}
		return regexp.MustCompile(`hf[kor]_\S+`).FindString(run(t, append(create, more...)...))
	}
	c.Key, c.Operator = key("service"), key("operator")
	var namespaces []string
	for i := range RedisNamespaces {
		namespaces = append(namespaces, fmt.Sprintf("shop%d", i))
	}
	c.RedisKey = key("redis", "--namespaces", strings.Join(namespaces, ","))
	addresses := FreeAddresses(t, 4*size)
	var gossip []string
	for i := range size {
		gossip = append(gossip, addresses[4*i+2])
	}
	flags = append(flags, c.Issuer.flags(t, file("jwks.json"))...)
	for i := range size {
		own := addresses[4*i:]
		id := fmt.Sprintf("n%d", i+1)
		node := &Node{URL: "http://" + own[0], Redis: own[3], log: file(id + ".log"), command: append([]string{
			path, "server", "--node-id", id, "--data-dir", filepath.Join(dataDir, id), "--http-addr", own[0], "--cluster-addr", own[1],
			"--gossip-addr", own[2], "--redis-addr", own[3],
			"--join", strings.Join(gossip, ","), "--bootstrap-expect", fmt.Sprint(size),
			"--cluster-key-file", file("cluster.key"), "--keys-file", file("keys.json"), "--drain-wait", "0s",
			"--disk-timeout", "1m",
		}, flags...)}
		c.Nodes = append(c.Nodes, node)
		node.Start(t)
		t.Cleanup(func() {
			node.Kill()
			if log, _ := os.ReadFile(node.log); t.Failed() {
				t.Logf("%s, %s:\n%s", id, node.URL, log[max(0, len(log)-4000):])
			}
		})
	}
	for _, node := range c.Nodes {
		node.AwaitReady(t)
	}
	return c
}

// Addresses returns the URLs of the nodes, for the Addresses of a holdfast.Config.
func (c *Cluster) Addresses() []string {
	var all []string
	for _, node := range c.Nodes {
		all = append(all, node.URL)
	}
	return all
}

// TenantKey creates a service key for a new tenant, with these namespaces, which are separated by commas.
func (c *Cluster) TenantKey(t testing.TB, namespaces string) string {
	t.Helper()
	name, node := fmt.Sprint("tenant", rand.Uint32()), c.Nodes[0]
	return strings.TrimSpace(run(t, node.command[0], "keys", "create", "--addr", node.URL, "--key", c.Operator,
		"--role", "service", "--name", name, "--tenant", name, "--namespaces", namespaces, "--same-app-as", "service"))
}

// Leader returns the leader. It waits until there is one.
func (c *Cluster) Leader(t testing.TB) *Node {
	t.Helper()
	var leader *Node
	Await(t, "a leader", func() error {
		for _, node := range c.Nodes {
			if node.running() && node.answers("/leaderz") == nil {
				leader = node
				return nil
			}
		}
		return errors.New("nobody leads")
	})
	return leader
}

// Node is one server.
type Node struct {
	URL     string
	Redis   string // HOST:PORT of the Redis port
	log     string
	command []string
	process *exec.Cmd
	ended   chan struct{} // closed when the process has ended
}

// Binary returns the path of the holdfast command.
func (n *Node) Binary() string { return n.command[0] }

// FillDisk restarts the node as if its disk were nearly full, and waits until it serves requests.
func (n *Node) FillDisk(t testing.TB) (makeRoom func()) {
	t.Helper()
	usual := n.command
	restart := func(flags ...string) {
		n.Kill()
		n.command = slices.Concat(usual, flags)
		n.Start(t)
		Await(t, "the node", func() error { return n.answers("/livez") })
	}
	restart("--disk-low-bytes", "900000000000000")
	return func() { restart() }
}

// Start starts the node. After Kill or Terminate, the node continues with its data.
func (n *Node) Start(t testing.TB) {
	t.Helper()
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	process := exec.Command(n.command[0], n.command[1:]...)
	process.Stderr, process.SysProcAttr = log, DiesWithParent()
	must.Do(t, process.Start())
	ended := make(chan struct{})
	go func() {
		_ = process.Wait() // ignore the error: the node's log has the reason
		close(ended)
	}()
	n.process, n.ended = process, ended
}

func (n *Node) running() bool {
	select {
	case <-n.ended:
		return false
	default:
		return true
	}
}

// AwaitReady waits until the node reports that it is ready.
func (n *Node) AwaitReady(t testing.TB) {
	t.Helper()
	Await(t, n.URL, func() error {
		if !n.running() {
			t.Fatal(n.URL, " has ended")
		}
		return n.answers("/readyz")
	})
}

// Kill ends the node with SIGKILL, which simulates a crash, and waits until the process has ended.
func (n *Node) Kill() {
	_ = n.process.Process.Kill() // fails only if the process has already ended
	<-n.ended
}

// Terminate ends the node with SIGTERM, as an upgrade does: the node first finishes its requests.
func (n *Node) Terminate(t testing.TB) {
	t.Helper()
	n.signal(t, syscall.SIGTERM)
	<-n.ended
}

// Freeze suspends the process of the node. Its connections stay open, but it does not answer.
func (n *Node) Freeze(t testing.TB) {
	t.Helper()
	n.signal(t, syscall.SIGSTOP)
	// The process may still answer for a moment. Wait until the kernel reports that all its threads have stopped.
	Await(t, "the node to freeze", func() error {
		var how syscall.WaitStatus
		_, err := syscall.Wait4(n.process.Process.Pid, &how, syscall.WUNTRACED|syscall.WNOHANG, nil)
		if err == nil && !how.Stopped() {
			err = fmt.Errorf("status %#x", how)
		}
		return err
	})
}

// Thaw resumes the process after Freeze.
func (n *Node) Thaw(t testing.TB) { n.signal(t, syscall.SIGCONT) }

func (n *Node) signal(t testing.TB, s os.Signal) {
	t.Helper()
	if err := n.process.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// answers returns nil if a GET request for this path, without a key, is answered with status 200.
func (n *Node) answers(path string) error {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(n.URL + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}

// Await waits until something works, such as a program that was started.
func Await(t testing.TB, what string, try func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(25 * time.Millisecond) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > startTime {
			t.Fatalf("waited %s for %s: %v", startTime, what, err)
		}
	}
}

func run(t testing.TB, command ...string) string {
	t.Helper()
	out, err := exec.Command(command[0], command[1:]...).Output()
	if err != nil {
		t.Fatalf("%s: %v", strings.Join(command[1:], " "), err)
	}
	return string(out)
}

// FreeAddresses returns n loopback addresses whose ports are free for TCP and UDP. On Linux they have a random IP
// address, so that no other program takes a port before its node starts or while the node is down.
func FreeAddresses(t testing.TB, n int) []string {
	t.Helper()
	host := "127.0.0.1"
	if runtime.GOOS == "linux" {
		host = fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	}
	var all []string
	for len(all) < n {
		tcp, err := net.Listen("tcp", ":0") // free on all addresses, because the guides' apps listen on all
		if err != nil {
			t.Fatal(err)
		}
		defer tcp.Close() // keep it open until the function returns, so that no port is found twice
		udp, err := net.ListenPacket("udp", tcp.Addr().String())
		if err != nil {
			continue
		}
		defer udp.Close()
		all = append(all, fmt.Sprintf("%s:%d", host, tcp.Addr().(*net.TCPAddr).Port))
	}
	return all
}
