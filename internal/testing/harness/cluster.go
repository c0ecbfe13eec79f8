package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// StartTimeout limits the time in which all nodes form a cluster or elect a leader, and the time in which one node restarts.
	StartTimeout = time.Minute
	verbTime     = 30 * time.Second
)

// ClusterConfig describes the nodes of a cluster.
type ClusterConfig struct {
	Bin  string // path of the holdfast binary
	Dir  string // directory for keys, logs and data; the caller removes it
	Size int
	Args []string // additional flags for every node
	// RedisNamespace opens the Redis port of every node. Cluster.Redis is its password, and this namespace is database 0.
	RedisNamespace string
	// Sites holds the addresses and directories of the nodes, at least Size of them. If it is empty, StartCluster uses free
	// ports on loopback and directories in Dir.
	Sites []Site
}

// Site holds the addresses and the data directory of one node.
type Site struct {
	HTTPAddr, ClusterAddr, GossipAddr string
	RedisAddr                         string   // used only with ClusterConfig.RedisNamespace
	Dir                               string   // data directory
	Args                              []string // additional flags, which override the cluster's
	Within                            []string // a program that starts the node, such as nsenter, with its arguments
	Bin                               string   // binary for this node; empty for the cluster's
	Env                               []string // additional environment variables
}

// Cluster is a running cluster with its own keys.
type Cluster struct {
	Service, Operator string // an API key for services, and one for operators
	Redis             string // the password of the Redis port; empty without ClusterConfig.RedisNamespace
	Nodes             []*Node
	cfg               ClusterConfig
	children          *Children
}

var keyPattern = regexp.MustCompile(`hf[korpb]_[A-Za-z0-9_.-]+`)

// StartCluster makes a cluster and starts it. After an error it kills the nodes that it started.
func StartCluster(ctx context.Context, children *Children, cfg ClusterConfig) (*Cluster, error) {
	c, err := NewCluster(ctx, children, cfg)
	if err != nil {
		return nil, err
	}
	if err := c.Start(ctx); err != nil {
		c.Kill()
		return nil, errors.Join(err, c.LogTails())
	}
	return c, nil
}

// NewCluster creates the keys of a cluster. Its nodes are not started yet.
func NewCluster(ctx context.Context, children *Children, cfg ClusterConfig) (*Cluster, error) {
	c := &Cluster{cfg: cfg, children: children}
	if err := c.makeKeys(ctx); err != nil {
		return nil, err
	}
	if len(cfg.Sites) == 0 {
		var err error
		if c.cfg.Sites, err = OnLoopback(cfg.Dir, cfg.Size); err != nil {
			return nil, err
		}
	}
	for i := range cfg.Size {
		c.Nodes = append(c.Nodes, c.node(fmt.Sprintf("n%d", i+1), c.cfg.Sites[i], cfg.Size))
	}
	return c, nil
}

// Start starts every node and waits until all of them are ready.
func (c *Cluster) Start(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	return c.AwaitReady(ctx)
}

// AwaitReady waits until every node is ready.
func (c *Cluster) AwaitReady(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.AwaitReady(ctx); err != nil {
			return fmt.Errorf("wait for %s: %w", n.ID, err)
		}
	}
	return nil
}

// Kill kills all nodes.
func (c *Cluster) Kill() {
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// Addrs returns the HTTP addresses of all nodes.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.HTTPAddr)
	}
	return addrs
}

// RedisAddrs returns the addresses of the Redis ports of all nodes.
func (c *Cluster) RedisAddrs() []string {
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.RedisAddr)
	}
	return addrs
}

// ClusterKeyFile returns the path of the file with the cluster key.
func (c *Cluster) ClusterKeyFile() string { return filepath.Join(c.cfg.Dir, "cluster.key") }

// KeysFile returns the path of the file with the API keys.
func (c *Cluster) KeysFile() string { return filepath.Join(c.cfg.Dir, "keys.json") }

func (c *Cluster) makeKeys(ctx context.Context) error {
	if _, err := c.Verb(ctx, "cluster-key", "create", "--out", c.ClusterKeyFile()); err != nil {
		return err
	}
	keys := map[string]*string{"service": &c.Service, "operator": &c.Operator}
	if c.cfg.RedisNamespace != "" {
		keys["redis"] = &c.Redis
	}
	for role, key := range keys {
		args := []string{"keys", "create", "--keys-file", c.KeysFile(), "--role", role, "--name", role}
		if role == "redis" {
			args = append(args, "--namespaces", c.cfg.RedisNamespace)
		}
		out, err := c.Verb(ctx, args...)
		if err != nil {
			return err
		}
		if *key = keyPattern.FindString(out); *key == "" {
			return fmt.Errorf("keys create printed no %s key", role)
		}
	}
	return nil
}

// OnLoopback returns sites with free ports on loopback and data directories in dir.
func OnLoopback(dir string, size int) ([]Site, error) {
	addrs, err := FreeAddrs(4 * size)
	if err != nil {
		return nil, err
	}
	sites := make([]Site, size)
	for i := range sites {
		sites[i] = Site{
			HTTPAddr: addrs[i], ClusterAddr: addrs[size+i], GossipAddr: addrs[2*size+i], RedisAddr: addrs[3*size+i],
			Dir: filepath.Join(dir, fmt.Sprintf("n%d", i+1)),
		}
	}
	return sites, nil
}

// node returns a node that is not started yet. Once started, the node forms a cluster with the expected number of nodes. If
// that number is 0, the node only joins and never forms a cluster.
func (c *Cluster) node(id string, at Site, expect int) *Node {
	var join []string
	for _, s := range c.cfg.Sites[:c.cfg.Size] {
		join = append(join, s.GossipAddr)
	}
	args := []string{
		"server", "--node-id", id, "--data-dir", at.Dir, "--http-addr", at.HTTPAddr,
		"--cluster-addr", at.ClusterAddr, "--gossip-addr", at.GossipAddr, "--join", strings.Join(join, ","),
		"--bootstrap-expect", fmt.Sprint(expect), "--cluster-key-file", c.ClusterKeyFile(), "--keys-file", c.KeysFile(),
	}
	if c.cfg.RedisNamespace != "" {
		args = append(args, "--redis-addr", at.RedisAddr)
	}
	return &Node{ID: id, Site: at, cluster: c, args: append(args, c.cfg.Args...)}
}

// Join starts an additional node at its own site. It does not wait until the node is ready.
func (c *Cluster) Join(id string, at Site) (*Node, error) {
	n := c.node(id, at, 0)
	if err := n.Start(); err != nil {
		return nil, err
	}
	return n, nil
}

// Verb runs a command of the holdfast binary and returns its output.
func (c *Cluster) Verb(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, verbTime)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.cfg.Bin, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("holdfast %s: %w: %s", strings.Join(args[:2], " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}

// Leader returns the running node that reports that it is the leader.
func (c *Cluster) Leader(ctx context.Context) (*Node, error) {
	var leader *Node
	err := Poll(ctx, StartTimeout, func() error {
		for _, n := range c.Nodes {
			if n.Running() && n.Responds(ctx, "/leaderz") == nil {
				leader = n
				return nil
			}
		}
		return errors.New("no node reports that it is the leader")
	})
	return leader, err
}

// Transfer makes the leader transfer its leadership to the node with an ID. If that's empty, the leader chooses.
func (c *Cluster) Transfer(ctx context.Context, leader *Node, to string) error {
	return c.operate(ctx, leader, http.MethodPost, "/cluster/transfer-leadership/", `{"to":"`+to+`"}`, nil)
}

// Status returns the cluster's status as the given node sees it.
func (c *Cluster) Status(ctx context.Context, n *Node) (s clusterstatus.Status, err error) {
	err = c.operate(ctx, n, http.MethodGet, "/cluster/status/", "", &s)
	return s, err
}

// Operate sends an operator's request without a body, such as DELETE /cluster/nodes/n1/, and discards the response.
func (c *Cluster) Operate(ctx context.Context, through *Node, method, path string) error {
	return c.operate(ctx, through, method, path, "", nil)
}

// CreateWebhook creates a webhook that gets events of these types.
func (c *Cluster) CreateWebhook(ctx context.Context, through *Node, url string, events ...string) error {
	body, err := json.Marshal(map[string]any{"url": url, "events": events})
	if err != nil {
		return err
	}
	return c.operate(ctx, through, http.MethodPost, "/cluster/webhooks/", string(body), nil)
}

// operate sends a request with the operator key. It decodes the response into the last argument, or discards the response if
// that argument is nil.
func (c *Cluster) operate(ctx context.Context, n *Node, method, path, body string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, verbTime)
	defer cancel()
	_, said, err := n.Request(ctx, method, path, "Bearer "+c.Operator, body)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(said, into)
}

// LogTails returns an error that contains the last lines of each node's log.
func (c *Cluster) LogTails() error {
	const lines, bytes = 4, 4000
	var words []error
	for _, n := range c.Nodes {
		raw, err := os.ReadFile(n.LogFile())
		if err != nil {
			continue // the node has no log
		}
		tail := strings.Split(strings.TrimSpace(string(raw[max(0, len(raw)-bytes):])), "\n")
		words = append(words, fmt.Errorf("end of the log of %s:\n  %s", n.ID, strings.Join(tail[max(0, len(tail)-lines):], "\n  ")))
	}
	return errors.Join(words...)
}
