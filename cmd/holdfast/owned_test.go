package main

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestRevokeUser_OwnedItems(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	key := "Bearer " + n.Cluster.Operator
	for _, namespace := range []string{"carts", "express-session"} {
		n.Ask("POST", "/api/items/"+namespace+"/", key, `{"items":[{"key":"a","ttl":600,"owner":"ada"},{"key":"b","ttl":600,"owner":"bob"}]}`)
	}
	const both = "in carts, express-session. If a framework"
	n.says(1, strings.Fields("sessions revoke-user ada"), "revoked 0 session(s)", both, "or add --namespaces none")
	support := regexp.MustCompile(`hf\w_[\w-]{43}`).FindString(n.says(0, strings.Fields("keys create --role support --name desk")))
	n.says(1, strings.Fields("sessions revoke-user ada --key "+support), "may still be logged in")
	n.says(0, strings.Fields("sessions revoke-user ada --namespaces none --key "+support), both)
	n.says(0, strings.Fields("sessions list ada"), both)
	n.says(0, strings.Fields("sessions revoke-user ada --namespaces expres-session"), "deleted 0 items", both)
	n.says(0, strings.Fields("sessions revoke-user ada --namespaces express-session"), "deleted 1 item in", "in carts. If")
	n.says(0, strings.Fields("sessions list ada"), "in carts. If")
	n.says(0, strings.Fields("sessions list bob"), both)
}

func TestRevokeAll_NeedsADecisionOnUnlinkedItems(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flags string
		code  int
		says  string
	}{
		{"--yes", exitFailed, "logged in through carts"},
		{"--yes -o json --empty-items none", exitFailed, "add --empty-redis none"},
		{"--yes --empty-redis shop", exitFailed, "add --empty-items none"},
		{"--yes --empty-items none --empty-redis none", exitDone, ""},
		{"--yes --empty-items django --empty-redis shop", exitDone, ""},
		{"--yes --tenant-id acme", exitDone, ""},
		{"--yes --created-before 2026-12-24T18:00Z", exitDone, ""},
		{"--dry-run", exitDone, ""},
	} {
		var sent []byte
		node := func(w http.ResponseWriter, r *http.Request) {
			sent, _ = io.ReadAll(r.Body)
			responding(200, `{"revoked":1,"exact":true,"untouched":{"items":["carts"],"redis":["cache"]}}`)(w, r)
		}
		code, _, errs := verbAgainst(t, node, strings.Fields("sessions revoke-all "+c.flags)...)
		if code != c.code || !strings.Contains(errs, c.says) || len(sent) == 0 || bytes.Contains(sent, []byte("none")) {
			t.Errorf("%s: exit code %d after sending %s: %s", c.flags, code, sent, errs)
		}
	}
}

func TestAdopt_OnlyTheNamedNamespace(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	for _, namespace := range []string{"carts", "shop", "office"} {
		n.Ask("POST", "/api/items/"+namespace+"/", "Bearer "+n.Cluster.Operator, `{"items":[{"key":"a/1","value":"dg==","ttl":600,"owner":"ada"},
			{"key":"guest","value":"dg==","ttl":600},{"key":"marker","value":"dg==","ttl":60,"owner":"bob"}]}`)
	}
	n.says(0, strings.Fields("sessions adopt shop"), "adopted 1 login, and skipped 2 items")
	n.says(0, strings.Fields("sessions adopt shop"), "adopted 0 logins")
	n.says(0, strings.Fields("sessions adopt shpo"), "shpo has no items")
	n.says(0, strings.Fields("sessions list ada --output json"), `"store": "shop"`, "in carts, office. If")
	n.says(0, strings.Fields("sessions adopt office"), "adopted 1 login")
	n.says(0, strings.Fields("doctor"), "the namespaces office, shop link sessions without a tenant")
	n.says(1, strings.Fields("sessions revoke-user ada"), "revoked 2 session(s)", "in carts. If")
}
