package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// keyStore is StoredKeys in memory. Package fsm tests the rules of the real ones.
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
	*node
	store  *keyStore
	cutOff bool
	files  []KeyFile
}

var clusterSecret = []byte("a secret of the cluster key")

func newKeysNode(t *testing.T) *keysNode {
	n := &keysNode{store: &keyStore{keys: new(session.StoredKeys).Clone()}}
	n.node = newNode(t, func(c *Config) {
		c.Keys.Join(auth.Cluster{Stored: n.store.StoredKeys, Standing: func() session.Standing {
			if n.cutOff {
				return session.Stale
			}
			return session.Fresh
		}})
		c.StoredKeys, c.KeyFiles = n.store, func(context.Context) []KeyFile { return n.files }
		c.RequestSecrets = func() [][]byte { return [][]byte{clusterSecret} }
		own := KeyFile{Node: "n1"}
		for _, k := range c.Keys.File() {
			own.Keys = append(own.Keys, ListKey(k))
		}
		n.files = []KeyFile{own, {Node: "n2", Keys: own.Keys[:1]}, {Node: "n3", Silent: true}}
	})
	n.cluster.on = []string{"n1", "n2", "n3"}
	return n
}

func signed(method, path, body string) string {
	return "Authorization: Holdfast-Cluster " + auth.SignRequest(clusterSecret, time.Now(), method, path, []byte(body))
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

func TestKeysAreCreatedListedAndRevoked(t *testing.T) {
	n := newKeysNode(t)
	operator, text := bearer(n.operator), n.secret("hfk_"+strings.Repeat("A", 43))
	body := `{"name":"shop","role":"service","sha256":"` + hashOf(text) + `","tenant":"acme","namespaces":["carts"]}`
	n.do("GET", "/api/events/", "", bearer(text)).wantCode(401, "key_invalid")
	n.do("POST", "/cluster/keys/", body, bearer(n.service)).wantCode(403, "forbidden")
	n.do("POST", "/cluster/keys/", body).wantCode(401, "key_invalid")
	for _, want := range []int{201, 200} {
		if a := n.do("POST", "/cluster/keys/", body, operator).want(want); a.text("sha256") != hashOf(text) || a.text("created") != "2027-01-15T08:00:00Z" {
			t.Error(a.body)
		}
	}
	n.do("GET", "/api/events/", "", bearer(text)).want(200)
	same(t, []string{"n1", "n2", "n3"}, n.store.keys.Informed)
	type row struct{ Name, Source, Nodes string }
	list := func() (rows []row) {
		a := n.do("GET", "/cluster/keys/", "", operator).want(200)
		if missing := a.get("missing_nodes").([]any); len(missing) != 1 || missing[0] != "n3" {
			t.Errorf("missing: %v", missing)
		}
		for _, k := range a.get("keys").([]any) {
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
	same(t, []row{{"ops", "file", "n1"}, {"shop", "cluster", ""}, {"web", "file", "n1 n2"}}, list())

	a := n.do("DELETE", "/cluster/keys/"+hashOf(text)+"/", "", operator).want(200)
	if a.text("name") != "shop" || n.cluster.asked != 7 {
		t.Errorf("%s, after waiting for %d", a.body, n.cluster.asked)
	}
	n.do("GET", "/api/events/", "", bearer(text)).wantCode(401, "key_invalid")
	n.do("DELETE", "/cluster/keys/"+hashOf(n.service)+"?force=true", "", operator).want(200)
	n.do("GET", "/api/events/", "", bearer(n.service)).wantCode(401, "key_invalid") // although the file has it
	want := session.RevokeKey{Name: "web", Role: "service", Force: true, Operators: []session.KeyHash{sha256.Sum256([]byte(n.operator))}}
	want.Hash = sha256.Sum256([]byte(n.service))
	same(t, want, n.store.revoked)
	same(t, []row{{"ops", "file", "n1"}}, list())
	var trail []string
	for _, e := range n.sessions.audits {
		trail = append(trail, e.Action+" "+e.Target+" "+e.Key)
	}
	same(t, []string{"key.create shop web", "key.create shop ops", "key.create shop ops", "key.revoke shop ops", "key.revoke web ops"}, trail[len(trail)-5:])
}

func TestTheAuditTrailNamesARevokedKeyThatOnlyAnotherNodeHas(t *testing.T) {
	n := newKeysNode(t)
	n.files[1].Keys = []ListedKey{{Name: "old-shop", Role: auth.RoleService, SHA256: hashOf("a key")}}
	n.do("DELETE", "/cluster/keys/"+hashOf("a key")+"/", "", bearer(n.operator)).want(200)
	same(t, "old-shop", n.sessions.audits[len(n.sessions.audits)-1].Target)
}

func TestARequestAboutKeysThatCannotSucceedSaysWhy(t *testing.T) {
	n := newKeysNode(t)
	operator, hash := bearer(n.operator), strings.Repeat("0a", 32)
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
		n.do("POST", "/cluster/keys/", body, operator).wantCode(400, "invalid_request").has(want)
	}
	n.do("DELETE", "/cluster/keys/shop/", "", operator).wantCode(400, "invalid_request")
	n.do("DELETE", "/cluster/keys/"+hash, "", operator).want(200) // the file of n3 may have it
	n.files = n.files[:2]
	n.do("DELETE", "/cluster/keys/"+strings.Repeat("0b", 32), "", operator).wantCode(404, "not_found")

	// n3 is cut off. It refuses all keys only if it knows that the cluster decides about them.
	n.cluster.on, n.cluster.missing = []string{"n1", "n2"}, []string{"n3"}
	n.do("DELETE", "/cluster/keys/"+hashOf(n.service), "", operator).want(200)
	n.store.keys.Informed = []string{"n1", "n2"}
	n.do("DELETE", "/cluster/keys/"+hashOf(n.service), "", operator).wantCode(503, "outcome_unknown").has("But n3 cannot be reached")
	n.cluster.err = context.DeadlineExceeded
	n.do("DELETE", "/cluster/keys/"+hashOf(n.service), "", operator).wantCode(503, "outcome_unknown")
}

func TestANodeThatIsCutOffAcceptsKeysOnlyWhileFilesAloneDecide(t *testing.T) {
	n := newKeysNode(t)
	n.cutOff = true
	n.do("GET", "/cluster/status/", "", bearer(n.operator)).want(200)
	n.store.change(func(keys *session.StoredKeys) int {
		keys.Put(session.KeyHash{1}, session.StoredKey{Revoked: 1})
		return 0
	})
	n.do("GET", "/cluster/status/", "", bearer(n.operator)).want(200)
	n.do("GET", "/cluster/status/", "", bearer(n.service)).wantCode(503, "stale_node")
	n.do("GET", "/api/stats/", "", bearer(n.operator)).wantCode(503, "stale_node").has("use the cluster key")
	n.do("GET", "/api/stats/", "", signed("GET", "/api/stats/", "")).want(200)
	n.cutOff = false
	n.do("GET", "/api/stats/", "", bearer(n.operator)).want(200)
}

func TestASignedRequestIsThatOfAnOperator(t *testing.T) {
	n := newKeysNode(t)
	path, body := "/cluster/keys/?x=%20y", `{"name":"first","role":"operator","sha256":"`+strings.Repeat("0a", 32)+`"}`
	n.do("POST", path, body, signed("POST", path, body)).want(201)
	if last := n.sessions.audits[len(n.sessions.audits)-1]; last.Key != auth.ClusterKeyName || last.Role != "operator" || last.Target != "first" {
		t.Errorf("%+v", last)
	}
	_, id := n.login(`{"user_id":"u1"}`)
	l := n.listen("/api/events/", signed("GET", "/api/events/", ""), "Accept: text/event-stream")
	n.sessions.say(n.event(100, session.EventUpdated, id, "u1"))
	l.wants("100-1", "updated")
	for _, header := range []string{
		signed("POST", path, `{}`), signed("POST", "/cluster/keys/", body), signed("PUT", path, body), "Authorization: Holdfast-Cluster x", "Authorization: Holdfast-Cluster",
	} {
		n.do("POST", path, body, header).wantCode(401, "key_invalid")
	}
}
