package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// Every route of the API must honor or reject a named tenant, unless this test lists it as one in which no key selects anything.
func TestRoutes_IgnoreNoTenant(t *testing.T) {
	selectNothing := []string{
		"/api/sessions/create/", "/api/sessions/refresh/", "/api/sessions/step-up/", "/api/sessions/impersonate/",
		"/api/sessions/current/", "/api/sessions/current/provider-tokens/", "/api/sessions/current/access-token/",
		"/api/sessions/current/events/", "/api/sessions/events/", "/api/tokens/", "/api/backchannel-logout/",
	}
	honored := map[string][]string{
		"GET /api/sessions/": {"tenant_id", "Tenant-ID", "tenant_has_key"}, "GET /api/history/": {"tenant_id", "Tenant-ID", "tenant_has_key"},
		"POST /api/sessions/search/": {"tenant_id", "Tenant-ID"}, "GET /api/users/": {"tenant_id", "Tenant-ID"},
	}
	n := newTenantNode(t, nil)
	fill := strings.NewReplacer(":id", n.foreign.id, ":namespace", "carts", ":key", "a")
	for _, route := range api.RouteTable() {
		if !strings.HasPrefix(route.Path, "/api/") {
			continue
		}
		name, path := route.Method+" "+route.Path, fill.Replace(route.Path)+"?user_id=u1&"
		t.Run(name, func(t *testing.T) {
			for _, parameter := range []string{"tenant_id", "Tenant-ID", "tenant_has_key", "tenant", "x-%74enant"} {
				isHonored := slices.Contains(honored[name], parameter)
				want := !isHonored && !slices.Contains(selectNothing, route.Path)
				got := n.Do(route.Method, path+parameter+"=false", "", Bearer(n.Service))
				if rejected := strings.Contains(string(got.Body), "takes no tenant"); rejected != want {
					t.Errorf("?%s: rejected is %t: %s", parameter, rejected, got.Body)
				}
				if isHonored { // only a handler that reads the parameter refuses it to another tenant's key
					n.Do(route.Method, path+parameter+"=false", "", Bearer(n.key)).Want(403)
				}
			}
			if route.Method == "DELETE" && !slices.Contains(selectNothing, route.Path) {
				for _, body := range []string{`{"tenant_id":"a"}`, `{"of":[{"\u0054enant":1}]}`, `tenant_id=a`, `{"tenant":"a"`} {
					n.Do("DELETE", path, body, Bearer(n.Service)).Want(400).Has("takes no tenant in its body")
				}
			}
		})
	}
	for _, path := range []string{"/cluster/sessions/revoke-all/", "/cluster/users/erase/"} {
		n.Do("POST", path+"?tenant_id=acme", "", Bearer(n.Operator)).Want(400).Has("JSON body")
	}
}

func TestNamedTenant_SparesValuesAndUsers(t *testing.T) {
	n := newTenantNode(t, nil)
	key, byID := Bearer(n.Service), "/api/sessions/by-id/"+n.foreign.id+"/"
	n.Do("PATCH", byID, `{"tenant_id":"acme"}`, key).Want(200)
	n.Do("PUT", "/api/items/carts/tenant/?owner=tenant", `{"tenant_id":"acme"}`, key, "Holdfast-TTL: 60").Want(201)
	for _, body := range []string{`{"reason":"lieutenant left"}`, `{"reason":"tenant: gone"}`, `the tenant left`} {
		n.Do("DELETE", "/api/items/carts/tenant/", body, key).Want(204)
	}
	n.Do("POST", logOutEverywhere+"?tenant=acme", `{"keep_current":true}`, key, "Holdfast-Session: "+n.foreign.token).Want(200)
	n.Do("POST", logOutEverywhere+"?tenant=acme", "", Token(n.foreign.token)).Want(200)
	n.Do("GET", byID, "", key).Want(404)
}
