package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// ownKeyFiles gives every node its own copy of the cluster key file, as if each ran on its own machine.
func (c *processCluster) ownKeyFiles() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.giveKeys(n, c.readClusterKeys(c.ClusterKeyFile())...)
		n.Args = append(n.Args, "--cluster-key-file", n.keyFile())
	}
}

func (n *processNode) keyFile() string { return n.Dir + ".key" }

func (c *processCluster) giveKeys(n *processNode, keys ...pki.Key) {
	c.t.Helper()
	text := ""
	for _, key := range keys {
		text += key.Reveal() + "\n"
	}
	must.Do(c.t, os.WriteFile(n.keyFile(), []byte(text), 0o600))
}

func (c *processCluster) readClusterKeys(path string) []pki.Key {
	c.t.Helper()
	keys := must.Get(pki.ParseKeyFile(path))(c.t)
	return keys
}

// The keys of values are encrypted under the cluster key, and the keys that sign short-lived JWTs are derived from it. A
// rotation must encrypt the former anew before it removes the old cluster key, also if all nodes fail directly afterwards.
func TestClusterKey_RotatesUnderLoadWithNodeDown(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 3, RedisNamespace: "shop"})
	c.ownKeyFiles()
	c.startAll()
	do := func(n *processNode, command ...string) string {
		client := must.Get(harness.DialRedis(t.Context(), n.RedisAddr, c.Redis))(t)
		defer client.Close()
		reply, err := client.Do(command...)
		if err != nil {
			return err.Error()
		}
		return reply.Text
	}
	testkit.Eventually(t, "the cluster has the feature level of values", func() bool { return do(c.nodes[0], "SET", "sess:1", "text") == "OK" })
	session := c.nodes[0].create(`{}`)
	old := c.readClusterKeys(c.ClusterKeyFile())[0]
	down := c.others(c.leader())[0]
	counters := c.count(c.others(down), 2, func(progress func()) {
		progress()
		down.stop()
		rotate := c.command("cluster-key", "rotate", "--wait", waitTimeout.String())
		testkit.Eventually(t, "the rotation waits for the node that is down", func() bool {
			return strings.Contains(rotate.output.String(), "install  waits: ") && strings.Contains(rotate.output.String(), down.ID+" does not respond")
		})
		progress()
		down.start()
		rotate.succeeds()
		progress()
	})
	for _, n := range c.nodes {
		n.Kill()
	}
	c.startAll()
	c.checkCounters(counters)
	for _, n := range c.nodes {
		if got := do(n, "GET", "sess:1"); got != "text" {
			t.Errorf("%s has the value %q", n.ID, got)
		}
		if got := n.ask("POST", "/api/tokens/", session, `{"audience":"orders"}`); got.Status != http.StatusOK {
			t.Errorf("%s signs no JWT: %v", n.ID, got)
		}
	}

	fresh := c.readClusterKeys(c.nodes[0].keyFile())[0]
	if fresh == old {
		t.Fatal("the old key is still the first")
	}
	for _, n := range c.nodes {
		if keys := c.readClusterKeys(n.keyFile()); !slices.Equal(keys, []pki.Key{fresh}) {
			t.Errorf("%s has other keys than the first node, or more: %d", n.ID, len(keys))
		}
		for _, m := range n.status().Members {
			if !slices.Equal(m.ClusterKeys, []string{fresh.Name()}) {
				t.Errorf("%s says that %s believes %v", n.ID, m.ID, m.ClusterKeys)
			}
		}
		if n.logged(old.Reveal()) || n.logged(fresh.Reveal()) {
			t.Errorf("a key is in the log of %s", n.ID)
		}
	}
	again := c.command("cluster-key", "rotate", "--resume")
	again.succeeds()
	if said := again.output.String(); !strings.Contains(said, "no rotation to continue: every responding node has only key "+fresh.Name()) {
		t.Errorf("nothing is under way, and it says %q", said)
	}
}

// running is a holdfast command that runs while the test continues.
type running struct {
	*child.Process
	t      *testing.T
	output nodetest.Buffer
}

// command starts a holdfast command with the operator key and the addresses of all nodes.
func (c *processCluster) command(args ...string) *running {
	c.t.Helper()
	r := &running{t: c.t}
	cmd := exec.Command(program, append(args, "--addr", strings.Join(c.Addrs(), ","))...)
	cmd.Env = append(cmd.Environ(), settings.Variable("key")+"="+c.Operator)
	cmd.Stdout, cmd.Stderr = &r.output, &r.output
	r.Process = must.Get(c.children.Run(cmd))(c.t)
	return r
}

func (r *running) succeeds() {
	r.t.Helper()
	<-r.Done() // the command's own --wait limits how long this takes
	if !r.State().Success() {
		r.t.Fatalf("%v\n%s", r.State(), &r.output)
	}
}
