package e2e

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// loseTo kills all nodes except the survivors, and deletes the data of the killed ones.
func (c *processCluster) loseTo(survivors ...*processNode) {
	c.t.Helper()
	for _, n := range c.nodes {
		if !slices.Contains(survivors, n) {
			n.Kill()
			must.Do(c.t, os.RemoveAll(n.Dir))
		}
	}
}

// commandIn finds a holdfast command in a text and returns its arguments.
func commandIn(t *testing.T, text, verb string) []string {
	t.Helper()
	_, rest, found := strings.Cut(text, "holdfast "+verb+" ")
	if !found {
		t.Fatalf("no command \"holdfast %s\" in:\n%s", verb, text)
	}
	rest, _, _ = strings.Cut(rest, "\n")
	rest, _, _ = strings.Cut(rest, " and ")
	return append([]string{verb}, strings.Fields(strings.ReplaceAll(rest, "'", ""))...)
}

// recoverAsTold recovers the cluster from this node, with the commands that `holdfast rescue` has printed.
func (n *processNode) recoverAsTold(said string) {
	c, t := n.cluster, n.cluster.t
	t.Helper()
	recover := commandIn(t, said, "recover") // with --data-dir and --confirm
	if code, said := c.holdfast(recover...); code != exitFailed || !strings.Contains(said, datadir.ErrDirInUse.Error()) {
		t.Errorf("while the node runs: %d %s", code, said)
	}
	n.stop()
	_, rest, _ := strings.Cut(said, "     cp -a ")
	from, to, _ := strings.Cut(strings.SplitN(rest, "\n", 2)[0], " ")
	if from != n.Dir || os.CopyFS(to, os.DirFS(from)) != nil {
		t.Fatalf("the copy of %q to %q", from, to)
	}
	if code, said := c.holdfast(recover[:3]...); code != exitFailed || !strings.Contains(said, "What may be lost") {
		t.Errorf("without a confirmation: %d %s", code, said)
	}
	if code, said := c.holdfast(append(recover[:4:4], "n1:1:1")...); code != exitFailed || !strings.Contains(said, "does not match this node") {
		t.Errorf("with the confirmation of another node: %d %s", code, said)
	}
	if code, said := c.holdfast(recover...); code != exitDone {
		t.Fatalf("%d %s", code, said)
	}
}

// The test only does what `holdfast rescue` tells the operator to do.
func TestRescue_RecoversFromThreeLostDisks(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 5)
	best, behind := c.nodes[2], c.nodes[4]
	c.converge()
	behind.stop()
	session, ended := best.create(`{"n":1}`), best.create(`{}`)
	if got := best.ask("DELETE", "/api/sessions/current/", ended, ""); got.Status != http.StatusNoContent {
		t.Fatal(got)
	}
	index := best.ask("PATCH", "/api/sessions/current/", session, `{"n":2}`).Index
	if got := best.ask("GET", "/api/sessions/current/", session, "", "Holdfast-Index", index); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	c.loseTo(best, behind)
	behind.start()
	rescue := []string{"rescue", "--addr", best.HTTPAddr + "," + behind.HTTPAddr}
	said := ""
	testkit.Eventually(t, "it names the survivor that has the most", func() bool {
		var code int
		code, said = c.holdfast(rescue...)
		return code == exitFailed && strings.HasPrefix(said, "3 of 5 voters are down: n1, n2, n4.") && strings.Contains(said, "continue with n3, which has the newest data") &&
			strings.Contains(said, "\n n5 ")
	})
	if !strings.Contains(said, "Writes that were acknowledged after 20") {
		t.Errorf("it does not say since when writes may be missing:\n%s", said)
	}
	behind.stop()
	best.recoverAsTold(said)
	best.start()
	best.awaitReady()
	if _, said = c.holdfast(rescue...); !strings.Contains(said, "n3 is the only voter") || !strings.Contains(said, "A node that still has old data exits") {
		t.Errorf("once the node leads:\n%s", said)
	}
	if got := best.ask("GET", "/api/sessions/current/", ended, ""); got.Status != http.StatusUnauthorized {
		t.Errorf("a session that had ended: %v", got)
	}
	// An index begins with the id of its cluster, and the recovered cluster has a new one. It must ignore the old index.
	got := best.ask("PATCH", "/api/sessions/current/", session, `{"n":3}`, "Holdfast-Index", index)
	if old, _, _ := strings.Cut(index, "."); got.Status != http.StatusOK || strings.HasPrefix(got.Index, old) {
		t.Errorf("with an index of the old cluster: %v", got)
	}
	behind.start()
	behind.awaitFailure("the cluster was recovered without the data of this node")
	log := strings.TrimSpace(behind.log())
	last := log[strings.LastIndexByte(log, '\n')+1:]
	if !strings.Contains(last, "its leader is node n3") {
		t.Errorf("the last line of the node with old data: %s", last)
	}
	if code, said := c.holdfast(commandIn(t, last, "heal")...); code != exitDone {
		t.Fatalf("%d %s", code, said)
	}
	for _, n := range c.others(best) {
		n.start()
	}
	testkit.Eventually(t, "nothing is left to do", func() bool {
		code, said := c.holdfast(rescue...)
		return code == exitDone && strings.Contains(said, "It survives the loss of 2 more nodes.")
	})
	for _, n := range c.nodes {
		if got := n.ask("GET", "/api/sessions/current/", session, "", "Holdfast-Consistency", "strong"); got.Status != http.StatusOK || !strings.Contains(got.Body, `"n":3`) {
			t.Errorf("%s: %v", n.ID, got)
		}
	}
}
