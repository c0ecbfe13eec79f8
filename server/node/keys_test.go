package node_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestKeys_LastUseSurvivesRestart(t *testing.T) {
	began := time.Now().Truncate(time.Hour)
	n := nodetest.NewCluster(t, 1).Nodes[0]
	service, operator := "Bearer "+n.Cluster.Service, "Bearer "+n.Cluster.Operator
	// lastUse returns when each key was last used, by its role.
	lastUse := func() map[string]string {
		t.Helper()
		used := make(map[string]string)
		for _, k := range n.Ask("GET", "/cluster/keys/", operator, "").Member(t, "keys").([]any) {
			k := k.(map[string]any)
			used[k["role"].(string)], _ = k["last_used"].(string)
		}
		return used
	}
	if used := lastUse(); used["service"] != "" {
		t.Errorf("before its first use: %v", used)
	}
	if got := n.Ask("GET", "/api/stats/", service, ""); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	// The node may restart soon after the only use on a day.
	must.Do(t, harness.Poll(t.Context(), 30*time.Second, func() error {
		if used := lastUse(); used["service"] == "" || used["operator"] == "" {
			return fmt.Errorf("the use of both keys is not stored yet: %v", used)
		}
		return nil
	}))
	n.Stop()
	n.Start()
	n.AwaitReady()
	for role, text := range lastUse() {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil || at.Before(began) || at.After(time.Now()) || !at.Equal(at.Truncate(time.Hour)) {
			t.Errorf("the %s key was last used at %q: %v", role, text, err)
		}
	}
}

func TestKeys_FileChangeIsLoadedAndAuditedOnce(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.SteadyLeader)
	first, last := c.Nodes[0], c.Nodes[2]
	audited := func(action string) int {
		return strings.Count(first.Ask("GET", "/api/audit/", "Bearer "+c.Operator, "").Body, `"action":"key.`+action)
	}
	testkit.Eventually(t, "the first keys are in the audit trail", func() bool { return audited("create") == 2 })
	late := "Bearer " + must.Get(auth.AddKey(c.Files.Keys(), auth.Key{Name: "late", Role: auth.RoleService, Created: time.Now()}))(t)
	for _, want := range []int{http.StatusUnauthorized, http.StatusOK} {
		if got := last.Ask("GET", "/api/stats/", late, ""); got.Status != want {
			t.Errorf("%v, want status %d", got, want)
		}
		last.Server.Reload()
	}
	testkit.Eventually(t, "the new key is in the audit trail", func() bool { return audited("create") == 3 })
	for _, n := range c.Nodes[:2] {
		if !health.Differ(c.Status(first), "keys-file") {
			t.Error("two nodes have read different keys, and none tells")
		}
		n.Server.Reload()
	}
	if health.Differ(c.Status(first), "keys-file") {
		t.Error("all nodes have read the same keys, and one says otherwise")
	}
	last.Stop()
	must.Do(t, auth.RevokeKey(c.Files.Keys(), "late"))
	last.Start()
	testkit.Eventually(t, "the revoked key is in the audit trail", func() bool { return audited("revoke") == 1 })
	if n := audited(""); n != 4 {
		t.Errorf("nodes that read the same file add entries of their own: %d", n)
	}
}

// The tests of package pki have the steps of the change to these certificates.
func TestClusterCAOnly_RejectsNodeWithoutCertificate(t *testing.T) {
	cert, key := testkit.Certificate(t)
	own := []string{"--cluster-cert", cert, "--cluster-cert-key", key, "--cluster-ca", cert, "--cluster-ca-only"}
	c := nodetest.NewCluster(t, 3, own...)
	testkit.Eventually(t, "the leader sees the certificates of the others", func() bool {
		return len(validPeer.FindAllString(c.Leader().Ask("GET", "/metrics", "", "").Body, -1)) == 2
	})
	last := c.Nodes[2]
	last.Stop()
	last.Args = last.Args[:len(last.Args)-len(own)]
	last.Start()
	testkit.Eventually(t, "n3 is refused", func() bool {
		return strings.Contains(c.Nodes[0].Logs.String()+c.Nodes[1].Logs.String(), "node n3 is not trusted: ")
	})
}

func TestSelfCheck_NamesPeerWithoutCertificate(t *testing.T) {
	cert, key := testkit.Certificate(t)
	own := []string{"--cluster-cert", cert, "--cluster-cert-key", key, "--cluster-ca", cert}
	c := nodetest.NewCluster(t, 2, own...)
	first, last := c.Nodes[0], c.Nodes[1]
	last.Stop()
	last.Args = last.Args[:len(last.Args)-len(own)]
	last.Start()
	last.AwaitReady()
	first.Server.Reload() // checks at once
	if found := first.Ask("GET", "/cluster/status", "Bearer "+c.Operator, "").Body; !strings.Contains(found, "no valid certificate of --cluster-ca was seen from n2") {
		t.Error(found)
	}
}

var validPeer = regexp.MustCompile(`(?m)^holdfast_cluster_peer_certificate_valid\{.* 1$`)
