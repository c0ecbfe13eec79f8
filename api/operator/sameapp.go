package operator

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// IsPlain reports whether the key is a service key that reaches all sessions.
func (k *ListedKey) IsPlain() bool {
	return k.Role == auth.RoleService && k.Tenant == "" && !k.NoTenant
}

// sharesLogins reports whether two keys are service keys that reach some of the same sessions.
func (k *ListedKey) sharesLogins(other ListedKey) bool {
	sameLimit := k.Tenant == other.Tenant && k.NoTenant == other.NoTenant
	return k.Role == auth.RoleService && other.Role == auth.RoleService && (sameLimit || k.IsPlain() || other.IsPlain())
}

// CheckSameApp returns an error if a new key would share logins with another app. Its own app has the keys that sameApp
// names, and those with its tenant. The new key may share whatever these keys already share.
func CheckSameApp(created ListedKey, sameApp []string, keys []ListedKey) error {
	var own, plain, limited []ListedKey
	for _, k := range keys {
		switch {
		case k.SHA256 == created.SHA256, k.Name == created.Name && k.Source == created.Source:
			return nil // the request is a repetition, or will fail because the name is taken
		case !created.sharesLogins(k):
		case slices.Contains(sameApp, k.Name), k.Tenant != "" && k.Tenant == created.Tenant:
			own = append(own, k)
		case k.IsPlain():
			plain = append(plain, k)
		default:
			limited = append(limited, k)
		}
	}
	var others []string
	for _, k := range slices.Concat(plain, limited) {
		// An app that gives up its plain key for --no-tenant wants to share less, so that key is no consent to another such app.
		agreed := func(mine ListedKey) bool {
			return k.sharesLogins(mine) && (mine.NoTenant || !k.NoTenant || !created.NoTenant)
		}
		if !slices.ContainsFunc(own, agreed) {
			own, others = append(own, k), append(others, k.Name)
		}
	}
	if len(others) == 0 {
		return nil
	}
	apart := "give the new key --tenant"
	if len(plain) > 0 {
		apart = "first revoke " + plain[0].Name + " if nothing uses it, or replace it with a --no-tenant key, and then " + apart
	}
	return session.ErrChangeRefused.With("no key was created, because %s would share logins with %s: user 1 of one app would be user 1 of the other. "+
		"For a rotation, or if the apps have the same users, add --same-app-as %s. Otherwise, %s: "+
		"https://github.com/holdfastdb/holdfast/blob/main/docs/tenants.md",
		created.Name, strings.Join(others, ", "), strings.Join(slices.Concat(sameApp, others), ","), apart)
}
