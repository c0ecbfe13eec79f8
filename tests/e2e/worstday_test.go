//lint:file-ignore SA1019 Backups must keep working with X25519 keys.

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"filippo.io/age"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// says runs a command, and checks its exit code and that it prints each of the texts.
func (c *processCluster) says(code int, command string, texts ...string) string {
	c.t.Helper()
	got, said := c.holdfast(strings.Fields(command)...)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		c.t.Errorf("%s: exit code %d, want %d and %q:\n%s", command, got, code, texts, said)
	}
	return said
}

// login creates a session from a request body, and returns its Authorization header.
func (c *processCluster) login(body string) string {
	c.t.Helper()
	return "Session " + c.nodes[0].ask("POST", "/api/sessions/create/", "Bearer "+c.Service, body).Member(c.t, "token").(string)
}

// accepting counts the nodes that accept a session at this moment.
func (c *processCluster) accepting(session string) (nodes int) {
	for _, n := range c.nodes {
		if n.ask("GET", "/api/sessions/current/", session, "").Status == http.StatusOK {
			nodes++
		}
	}
	return nodes
}

func (c *processCluster) awaitNewestLevel() {
	testkit.Eventually(c.t, "the newest feature level", func() bool { return c.nodes[0].status().FeatureLevel == format.KnownLevel })
}

func TestRevokeAll_RevokesSelectionWithOneAuditEntry(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	c.awaitNewestLevel()
	acme, other := c.login(`{"user_id":"ada","tenant_id":"acme","absolute_timeout":"1d"}`), c.login(`{"user_id":"bob"}`)
	c.nodes[0].ask("PUT", "/api/items/django/k/", "Bearer "+c.Service, "v", "Holdfast-TTL", "600")

	c.says(exitFailed, "sessions revoke-all", "this revokes 2 sessions", "NOT covered: the items in django", "add --yes")
	c.says(exitFailed, "sessions revoke-all --yes --tenant-id ACME", "did you mean acme?")
	c.says(exitUsage, "sessions revoke-all --yes --created-after 2026-12-24T18:00", "not a time with a zone")
	c.says(exitUsage, "sessions revoke-all --yes --tenant-id -acme", "--tenant-id=-acme")
	c.says(exitDone, "sessions revoke-all --yes --tenant-id none --created-before 2020-01-01T00:00Z", "revoked 0 sessions")
	for path, body := range map[string]string{"?tenant_id=acme": "", "?dry=1": "", "?": `{"tenant_id":null}`, "": `{"created_after":""}`} {
		if got := c.nodes[0].ask("POST", "/cluster/sessions/revoke-all/"+path, "Bearer "+c.Operator, body); got.Status != http.StatusBadRequest {
			t.Errorf("%s %s: %v", path, body, got)
		}
	}
	c.says(exitDone, "sessions revoke-all --yes --tenant-id acme", "revoked 1 session\n")
	if c.accepting(acme) != 0 || c.accepting(other) != 3 {
		t.Errorf("%d nodes accept the tenant's session, and %d the other one", c.accepting(acme), c.accepting(other))
	}
	c.says(exitDone, "sessions revoke-all --yes --empty-items django,typo", "emptied the items in: django", "found no items in: typo")
	if got := c.nodes[1].ask("GET", "/api/items/django/k/", "Bearer "+c.Service, ""); c.accepting(other) != 0 || got.Status != http.StatusNotFound {
		t.Errorf("%d nodes accept the session; the item: %v", c.accepting(other), got)
	}
	if said := c.says(exitDone, "audit --target acme"); strings.Count(said, "cluster.revoke_all") != 1 {
		t.Errorf("the audit trail:\n%s", said)
	}
}

func TestRestore_OldEncryptedBackupUndoesNoDecision(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 1, RedisNamespace: "shop", Args: []string{"--webhook-allow", "127.0.0.1/32"}})
	c.startAll()
	c.awaitNewestLevel()
	redis := func(c *processCluster, command ...string) string {
		client := must.Get(harness.DialRedis(t.Context(), c.nodes[0].RedisAddr, c.Redis))(t)
		defer client.Close()
		return must.Get(client.Do(command...))(t).Text
	}
	dir, key := t.TempDir(), must.Get(age.GenerateX25519Identity())(t)
	backup, identity, wrong := filepath.Join(dir, "backup.age"), filepath.Join(dir, "key"), filepath.Join(dir, "wrong")
	must.Do(t, os.WriteFile(identity, []byte(key.String()), 0o600))
	must.Do(t, os.WriteFile(wrong, []byte(must.Get(age.GenerateX25519Identity())(t).String()), 0o600))
	oldKey := must.Get(os.ReadFile(c.ClusterKeyFile()))(t)

	redis(c, "SET", "cart", "good")
	hook := regexp.MustCompile(`wh_[0-9a-f]+`).FindString(c.says(exitDone, "webhooks create http://"+testkit.DeadAddr(t)))
	c.says(exitDone, "snapshot save "+backup+" --encrypt-to "+key.Recipient().String(), "whole, encrypted")
	c.says(exitDone, "webhooks delete "+hook)
	c.says(exitDone, "cluster-key rotate")
	c.nodes[0].stop() // a running node remembers the old key for some minutes
	c.startAll()
	redis(c, "SET", "cart", "spoiled")

	c.says(exitFailed, "snapshot restore --yes "+backup, "nothing was changed", "add --identity")
	c.says(exitFailed, "snapshot restore --yes "+backup+" --identity "+wrong, "nothing was changed", "other keys")
	c.says(exitFailed, "snapshot restore --yes "+backup+" --identity "+identity, "1 Redis value(s) and item(s) without an owner", "only with --sessions revert")
	if got := redis(c, "GET", "cart"); got != "spoiled" {
		t.Errorf("without --sessions revert, the value is %q", got)
	}
	said := c.says(exitDone, "snapshot restore --yes --sessions revert "+backup+" --identity "+identity, "The webhook "+hook, "a login that has ended")
	if strings.Contains(said, "to revert them too") || strings.Contains(said, "stay in force") {
		t.Error(said)
	}
	if got := c.nodes[0].ask("GET", "/cluster/webhooks/"+hook+"/", "Bearer "+c.Operator, ""); got.Member(t, "enabled") != false || redis(c, "GET", "cart") != "good" {
		t.Errorf("the value is %q, and the webhook %v", redis(c, "GET", "cart"), got)
	}

	fresh := newProcesses(t, harness.ClusterConfig{Size: 1, RedisNamespace: "shop"})
	fresh.startAll()
	fresh.awaitNewestLevel()
	restore := "snapshot restore --yes --sessions all " + backup + " --identity " + identity
	fresh.says(exitFailed, restore, "the suffix .old")
	must.Do(t, os.WriteFile(fresh.ClusterKeyFile()+".old", oldKey, 0o600))
	fresh.says(exitDone, restore, "Decide it again")
	if got := fresh.nodes[0].status().Members[0].ClusterKeys; redis(fresh, "GET", "cart") != "good" || len(got) != 1 {
		t.Errorf("the value is %q, and the valid keys are %v", redis(fresh, "GET", "cart"), got)
	}
}

func TestClusterKey_OldFileIsAFindingAndNeverValidAgain(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 3})
	c.ownKeyFiles()
	c.startAll()
	n := c.others(c.leader())[0]
	old := c.readClusterKeys(n.keyFile())[0]
	c.says(exitDone, "cluster-key rotate")
	valid := c.readClusterKeys(n.keyFile())[0]

	c.giveKeys(n, old)
	n.signal(syscall.SIGHUP)
	doctorExits := func(want int) {
		testkit.Eventually(t, "doctor's verdict changes", func() bool { code, _ := c.holdfast("doctor"); return code == want })
	}
	doctorExits(exitFailed)
	c.says(exitFailed, "doctor", "can't start again", "USR2")
	c.says(2, "check", "CRITICAL", "can't start again")
	n.signal(syscall.SIGUSR2)
	doctorExits(exitDone)
	if got := c.readClusterKeys(n.keyFile()); !slices.Equal(got, []pki.Key{valid}) {
		t.Fatal("the node hasn't written its key")
	}

	// A replacement has never seen the rotation.
	n.stop()
	must.Do(t, os.RemoveAll(n.Dir))
	c.giveKeys(n, valid, old)
	n.start()
	c.converge()
	for _, m := range n.status().Members {
		if !slices.Equal(m.ClusterKeys, []string{valid.Name()}) {
			t.Errorf("%s accepts %v", m.ID, m.ClusterKeys)
		}
	}
}

func TestLostMajority_OperatorKeyIsReadOnly(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3, "--max-staleness", "2s")
	c.awaitNewestLevel()
	create := func(role, name string) string {
		return regexp.MustCompile(`hf[op]_[\w-]+`).FindString(c.says(exitDone, "keys create --role "+role+" --name "+name))
	}
	operator, support, revoked := create("operator", "kept"), create("support", "desk"), create("operator", "gone")
	c.says(exitDone, "keys revoke gone")
	n := c.nodes[0]
	for _, other := range c.others(n) {
		other.Kill()
	}
	status := func(key, request string) int {
		method, path, _ := strings.Cut(request, " ")
		return n.ask(method, path, "Bearer "+key, "").Status
	}
	testkit.Eventually(t, "the node is stale", func() bool { return status(operator, "GET /cluster/timeline/") == http.StatusServiceUnavailable })
	for _, request := range []string{"GET /cluster/status/", "GET /cluster/findings/"} {
		if got := []int{status(operator, request), status(support, request), status(revoked, request)}; !slices.Equal(got, []int{200, 503, 503}) {
			t.Errorf("%s: %v", request, got)
		}
	}
	for _, request := range []string{"GET /api/sessions/", "GET /api/audit/", "GET /cluster/snapshot/", "GET /cluster/keys/", "POST /cluster/nodes/n1/drain/"} {
		if got := status(operator, request); got != http.StatusServiceUnavailable {
			t.Errorf("%s: %d", request, got)
		}
	}
	c.Operator = operator
	c.says(exitFailed, "doctor", "2 of 3 voters")
	c.says(exitFailed, "rescue", "holdfast recover", "Decide it again")
}

func TestRecover_FinishesAfterInterruption(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	n := c.leader()
	session := c.login(`{"user_id":"ada"}`)
	for _, each := range c.nodes {
		each.Kill()
	}
	dryRun := "recover --data-dir " + n.Dir
	printed := regexp.MustCompile(`recover --data-dir \S+ --confirm \S+`)
	first := printed.FindString(c.says(exitFailed, dryRun))
	c.says(exitDone, first)
	for _, term := range []string{":x:", ":9999:", "::"} {
		c.says(exitFailed, regexp.MustCompile(`:\d+:`).ReplaceAllString(first, term), "start it normally")
	}
	for _, repeats := range []bool{true, false} {
		// A recovery removes the marker last, so this is the state after a kill.
		must.Do(t, datadir.WriteMarker(n.Dir, datadir.Marker{Reason: "lost writes", Intact: true}))
		c.says(exitFailed, dryRun+" --confirm other:1:1", "interrupted")
		command := printed.FindString(c.says(exitFailed, dryRun, "interrupted"))
		if repeats {
			command = first
		}
		c.says(exitDone, command, "recovered:", "holdfast heal")
		c.says(exitFailed, dryRun, "start it normally")
	}
	n.start()
	n.awaitReady()
	if got := n.ask("GET", "/api/sessions/current/", session, ""); got.Status != http.StatusOK {
		t.Errorf("the session is lost: %v", got)
	}
}

func TestRecover_SoleVoterNeedsNoneUnlessItCannotStart(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 1)
	n, session := c.nodes[0], c.login(`{"user_id":"ada"}`)
	n.stop()
	dryRun := "recover --data-dir " + n.Dir
	last := must.Get(cluster.LastIndex(n.Dir))(t)
	c.says(exitFailed, fmt.Sprintf("%s --confirm n1:1:%d", dryRun, last-1), "start it normally")

	must.Do(t, datadir.WriteMarker(n.Dir, datadir.Marker{Reason: "lost writes", Intact: true}))
	said := c.says(exitFailed, dryRun, "nothing was changed")
	c.says(exitDone, regexp.MustCompile(`recover --data-dir .*`).FindString(said), "recovered:")
	n.start()
	n.awaitReady()
	if c.accepting(session) != 1 {
		t.Error("the session is lost")
	}
}

func TestDoctor_SuggestsRemovingAReplacedNode(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	c := startProcesses(t, 3)
	spare := c.nodes[2]
	spare.Kill()
	must.Do(t, os.RemoveAll(spare.Dir))
	spare.Args = append(spare.Args, "--node-id", "spare")
	spare.start()
	var remedy []string
	testkit.Eventually(t, "doctor names the dead one of four voters", func() bool {
		_, said := c.holdfast("doctor")
		remedy = regexp.MustCompile(`replaced it, run holdfast (cluster remove n3)`).FindStringSubmatch(said)
		return remedy != nil && strings.Contains(said, "there are 4 voters")
	})
	testkit.Eventually(t, "the removal succeeds", func() bool {
		code, _ := c.holdfast(strings.Fields(remedy[1] + " --yes")...)
		return code == exitDone
	})
	c.nodes[0].Kill()
	testkit.Eventually(t, "logins survive the next failure", func() bool {
		return spare.ask("POST", "/api/sessions/create/", "Bearer "+c.Service, "{}").Status == http.StatusCreated
	})
}
