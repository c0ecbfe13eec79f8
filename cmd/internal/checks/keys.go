package checks

import (
	"cmp"
	"context"
	"net/http"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cmd/internal/health"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

// NoTenantManual explains how an app switches to a key for sessions without a tenant.
const NoTenantManual = "https://github.com/holdfastdb/holdfast/blob/main/docs/tenants.md#an-app-that-already-has-users"

// ExamineKeys checks the keys that the cluster stores, and those in the keys files of its members.
func (d *Doctor) ExamineKeys(ctx context.Context) []health.Finding {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var list struct {
		Keys []api.ListedKey `json:"keys"`
	}
	_ = d.Ask(ctx, http.MethodGet, "/cluster/keys/", &list) // other checks report nodes that do not answer
	return PlainKeys(list.Keys)
}

// PlainKeys warns if there are both tenant keys and service keys that reach all sessions. That's no failure, because a backend
// may be meant to serve all tenants.
func PlainKeys(keys []api.ListedKey) []health.Finding {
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
		"unless the app serves all tenants, replace its key with one from holdfast keys create --role service --no-tenant, which logs nobody out: "+NoTenantManual,
		"an app with the %s %s accepts the logins of every tenant, so user 1 of the tenant %s is also its user 1",
		output.Plural(len(plain), "key"), output.Listed(plain), tenant)}
}
