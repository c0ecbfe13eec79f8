package main

import (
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
	n.says(0, strings.Fields("sessions revoke-user ada"), "revoked 0 session(s)", both)
	n.says(0, strings.Fields("sessions list ada"), both)
	n.says(0, strings.Fields("sessions revoke-user ada --namespaces expres-session"), "deleted 0 items", both)
	n.says(0, strings.Fields("sessions revoke-user ada --namespaces express-session"), "deleted 1 item in", "in carts. If")
	n.says(0, strings.Fields("sessions list ada"), "in carts. If")
	n.says(0, strings.Fields("sessions list bob"), both)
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
	n.says(0, strings.Fields("sessions revoke-user ada"), "revoked 2 session(s)", "in carts. If")
}
