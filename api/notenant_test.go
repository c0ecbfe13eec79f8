package api

import (
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// The access model tries this key on every route. These tests cover what the model doesn't send or read.

func addNoTenantKey(t *testing.T, n *node) string {
	key := n.secret(must(auth.AddKey(n.keysFile, auth.Key{Name: "office", Role: auth.RoleService, Tenant: session.NoTenant})))
	if err := n.server.cfg.Keys.Reload(); err != nil {
		t.Fatal(err)
	}
	return key
}

func TestNoTenantKey_CannotNameATenant(t *testing.T) {
	n := newTenantNode(t)
	key := bearer(addNoTenantKey(t, n.node))
	n.do("POST", "/api/sessions/create/", `{"user_id":"u2","tenant_id":"\u0000"}`, key).wantCode(403, "forbidden")
	n.do("POST", "/api/sessions/create/", `{"user_id":"u3","tenant_id":"acme"}`, key).wantCode(403, "forbidden")

	events := n.do("GET", "/api/history/?user_id=u3", "", bearer(n.service)).want(200).get("events").([]any)
	if len(events) != 1 || events[0].(map[string]any)["tenant_id"] != nil {
		t.Errorf("the rejected login must be recorded without a tenant: %v", events)
	}
}

func TestNoTenantKey_MustNameAUserToListSessions(t *testing.T) {
	n := newTenantNode(t)
	n.do("GET", "/api/sessions/?user_id=", "", bearer(addNoTenantKey(t, n.node))).wantCode(400, "invalid_request")
}
