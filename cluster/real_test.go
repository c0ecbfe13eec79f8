package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// realCluster has three nodes that use TLS, gossip and raft.db, as in production.
type realCluster struct {
	t         *testing.T
	dir, seed string // seed is the gossip address of n1
	disks     map[string]*disk
	nodes     map[string]*Node
	machines  map[string]*testMachine
	request   int
}

func startReal(t *testing.T) *realCluster {
	t.Helper()
	c := &realCluster{
		t: t, dir: t.TempDir(), seed: must.Get(harness.FreeAddrs(1))(t)[0],
		disks: map[string]*disk{"n1": {}, "n2": {}, "n3": {}}, nodes: map[string]*Node{}, machines: map[string]*testMachine{},
	}
	writeKeys(t, filepath.Join(c.dir, "cluster.key"), pki.NewKey())
	t.Cleanup(func() {
		for _, n := range c.nodes {
			must.Do(t, n.Close())
		}
	})
	c.start("n1", c.seed)
	c.start("n2", "127.0.0.1:0")
	c.start("n3", "127.0.0.1:0")
	return c
}

func (c *realCluster) config(id, gossipAddr string) Config {
	return Config{
		NodeID: id, DataDir: filepath.Join(c.dir, id), KeyFile: filepath.Join(c.dir, "cluster.key"),
		ClusterAddr: "127.0.0.1:0", GossipAddr: gossipAddr, Join: []string{c.seed}, BootstrapExpect: 3,
		HTTPAddr: "http://" + id, Version: "test", DiskTimeout: time.Minute,
	}
}

func (c *realCluster) start(id, gossipAddr string) {
	c.t.Helper()
	c.machines[id] = openTestMachine(c.disks[id])
	n := must.Get(Open(c.config(id, gossipAddr), c.machines[id]))(c.t)
	c.nodes[id] = n
}

// write proposes a command through every node.
func (c *realCluster) write() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.request++
		propose(c.t, n, fmt.Sprintf("r%d set k%d v", c.request, c.request))
	}
}

func readStrong(t *testing.T, n *Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	must.Get(n.Read(ctx, 0, true))(t)
}

func TestRealNodes_FormRestartAndRejectStrangers(t *testing.T) {
	c := startReal(t)
	c.write()
	for id, n := range c.nodes {
		readStrong(t, n)
		if c.machines[id].get("k3") != "v" {
			t.Errorf("%s lacks a write", id)
		}
	}
	// Restart n2 and n3, which get new ports.
	for _, id := range []string{"n2", "n3"} {
		must.Do(t, c.nodes[id].Drain(t.Context()))
		must.Do(t, c.nodes[id].Close())
		c.start(id, "127.0.0.1:0")
		readStrong(t, c.nodes[id])
	}
	status, err := c.nodes["n1"].Status(t.Context())
	if err != nil || len(status.Members) != 3 || status.Members[0].HTTPAddr != "http://n1" {
		t.Errorf("%+v, %v", status, err)
	}

	stranger, otherKey := c.config("n1", "127.0.0.1:0"), c.config("n1", "127.0.0.1:0")
	stranger.NodeID = "n9"
	otherKey.KeyFile = filepath.Join(c.dir, "other.key")
	writeKeys(t, otherKey.KeyFile, pki.NewKey())
	for want, config := range map[string]Config{`belongs to node "n1"`: stranger, "belongs to the cluster with key": otherKey} {
		if _, err := Open(config, openTestMachine(new(disk))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestOpen_AcceptsNewKeyBeforeFirstJoin(t *testing.T) {
	dir := t.TempDir()
	cfg := Config{
		NodeID: "n1", DataDir: filepath.Join(dir, "n1"), KeyFile: filepath.Join(dir, "cluster.key"),
		ClusterAddr: "127.0.0.1:0", GossipAddr: "127.0.0.1:0", BootstrapExpect: 3,
	}
	for range 2 {
		key := pki.NewKey()
		writeKeys(t, cfg.KeyFile, key)
		n := must.Get(Open(cfg, openTestMachine(new(disk))))(t)
		must.Do(t, n.Close())
		if got, err := Examine(cfg.DataDir, "n1", []string{pki.NewKey().Name()}); err != nil || got.Key != key.Name() {
			t.Errorf("%+v, %v", got, err)
		}
	}
}
