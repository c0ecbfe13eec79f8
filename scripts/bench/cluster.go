package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// cluster is three nodes of Holdfast with sessions.
type cluster struct {
	*harness.Cluster
	dir        string
	tokens     *load.Tokens // of the sessions
	adminAddrs []string     // for metrics and profiles
}

// startCluster starts three nodes and creates sessions.
func (b *bench) startCluster(ctx context.Context, sessions int, cfg harness.ClusterConfig) (*cluster, error) {
	b.say("starting three nodes with %d sessions", sessions)
	dir, err := os.MkdirTemp(b.work, "nodes-")
	if err != nil {
		return nil, err
	}
	cfg.Bin, cfg.Dir, cfg.Size = cmp.Or(cfg.Bin, b.bin), dir, nodeCount
	cfg.Args = append([]string{"--writable-keys", load.PatchedKeys}, cfg.Args...)
	if cfg.Sites == nil {
		if cfg.Sites, err = harness.OnLoopback(dir, nodeCount); err != nil {
			return nil, err
		}
	}
	adminAddrs, err := harness.FreeAddrs(nodeCount)
	if err != nil {
		return nil, err
	}
	for i, addr := range adminAddrs {
		cfg.Sites[i].Args = append(cfg.Sites[i].Args, "--admin-addr", addr)
	}
	started, err := harness.StartCluster(ctx, &b.children, cfg)
	if err != nil {
		return nil, err
	}
	c := &cluster{Cluster: started, dir: dir, tokens: &load.Tokens{}, adminAddrs: adminAddrs}
	// Put a follower first. Runs with one client use only the first node, and a leader would respond faster than a follower.
	follower, err := c.follower(ctx)
	if err != nil {
		return nil, err
	}
	if follower != c.Nodes[0] {
		c.Nodes[0], c.Nodes[1], adminAddrs[0], adminAddrs[1] = c.Nodes[1], c.Nodes[0], adminAddrs[1], adminAddrs[0]
	}
	if _, _, err := load.Preload(ctx, c.options(), sessions); err != nil {
		return nil, err
	}
	return c, c.awaitIdle(ctx)
}

// options returns the options for a load on the sessions of the cluster.
func (c *cluster) options() load.Options {
	return load.Options{Addrs: c.Addrs(), Key: c.Service, Tokens: c.tokens, Unlisted: true, Seed: rand.Uint64()}
}

// stop kills the nodes and deletes their files.
func (c *cluster) stop() error {
	c.Kill()
	return os.RemoveAll(c.dir)
}

// pause stops all processes of the cluster, because idle nodes use the processor, too.
func (c *cluster) pause() error { return c.signal(syscall.SIGSTOP) }

// resume ends a pause and waits until the cluster has a leader and the nodes are idle. At first, the nodes do not know that
// they were paused, and the former leader still believes that it leads. So resume gives them time for an election.
func (c *cluster) resume(ctx context.Context, election time.Duration) error {
	if err := c.signal(syscall.SIGCONT); err != nil {
		return err
	}
	if err := harness.Pause(ctx, election); err != nil {
		return err
	}
	if _, err := c.Leader(ctx); err != nil {
		return err
	}
	if err := c.AwaitReady(ctx); err != nil {
		return err
	}
	return c.awaitIdle(ctx)
}

func (c *cluster) signal(s syscall.Signal) error {
	for _, n := range c.Nodes {
		if err := n.Child().Signal(s); err != nil {
			return fmt.Errorf("%v to %s: %w", s, n.ID, err)
		}
	}
	return nil
}

// awaitIdle waits until the nodes have finished what earlier requests have left behind, such as a flush or a sweep. It waits for
// a minute at most.
func (c *cluster) awaitIdle(ctx context.Context) error {
	const window, busy = 400 * time.Millisecond, 100 * time.Millisecond
	for began := time.Now(); time.Since(began) < time.Minute; {
		before := cpuOf(c.pids())
		if err := harness.Pause(ctx, window); err != nil {
			return err
		}
		if cpuOf(c.pids())-before < busy {
			break
		}
	}
	return nil
}

// pids returns the process ids of the nodes.
func (c *cluster) pids() []int {
	var pids []int
	for _, n := range c.Nodes {
		pids = append(pids, n.Child().PID())
	}
	return pids
}

// follower returns a node that is not the leader.
func (c *cluster) follower(ctx context.Context) (*harness.Node, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	if leader == c.Nodes[0] {
		return c.Nodes[1], nil
	}
	return c.Nodes[0], nil
}

// get returns the header and the body of a node's response to a GET request.
func get(ctx context.Context, n *harness.Node, path, authorization string) (http.Header, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, load.DefaultTimeout)
	defer cancel()
	return n.Request(ctx, http.MethodGet, path, authorization, "")
}

// download returns the body of the response to a GET request that needs no key.
func download(ctx context.Context, addr, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", request.URL, response.Status)
	}
	return io.ReadAll(response.Body)
}

// readSession reads a session through one node.
func readSession(ctx context.Context, n *harness.Node, token string) (http.Header, []byte, error) {
	return get(ctx, n, "/api/sessions/current/", "Session "+token)
}
