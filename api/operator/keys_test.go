package operator_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
)

// keyStore is StoredKeys in memory. Package service tests the rules of the real ones.
type keyStore struct {
	mu      sync.Mutex
	keys    *session.StoredKeys
	revoked session.RevokeKey // argument of the last RevokeKey
}

func (s *keyStore) StoredKeys() *session.StoredKeys {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys
}

func (s *keyStore) change(f func(*session.StoredKeys) int) session.Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = s.keys.Clone()
	return session.Outcome{Count: f(s.keys), Index: session.Index{Cluster: 1, Index: 7}}
}

func (s *keyStore) CreateKey(_ context.Context, c session.CreateKey) (session.Outcome, error) {
	return s.change(func(keys *session.StoredKeys) int {
		if _, there := keys.ByHash[c.Hash]; there {
			return 0
		}
		c.Key.Created = 1_800_000_000_000
		keys.Put(c.Hash, c.Key)
		return 1
	}), nil
}

func (s *keyStore) RevokeKey(_ context.Context, r session.RevokeKey) (session.Outcome, error) {
	return s.change(func(keys *session.StoredKeys) int {
		k := keys.ByHash[r.Hash]
		k.Revoked, s.revoked = 1, r
		keys.Put(r.Hash, k)
		return 1
	}), nil
}

func (s *keyStore) NoteKeys(_ context.Context, n session.NoteKeys) error {
	s.change(func(keys *session.StoredKeys) int { keys.Informed = n.Informed; return 0 })
	return nil
}

// keysNode is a node whose cluster stores keys.
type keysNode struct {
	*Node
	store  *keyStore
	cutOff bool
	files  []operator.KeyFile
}

var clusterSecret = []byte("a secret of the cluster key")

func newKeysNode(t *testing.T) *keysNode {
	n := &keysNode{store: &keyStore{keys: new(session.StoredKeys).Clone()}}
	n.Node = NewNode(t, func(c *api.Config) {
		c.Keys.Join(auth.Cluster{Stored: n.store.StoredKeys, Standing: func() session.Standing {
			if n.cutOff {
				return session.Stale
			}
			return session.Fresh
		}})
		c.StoredKeys, c.KeyFiles = n.store, func(context.Context) []operator.KeyFile { return n.files }
		c.RequestSecrets = func() [][]byte { return [][]byte{clusterSecret} }
		own := operator.KeyFile{Node: "n1"}
		for _, k := range c.Keys.File() {
			own.Keys = append(own.Keys, operator.ListKey(k))
		}
		n.files = []operator.KeyFile{own, {Node: "n2", Keys: own.Keys[:1]}, {Node: "n3", Silent: true}}
	})
	n.Cluster.On = []string{"n1", "n2", "n3"}
	return n
}

func signed(method, path, body string) string {
	return "Authorization: Holdfast-Cluster " + auth.SignRequest(clusterSecret, time.Now(), method, path, []byte(body))
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

func TestKeys_CreateListRevoke(t *testing.T) {
	n := newKeysNode(t)
	operator, text := Bearer(n.Operator), n.Secret("hfk_"+strings.Repeat("A", 43))
	body := `{"name":"shop","role":"service","sha256":"` + hashOf(text) + `","tenant":"acme","namespaces":["carts"]}`
	n.Do("GET", "/api/events/", "", Bearer(text)).WantCode(401, "key_invalid")
	n.Do("POST", "/cluster/keys/", body, Bearer(n.Service)).WantCode(403, "forbidden")
	n.Do("POST", "/cluster/keys/", body).WantCode(401, "key_invalid")
	n.Do("POST", "/cluster/keys/", body, operator).WantCode(409, "change_refused").Has("--same-app-as web")
	for _, want := range []int{201, 200} {
		if a := n.Do("POST", "/cluster/keys/?same_app_as=web", body, operator).Want(want); a.Text("sha256") != hashOf(text) || a.Text("created") != "2027-01-15T08:00:00Z" {
			t.Error(a.Body)
		}
	}
	n.Do("GET", "/api/events/", "", Bearer(text)).Want(200)
	Same(t, []string{"n1", "n2", "n3"}, n.store.keys.Informed)
	type row struct{ Name, Source, Nodes string }
	list := func() (rows []row) {
		a := n.Do("GET", "/cluster/keys/", "", operator).Want(200)
		if missing := a.Get("missing_nodes").([]any); len(missing) != 1 || missing[0] != "n3" {
			t.Errorf("missing: %v", missing)
		}
		for _, k := range a.Get("keys").([]any) {
			k := k.(map[string]any)
			nodes := []string{}
			if in, there := k["nodes"].([]any); there {
				for _, node := range in {
					nodes = append(nodes, node.(string))
				}
			}
			rows = append(rows, row{k["name"].(string), k["source"].(string), strings.Join(nodes, " ")})
		}
		return rows
	}
	Same(t, []row{{"ops", "file", "n1"}, {"shop", "cluster", ""}, {"web", "file", "n1 n2"}}, list())

	a := n.Do("DELETE", "/cluster/keys/"+hashOf(text)+"/", "", operator).Want(200)
	if a.Text("name") != "shop" || n.Cluster.Asked != 7 {
		t.Errorf("%s, after waiting for %d", a.Body, n.Cluster.Asked)
	}
	n.Do("GET", "/api/events/", "", Bearer(text)).WantCode(401, "key_invalid")
	n.Do("DELETE", "/cluster/keys/"+hashOf(n.Service)+"?force=true", "", operator).Want(200)
	n.Do("GET", "/api/events/", "", Bearer(n.Service)).WantCode(401, "key_invalid") // although the file has it
	want := session.RevokeKey{Name: "web", Role: "service", Force: true, Operators: []session.KeyHash{sha256.Sum256([]byte(n.Operator))}}
	want.Hash = sha256.Sum256([]byte(n.Service))
	Same(t, want, n.store.revoked)
	Same(t, []row{{"ops", "file", "n1"}}, list())
	var trail []string
	for _, e := range n.Sessions.Audits {
		trail = append(trail, e.Action+" "+e.Target+" "+e.Key)
	}
	Same(t, []string{"key.create shop web", "key.create shop ops", "key.create shop ops", "key.create shop ops", "key.create shop ops", "key.revoke shop ops", "key.revoke web ops"}, trail[len(trail)-7:])
}

func TestRevokeKey_AuditNamesAnotherNodesKey(t *testing.T) {
	n := newKeysNode(t)
	n.files[1].Keys = []operator.ListedKey{{Name: "old-shop", Role: auth.RoleService, SHA256: hashOf("a key")}}
	n.Do("DELETE", "/cluster/keys/"+hashOf("a key")+"/", "", Bearer(n.Operator)).Want(200)
	Same(t, "old-shop", n.Sessions.Audits[len(n.Sessions.Audits)-1].Target)
}

func TestKeys_ErrorsSayWhy(t *testing.T) {
	n := newKeysNode(t)
	operator, hash := Bearer(n.Operator), strings.Repeat("0a", 32)
	for body, want := range map[string]string{
		`{"role":"service","sha256":"` + hash + `"}`:                             "name",
		`{"name":"a b","role":"service","sha256":"` + hash + `"}`:                "letters",
		`{"name":"a","role":"root","sha256":"` + hash + `"}`:                     "role",
		`{"name":"a","role":"service","sha256":"0a"}`:                            "64 hex digits",
		`{"name":"a","role":"redis","sha256":"` + hash + `"}`:                    "namespaces",
		`{"name":"a","role":"service","sha256":"` + hash + `","key":"x"}`:        "unknown member",
		`{"name":"a","role":"operator","sha256":"` + hash + `","tenant":"acme"}`: "tenant",
		`{"name":"a","role":"service","sha256":"` + hash + `","no_flush":true}`:  "no-flush",
	} {
		n.Do("POST", "/cluster/keys/", body, operator).WantCode(400, "invalid_request").Has(want)
	}
	n.Do("DELETE", "/cluster/keys/shop/", "", operator).WantCode(400, "invalid_request")
	n.Do("DELETE", "/cluster/keys/"+hash, "", operator).Want(200) // the file of n3 may have it
	n.files = n.files[:2]
	n.Do("DELETE", "/cluster/keys/"+strings.Repeat("0b", 32), "", operator).WantCode(404, "not_found")

	// n3 is cut off. It rejects all keys only if it knows that the cluster decides about them.
	n.Cluster.On, n.Cluster.Missing = []string{"n1", "n2"}, []string{"n3"}
	n.Do("DELETE", "/cluster/keys/"+hashOf(n.Service), "", operator).Want(200)
	n.store.keys.Informed = []string{"n1", "n2"}
	n.Do("DELETE", "/cluster/keys/"+hashOf(n.Service), "", operator).WantCode(503, "outcome_unknown").Has("But n3 cannot be reached")
	n.Cluster.Err = context.DeadlineExceeded
	n.Do("DELETE", "/cluster/keys/"+hashOf(n.Service), "", operator).WantCode(503, "outcome_unknown")
}

func TestKeys_OnACutOffNode(t *testing.T) {
	n := newKeysNode(t)
	n.cutOff = true
	n.Do("GET", "/cluster/status/", "", Bearer(n.Operator)).Want(200)
	n.store.change(func(keys *session.StoredKeys) int {
		keys.Put(session.KeyHash{1}, session.StoredKey{Revoked: 1})
		return 0
	})
	n.Do("GET", "/cluster/status/", "", Bearer(n.Operator)).Want(200)
	n.Do("GET", "/cluster/status/", "", Bearer(n.Service)).WantCode(503, "stale_node")
	n.Do("GET", "/api/stats/", "", Bearer(n.Operator)).WantCode(503, "stale_node").Has("use the cluster key")
	n.Do("GET", "/api/stats/", "", signed("GET", "/api/stats/", "")).Want(200)
	n.cutOff = false
	n.Do("GET", "/api/stats/", "", Bearer(n.Operator)).Want(200)
}

func TestSignedRequest_HasOperatorRights(t *testing.T) {
	n := newKeysNode(t)
	path, body := "/cluster/keys/?x=%20y", `{"name":"first","role":"operator","sha256":"`+strings.Repeat("0a", 32)+`"}`
	n.Do("POST", path, body, signed("POST", path, body)).Want(201)
	if last := n.Sessions.Audits[len(n.Sessions.Audits)-1]; last.Key != auth.ClusterKeyName || last.Role != "operator" || last.Target != "first" {
		t.Errorf("%+v", last)
	}
	_, id := n.Login(`{"user_id":"u1"}`)
	l := n.Listen("/api/events/", signed("GET", "/api/events/", ""), "Accept: text/event-stream")
	n.Sessions.Say(n.Event(100, session.EventUpdated, id, "u1"))
	l.Wants("100-1", "updated")
	for _, header := range []string{
		signed("POST", path, `{}`), signed("POST", "/cluster/keys/", body), signed("PUT", path, body), "Authorization: Holdfast-Cluster x", "Authorization: Holdfast-Cluster",
	} {
		n.Do("POST", path, body, header).WantCode(401, "key_invalid")
	}
}

// A node that was cut off before the cluster got its first key still trusts its keys file, but can't reject other keys.
func TestKeys_StaleNodeDoesNotRejectTheFirstKey(t *testing.T) {
	n := newKeysNode(t)
	n.cutOff = true
	n.Do("GET", "/api/events/", "", Bearer(n.Secret("hfk_"+strings.Repeat("A", 43)))).WantCode(503, "stale_node")
	n.Do("GET", "/api/events/", "", Bearer(n.Service)).Want(200)
}
