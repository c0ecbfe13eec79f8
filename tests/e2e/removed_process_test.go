package e2e

import (
	"net/http"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// The node is removed while it is stopped, and then starts with its old disk. This happens on Kubernetes when a cluster
// is scaled down and up again.
func TestRemovedNode_RejoinsOnlyIfConfigured(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	session := c.nodes[0].create(`{"k":"v"}`)
	n := c.nodes[2]
	if got := c.nodes[0].ask("POST", "/cluster/nodes/n3/demote", "Bearer "+c.Operator, ""); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	n.stop()
	testkit.Eventually(t, "n3 is removed", func() bool {
		got, err := c.nodes[0].request("DELETE", "/cluster/nodes/n3", "Bearer "+c.Operator, "")
		return err == nil && got.Status == http.StatusOK
	})
	n.Args = []string{"--removed-exit-code", "3"}
	if n.start(); n.awaitEnd().ExitCode() != 3 {
		t.Errorf("with the setting of the systemd unit: %v", n.awaitEnd())
	}
	for _, args := range [][]string{nil, {"--when-removed", "rejoin", "--removed-exit-code", "3"}} { // by default, it stays out
		n.Args = args
		n.start()
		n.awaitFailure("this node was removed from the cluster")
	}
	n.start()
	n.awaitReady()
	n.reads(session, "v")
	testkit.Eventually(t, "n3 has its vote again", func() bool { return c.nodes[0].status().FailureTolerance == 1 })
}
