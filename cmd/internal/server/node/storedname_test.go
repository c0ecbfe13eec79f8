package node_test

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cmd/internal/server/config"
	"github.com/holdfastdb/holdfast/cmd/internal/server/node"
	"github.com/holdfastdb/holdfast/cmd/internal/server/node/nodetest"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestNodeID_KeepsEarlierReleasesYAMLReading(t *testing.T) {
	n := nodetest.NewCluster(t, 1, "--node-id", "7").Nodes[0]
	token := n.Login()
	n.Stop()

	file := filepath.Join(t.TempDir(), "n.yaml")
	must.Do(t, os.WriteFile(file, []byte("node-id: 007\n"), 0o600))
	n.Args = append(n.Args[2:len(n.Args)-2], "--config", file)
	n.Start()
	n.AwaitReady()
	if got := n.Ask("GET", "/api/sessions/current/", token, ""); got.Status != http.StatusOK {
		t.Errorf("the session of before: %+v", got)
	}
	if id := n.Cluster.Status(n).Members[0].ID; id != "7" {
		t.Errorf("the node that the others know as 7 is %q now", id)
	}
	n.Stop()

	// Earlier releases read 007 as the number 7 only in the YAML file. On the command line, 007 and 7 are different
	// nodes.
	cfg, _ := config.Parse(append(n.Args[:len(n.Args)-2], "--node-id", "007"), nil)
	if _, err := node.Open(cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry()); err == nil || !strings.Contains(err.Error(), cfg.DataDir+` belongs to node "7", but this is node "007"`) {
		t.Errorf("the directory of node 7 as that of 007: %v", err)
	}
}
