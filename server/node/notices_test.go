package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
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

func TestNotices_ReportRejectedWrites(t *testing.T) {
	c := nodetest.NewCluster(t, 1, "--protected-keys", "role")
	n, service := c.Nodes[0], "Bearer "+c.Service
	restart := func(args ...string) {
		n.Stop()
		at := slices.Index(n.Args, "--writable-keys")
		n.Args, n.Logs = append(slices.Delete(n.Args, at, at+2), args...), new(nodetest.Buffer)
		n.Start()
		n.AwaitReady()
	}
	reject := func(method, path, authorization, body string, headers ...string) {
		t.Helper()
		if got := n.Ask(method, "/api/sessions/"+path, authorization, body, headers...); !strings.Contains(got.Body, "protected_key") {
			t.Fatal(got)
		}
	}
	want := func(want bool, texts ...string) {
		t.Helper()
		findings := n.Ask("GET", "/cluster/findings/", "Bearer "+c.Operator, "").Body
		for place, all := range map[string]string{"findings": findings, "log": n.Logs.String()} {
			for _, text := range texts {
				if strings.Contains(all, text) != want {
					t.Errorf("%q in the %s: want %t", text, place, want)
				}
			}
		}
	}
	const noList = "no fields are listed"
	const create = `{"user_id":"ada","data":{"theme":1,"basket":1,"locale":1,"coupon":1,"role":1}}`
	token := n.Ask("POST", "/api/sessions/create/", service, create).Member(t, "token").(string)
	login := "Bearer " + must.Get(c.Files.Login("user|grace", time.Now()))(t)

	restart("--writable-keys", "[]")
	reject("PATCH", "current/", "Session "+token, `{"invented":1}`)
	reject("PATCH", "current/", "Session "+token, `{"role":2}`)
	want(false, "403 protected_key")

	restart()
	reject("POST", "create/", login, `{"data":{"invented":"private"}}`)
	want(true, noList, "never add a role or a plan")
	testkit.Eventually(t, "the user's history names the field", func() bool {
		return strings.Contains(n.Ask("GET", "/api/history/?user_id=user%7Cgrace", "Bearer "+c.Operator, "").Body, "invented")
	})
	forwarded := []string{"Holdfast-Session", token, "Holdfast-Authority", "session"}
	reject("PATCH", "current/", "Session "+token, `{"invented":1,"theme":"private"}`)
	reject("PATCH", "current/", "Session "+token, `{"theme":"private"}`)
	reject("PATCH", "current/", service, `{"basket":2}`, forwarded...)
	reject("PATCH", "?user_id=ada", service, `{"locale":2}`, forwarded...)
	reject("POST", "create/", service, `{"user_id":"ada","data":{"coupon":2}}`, forwarded...)
	want(true, "theme", "basket", "locale", "coupon")
	want(false, "invented", "private")
	if count := strings.Count(n.Logs.String(), `"check":"writable-keys"`); count != 5 {
		t.Errorf("the log has %d warnings, want one for each field and one without a name", count)
	}
	for _, f := range c.Status(n).Members[0].Findings {
		if f.Subject == "writable-keys" && f.Level != health.Warn { // holdfast check ignores only a member's warnings
			t.Errorf("any user can set off the alarm: %+v", f)
		}
	}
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
