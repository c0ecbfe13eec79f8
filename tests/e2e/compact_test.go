package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func TestCompact_ShrinksOnlyStoppedUndamagedNode(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3, "--snapshot-bytes", "200000", "--trailing-bytes", "100000")
	n := c.nodes[1]
	kept := n.create(`{"k":"` + needle + `"}`)
	big := strings.Repeat("x", 32<<10)
	var gone []string
	for range 60 {
		gone = append(gone, n.create(`{"big":"`+big+`"}`))
	}
	compact := func() (code int, said string) { return c.holdfast("compact", "--data-dir", n.Dir) }
	sizes := func() (all int64) {
		for _, name := range []string{datadir.TableFile, cluster.LogFile} {
			stat := must.Get(os.Stat(filepath.Join(n.Dir, name)))(t)
			all += stat.Size()
		}
		return all
	}
	if code, said := compact(); code == exitDone || !strings.Contains(said, datadir.ErrDirInUse.Error()) {
		t.Errorf("compact while the node runs: %d: %s", code, said)
	}
	if code, said := n.heal("--yes", "--force"); code == exitDone || !strings.Contains(said, datadir.ErrDirInUse.Error()) {
		t.Errorf("heal while the node runs: %d: %s", code, said)
	}
	for _, session := range gone {
		n.ask("DELETE", "/api/sessions/current/", session, "")
	}
	n.stop()
	before := sizes()
	code, said := compact()
	if code != exitDone || !strings.Contains(said, "table.db: ") || !strings.Contains(said, "raft.db: ") {
		t.Fatalf("%d: %s", code, said)
	}
	if after := sizes(); after > before/2 {
		t.Errorf("%d bytes before, %d after", before, after)
	}
	t.Log(said)
	// A compaction that is killed leaves an unfinished file. The node must remove this file when it starts.
	left := filepath.Join(n.Dir, datadir.TableFile+".compact")
	must.Do(t, os.WriteFile(left, []byte("half"), 0o600))
	n.start()
	n.awaitReady()
	n.reads(kept, needle)
	if _, err := os.Stat(left); err == nil {
		t.Error("the rest of a compaction is still there")
	}
	c.converge()

	n.stop()
	if code, said := n.heal("--yes"); code == exitDone || !strings.Contains(said, "no damage is known") {
		t.Errorf("a whole node: %d: %s", code, said)
	}
	path := filepath.Join(n.Dir, datadir.TableFile)
	flipAt(t, path, inText(needle)(must.Get(os.ReadFile(path))(t)))
	for range 2 {
		if code, said := n.heal(); code != exitDone || !strings.Contains(said, "nothing was changed: add --yes") || !strings.Contains(said, "n1, n3") {
			t.Errorf("without --yes: %d: %s", code, said)
		}
	}
	must.Do(t, datadir.WriteMarker(n.Dir, datadir.Marker{Reason: "a test"}))
	if code, said := compact(); code == exitDone || !strings.Contains(said, datadir.HealCommand(n.Dir)) {
		t.Errorf("a damaged node: %d: %s", code, said)
	}
	if code, said := n.heal("--yes", "--keep"); code != exitDone {
		t.Fatalf("%d: %s", code, said)
	}
	if moved := must.Get(filepath.Glob(filepath.Join(n.Dir, "damaged-*", datadir.TableFile)))(t); len(moved) != 1 {
		t.Errorf("kept are %v", moved)
	}
	n.start()
	n.awaitReady()
	n.reads(kept, needle)
}

// The disk may have room for only one more copy of the table.
func TestCompact_FirstDeletesUnfinishedCopies(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"table.db.compact", "raft.db.compact", "table.db.import"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte("half"), 0o600))
	}
	_, _, errs := holdfast(t, nil, "compact", "--data-dir", dir) // stops at the first step, because there is no table
	if left := must.Get(os.ReadDir(dir))(t); len(left) > 0 {
		t.Errorf("%v are left: %s", left, errs)
	}
}
