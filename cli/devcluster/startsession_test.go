package devcluster

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestConsole_StartPageChecksEveryNode(t *testing.T) {
	files := must.Get(OpenFiles(t.TempDir()))(t)
	key := must.Get(files.ReadKey(auth.RoleService))(t)
	const token = "hfs_secret"
	live := true
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/leaderz":
			w.WriteHeader(http.StatusTooManyRequests)
		case r.Method == http.MethodPost && r.Header.Get("Authorization") == "Bearer "+key:
			w.WriteHeader(http.StatusCreated)
			_, _ = w.Write([]byte(`{"token":"` + token + `","session":{"id":"the-id"}}`))
		case r.URL.Path == "/api/sessions/current/" && (!live || r.Header.Get("Authorization") != "Session "+token):
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(node.Close)
	at := must.Get(url.Parse(node.URL))(t)
	port := must.Get(strconv.Atoi(at.Port()))(t)
	c := &localCluster{flags: &Options{Port: port}, files: files, nodes: []*server{{id: "n1", httpAddr: at.Host}, {id: "n2", httpAddr: testkit.DeadAddr(t)}}}
	console := c.withExperiment(http.NotFoundHandler())
	ask := func(method string) string {
		w := httptest.NewRecorder()
		console.ServeHTTP(w, httptest.NewRequest(method, "http://127.0.0.1:7610/dev/session", nil))
		return strings.TrimSpace(w.Body.String())
	}
	respond := func(id, session string) string {
		return `{"nodes":[{"id":"n1","up":true,"leads":false,"session":` + session + `},{"id":"n2","up":false,"leads":false,"session":0}],"session_id":"` + id + `","user":"ada"}`
	}
	if got := ask("GET"); got != respond("", "0") {
		t.Errorf("before the login: %s", got)
	}
	if got := ask("POST"); got != respond("the-id", "200") {
		t.Errorf("after the login: %s", got)
	}
	live = false
	if got := ask("GET"); got != respond("the-id", "401") {
		t.Errorf("after the logout: %s", got)
	}
}
