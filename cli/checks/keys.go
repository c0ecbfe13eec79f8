package checks

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session"
)

// NoTenantManual explains how an app switches to a key for sessions without a tenant.
const NoTenantManual = "https://github.com/holdfastdb/holdfast/blob/main/docs/tenants.md#an-app-that-already-has-users"

// ExamineKeys checks the keys that the cluster stores, and those in the keys files of its members.
func (d *Doctor) ExamineKeys(ctx context.Context) []health.Finding {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var list struct {
		Keys []operator.ListedKey `json:"keys"`
	}
	_ = d.Ask(ctx, http.MethodGet, "/cluster/keys/", &list) // other checks report nodes that do not respond
	return plainKeys(list.Keys)
}

// plainKeys warns if there are both tenant keys and service keys that reach all sessions. That's no failure, because a backend
// may be meant to serve all tenants.
func plainKeys(keys []operator.ListedKey) []health.Finding {
	var plain []string
	tenant := ""
	for _, key := range keys {
		if key.IsPlain() {
			plain = append(plain, key.Name)
		}
		tenant = cmp.Or(tenant, key.Tenant)
	}
	if plain == nil || tenant == "" {
		return nil
	}
	return []health.Finding{health.Warning("keys",
		"unless the app serves all tenants, replace its key with one from holdfast keys create --role service --no-tenant --same-app-as "+plain[0]+
			", which logs nobody out: "+NoTenantManual,
		"an app with the %s %s accepts the logins of every tenant, so user 1 of the tenant %s is also its user 1",
		output.Plural(len(plain), "key"), output.Listed(plain), tenant)}
}

// examineStores warns if several session stores link their logins into one tenant. That's no failure, because apps may share their users.
func (d *Doctor) examineStores(ctx context.Context) (found []health.Finding) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var stats struct {
		Stores []session.Store `json:"stores"`
	}
	_ = d.Ask(ctx, http.MethodGet, "/api/stats/?stores=true", &stats) // other checks report nodes that do not respond
	byTenant := make(map[string][]string)
	for _, store := range stats.Stores {
		where := "without a tenant"
		if store.TenantID != "" {
			where = "in the tenant " + store.TenantID
		}
		byTenant[where] = append(byTenant[where], store.Namespace)
	}
	for _, where := range slices.Sorted(maps.Keys(byTenant)) {
		if names := byTenant[where]; len(names) > 1 {
			found = append(found, health.Warning("stores",
				"unless the apps have the same users, give each its own tenant key, and run holdfast sessions adopt NAMESPACE with that key",
				"the namespaces %s link sessions %s, so their user 1 shares logouts, limits, and a list of devices", output.Listed(names), where))
		}
	}
	return found
}
