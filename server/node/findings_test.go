package node_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestFindings_AvailableWithoutLeader(t *testing.T) {
	c := nodetest.NewCluster(t, 3)
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	operator := "Bearer " + c.Operator
	summary := func() string {
		return third.Ask("GET", "/cluster/findings/", operator, "").Member(t, "summary").(string)
	}
	testkit.Eventually(t, "the cluster is healthy", func() bool { return summary() == "Healthy. The cluster tolerates one more node failure." })
	if got := second.Ask("POST", "/cluster/archives/", operator, ""); got.Status != http.StatusConflict || !strings.Contains(got.Body, "--snapshot-dir") {
		t.Errorf("no node has a directory: %v", got)
	}

	if got := second.Ask("POST", "/cluster/archives/", operator, `{"node":"n1"}`); got.Status != http.StatusConflict || !strings.Contains(got.Body, "n1 has no directory") {
		t.Errorf("n1 has no directory: %v", got)
	}

	first.Stop()
	first.Args = append(first.Args, "--snapshot-dir", t.TempDir())
	first.Start()
	first.AwaitReady()
	second.Login()
	testkit.Eventually(t, "n1 begins a backup", func() bool {
		got := second.Ask("POST", "/cluster/archives/", operator, "")
		return got.Status == http.StatusAccepted && got.Member(t, "node") == "n1"
	})
	archives := func() []any {
		return third.Ask("GET", "/cluster/archives/", operator, "").Member(t, "archives").([]any)
	}
	testkit.Eventually(t, "the backup is in the list", func() bool { return len(archives()) == 1 })
	name := archives()[0].(map[string]any)["name"].(string)
	if got := second.Ask("GET", "/cluster/archives/n1/"+name+"/", operator, ""); got.Status != http.StatusOK || got.Member(t, "whole") != true || got.Member(t, "sessions") != 1.0 {
		t.Errorf("the archive contains %v", got)
	}
	for _, path := range []string{"/cluster/archives/n2/" + name, "/cluster/archives/n9/" + name, "/cluster/archives/n1/..%2F" + name} {
		if got := second.Ask("GET", path, operator, ""); got.Status != http.StatusNotFound {
			t.Errorf("%s: %v", path, got)
		}
	}

	second.Stop()
	testkit.Eventually(t, "one is down", func() bool { return summary() == "n2 is down. Losing one more node would stop all writes." })
	first.Stop()
	testkit.Eventually(t, "the majority is lost", func() bool {
		return summary() == "No leader. Writes fail; 2 of 3 voters are down: n1, n2."
	})
	if got := third.Ask("GET", "/cluster/archives/", operator, ""); got.Status != http.StatusOK || !strings.Contains(got.Body, "does not respond") {
		t.Errorf("without a majority: %v", got)
	}
	if got := third.Ask("GET", "/cluster/archives/n1/"+name, operator, ""); got.Status != http.StatusNotFound || !strings.Contains(got.Body, "n1 does not respond") {
		t.Errorf("an archive of a node that is down: %v", got)
	}
}
