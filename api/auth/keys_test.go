package auth

import (
	"bytes"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

var created = time.Date(2025, 1, 31, 12, 0, 0, 0, time.UTC)

func newKey(t *testing.T, path string, role Role, name string) string {
	t.Helper()
	return must.Get(AddKey(path, Key{Name: name, Role: role, Created: created}))(t)
}

func TestKeys_FindRequiresExactText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	service, operator, support := newKey(t, path, RoleService, "web"), newKey(t, path, RoleOperator, "ops"), newKey(t, path, RoleSupport, "desk")
	keys := must.Get(OpenKeys(path))(t)
	for text, want := range map[string]Key{
		service: {Name: "web", Role: RoleService}, operator: {Name: "ops", Role: RoleOperator}, support: {Name: "desk", Role: RoleSupport},
	} {
		got, ok := keys.Find(text)
		if !ok || got.Name != want.Name || got.Role != want.Role || !got.Created.Equal(created) {
			t.Errorf("found %+v, %v; want %+v", got, ok, want)
		}
		form := map[Role]string{RoleService: "hfk", RoleOperator: "hfo", RoleSupport: "hfp"}[want.Role] + "_[A-Za-z0-9_-]{43}"
		if !regexp.MustCompile("^" + form + "$").MatchString(text) {
			t.Errorf("%s has not the form %s", text, form)
		}
	}
	flipped := []byte(service)
	flipped[20] ^= 1
	for _, text := range []string{
		"", "hfk_", service[:46], service + "A", strings.ToUpper(service), "hfo_" + service[4:], "hfo_" + support[4:], string(flipped),
		" " + service, service + "\x00", "hfs_" + service[4:],
	} {
		if key, ok := keys.Find(text); ok {
			t.Errorf("%q is taken for the key %s", text, key.Name)
		}
	}
}

func TestKeyFile_IsPrivateAndOmitsSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	text := newKey(t, path, RoleService, "web")
	raw := must.Get(os.ReadFile(path))(t)
	if bytes.Contains(raw, []byte(text[4:])) {
		t.Error("the keys file holds the key")
	}
	if stat, _ := os.Stat(path); stat.Mode().Perm() != 0o600 {
		t.Errorf("the keys file has mode %o", stat.Mode().Perm())
	}
}

func TestRevokeKey_TakesEffectOnReload(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	gone, stays := newKey(t, path, RoleService, "gone"), newKey(t, path, RoleService, "stays")
	keys := must.Get(OpenKeys(path))(t)
	before := keys.Digest()
	must.Do(t, RevokeKey(path, "gone"))
	if err := RevokeKey(path, "gone"); !errors.Is(err, ErrNoSuchKey) {
		t.Errorf("revoking it twice: %v", err)
	}
	if err := RevokeKey(path, "Stays "); !errors.Is(err, ErrNoSuchKey) || !strings.Contains(err.Error(), `did you mean "stays"?`) {
		t.Errorf("revoking another spelling: %v", err)
	}
	if _, ok := keys.Find(gone); !ok {
		t.Error("the key is refused before the reload")
	}
	must.Do(t, keys.Reload())
	if _, ok := keys.Find(gone); ok {
		t.Error("the revoked key is accepted")
	}
	if _, ok := keys.Find(stays); !ok {
		t.Error("the other key is refused")
	}
	if keys.Digest() == before {
		t.Error("the digest is the same after a change")
	}
}

func TestKeyFile_InvalidFileKeepsLoadedKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	text := newKey(t, path, RoleService, "web")
	keys := must.Get(OpenKeys(path))(t)
	for name, content := range map[string]string{
		"not JSON":                   "hfk",
		"newer version":              `{"version":7,"keys":[]}`,
		"no version":                 `{"keys":[]}`,
		"unknown field":              `{"version":1,"keys":[],"more":1}`,
		"unknown role":               `{"version":1,"keys":[{"name":"a","role":"root","sha256":"` + strings.Repeat("0", 64) + `"}]}`,
		"short hash":                 `{"version":1,"keys":[{"name":"a","role":"service","sha256":"00"}]}`,
		"no namespace":               `{"version":2,"keys":[{"name":"a","role":"redis","sha256":"` + strings.Repeat("0", 64) + `"}]}`,
		"namespace of a service key": `{"version":2,"keys":[{"name":"a","role":"service","namespaces":["b"],"sha256":"` + strings.Repeat("0", 64) + `"}]}`,
		"bad name":                   `{"version":1,"keys":[{"name":"a b","role":"service","sha256":"` + strings.Repeat("0", 64) + `"}]}`,
		"huge":                       strings.Repeat(" ", maxKeyFileBytes+1),
	} {
		must.Do(t, os.WriteFile(path, []byte(content), 0o600))
		if err := keys.Reload(); err == nil {
			t.Errorf("%s: is accepted", name)
		}
		if _, ok := keys.Find(text); !ok {
			t.Errorf("%s: the key is forgotten", name)
		}
		if _, err := OpenKeys(path); err == nil {
			t.Errorf("%s: a server starts with it", name)
		}
	}
}

func TestKeyFile_ErrorNamesLine(t *testing.T) {
	for content, want := range map[string]string{
		"{\n  \"version\": 1,\n  \"keys\": [],\n}":       "line 4: invalid character '}'",
		"{\n  \"version\": \"1\"\n}":                     "line 2: json: cannot unmarshal string",
		"{\"version\": 1,\n\"keys\": [\n{\"name\": 7}]}": "line 3: json: cannot unmarshal number",
		"{\"version\": 1,":                               "line 1: unexpected end",
		" \n":                                            "the file is empty: delete it and run holdfast keys create",
	} {
		if _, err := parseKeyFile([]byte(content)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestKeyFile_AcceptsAnyEncoding(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	text := newKey(t, path, RoleService, "web")
	written := must.Get(os.ReadFile(path))(t)
	for name, saved := range textfiletest.SavedForms(string(written)) {
		must.Do(t, os.WriteFile(path, saved, 0o600))
		second := newKey(t, path, RoleOperator, "ops") // this rewrites the file
		keys, err := OpenKeys(path)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for text, want := range map[string]string{text: "web", second: "ops"} {
			if key, ok := keys.Find(text); !ok || key.Name != want {
				t.Errorf("%s: found %q for the key of %s", name, key.Name, want)
			}
		}
	}
}

func TestKeys_DigestIgnoresOrder(t *testing.T) {
	one, two := Key{Name: "a", Role: RoleService}, Key{Name: "b", Role: RoleOperator}
	var keys, turned Keys
	keys.set.Store(&loadedKeys{keys: []Key{one, two}})
	turned.set.Store(&loadedKeys{keys: []Key{two, one}})
	keys.modified.Store(new(time.Time))
	turned.modified.Store(new(time.Time))
	if keys.Digest() != turned.Digest() || len(keys.Digest()) != 64 {
		t.Errorf("digests %s and %s", keys.Digest(), turned.Digest())
	}
}

func TestAddKey_RequiresValidUniqueName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	newKey(t, path, RoleService, "web")
	for _, name := range []string{"", "web", "a b", "a\n", strings.Repeat("a", 65), "ü"} {
		if _, err := AddKey(path, Key{Name: name, Role: RoleService, Created: created}); err == nil {
			t.Errorf("the name %q is accepted", name)
		}
	}
	if _, err := AddKey(path, Key{Name: "x", Role: "admin", Created: created}); err == nil {
		t.Error("an unknown role is accepted")
	}
}

func TestKeys_RedisKeyOnlyForRedisPort(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	service := newKey(t, path, RoleService, "web")
	text := must.Get(AddKey(path, Key{Name: "shop", Role: RoleRedis, Created: created, Namespaces: []string{"shop", "admin"}}))(t)
	if url.UserPassword("", text).String() != ":"+text {
		t.Errorf("%q must be escaped in a URL", text)
	}
	keys := must.Get(OpenKeys(path))(t)
	if _, ok := keys.Find(text); ok {
		t.Error("the key opens the HTTP interface")
	}
	if _, ok := keys.FindRedis(service); ok {
		t.Error("a service key opens the Redis port")
	}
	key, ok := keys.FindRedis(text)
	if !ok || key.Name != "shop" || !slices.Equal(key.Namespaces, []string{"shop", "admin"}) {
		t.Fatalf("found %+v, %v", key, ok)
	}
	if !keys.Holds(key) {
		t.Error("the key is not held")
	}
	fewer := key
	fewer.Namespaces = []string{"shop"}
	if keys.Holds(fewer) {
		t.Error("a key with other namespaces is held")
	}
}

func TestKeyFile_ReadsEveryVersion(t *testing.T) {
	for version := range 8 {
		_, err := parseKeyFile([]byte(`{"keys":[],"version":` + strconv.Itoa(version) + `}`))
		if known := version >= 1 && version <= 6; (err == nil) != known {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

func TestCheckLimits_ValidatesTenantAndNamespaces(t *testing.T) {
	many := make([]string, MaxKeyNamespaces+1)
	for i := range many {
		many[i] = "n" + strconv.Itoa(i)
	}
	for _, c := range []struct {
		role   Role
		tenant string
		names  []string
		valid  bool
	}{
		{RoleService, "acme", nil, true},
		{RoleService, "Acme & Söhne", []string{"acme", "default"}, true},
		{RoleService, "acme", many, false},
		{RoleService, "acme\n", nil, false},
		{RoleService, strings.Repeat("a", 257), nil, false},
		{RoleService, "", []string{"acme"}, false},
		{RoleOperator, "acme", nil, false},
		{RoleSupport, "acme", nil, false},
		{RoleSupport, "", []string{"shop"}, false},
		{RoleSupport, "", nil, true},
		{RoleRedis, "acme", []string{"shop"}, false},
		{RoleRedis, "", []string{"shop"}, true},
		{RoleRedis, "", []string{"default", "shop"}, true},
		{RoleRedis, "", many[1:], true},
		{RoleService, "", nil, true},
		{RoleRedis, "", nil, false},
		{RoleRedis, "", many, false},
		{RoleRedis, "", []string{"shop", "shop"}, false},
		{RoleRedis, "", []string{"shop", "default"}, false},
		{RoleRedis, "", []string{"my shop"}, false},
		{RoleRedis, "", []string{""}, false},
		{RoleOperator, "", []string{"shop"}, false},
	} {
		if err := (Key{Role: c.role, Tenant: c.tenant, Namespaces: c.names}).CheckLimits(); (err == nil) != c.valid {
			t.Errorf("%s %q %q: %v", c.role, c.tenant, c.names, err)
		}
	}
}

func TestKeys_HoldsComparesRoleAndLimits(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	text := must.Get(AddKey(path, Key{Name: "acme", Role: RoleService, Tenant: "acme", Namespaces: []string{"a", "b"}}))(t)
	keys := must.Get(OpenKeys(path))(t)
	key, ok := keys.Find(text)
	if !ok || key.Tenant != "acme" || !slices.Equal(key.Namespaces, []string{"a", "b"}) {
		t.Fatalf("found %+v, %v", key, ok)
	}
	if !keys.Holds(key) || keys.Holds(Staff{Role: RoleService, Key: "acme"}.Credential()) {
		t.Error("the key is not held, or a person without it is")
	}
	digest := keys.Digest()
	for name, change := range map[string]func(*Key){
		"another tenant":     func(k *Key) { k.Tenant = "globex" },
		"no tenant":          func(k *Key) { k.Tenant, k.Namespaces = "", nil },
		"another namespace":  func(k *Key) { k.Namespaces = []string{"a", "c"} },
		"another order":      func(k *Key) { k.Namespaces = []string{"b", "a"} },
		"another role":       func(k *Key) { k.Role = RoleOperator },
		"no more namespaces": func(k *Key) { k.Namespaces = nil },
	} {
		changed := key
		change(&changed)
		if keys.Holds(changed) {
			t.Errorf("%s: the key is held", name)
		}
		other := &Keys{}
		other.set.Store(&loadedKeys{keys: []Key{changed}})
		if other.Digest() == digest {
			t.Errorf("%s: the digest is the same", name)
		}
	}
}

func TestOpenKeys_RequiresFile(t *testing.T) {
	if _, err := OpenKeys(filepath.Join(t.TempDir(), "none.json")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func FuzzParseKeyFile(f *testing.F) {
	f.Add([]byte(`{"version":1,"keys":[{"name":"web","role":"service","sha256":"` + strings.Repeat("0a", 32) + `","created":"2025-01-31T12:00:00Z"}]}`))
	f.Add([]byte(`{"version":2,"keys":[{"name":"shop","role":"redis","namespaces":["a","b"],"sha256":"` + strings.Repeat("0a", 32) + `"}]}`))
	f.Add([]byte(`{"version":1,"keys":[{"name":"web","role":"service","sha256":"","created":null}],"more":1}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		keys, err := parseKeyFile(raw)
		if err != nil {
			return
		}
		// Writing the parsed keys and reading them again must return the same keys.
		path := filepath.Join(t.TempDir(), "keys.json")
		must.Do(t, writeKeyFile(path, keys))
		again, err := ListKeys(path)
		if err != nil || len(again) != len(keys) {
			t.Fatalf("%q: %d keys became %d, %v", raw, len(keys), len(again), err)
		}
		for i := range keys {
			if keys[i].Name != again[i].Name || keys[i].Role != again[i].Role || keys[i].hash != again[i].hash || keys[i].Tenant != again[i].Tenant || !slices.Equal(keys[i].Namespaces, again[i].Namespaces) || !keys[i].Created.Equal(again[i].Created) {
				t.Errorf("%+v became %+v", keys[i], again[i])
			}
		}
	})
}
