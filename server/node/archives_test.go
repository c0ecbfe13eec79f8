package node_test

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cli/archive"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestBackups_ScheduleWritesValidArchive(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "archives")
	c := nodetest.NewCluster(t, 1, "--snapshot-schedule", "1m", "--snapshot-dir", dir)
	n := c.Nodes[0]
	// Wait for the metrics, because they change a moment after the file appears.
	testkit.Eventually(t, "the metrics show one backup and no failure", func() bool {
		metrics := n.Ask("GET", "/metrics", "", "").Body
		return strings.Contains(metrics, "holdfast_archives_total 1\n") && strings.Contains(metrics, "holdfast_archive_failures_total 0\n") &&
			!strings.Contains(metrics, "holdfast_archive_last_success_timestamp_seconds 0\n") && !strings.Contains(metrics, "holdfast_archive_bytes 0\n")
	})
	names, err := filepath.Glob(filepath.Join(dir, "*.archive"))
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	must.Get(archive.Inspect(t.Context(), io.Discard, names[0], nil))(t)
}
