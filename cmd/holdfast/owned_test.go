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
