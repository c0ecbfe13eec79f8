//go:build unix

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func TestScrub_FindsFlippedBitInRunningNode(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	// The session must be larger than a page, so that bbolt reads it from the file. Otherwise it may read the session
	// from a copy in memory, in which no bit is flipped.
	session := c.nodes[0].create(`{"k":"` + needle + `","x":"` + strings.Repeat("x", 2*os.Getpagesize()) + `"}`)
	for range 20 {
		c.nodes[0].create(`{"k":"something else"}`)
	}
	scrub := func(n *processNode) { _ = n.Child().Signal(syscall.SIGUSR1) } // fails once the node has ended
	for i, damage := range []struct {
		file string
		find func(n *processNode)
	}{
		{datadir.TableFile, scrub},
		{cluster.LogFile, scrub},
		{datadir.TableFile, func(n *processNode) { _, _ = n.request("GET", "/cluster/snapshot", "Bearer "+c.Operator, "") }}, // reads all data
	} {
		n, file := c.nodes[i], damage.file
		path := filepath.Join(n.Dir, file)
		if file == cluster.LogFile { // a node that stops moves the newest entries from its journal to this file
			n.stop()
			n.start()
			n.awaitReady()
		}
		flip := func() {
			raw, err := os.ReadFile(path)
			if places := inText(needle)(raw); err == nil && len(places) > 0 {
				flipAt(t, path, places)
			}
		}
		testkit.Eventually(t, "the session is in "+path, func() bool {
			raw, err := os.ReadFile(path)
			return err == nil && bytes.Contains(raw, []byte(needle))
		})
		n.signal(syscall.SIGUSR1)
		testkit.Eventually(t, "a scrub finds all whole", func() bool { return n.logged("checked all stored data") })
		testkit.Eventually(t, "the flipped bit is found", func() bool {
			flip() // flip again: after a flush, the first flipped bit may be in a page that is not used any more
			damage.find(n)
			return n.logged("run " + datadir.HealCommand(n.Dir))
		})
		n.awaitFailure("run " + datadir.HealCommand(n.Dir))
		for _, other := range c.others(n) {
			other.reads(session, needle)
		}
		testkit.Eventually(t, "the leader's metrics show that "+n.ID+" is damaged", func() bool {
			got, err := c.leader().request("GET", "/metrics", "Bearer "+c.Operator, "")
			return err == nil && strings.Contains(got.Body, `holdfast_cluster_member_damaged{node="`+n.ID+`"} 1`)
		})
		if code, said := n.heal("--yes"); code != exitDone {
			t.Fatalf("%d: %s", code, said)
		}
		n.start()
		n.awaitReady()
		n.reads(session, needle)
		c.converge()
		testkit.Eventually(t, "all nodes have a vote", func() bool { return c.nodes[0].status().FailureTolerance == 1 })
	}
}
