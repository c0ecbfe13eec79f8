package api_test

import (
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

// The access model tries this key on every route. These tests cover what the model doesn't send or read.

func addNoTenantKey(t *testing.T, n *Node) string {
	key := n.Secret(Must(auth.AddKey(n.KeysFile, auth.Key{Name: "office", Role: auth.RoleService, Tenant: session.NoTenant, Namespaces: []string{"acme"}})))
	if err := n.Config.Keys.Reload(); err != nil {
		t.Fatal(err)
	}
	return key
}

func TestNoTenantKey_CannotNameATenant(t *testing.T) {
	n := newTenantNode(t, nil)
	key := Bearer(addNoTenantKey(t, n.Node))
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u2","tenant_id":"\u0000"}`, key).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u3","tenant_id":"acme"}`, key).WantCode(403, "forbidden")

	events := n.Do("GET", "/api/history/?user_id=u3", "", Bearer(n.Service)).Want(200).Get("events").([]any)
	if len(events) != 1 || events[0].(map[string]any)["tenant_id"] != nil {
		t.Errorf("the rejected login must be recorded without a tenant: %v", events)
	}
}

func TestNoTenantKey_MustNameAUserToListSessions(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Do("GET", "/api/sessions/?user_id=", "", Bearer(addNoTenantKey(t, n.Node))).WantCode(400, "invalid_request")
}
