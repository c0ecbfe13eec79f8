package e2e

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// loseStorage deletes the node's data directory while the node runs.
func (n *processNode) loseStorage() {
	n.cluster.t.Helper()
	err := os.RemoveAll(n.Dir)
	if errors.Is(err, syscall.ENOTEMPTY) { // the node has created a file meanwhile
		err = os.RemoveAll(n.Dir)
	}
	if err != nil {
		n.cluster.t.Fatal(err)
	}
}

func TestDeletedDataDir_LogsNobodyOut(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	c.awaitNewestLevel()
	session := c.nodes[0].create(`{"k":"v"}`)

	one := c.leader()
	one.loseStorage()
	one.awaitFailure("this node has lost its storage")
	one.start()
	one.awaitReady()
	one.reads(session, "v")
	testkit.Eventually(t, "it has its vote again", func() bool { return one.status().FailureTolerance == 1 })

	for _, n := range c.nodes {
		n.loseStorage()
	}
	for _, n := range c.nodes {
		testkit.Eventually(t, n.ID+" knows that it must go on", func() bool { return n.logged("must continue without it") })
	}
	big := strings.Repeat("x", 60<<10)
	for i := range 10 << 20 / len(big) { // more than the journal holds
		c.nodes[i%3].create(`{"big":"` + big + `"}`)
	}
	for _, n := range c.nodes {
		if got := n.ask("GET", "/readyz", "", ""); got.Status != http.StatusOK {
			t.Errorf("%s without its storage: %v", n.ID, got)
		}
	}
	saved := c.nodes[0].ask("GET", "/cluster/snapshot", "Bearer "+c.Operator, "")
	if saved.Status != http.StatusOK {
		t.Fatal(saved)
	}

	for _, n := range c.nodes {
		n.Kill()
	}
	c.startAll()
	c.awaitNewestLevel()
	if got := c.nodes[0].ask("PUT", "/cluster/snapshot?sessions=all", "Bearer "+c.Operator, saved.Body); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	for _, n := range c.nodes {
		n.reads(session, "v")
	}
}
