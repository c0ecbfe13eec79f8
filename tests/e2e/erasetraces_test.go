package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// This is an auditor's test: one person has a mark in every field that Holdfast stores, and uses every feature. After the steps in
// docs/personal-data.md, only the marks that its table lists may be left in any file.
func TestEraseUser_LeavesOnlyDocumentedCopies(t *testing.T) {
	t.Parallel()
	marks := regexp.MustCompile(`<[a-z ]{4,30}>|198\.51\.100\.\d|ada@example\.com`)
	documented := []string{"<impersonation reason>", "<item without owner>", "<key that staff changed>"}

	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.Copy(w, r.Body) // as many error pages do
	}))
	defer receiver.Close()
	c := startProtected(t, "--webhook-allow", "127.0.0.1/32", "--auth-claims", "email")
	c.says(exitDone, "webhooks create "+receiver.URL)
	send := func(request, body string, headers ...string) (token string) {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		headers = append(headers, "Idempotency-Key", "<idempotency>"+body[:min(len(body), 20)])
		if strings.HasPrefix(path, "/api/sessions/") {
			headers = append(headers, "Holdfast-Client-User-Agent", "<user agent>")
		}
		got := c.nodes[0].ask(method, path, "Bearer "+c.Service, body, headers...)
		if got.Status >= 300 {
			t.Fatalf("%s: %v", request, got)
		}
		return regexp.MustCompile(`hfs_[^"]+`).FindString(got.Body)
	}
	as := func(token string, n string) []string {
		return []string{"Holdfast-Session", token, "Holdfast-Client-IP", "198.51.100." + n}
	}
	now := time.Now().Format(time.RFC3339)

	bob := c.login(`{"user_id":"bob","data":{"k":"v"}}`)
	c.logIn() // through forward authentication, with an email address, also as a claim, and the provider's tokens
	visitor := send("POST /api/sessions/create/", `{"data":{"cart":"<carried data>"}}`, "Holdfast-Client-IP", "198.51.100.1")
	ada := send("POST /api/sessions/create/", `{"user_id":"ada","tenant_id":"<tenant>","data":{"<data key>":"<data>"},"carry":["cart"],"writable_keys":["<writable key>"],
		"app":"wiki","email":"<email>","name":"<login name>","groups":["<group>"],
		"auth":{"issuer":"<issuer>","subject":"<subject>","sid":"<provider sid>","method":"<method>","acr":"<level>","amr":["<methods>"]}}`, as(visitor, "2")...)
	send("PATCH /api/sessions/current/", `{"k":"<patched data>"}`, as(ada, "3")...)
	c.nodes[0].ask("PATCH", "/api/sessions/by-id/"+ada[4:40]+"/", "Session "+ada, `{"label":"<label>"}`)
	send("PATCH /api/sessions/?user_id=ada", `{"all":"<data of all sessions>"}`)
	send("POST /api/sessions/impersonate/", `{"user_id":"grace","reason":"<impersonation reason>","data":{"k":"<impersonation data>"}}`, as(ada, "4")...)
	send("POST /api/sessions/refresh/", "", as(ada, "5")...)
	ada = send("POST /api/sessions/step-up/", `{"auth":{"issuer":"<issuer>","subject":"<subject>","sid":"<second sid>","time":"`+now+`"}}`, as(ada, "6")...)
	send("DELETE /api/sessions/current/", "", as(send("POST /api/sessions/create/", `{"user_id":"ada", "auth":{"issuer":"i","subject":"<former subject>"}}`), "7")...)
	c.nodes[0].ask("POST", "/api/sessions/create/", "Bearer "+c.Service, `{"user_id":"ada","data":{"<rejected data>":1},"idle_timeout":"1000d"}`, "Holdfast-Client-IP", "198.51.100.8")
	c.nodes[0].ask("PATCH", "/api/sessions/?user_id=ada", "Bearer "+c.Operator, `{"<key that staff changed>":"<value from staff>"}`)

	c.says(exitDone, "sessions list --email <email>", "<login name>")
	c.says(exitFailed, "sessions revoke-user --email ada@example.com --name <searched>", "no session has")

	owned := []string{"Holdfast-TTL", "600", "Holdfast-Owner", "<owner>"}
	send("PUT /api/items/carts/%3Citem%20key%3E/", "<item value>", append(owned, "Content-Type", "<content type>")...)
	send("PUT /api/items/codes/%3Ctaken%20key%3E/", "<taken value>", owned...)
	send("POST /api/items/codes/%3Ctaken%20key%3E/take/", "")
	send("POST /api/items/limits/%3Ccounter%3E/increment/", "", owned...)
	send("POST /api/items/drafts/", `{"items":[{"key":"<bulk key>","value":"","ttl":600,"owner":"ada"}]}`)
	send("PUT /api/items/shop/%3Clinked%20key%3E/", "<linked value>", "Holdfast-TTL", "600", "Holdfast-Login", "user=ada&iss=i&sid=<linked sid>", "Holdfast-Client-IP", "198.51.100.9")
	send("PUT /api/items/carts/k/", "<item without owner>", "Holdfast-TTL", "600")

	c.converge()
	for _, n := range c.nodes { // so that the data is in table.db
		n.stop()
		if found := testkit.FindInFiles(t, n.Dir, marks); len(found) < 30 {
			t.Errorf("before the erasure, the search finds only %q", found)
		}
		n.start()
		n.awaitReady()
	}
	c.says(exitFailed, "sessions erase-user --yes ADA", "did you mean ada?")
	c.says(exitDone, "sessions erase-user --yes ada --owner <owner>", "erased 3 sessions, 5 items", "Audit trail", "compact --trim-log", "Backups")
	c.says(exitDone, "sessions erase-user --yes ada", "found no sessions, items, or events of ada")
	c.converge()
	for _, n := range c.nodes {
		n.stop()
		c.says(exitDone, "compact --trim-log --data-dir "+n.Dir)
		if found := testkit.FindInFiles(t, n.Dir, marks); !slices.Equal(found, documented) {
			t.Errorf("%s still has %q", n.ID, found)
		}
		n.start()
		n.awaitReady()
		n.reads(bob, "v")
	}
	if c.accepting("Session "+ada) != 0 {
		t.Error("the erased session is back")
	}
}
