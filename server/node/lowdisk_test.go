package node_test

import (
	"fmt"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestLowDisk_UnreadyOnlyIfMostHaveRoom(t *testing.T) {
	c := nodetest.NewCluster(t, 3)
	n := c.Nodes[0]
	session := n.Login()
	for i, want := range []struct{ ready, write int }{{503, 503}, {200, 507}} {
		low := c.Nodes[i]
		low.Stop()
		low.Args = append(low.Args, "--disk-low-bytes", "900000000000000")
		low.Start()
		low.AwaitReady()
		testkit.Eventually(t, fmt.Sprintf("with %d low disks, the responses are %+v", i+1, want), func() bool {
			write := n.Ask("PATCH", "/api/sessions/current/", session, `{"a":1}`)
			return write.Status == want.write && write.Member(t, "code") == "disk_low" && n.Ask("GET", "/readyz", "", "").Status == want.ready
		})
	}
	if got := n.Ask("DELETE", "/api/sessions/current/", session, ""); got.Status != 204 {
		t.Errorf("a logout got %v", got)
	}
}
