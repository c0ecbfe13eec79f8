package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// smallDisks mounts a small file system at the data directory of each node. Call it before the nodes are started.
func (c *processCluster) smallDisks(options string) {
	c.t.Helper()
	for _, n := range c.nodes {
		must.Do(c.t, os.Mkdir(n.Dir, 0o700))
		if err := unix.Mount("tmpfs", n.Dir, "tmpfs", 0, options); err != nil {
			c.t.Skipf("NOT CHECKED: full disks of real nodes: mounting one is for root: %v. "+
				"What a node does at which figure is checked by the tests of disk and reserve", err)
		}
		c.t.Cleanup(func() {
			n.Kill()
			must.Do(c.t, unix.Unmount(n.Dir, 0))
		})
	}
}

func (n *processNode) hasReserve() bool {
	_, err := os.Stat(filepath.Join(n.Dir, datadir.ReserveFile))
	return err == nil
}

// With --disk-low-bytes 0, nothing keeps the disk from filling up completely. When a write then fails, the node must
// log the reason and end. It must also delete its reserve file, so that it has room to start again. No acknowledged
// write may be lost.
func TestFullDisk_NodeExitsAndRestartsOnReserve(t *testing.T) {
	c := newProcesses(t, harness.ClusterConfig{Size: 3, Args: []string{"--disk-low-bytes", "0", "--disk-reserve-bytes", "4194304"}})
	c.smallDisks("size=64m,mode=0700")
	c.startAll()
	full := c.leader()
	counters := c.count(c.others(full), 2, func(progress func()) {
		progress()
		for ballast := filepath.Join(full.Dir, "ballast"); ; must.Do(c.t, os.Remove(ballast)) {
			testkit.Eventually(t, "there is a reserve", full.hasReserve)
			must.Do(c.t, harness.FillDisk(ballast, 32<<10))
			for range 10 {
				c.others(full)[0].create(`{"big":"` + strings.Repeat("x", 48<<10) + `"}`)
			}
			testkit.Eventually(t, "the reserve is deleted", func() bool { return !full.hasReserve() })
			if full.logged("no space left on device") {
				break
			}
			// On a busy machine, the node's periodic check may come before a write fails. It deletes the reserve, and the
			// node continues. Then try again.
		}
		full.awaitFailure("no space left on device")
		testkit.Eventually(t, "somebody else leads", func() bool { return c.leader() != full })
	})
	if !full.logged("deleted the reserve file") {
		t.Error("the reserve was kept")
	}
	full.start()
	full.awaitReady()
	c.checkCounters(counters)
	c.converge()
}
