package main

import (
	"strings"
	"testing"
)

func TestEraseUser_FailsForAnUnknownTenant(t *testing.T) {
	t.Parallel()
	for name, keyFlags := range map[string]string{"no tenant keys": "", "tenant keys": "--name blog --tenant blog"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startLoneNode(t)
			erase := func(code int, flags string, texts ...string) {
				t.Helper()
				n.says(code, strings.Fields("sessions erase-user --yes "+flags), texts...)
			}
			post := func(body string) string {
				return n.Ask("POST", "/cluster/users/erase/", "Bearer "+n.Cluster.Operator, body).Body
			}
			token := n.logIn(n.Cluster.Service, `{"user_id":"live","tenant_id":"acme"}`)
			left := n.logIn(n.Cluster.Service, `{"user_id":"left","tenant_id":"closed"}`)
			n.Ask("DELETE", "/api/sessions/current/", "Session "+left, "")
			n.logIn(n.Cluster.Service, `{"user_id":"left"}`)
			n.putItem(n.Cluster.Service, "carts", "owner")
			if keyFlags != "" {
				n.createKey(keyFlags + " --namespaces blog")
				erase(exitDone, "live --tenant-id blog", "found no")
			}

			for _, user := range []string{"live", "left", "owner", "live"} { // a rejected attempt is no erasure
				erase(exitFailed, user+" --tenant-id typo", "check the tenant's spelling")
				erase(exitFailed, user+" --tenant-id typo --dry-run", "check the tenant's spelling")
				got := post(`{"user_id":"` + user + `","tenant_id":"typo"}`)
				if !strings.Contains(got, "change_refused") {
					t.Errorf("%s gets %s", user, got)
				}
			}
			for range 2 {
				got := post(`{"user_ids":["live","nobody"],"tenant_id":"typo"}`)
				if strings.Count(got, "change_refused") != 1 || !strings.Contains(got, `"done"`) {
					t.Errorf("a list gets %s", got)
				}
			}
			erase(exitFailed, "live --tenant-id ACME", "did you mean acme?")
			erase(exitFailed, "other --owner owner --tenant-id typo", "check the tenant's spelling")
			erase(exitDone, "nobody --tenant-id typo", "found no")
			erase(exitDone, "left --tenant-id acme", "found no") // the tenant has somebody else's session

			erase(exitDone, "left --tenant-id closed", "2 events")
			erase(exitDone, "left --tenant-id closed", "found no") // only the audit trail still has this tenant
			erase(exitFailed, "left --tenant-id typo", "check the tenant's spelling")
			erase(exitFailed, "live --tenant-id closed", "check the tenant's spelling")
			n.wantItem("carts", "owner", true)
			if !n.accepts(token) {
				t.Error("a rejected erasure has ended a session")
			}
		})
	}
}

func TestSessionsVerbs_FindAPersonByEmail(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	run := func(code int, command string, texts ...string) string {
		t.Helper()
		return n.says(code, strings.Fields("sessions "+command), texts...)
	}
	ada := n.logIn(n.shop, `{"user_id":"53","email":"ada@example.org"}`)
	otherUser := n.logIn(n.Cluster.Service, `{"user_id":"53","email":"zoe@example.org"}`)
	left := n.logIn(n.shop, `{"user_id":"6","email":"out@example.org"}`)
	n.Ask("DELETE", "/api/sessions/current/", "Session "+left, "")
	twin := n.logIn(n.shop, `{"user_id":"7","email":"twin@example.org"}`)
	n.logIn(n.shop, `{"user_id":"8","email":"twin@example.org"}`)

	for _, address := range []string{"ADA@example.org", "zoe@example.org"} {
		if said := run(exitDone, "history --email "+address, "53"); strings.Count(said, "created") != 1 {
			t.Errorf("the history of %s:\n%s", address, said)
		}
	}
	if said := run(exitDone, "history ada@example.org", "did you mean 53?"); strings.Contains(said, "complete") {
		t.Errorf("an address's empty history is called complete:\n%s", said)
	}
	for verb, flags := range map[string]string{"history": "", "erase-user": " --yes"} {
		const byID = "logged out is found only by the user ID"
		run(exitFailed, verb+flags+" --email out@example.org", byID)
		run(exitDone, verb+flags+" out@example.org", byID)
		run(exitFailed, verb+flags+" --email twin@example.org", "2 people", "sessions "+verb+" 7 --tenant-id acme")
		run(exitFailed, verb+flags+" --email ada@example.org --tenant-id other", "only elsewhere")
		run(exitUsage, verb+flags+" --email ada@example.org 53")
		run(exitUsage, verb+flags+" --email ada@example.org --no-tenant-key")
		run(exitUsage, verb+flags+" --email=")
	}
	run(exitDone, "erase-user --dry-run --email ada@example.org", "1 session")
	run(exitDone, "erase-user --yes --email ada@example.org", "erased 1 session")
	if n.accepts(ada) || !n.accepts(twin) {
		t.Error("the wrong session has ended")
	}
	if !n.accepts(otherUser) {
		t.Error("somebody else with the same ID was erased")
	}
}
