package session

import "slices"

// KeyedTenants has the tenants that have or had a tenant key, each with the namespaces of those keys. NoTenant is among them if a key
// is limited to sessions without a tenant. Nobody changes a value that others can read.
type KeyedTenants map[string][]string

// Any reports whether a tenant has or had a key.
func (k KeyedTenants) Any() bool { return len(k) > 1 || len(k) == 1 && !k.Has(NoTenant) }

// Has reports whether the tenant has or had a key.
func (k KeyedTenants) Has(tenant string) bool {
	_, has := k[tenant]
	return has
}

// HasTenantOf is Has for a session's tenant. A confined session is the only trace of a key that was removed from the keys file.
func (k KeyedTenants) HasTenantOf(s *Session) bool {
	return s.TenantID != "" && (s.Confined || k.Has(s.TenantID))
}

// Person selects one of the people who have a user ID. A person is a user ID in a tenant that has or had a tenant key. All other
// sessions and events of the ID belong to one more person. The zero value selects everybody.
type Person struct {
	TenantID string       // selects this tenant, with or without a key
	Rest     bool         // selects everything outside Keyed
	Keyed    KeyedTenants // needed for Rest and IsForeign
}

// IsOne reports whether p selects less than everybody.
func (p Person) IsOne() bool { return p.TenantID != "" || p.Rest }

// IsIn reports whether the person has the user ID in a tenant. The empty string stands for no tenant.
func (p Person) IsIn(tenant string) bool {
	return InTenant(p.TenantID, tenant) && !(p.Rest && p.Keyed.Has(tenant))
}

// Has reports whether a session with the user ID is the person's.
func (p Person) Has(s *Session) bool {
	return InTenant(p.TenantID, s.TenantID) && !(p.Rest && p.Keyed.HasTenantOf(s))
}

// IsForeign reports whether only the keys of other people's tenants have a namespace. Items have no tenant, so their namespace is
// the only sign of whose they are.
func (p Person) IsForeign(namespace string) (foreign bool) {
	for limit, namespaces := range p.Keyed {
		if slices.Contains(namespaces, namespace) {
			if p.IsIn(TenantOf(limit)) {
				return false
			}
			foreign = true
		}
	}
	return foreign
}
