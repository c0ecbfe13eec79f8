package sessionops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// target says whose sessions a command means. With only a user ID, that's everybody who has it.
type target struct {
	User    string
	Tenant  string // only in this tenant
	Keyless bool   // only outside the tenants that have their own keys
}

// Scope holds the flags that select one of the people who have a user ID.
type Scope struct {
	Tenant  string
	Keyless bool
}

// Flags adds --tenant-id, with its help text, and --no-tenant-key.
func (s *Scope) Flags(f *settings.Flags, tenantHelp string) {
	f.LimitVar(&s.Tenant, "tenant-id", tenantHelp)
	f.BoolVar(&s.Keyless, "no-tenant-key", false, "only the person outside the tenants that have their own keys, such as the first app's user")
}

// Check returns an error if the flags contradict each other.
func (s *Scope) Check() error {
	return settings.Check(s.Tenant == "" || !s.Keyless, "tenant-id and no-tenant-key can't be combined")
}

// CheckSearch is Check for a command that can also find its person by a search.
func (s *Scope) CheckSearch(searches bool) error {
	return errors.Join(s.Check(), settings.Check(!s.Keyless || !searches,
		"no-tenant-key needs a user ID: leave it out, because the search finds one person"))
}

func (s Scope) target(user string) target { return target{user, CleanName(s.Tenant), s.Keyless} }

// addTo adds the target to the query of a read.
func (t target) addTo(query url.Values) url.Values {
	for name, value := range t.logoutBody() {
		if value != "" {
			query.Set(name, fmt.Sprint(value))
		}
	}
	return query
}

// logoutBody returns the body of a logout.
func (t target) logoutBody() map[string]any {
	body := map[string]any{"user_id": t.User}
	if t.Tenant != "" {
		body["tenant_id"] = t.Tenant
	}
	if t.Keyless {
		body["tenant_has_key"] = false
	}
	return body
}

func (t target) String() string {
	if t.Keyless {
		return typed(t.User) + " outside the tenants with keys"
	}
	return typed(t.User) + inTenant(t.Tenant)
}

// flag returns the words that limit a command to the target's person.
func (t target) flag() string {
	if t.Keyless {
		return " --no-tenant-key"
	}
	return tenantFlag(t.Tenant)
}

// command returns a line with a command for the target, ready to be pasted into a shell.
func (t target) command(verb, flags string) string {
	line := "\n  holdfast sessions " + verb
	if strings.HasPrefix(t.User, "-") {
		return line + t.flag() + flags + " -- " + typed(t.User)
	}
	return line + " " + typed(t.User) + t.flag() + flags
}

// namespacesFlag returns the words that name exactly these namespaces in a command.
func namespacesFlag(namespaces []string) string {
	if len(namespaces) == 0 {
		return " --namespaces none"
	}
	return " --namespaces " + typed(strings.Join(namespaces, ","))
}

// without returns the names that aren't among the others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// inTenant returns the words that limit a statement to a tenant, if there is one.
func inTenant(tenant string) string {
	if tenant == "" {
		return ""
	}
	return " in the tenant " + typed(tenant)
}

// tenantFlag returns the words that limit a command to a tenant, if there is one.
func tenantFlag(tenant string) string {
	if tenant == "" {
		return ""
	}
	return " --tenant-id " + typed(tenant)
}

// everyTenant follows a suggested command that could reach more people than the reader means.
const everyTenant = ". Without --tenant-id, that covers the ID in every tenant"

// inTenants returns the words that say where a command has found sessions. It's empty if none had a tenant.
func inTenants(tenants []string, alsoWithout bool) string {
	if len(tenants) == 0 {
		return ""
	}
	text := fmt.Sprintf(", in the %s %s", output.Plural(len(tenants), "tenant"), output.Listed(tenants))
	if alsoWithout {
		text += " and without a tenant"
	}
	return text
}

// checkTenant is called for a target that has matched nothing. It returns an error if its tenant seems to be mistyped: nothing
// shows that the tenant exists, and either another has a similar name, or the user is logged in elsewhere.
func (t target) checkTenant(ctx context.Context, r *remote.Remote) error {
	if t.Tenant == "" {
		return nil
	}
	tenants, err := tenantsLike(ctx, r, t.Tenant)
	if rejected, ok := errors.AsType[*remote.Rejection](err); ok && rejected.Status == http.StatusForbidden {
		return nil // a tenant key, for which the node has already rejected every other tenant
	}
	if err != nil || slices.Contains(tenants, t.Tenant) {
		return err
	}
	if known, err := t.hasHistory(ctx, r); err != nil || known {
		return err
	}
	if err := didYouMean(t.Tenant, tenants); err != nil {
		return err
	}
	elsewhere, err := readSessions(ctx, r, url.Values{"user_id": {t.User}}, nil)
	if err != nil || len(elsewhere) == 0 {
		return err
	}
	return fmt.Errorf(`the tenant %s has no sessions, but %s is logged in elsewhere: check the tenant's spelling in "holdfast sessions list USER"`,
		typed(t.Tenant), typed(t.User))
}
