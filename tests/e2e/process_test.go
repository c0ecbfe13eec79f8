package e2e

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// checkCounters checks that every node has all acknowledged writes.
func (c *processCluster) checkCounters(counters []*countingClient) {
	c.t.Helper()
	for _, w := range counters {
		for _, failure := range w.failed {
			c.t.Errorf("a request to a surviving node failed: %s", failure)
		}
		if w.acked == 0 {
			c.t.Errorf("a counter on %s never counted", w.node.ID)
		}
		for _, n := range c.nodes {
			got := n.ask("GET", "/api/sessions/current/", w.session, "", "Holdfast-Consistency", "strong")
			if got.Status != http.StatusOK || got.Member(c.t, "session", "data", "n") != float64(w.acked) {
				c.t.Errorf("%d was acknowledged, %s says %v", w.acked, n.ID, got)
			}
			// The session's version shows that each patch took effect once, even if it was retried.
			if version := got.Member(c.t, "session", "version"); version != float64(w.acked+1) {
				c.t.Errorf("%d patches made version %v", w.acked, version)
			}
		}
	}
}

func TestLeaderKill_LosesNoRequestsOrWrites(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	for range 2 {
		leader := c.leader()
		counters := c.count(c.others(leader), 4, func(progress func()) {
			progress()
			leader.Kill()
			progress()
			leader.start()
			leader.awaitReady()
			progress()
		})
		c.checkCounters(counters)
		c.converge()
	}
}

func TestIsolatedNode_RejectsAfterMaxStaleness(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3, "--max-staleness", "2s", "--request-timeout", "1s")
	session := c.nodes[0].create(`{"n":0}`)
	patched := c.nodes[0].ask("PATCH", "/api/sessions/current/", session, `{"n":1}`)
	cut := c.others(c.leader())[0]
	if got := cut.ask("GET", "/api/sessions/current/", session, "", "Holdfast-Index", patched.Index); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	for _, n := range c.others(cut) {
		n.signal(syscall.SIGSTOP)
	}
	testkit.Eventually(t, "the node is not ready any more", func() bool {
		return cut.ask("GET", "/readyz", "", "").Status == http.StatusServiceUnavailable
	})
	for _, headers := range [][]string{nil, {"Holdfast-Index", patched.Index}, {"Holdfast-Consistency", "strong"}} {
		got := cut.ask("GET", "/api/sessions/current/", session, "", headers...)
		if got.Status != http.StatusServiceUnavailable {
			t.Errorf("cut off, asked with %v: %v", headers, got)
		}
	}
	// "Writes fail" in docs/trouble.md describes these responses. A node that is
	// cut off must not respond with 401 or 404, as it does not know whether the session exists.
	service := "Bearer " + c.Service
	unknown := "Session " + "hfs_01890000-0000-7000-8000-000000000000." + strings.Repeat("A", 43)
	for _, test := range []struct{ method, path, authorization, body, code string }{
		{"GET", "/api/sessions/current/", session, "", "stale_node"},
		{"GET", "/api/sessions/current/", unknown, "", "stale_node"},
		{"PATCH", "/api/sessions/current/", session, `{"n":2}`, "stale_node"},
		{"POST", "/api/sessions/refresh/", session, `{}`, "stale_node"},
		{"DELETE", "/api/sessions/current/", session, "", "stale_node"},
		{"POST", "/api/sessions/invalidate-all/", session, `{}`, "stale_node"},
		{"POST", "/api/sessions/create/", service, `{"user_id":"ada"}`, "no_leader"},
		{"PUT", "/api/items/carts/1/", service, `x`, "no_leader"},
	} {
		got := cut.ask(test.method, test.path, test.authorization, test.body, "Holdfast-TTL", "60")
		if got.Status != http.StatusServiceUnavailable || !strings.Contains(got.Body, `"code":"`+test.code+`"`) {
			t.Errorf("%s %s: %v, want %s", test.method, test.path, got, test.code)
		}
	}
	for _, n := range c.others(cut) {
		n.signal(syscall.SIGCONT)
	}
	cut.awaitReady()
	testkit.Eventually(t, "it serves again", func() bool {
		return cut.ask("GET", "/api/sessions/current/", session, "", "Holdfast-Index", patched.Index).Status == http.StatusOK
	})
	c.converge()
}
