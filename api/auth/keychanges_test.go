package auth

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestKeys_ReloadReportsChanges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	create := func(key Key) {
		t.Helper()
		key.Created = time.Now()
		must.Get(AddKey(path, key))(t)
	}
	revoke := func(name string) {
		t.Helper()
		must.Do(t, RevokeKey(path, name))
	}
	create(Key{Name: "stays", Role: RoleService})
	create(Key{Name: "replaced", Role: RoleService})
	create(Key{Name: "revoked", Role: RoleOperator})
	keys := must.Get(OpenKeys(path))(t)
	before := keys.States()
	if err := keys.Reload(); err != nil || KeyChanges(before, keys.States()) != nil {
		t.Errorf("the same file: %v, %v", KeyChanges(before, keys.States()), err)
	}
	revoke("revoked")
	revoke("replaced")
	create(Key{Name: "replaced", Role: RoleService})
	create(Key{Name: "new", Role: RoleService, Tenant: "acme"})
	create(Key{Name: "desk", Role: RoleSupport})
	must.Do(t, keys.Reload())
	var got []string
	for _, c := range KeyChanges(before, keys.States()) {
		got = append(got, fmt.Sprintf("%s %s (%s) %s", c.Action, c.Key.Name, c.Key.Role, c.Key.Tenant))
	}
	if diff := cmp.Diff([]string{"key.revoke revoked (operator) ", "key.change replaced (service) ", "key.create new (service) acme", "key.create desk (support) "}, got); diff != "" {
		t.Error(diff)
	}
}
