package node_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestTimeline_ShowsClusterHistory(t *testing.T) {
	c := nodetest.NewCluster(t, 3, "--console-addr", "127.0.0.1:0", nodetest.SteadyLeader)
	await := func(n *nodetest.Node, text string) {
		t.Helper()
		testkit.Eventually(t, "the timeline says: "+text, func() bool {
			got := n.Ask("GET", "/cluster/timeline/", "Bearer "+n.Cluster.Operator, "")
			return got.Status == http.StatusOK && strings.Contains(got.Body, text)
		})
	}
	await(c.Leader(), `"text":`) // the first event is an election if a busy host has cut the first term short
	old := c.Leader()
	// The node that should take over may lose the election to the old leader. GiveWay must then hand leadership over again at
	// once.
	if old.Server.GiveWay(t.Context()) {
		t.Error("it gave way, and says that it leads on")
	}
	next := c.Leader()
	if next == old {
		t.Error("it leads")
	}
	await(next, old.Args[1]+" transferred leadership to "+next.Args[1]+".")
	alone := nodetest.NewCluster(t, 1, "--console-addr", "127.0.0.1:0").Leader()
	await(alone, "The cluster was formed, with")
	if !alone.Server.GiveWay(t.Context()) || alone.Cluster.Leader() != alone {
		t.Error("with nobody to take over it has to lead on")
	}

	// first returns the time of a node's first figures.
	first := func(n *nodetest.Node) (at int64) {
		t.Helper()
		testkit.Eventually(t, "there are figures", func() bool {
			var figures struct{ Points []struct{ At int64 } }
			got := n.Ask("GET", "/cluster/figures/", "Bearer "+c.Operator, "")
			if err := json.Unmarshal([]byte(got.Body), &figures); err != nil {
				t.Fatalf("%v: %v", err, got)
			}
			if len(figures.Points) > 0 {
				at = figures.Points[0].At
			}
			return at != 0
		})
		return at
	}
	want := first(c.Nodes[0])
	c.Nodes[1].Stop()
	c.Nodes[1].Start()
	c.Nodes[1].AwaitReady()
	testkit.Eventually(t, "the figures begin where those of the other node do", func() bool { return first(c.Nodes[1]) <= want })
}
