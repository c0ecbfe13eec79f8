package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// mustSay runs a command with an API key, and returns its standard output. All of its output must have the texts.
func mustSay(n *nodetest.Node, key, command string, code int, texts ...string) string {
	t := n.Cluster.T
	t.Helper()
	got, out, errs := holdfast(t, []string{"HOLDFAST_KEY=" + key, "HOLDFAST_ADDR=" + n.URL}, strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(out+errs, text) {
			t.Errorf("%s doesn't say %q:\n%s%s", command, text, out, errs)
		}
	}
	if got != code {
		t.Fatalf("%s exits with %d:\n%s%s", command, got, out, errs)
	}
	return strings.TrimSpace(out)
}

func TestRestore_SaysWhatIsMissingUntilKeysReturn(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a")
	lost := operated(nodetest.NewCluster(t, 1)).Nodes[0]
	shop := mustSay(lost, lost.Cluster.Operator, "keys create --role service --name shop --tenant acme --same-app-as dev-service", exitDone)
	job := mustSay(lost, lost.Cluster.Operator, "keys create --role backup --name job", exitDone)
	lost.Login()
	mustSay(lost, job, "snapshot save "+path, exitDone, "API keys")

	n := operated(nodetest.NewCluster(t, 1)).Nodes[0]
	operator, restore := n.Cluster.Operator, "snapshot restore --yes "+path
	shopGets := func(want int) {
		t.Helper()
		if got := n.Ask("GET", "/api/sessions/?user_id=ada", "Bearer "+shop, ""); got.Status != want {
			t.Errorf("the shop's key gets %v", got)
		}
	}
	mustSay(n, operator, "keys create --role support --name shop", exitDone)
	mustSay(n, operator, restore+" --keys all", exitUsage, "only for the restore of a lost cluster")
	mustSay(n, operator, restore+" --sessions all", exitDone,
		"2 API key(s) (job, shop): to bring them back, repeat this command with --keys all", "1 event(s)", "keys.json")
	shopGets(http.StatusUnauthorized)
	mustSay(n, operator, restore+" --sessions all --keys all", exitDone, "acme", "works again", "restored 2 API key(s)", "shop is now called shop-2",
		"The earlier run restored 1 session(s)")
	shopGets(http.StatusOK)
	mustSay(n, job, "snapshot list", exitDone)
}

// Otherwise, "keys revoke NAME" would revoke both keys.
func TestRestore_RenamesAKeyWhoseNameIsInTheKeysFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a")
	lost := operated(nodetest.NewCluster(t, 1)).Nodes[0]
	mustSay(lost, lost.Cluster.Operator, "keys create --role support --name dev-service", exitDone)
	mustSay(lost, lost.Cluster.Operator, "snapshot save "+path, exitDone)

	n := operated(nodetest.NewCluster(t, 1)).Nodes[0]
	mustSay(n, n.Cluster.Operator, "snapshot restore --yes --sessions all --keys all "+path, exitDone, "is now called dev-service-2")
}

func TestRestore_NamesNoFlagThatARunningClusterRejects(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a")
	n := operated(nodetest.NewCluster(t, 1)).Nodes[0]
	operator, alice := n.Cluster.Operator, n.Login()
	mustSay(n, operator, "keys create --role support --name former", exitDone)
	mustSay(n, operator, "snapshot save "+path, exitDone)
	mustSay(n, operator, "keys revoke former", exitDone)
	n.Ask("DELETE", "/api/sessions/current/", alice, "")
	out := mustSay(n, operator, "snapshot restore --yes "+path, exitFailed, "logouts are final", "1 API key(s) (former): this cluster has revoked them")
	if strings.Contains(out, "--keys") || strings.Contains(out, "--sessions") {
		t.Error(out)
	}
}

func TestKeys_FileRejectsTheRoleBackup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.json")
	code, _, errs := holdfast(t, nil, "keys", "create", "--keys-file", file, "--role", "backup", "--name", "job")
	if code != exitFailed || !strings.Contains(errs, "create the key in the running cluster") {
		t.Errorf("%d %s", code, errs)
	}
}
