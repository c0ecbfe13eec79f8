package node_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cmd/internal/server/node/nodetest"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestNotices_AppearInTheLogAndTheFindings(t *testing.T) {
	c := nodetest.NewCluster(t, 1)
	n := c.Nodes[0]
	wantWarning := func(want bool, texts ...string) {
		t.Helper()
		for place, all := range map[string]string{"findings": n.Ask("GET", "/cluster/findings/", "Bearer "+c.Operator, "").Body, "log": n.Logs.String()} {
			for _, text := range texts {
				if strings.Contains(all, text) != want {
					t.Errorf("%q in the %s: want %t", text, place, want)
				}
			}
		}
	}
	user := n.Login()
	wantWarning(false, "--writable-keys", "--trusted-proxies", "--jwt-issuer")
	for _, patch := range []string{`{"cart":[2]}`, `{"cart":[3]}`} {
		if got := n.Ask("PATCH", "/api/sessions/current/", user, patch, "X-Forwarded-For", "192.0.2.1"); got.Status != http.StatusOK {
			t.Fatal(got)
		}
	}
	wantWarning(true, "--writable-keys", "--jwt-writable-keys", "--trusted-proxies")
	for _, check := range []string{"writable-keys", "trusted-proxies"} { // on a busy machine, other checks may warn too
		if count := strings.Count(n.Logs.String(), `"check":"`+check+`"`); count != 1 {
			t.Errorf("the log has %d warnings about %s, want 1", count, check)
		}
	}

	n.Stop()
	n.Args = append(n.Args, "--trusted-proxies", "127.0.0.0/8",
		"--jwt-issuer", "http://id.example/", "--jwt-jwks-file", c.Files.Jwks(), "--jwt-user-prefix", "a|,b|")
	n.Logs = new(nodetest.Buffer)
	n.Start()
	n.AwaitReady()
	n.Ask("GET", "/api/sessions/current/", user, "", "X-Forwarded-For", "192.0.2.1")
	testkit.Eventually(t, "the node has checked itself", func() bool { return strings.Contains(n.Logs.String(), "has no TLS") })
	wantWarning(true, "http://id.example/ has no TLS")
	wantWarning(false, "--trusted-proxies")
}

func TestEventRetention_DeletesHistoriesAndWarns(t *testing.T) {
	c := nodetest.NewCluster(t, 1, "--event-retention", "1s")
	n := c.Nodes[0]
	if got := n.Ask("POST", "/api/sessions/create/", "Bearer "+c.Service, `{"user_id":"ada"}`); got.Status != http.StatusCreated {
		t.Fatal(got)
	}
	testkit.Eventually(t, "the login has left the history", func() bool {
		got := n.Ask("GET", "/api/history/?user_id=ada", "Bearer "+c.Operator, "")
		return got.Status == http.StatusOK && !strings.Contains(got.Body, `"created"`)
	})
	testkit.Eventually(t, "the log has the warning", func() bool { return strings.Contains(n.Logs.String(), "webhooks may miss events") })
}
