package auth

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestKeys_ClusterOverridesFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	inFile, revoked, redis := newKey(t, path, RoleOperator, "ops"), newKey(t, path, RoleService, "web"), "hfr_"+newKey(t, path, RoleService, "x")[4:]
	keys := must.Get(OpenKeys(path))(t)
	standing := session.Joining
	stored := new(session.StoredKeys).Clone()
	keys.Join(Cluster{Stored: func() *session.StoredKeys { return stored }, Standing: func() session.Standing { return standing }})
	if _, ok := keys.Find(revoked); ok {
		t.Error("a joining node accepts a key that may have been revoked")
	}
	standing = session.Stale
	web, ok := keys.Find(revoked)
	if !ok || keys.Outdated() {
		t.Fatal("without decisions of the cluster, the file does not count")
	}
	ended := 0
	defer keys.WhenEnded(web, func() { ended++ })()
	standing = session.Fresh
	stored.Put(web.Hash(), session.StoredKey{Name: "web", Role: "service", Revoked: 1})
	hash, _ := HashKeyText(redis)
	stored.Put(hash, session.StoredKey{Name: "ops", Role: "redis", Namespaces: []string{"shop"}, Created: 1}) // has the name of another one
	keys.Changed()
	if _, ok := keys.Find(revoked); ok || keys.Holds(web) || keys.Credential(web).Recheck() == nil || ended != 1 {
		t.Errorf("a revoked key: found %v, held %v, ended %d times", ok, keys.Holds(web), ended)
	}
	keys.WhenEnded(web, func() { ended++ })()
	if ended != 2 {
		t.Error("who comes after the revocation does not learn of it")
	}
	ops, ok := keys.Find(inFile)
	if named, _, same := keys.WithState("ops", ops.State().Sum); !ok || !same || named.Role != RoleOperator {
		t.Errorf("%+v, %v, %+v, %v", ops, ok, named, same)
	}
	client, ok := keys.FindRedis(redis)
	if named, _, same := keys.WithState("ops", client.State().Sum); !ok || !same || named.Role != RoleRedis || !keys.Holds(client) {
		t.Errorf("%+v, %v, %+v, %v", client, ok, named, same)
	}
	if _, ok := keys.Find(redis); ok {
		t.Error("a key for the Redis port opens the HTTP interface")
	}
	standing = session.Stale
	if _, ok := keys.Find(inFile); ok || !keys.Outdated() {
		t.Error("a node that is cut off accepts a key that may have been revoked")
	}
	if _, lastKnown, ok := keys.WithState("ops", ops.State().Sum); !ok || !lastKnown {
		t.Error("a node that is cut off doesn't limit an operator's login")
	}
	standing = session.Joining
	if _, _, ok := keys.WithState("ops", ops.State().Sum); ok {
		t.Error("a node that is no member accepts a login")
	}
}

func TestKeys_DigestIsEmptyWithoutKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	newKey(t, path, RoleService, "web")
	must.Do(t, RevokeKey(path, "web"))
	keys, err := OpenKeys(path)
	must.Do(t, err)
	if digest := keys.Digest(); digest != "" {
		t.Errorf("digest %q", digest)
	}
}

func TestOpenOptionalKeys_FileMayBeMissingAtFirst(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	keys, err := OpenOptionalKeys(path)
	if err != nil || keys.Digest() != "" || !keys.Modified().Equal(time.Time{}) {
		t.Fatalf("%v, digest %q", err, keys.Digest())
	}
	text := newKey(t, path, RoleService, "web")
	must.Do(t, keys.Reload())
	must.Do(t, os.Remove(path))
	if err := keys.Reload(); err == nil {
		t.Error("a file that was there before is missing, which is no error")
	}
	if _, ok := keys.Find(text); !ok {
		t.Error("the keys are gone with their file")
	}
	if none, err := OpenOptionalKeys(""); err != nil || none.Reload() != nil {
		t.Error("no file is an error")
	}
}
