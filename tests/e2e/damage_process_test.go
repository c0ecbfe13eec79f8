package e2e

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// needle is a text in a session's data that tests look for in the nodes' files.
const needle = "a-needle-in-a-haystack"

// flipAt flips one bit of a file at each of the given offsets.
func flipAt(t *testing.T, path string, places []int64) {
	t.Helper()
	if len(places) == 0 {
		t.Fatalf("there is nothing to flip in %s", path)
	}
	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
	defer file.Close()
	for _, at := range places {
		b := make([]byte, 1)
		must.Get(file.ReadAt(b, at))(t)
		b[0] ^= 4
		must.Get(file.WriteAt(b, at))(t)
	}
}

// inText selects a byte in each copy of a text. There may be several copies, because free pages keep their old content.
func inText(text string) func(file []byte) []int64 {
	return func(file []byte) (places []int64) {
		for from := 0; ; {
			i := bytes.Index(file[from:], []byte(text))
			if i < 0 {
				return places
			}
			places = append(places, int64(from+i+len(text)/2))
			from += i + len(text)
		}
	}
}

// inNewerMeta selects a byte in the newer of bbolt's two meta pages. If both are valid, bbolt uses the newer one.
func inNewerMeta(file []byte) []int64 {
	size := os.Getpagesize()
	txid := func(page int) uint64 { return binary.NativeEndian.Uint64(file[page*size+16+48:]) }
	if txid(0) > txid(1) {
		return []int64{16 + 17}
	}
	return []int64{int64(size) + 16 + 17}
}

func (n *processNode) heal(flags ...string) (code int, said string) {
	n.cluster.t.Helper()
	return n.cluster.holdfast(append([]string{"heal", "--data-dir", n.Dir}, flags...)...)
}

// awaitFailure waits until a node has ended because of a fault, and checks that its log contains the given text.
func (n *processNode) awaitFailure(want string) {
	n.cluster.t.Helper()
	if state := n.awaitEnd(); state.ExitCode() != exitFailed {
		n.cluster.t.Errorf("%s ended: %v", n.ID, state)
	}
	if !n.logged(want) {
		n.cluster.t.Errorf("%s does not say %q", n.ID, want)
	}
}

// reads checks that a node returns the acknowledged data of a session.
func (n *processNode) reads(session, want string) {
	n.cluster.t.Helper()
	got := n.ask("GET", "/api/sessions/current/", session, "", "Holdfast-Consistency", "strong")
	if got.Status != http.StatusOK || got.Member(n.cluster.t, "session", "data", "k") != want {
		n.cluster.t.Errorf("%s: %v, want %q", n.ID, got, want)
	}
}

// The tests of the packages boltfile, raftstore and cluster flip other bits of these files.
func TestHeal_RepairsFlippedBitInStoppedNode(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3, "--stable-time", "100ms")
	session := c.nodes[0].create(`{"k":"` + needle + `"}`)
	for i, test := range []struct {
		name, file string
		where      func(file []byte) []int64
		harmless   bool
	}{
		{name: "a value of the table", file: datadir.TableFile, where: inText(needle)},
		// A damaged meta page of the table does no harm: bbolt uses the other one, which is one flush older, and the node
		// applies the missing entries from its log.
		{name: "a meta page of the table", file: datadir.TableFile, where: inNewerMeta, harmless: true},
		{name: "an entry of the log", file: cluster.LogFile, where: inText(needle)},
		{name: "a meta page of the log", file: cluster.LogFile, where: inNewerMeta},
		{name: "whose the node is", file: cluster.IdentityFile, where: inText(`"cluster": "`)},
		{name: "where the others are", file: cluster.PeersFile, where: inText(`"gossip_addr"`), harmless: true},
	} {
		n := c.nodes[i%3]
		n.stop()
		path := filepath.Join(n.Dir, test.file)
		content := must.Get(os.ReadFile(path))(t)
		flipAt(t, path, test.where(content))
		n.start()
		if test.harmless {
			n.awaitReady()
		} else {
			n.awaitFailure("run " + datadir.HealCommand(n.Dir))
			n.start() // a second start must fail, too
			n.awaitFailure("this node stopped itself")
			for _, other := range c.others(n) {
				other.reads(session, needle)
			}
			if code, said := n.heal("--yes"); code != exitDone || strings.Contains(said, "old files stay") {
				t.Fatalf("%s: %d: %s", test.name, code, said)
			}
			n.start()
			n.awaitReady()
		}
		n.reads(session, needle)
		c.converge()
		testkit.Eventually(t, "all nodes have a vote", func() bool { return c.nodes[0].status().FailureTolerance == 1 })
		if t.Failed() {
			t.Fatalf("so much for %s", test.name)
		}
	}
}

func TestHeal_ProtectsDataOfSingleNode(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 1)
	n := c.nodes[0]
	session := n.create(`{"k":"` + needle + `"}`)
	n.stop()
	// The node writes a new identity.json.
	must.Do(t, os.WriteFile(filepath.Join(n.Dir, cluster.IdentityFile), nil, 0o600))
	n.start()
	n.awaitReady()
	n.reads(session, needle)
	n.stop()

	path := filepath.Join(n.Dir, cluster.LogFile)
	content := must.Get(os.ReadFile(path))(t)
	flipAt(t, path, inText(needle)(content))
	n.start()
	n.awaitFailure("this may be the only copy of the data, so delete nothing")
	if n.logged("holdfast heal") {
		t.Error("it advises the operator to delete the only copy")
	}
	if code, said := n.heal("--yes", "--force"); code == exitDone || !strings.Contains(said, "healing this node would lose every session") {
		t.Errorf("%d: %s", code, said)
	}
	must.Get(os.Stat(path))(t)
	if code, said := n.heal("--yes", "--lose-everything"); code != exitDone {
		t.Errorf("%d: %s", code, said)
	}
	n.start()
	n.awaitReady()
}
