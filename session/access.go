package session

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the rules for what a caller may touch, and credential.go has those for whether the
// caller's credentials are still good. Reads, streams, and the state machine all call these rules.
// The state machine also applies them to old log entries, so a new restriction must depend on a
// field that those entries lack.

// NoTenant takes the place of a tenant in the limit of a key, a caller, or a query, and selects the sessions
// without a tenant. It's not a valid tenant ID, so code that mistakes it for one finds and creates nothing.
// Commands can contain it from feature level 7 on.
const NoTenant = "\x00"

// TenantOf returns the tenant of the sessions that a limit selects.
func TenantOf(limit string) string {
	if limit == NoTenant {
		return ""
	}
	return limit
}

// InTenant reports whether a limit selects the sessions of a tenant. An empty limit selects all sessions.
func InTenant(limit, tenant string) bool { return limit == "" || TenantOf(limit) == tenant }

// Access says which sessions a caller may read and change.
type Access struct {
	Own      *Session // the session whose token the caller sent, or nil
	AllUsers bool     // the caller sent an API key and no session token
	UserID   string   // the caller's user; empty with AllUsers, and for an anonymous session
	TenantID string   // the only tenant that the caller can reach, or NoTenant; empty if there is no such limit
	Home     string   // the tenant of the caller's session or login JWT
	Person   *Person  // the person whom a key's request names, or nil; the state machine never has one

	service, forUser bool
}

// KeyAccess returns the access of an API key by itself. The tenant is empty unless the key is
// limited to one.
func KeyAccess(tenant string) Access { return Access{AllUsers: true, TenantID: tenant, service: true} }

// Access returns what the actor may touch. The argument is the session of the actor's token, or nil
// if there is no good token. A token narrows the access of the key that was sent with it.
func (a *Actor) Access(own *Session) Access {
	access := Access{Own: own, TenantID: a.TenantID, service: a.Service, forUser: a.ForUser}
	switch {
	case own != nil:
		access.UserID, access.Home = own.UserID, own.TenantID
		if own.Confined && a.TenantID == "" {
			access.TenantID = cmp.Or(own.TenantID, NoTenant)
		}
	case a.Login != nil:
		access.UserID, access.Home = a.Login.UserID, a.Login.TenantID
	default:
		access.AllUsers = a.Service && a.Session == nil
	}
	return access
}

// Sees reports whether the caller may see a session. Callers must treat any other session as
// missing, so that nobody can probe for IDs. A user doesn't see the confined sessions of another
// tenant, because the user who has the same ID there may be somebody else.
func (a Access) Sees(s *Session) bool {
	return a.Reaches(s) && (a.Person == nil || a.Person.Has(s)) && (a.AllUsers || !s.Confined || s.TenantID == a.Home)
}

// Reaches is Sees without the rule for confined sessions. That is enough for an API key by itself,
// and log entries from before feature level 10 must keep this effect.
func (a Access) Reaches(s *Session) bool {
	if !InTenant(a.TenantID, s.TenantID) {
		return false
	}
	return a.AllUsers || a.Owns(s) || a.UserID != "" && a.UserID == s.UserID
}

// Owns reports whether the caller sent the token of this session.
func (a Access) Owns(s *Session) bool { return a.Own != nil && a.Own.ID == s.ID }

func (a Access) impersonates() bool { return a.Own != nil && a.Own.Impersonated() }

// User returns the user to whom a request applies: the one that it names, or else the caller's
// own. The error is ErrForbidden if the caller can't reach the named user.
func (a Access) User(named string) (string, error) {
	switch {
	case a.AllUsers:
		return named, nil
	case named != "" && named != a.UserID:
		return "", ErrForbidden.With("user_id names another user, which needs a service key without Holdfast-Session")
	}
	return a.UserID, nil
}

// Tenant returns the tenant to which a request applies: the one that it names, or else the one to
// which the caller is limited. The error is ErrForbidden if the caller can't reach the named tenant.
func (a Access) Tenant(named string) (string, error) {
	switch {
	case a.TenantID == "":
		return named, nil
	case named != "" && a.TenantID == NoTenant:
		return "", ErrForbidden.With("the key is limited to sessions without a tenant")
	case named != "" && named != a.TenantID:
		return "", ErrForbidden.With("the key is limited to another tenant")
	}
	return a.TenantID, nil
}

// TenantOfNew is like Tenant, but returns the tenant of a session that the caller creates.
func (a Access) TenantOfNew(named string) (string, error) {
	if a.TenantID == NoTenant && named == "" {
		return "", nil
	}
	return a.Tenant(named)
}

// MayPatch returns an error unless the caller may change a session that it reaches: its data, or
// only its label. Without an API key, a token changes the data of its own session only, and a login
// JWT changes nothing.
func (a Access) MayPatch(s *Session, data bool) error {
	if a.service || a.Own != nil && (!data || a.Owns(s)) {
		return nil
	}
	return ErrForbidden
}

// MayPatchUser returns an error unless the caller may patch the sessions of a user.
func (a Access) MayPatchUser(user string) error {
	if !a.service || user == "" {
		return ErrForbidden
	}
	_, err := a.User(user)
	return err
}

// MayRevoke returns an error unless the caller may end a session that it reaches.
func (a Access) MayRevoke(s *Session) error {
	if a.impersonates() && !a.Owns(s) {
		return ErrImpersonated
	}
	return nil
}

// MayRevokeUser returns the user whom the caller logs out everywhere, or an error if it may not. The
// user is empty if the caller's session is anonymous.
func (a Access) MayRevokeUser(named string) (string, error) {
	switch {
	case a.impersonates():
		return "", ErrImpersonated
	case a.AllUsers && named == "":
		return "", ErrInvalidRequest.With("the field \"user_id\" is missing: a service key without Holdfast-Session needs it")
	}
	return a.User(named)
}

// MayImpersonate returns an error unless the caller may create a session in which its user acts for
// another one.
func (a Access) MayImpersonate() error { return a.backendOfUser() }

// MayUseTokens returns an error unless the caller may read and replace the provider's tokens of its own session. That takes an
// API key, because browsers must never get them.
func (a Access) MayUseTokens() error { return a.backendOfUser() }

// backendOfUser returns an error unless a backend acts for a session that its user has begun.
func (a Access) backendOfUser() error {
	switch {
	case a.Own == nil:
		return ErrSessionInvalid
	case !a.service:
		return ErrForbidden
	case a.impersonates():
		return ErrImpersonated
	}
	return nil
}

// FieldLimits says which top-level keys of a session's data its user may write.
type FieldLimits struct {
	Protected []string // never these; an entry that ends in * is a prefix
	Writable  []string // only these; nil means all
	flag      string   // the setting that Writable comes from; empty for a session's own list
}

func (l FieldLimits) protects(key string) bool {
	return slices.ContainsFunc(l.Protected, func(entry string) bool {
		prefix, isPattern := strings.CutSuffix(entry, "*")
		return key == entry || isPattern && strings.HasPrefix(key, prefix)
	})
}

// WritesAnyField reports whether FieldLimits don't apply to the caller. That takes an API key that
// acts neither for a browser nor in an impersonation.
func (a Access) WritesAnyField() bool { return a.isBackend() && !a.impersonates() }

// isBackend reports whether the caller has an API key, and doesn't forward a browser's data.
func (a Access) isBackend() bool { return a.service && !a.forUser }

// MayWrite returns an error unless the caller may set or remove these top-level keys of the data.
func (a Access) MayWrite(keys []string, limits FieldLimits) error {
	if a.WritesAnyField() {
		return nil
	}
	for _, key := range keys {
		switch {
		case !limits.protects(key) && (limits.Writable == nil || slices.Contains(limits.Writable, key)):
		case a.isBackend():
			return ErrImpersonated.With("the user may not change the field %q, so neither may staff who impersonate the user", trimmed(key, maxQuotedKey))
		case limits.protects(key):
			return errProtected(key)
		default:
			return ErrProtectedKey.With("only a service key may change the field %q: to let users change it, add it to %s",
				trimmed(key, maxQuotedKey), cmp.Or(limits.flag, "the writable_keys of new sessions"))
		}
	}
	return nil
}

// maxQuotedKey limits how many bytes of a data key a message quotes.
const maxQuotedKey = 64

func errProtected(key string) error {
	return ErrProtectedKey.With("only a service key may change the protected field %q", trimmed(key, maxQuotedKey))
}
