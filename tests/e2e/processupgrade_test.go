package e2e

import (
	"crypto/ed25519"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestUpgrade_NewClusterOfBothReleases(t *testing.T) {
	t.Parallel()
	older := needed.LastRelease(t)
	for name, count := range map[string]int{"one older node": 1, "two older nodes": 2} {
		t.Run(name, func(t *testing.T) {
			c := newProcesses(t, harness.ClusterConfig{Size: 3})
			for _, n := range c.nodes[:count] {
				n.Bin = older
			}
			c.startAll()
			for _, n := range slices.Backward(c.nodes) {
				n.create(`{"n":1}`)
			}
			c.converge()
			if status := c.nodes[0].status(); status.FeatureLevel > status.Members[0].FeatureLevel {
				t.Errorf("the level is %d, but the older release knows %d", status.FeatureLevel, status.Members[0].FeatureLevel)
			}
		})
	}
}

// upgradeCluster is a cluster that the newest release has formed, with an identity provider, a console, and a Redis port.
type upgradeCluster struct {
	protectedCluster
	provider *devprovider.Provider
	older    string // the path of the release's program
	level    uint16 // the release's feature level
	console  string // the URL of the first node's console
}

func startRelease(t *testing.T, size int) *upgradeCluster {
	c := &upgradeCluster{older: needed.LastRelease(t)}
	server := httptest.NewUnstartedServer(nil)
	issuer := "http://" + server.Listener.Addr().String()
	c.provider = devprovider.New(issuer, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	c.provider.AccessLifetime, server.Config.Handler = 2*time.Second, c.provider
	server.Start()
	t.Cleanup(server.Close)

	c.processCluster = newProcesses(t, harness.ClusterConfig{Size: size, RedisNamespace: "shop", Args: []string{
		"--auth-apps", "wiki=http://wiki.example", "--auth-allow", "staff", "--auth-oidc-issuer", issuer, "--auth-oidc-client-id", "wiki",
		"--auth-confirm-interval", "1s", "--jwt-issuer", issuer, "--jwt-audience", "shop", "--touch-interval", "1s",
		"--trusted-proxies", "127.0.0.0/8", "--webhook-allow", "127.0.0.1/32", "--create-rate", "0", "--bad-token-rate", "0",
	}})
	console := testkit.FreePorts(t, 1)[0]
	c.console, c.nodes[0].Args = "http://"+console, []string{"--console-addr", console, "--snapshot-dir", t.TempDir()}
	for _, n := range c.nodes {
		n.Bin = c.older
	}
	c.startAll()
	testkit.Eventually(t, "the release reaches its level", func() bool {
		status := c.nodes[0].status()
		c.level = status.FeatureLevel
		return status.Healthy && c.level == status.Members[0].FeatureLevel
	})
	return c
}

// replace ends a node and starts it with another program, while clients write through the other nodes.
func (c *upgradeCluster) replace(n *processNode, end func(), bin string) {
	c.t.Helper()
	c.checkCounters(c.count(c.others(n), 4, func(progress func()) {
		end()
		progress()
		n.Bin = bin
		n.start()
		n.awaitReady()
		progress()
	}))
	c.converge()
}

// upgrade upgrades one node after the other. Whichever node leads, all nodes must understand the log entries that it writes.
func (c *upgradeCluster) upgrade() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.replace(n, n.stop, program)
		c.checkLevel(c.level)
	}
}

func (c *upgradeCluster) checkLevel(want uint16) {
	c.t.Helper()
	if got := c.nodes[0].status().FeatureLevel; got != want {
		c.t.Fatalf("the feature level is %d, want %d", got, want)
	}
}

// joinRelease adds a node of the release with an empty directory, and waits until it has the same state as the others.
func (c *upgradeCluster) joinRelease(id string) *processNode {
	c.t.Helper()
	site := must.Get(harness.OnLoopback(c.t.TempDir(), 1))(c.t)[0]
	site.Bin = c.older
	n := &processNode{must.Get(c.Join(id, site))(c.t), c.processCluster}
	c.nodes = append(c.nodes, n)
	n.awaitReady()
	c.converge()
	return n
}

// remove removes the node that has joined last.
func (c *upgradeCluster) remove(n *processNode) {
	c.t.Helper()
	c.send("DELETE /cluster/nodes/"+n.ID+"/", c.operator(), "")
	n.Kill()
	c.nodes = c.others(n)
	c.converge()
}

// hasWholeLog reports whether the log of a stopped node begins with the cluster's first entry.
func (n *processNode) hasWholeLog() bool {
	log := must.Get(raftstore.OpenFile(n.Dir, true))(n.cluster.t)
	defer log.Close()
	return must.Get(log.FirstIndex())(n.cluster.t) == 1
}

// The test holds the promise of the rollback window: until the upgrade is finished, nodes write nothing that the previous
// release can't read. It names no version and no level, so a new release needs no edit here.
func TestUpgrade_RollbackFindsEveryWrite(t *testing.T) {
	t.Parallel()
	c := startRelease(t, 3)
	first := c.nodes[0]
	// Only after half a minute can a token be rotated, and does a replaced token count as stolen. That time begins now.
	aged, replaced := first.create(`{}`), first.create(`{}`)
	c.stepUp(strings.TrimPrefix(replaced, "Session "))

	c.upgrade()
	began := applied(first.status(), first.ID)
	written := c.writeEverything(aged, replaced)

	// The release replays the whole log, and must compute the same state as this build.
	joined := c.joinRelease("replays")
	c.changeMember(joined)
	if !joined.hasWholeLog() {
		t.Error("the node has not replayed the log")
	}
	c.checkRoutes()

	// The release installs a snapshot from this build.
	c.replace(first, func() {
		first.stop()
		c.checkCommands(first.Dir, began)
		c.says(exitDone, "compact --trim-log --data-dir "+first.Dir)
	}, program)
	if leader := c.leader(); leader != first {
		must.Do(t, c.Transfer(t.Context(), leader.Node, first.ID))
	}
	joined = c.joinRelease("installs")
	c.remove(joined)
	if joined.hasWholeLog() {
		t.Error("the node has installed no snapshot")
	}
	written.find("before the rollback")
	c.checkLevel(c.level)

	leader := c.leader()
	c.replace(leader, func() {
		leader.Kill()
		must.Get(os.Stat(filepath.Join(leader.Dir, raftstore.JournalFile)))(t) // only a crash leaves the journal behind
	}, c.older)
	for _, n := range c.others(leader) {
		c.replace(n, n.stop, c.older)
	}
	written.find("after the rollback")
	written.restoreWithRelease()

	c.upgrade()
	c.checkCounters(c.count(c.nodes, 2, func(progress func()) {
		progress()
		c.says(exitDone, "cluster finish-upgrade")
		progress()
	}))
	newest := first.status().Members[0].FeatureLevel
	c.checkLevel(newest)
	written.find("after the upgrade was finished")

	// Without a new level, the release still works with a node's files. Otherwise it must say why it can't, and leave them alone.
	back := c.others(c.leader())[0]
	if c.level == newest {
		c.replace(back, back.stop, c.older)
		return
	}
	c.replace(back, func() {
		back.stop()
		back.Bin = c.older
		back.start()
		back.awaitFailure("a later release has written this data")
		if _, err := os.Stat(filepath.Join(back.Dir, "damaged.json")); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a downgrade counts as damage: %v", err)
		}
	}, program)
}

// A node without a majority saves logouts in files. The release must pass them on.
func TestUpgrade_RollbackPassesOnSavedLogouts(t *testing.T) {
	t.Parallel()
	c := startRelease(t, 3)
	c.upgrade()
	alone := c.nodes[0]
	session, staff := c.logInWithJWT(jwt.MapClaims{"sub": "ada", "sid": "laptop"}), c.logInToConsole()
	c.converge()

	for _, n := range c.others(alone) {
		n.Kill()
	}
	got := alone.ask("POST", "/api/backchannel-logout/", "", c.logoutForm("ada", "laptop"), "Content-Type", formType)
	if got.Status != http.StatusServiceUnavailable {
		t.Fatalf("a logout without a majority: %v", got)
	}
	c.askConsole("POST", "/logout", staff, "")
	for _, name := range []string{"logouts.json", "console.json"} {
		testkit.Eventually(t, "the node saves "+name, func() bool { _, err := os.Stat(filepath.Join(alone.Dir, name)); return err == nil })
	}
	alone.Kill()

	// The other nodes elect a leader first, so whatever the node may have in its log is lost, and only its files count.
	for _, n := range c.nodes {
		n.Bin = c.older
	}
	for _, n := range c.others(alone) {
		n.start()
	}
	c.nodes[1].awaitReady()
	status := func() int {
		return c.nodes[1].ask("GET", "/api/sessions/current/?consistency=strong", session, "").Status
	}
	if got := status(); got != http.StatusOK {
		t.Fatalf("before the node is back, the session gets status %d", got)
	}
	alone.start()
	alone.awaitReady()
	testkit.Eventually(t, "the release passes on the provider's logout", func() bool { return status() == http.StatusUnauthorized })
	testkit.Eventually(t, "the release passes on the console's logout", func() bool {
		return strings.Contains(c.nodes[1].ask("GET", "/api/audit/", c.operator(), "").Body, "console.logout")
	})
	testkit.Eventually(t, "the console rejects the cookie", func() bool {
		return c.askConsole("GET", "/cluster/status/", staff, "").StatusCode == http.StatusUnauthorized
	})
}
