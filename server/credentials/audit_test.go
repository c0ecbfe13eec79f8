package credentials

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestKeyEntry_ListsPermissions(t *testing.T) {
	for want, key := range map[string]auth.Key{
		`{"role":"service","tenant":"acme","namespaces":["carts"]}`: {Role: auth.RoleService, Tenant: "acme", Namespaces: []string{"carts"}},
		`{"role":"redis","namespaces":["shop"],"no_flush":true}`:    {Role: auth.RoleRedis, Namespaces: []string{"shop"}, NoFlush: true},
		`{"role":"service"}`: {Role: auth.RoleService},
		`{"role":"support"}`: {Role: auth.RoleSupport},
	} {
		path := filepath.Join(t.TempDir(), "keys.json")
		key.Name, key.Created = "shop", time.Now()
		must.Get(auth.AddKey(path, key))(t)
		keys := must.Get(auth.OpenKeys(path))(t)
		changes := auth.KeyChanges(nil, keys.States())
		if entry, err := keyEntry(&changes[0]); err != nil || entry.Action != "key.create" || entry.Target != "shop" || string(entry.Details) != want {
			t.Errorf("got %s %s %s, %v, want %s", entry.Action, entry.Target, entry.Details, err, want)
		}
	}
}

// All nodes read copies of one file, and not at the same moment.
func TestAuditKeys_IgnoresOlderFile(t *testing.T) {
	at := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	shop, late := auth.KeyState{Name: "shop"}, auth.KeyState{Name: "late"}
	before := auditedKeys{at, []auth.KeyState{shop, late}}
	for minutes, want := range map[time.Duration]int{-1: 0, 0: 1, 1: 1} {
		now := auditedKeys{at.Add(minutes * time.Minute), []auth.KeyState{shop}}
		if got := now.changesSince(before); len(got) != want {
			t.Errorf("a file without the key, changed %d minutes later: %v", minutes, got)
		}
	}
}
