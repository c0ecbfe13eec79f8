package devcluster

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestConsole_KillsLeader(t *testing.T) {
	serve := func(handler http.HandlerFunc) string {
		node := httptest.NewServer(handler)
		t.Cleanup(node.Close)
		return node.Listener.Addr().String()
	}
	follower := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/leaderz" {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}
	process := must.Get(child.Start(exec.Command("sleep", "600")))(t)
	t.Cleanup(process.Kill)
	leader := func(w http.ResponseWriter, _ *http.Request) {
		if process.Ended() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	c := &localCluster{term: &terminal{w: &bytes.Buffer{}}, nodes: []*server{
		{id: "n1", httpAddr: serve(follower)},
		{id: "n2", httpAddr: serve(leader)},
		{id: "n3", httpAddr: serve(follower)},
	}}
	c.nodes[1].process.Store(process)
	console := c.withExperiment(http.NotFoundHandler())
	for _, step := range []struct {
		method, site string
		status       int
		body         string
		dead         bool
	}{
		{"POST", "cross-site", http.StatusForbidden, "cross-origin", false},
		{"POST", "same-site", http.StatusForbidden, "cross-origin", false}, // another port of the same host
		{"GET", "same-origin", http.StatusOK, `{"refusal":""}`, false},
		{"POST", "same-origin", http.StatusOK, `{"node":"n2"}`, true},
		{"GET", "same-origin", http.StatusOK, `{"refusal":"A killed node restarts after 5 s; `, true},
		{"POST", "same-origin", http.StatusServiceUnavailable, "killing another one before then would stop all writes", true},
	} {
		r := httptest.NewRequest(step.method, "http://127.0.0.1:7610/dev/kill-leader", nil)
		r.Header.Set("Sec-Fetch-Site", step.site)
		w := httptest.NewRecorder()
		console.ServeHTTP(w, r)
		if w.Code != step.status || !strings.Contains(w.Body.String(), step.body) || w.Header().Get("Holdfast-Dev") != "kill-leader" {
			t.Errorf("%s from %s: %d %s", step.method, step.site, w.Code, w.Body)
		}
		if process.Ended() != step.dead {
			t.Fatalf("after %s from %s, the leader has ended: %v, want %v", step.method, step.site, process.Ended(), step.dead)
		}
	}
}
