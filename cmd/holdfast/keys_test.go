package main

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// keyNode is a node with keys. It accepts only requests that are signed with the cluster key.
type keyNode struct {
	*httptest.Server
	keyFile string
	list    string // the response to GET
	asked   []string
	sent    []map[string]any // the new keys
}

func newKeyNode(t *testing.T, list string) *keyNode {
	t.Helper()
	key := pki.NewKey()
	n := &keyNode{keyFile: filepath.Join(t.TempDir(), "cluster.key"), list: list}
	must.Do(t, os.WriteFile(n.keyFile, []byte(key.Reveal()), 0o600))
	n.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		proof, signed := strings.CutPrefix(r.Header.Get("Authorization"), auth.ClusterScheme+" ")
		if _, err := auth.CheckRequest([][]byte{key.Requests()}, time.Now(), r.Method, r.RequestURI, body, proof); err != nil || !signed {
			t.Errorf("%s %s is not signed: %v", r.Method, r.RequestURI, err)
		}
		n.asked = append(n.asked, r.Method+" "+r.RequestURI)
		switch {
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, n.list)
		case r.Method == http.MethodPost:
			key := make(map[string]any)
			_ = json.Unmarshal(body, &key)
			if n.sent = append(n.sent, key); len(n.sent) == 1 {
				w.WriteHeader(http.StatusServiceUnavailable) // there is no leader yet
			}
		case strings.Contains(r.RequestURI, "/eee/") && r.URL.Query().Get("force") == "":
			w.WriteHeader(http.StatusConflict)
			_, _ = io.WriteString(w, `{"code":"change_refused","detail":"This is the last operator key: add force=true."}`)
		}
	}))
	t.Cleanup(n.Close)
	return n
}

// run runs a command without an API key, as root does on the machine of a node.
func (n *keyNode) run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	n.asked = nil
	return holdfast(t, []string{"HOLDFAST_CLUSTER_KEY_FILE=" + n.keyFile, "HOLDFAST_ADDR=" + n.URL}, args...)
}

func TestKeysCreate_UsesClusterKeyAndSendsHash(t *testing.T) {
	n := newKeyNode(t, "")
	code, out, errs := n.run(t, "keys", "create", "--role", "operator", "--name", "ops")
	text, _ := strings.CutSuffix(out, "\n")
	hash := sha256.Sum256([]byte(text))
	want := map[string]any{"name": "ops", "role": "operator", "sha256": hex.EncodeToString(hash[:]), "tenant": "", "namespaces": nil, "no_flush": false, "no_tenant": false}
	if diff := cmp.Diff([]map[string]any{want, want}, n.sent); code != exitDone || !strings.HasPrefix(text, "hfo_") || diff != "" {
		t.Errorf("%d %q %s\n%s", code, out, errs, diff)
	}
}

const someKeys = `{"missing_nodes":["n3"],"keys":[
{"name":"shop","role":"service","sha256":"aaa","created":"2026-12-01T08:00:00Z","last_used":"2026-12-22T07:00:00Z","source":"cluster"},
{"name":"shop","role":"service","sha256":"bbb","created":"2025-01-31T12:00:00Z","source":"file","nodes":["n1","n2"]},
{"name":"ops","role":"operator","sha256":"eee","created":"2026-12-01T08:00:00Z","source":"cluster"}]}`

// Each key is created in a keys file and in a cluster, which both begin with the plain key dev-service.
func TestKeysCreate_RejectsSharedLogins(t *testing.T) {
	n, file := startLoneNode(t), filepath.Join(t.TempDir(), "keys.json")
	said(t, "keys", "create", "--keys-file", file, "--role", "service", "--name", "dev-service")
	for _, c := range []struct{ command, rejection string }{
		{"create --role service --name office", "add --same-app-as dev-service. Otherwise, first revoke dev-service"},
		{"create --role service --name office --no-tenant", "add --same-app-as dev-service."},
		{"create --role service --name office --same-app-as servise", "add --same-app-as servise,dev-service."},
		{"create --role service --name shop --tenant shop", "add --same-app-as dev-service."},
		{"create --role support --name alice", ""},
		{"create --role service --name shop --tenant shop --same-app-as dev-service", ""},
		{"create --role service --name shop", "name"},
		{"create --role service --name shop-2 --tenant shop", ""},
		{"create --role service --name blog --tenant blog --same-app-as shop", "share logins with dev-service:"},
		{"create --role service --name office --no-tenant --same-app-as dev-service", ""},
		{"create --role service --name wiki --no-tenant --same-app-as dev-service", "share logins with office:"},
		{"revoke dev-service", ""},
		{"create --role service --name blog --tenant blog", ""},
		{"create --role service --name office-2 --no-tenant", "add --same-app-as office. Otherwise, give the new key --tenant"},
		{"create --role service --name all --same-app-as blog", "share logins with "},
		{"create --role service --name all --same-app-as blog,office,shop", ""},
	} {
		for _, place := range [][]string{{"--keys-file", file}, nil} {
			code := exitDone
			if c.rejection != "" {
				code = exitFailed
			}
			n.says(code, slices.Concat(strings.Fields("keys "+c.command), place), c.rejection)
		}
	}
}

// aHash is that of a key whose revocation was interrupted, so that it is no longer in the list.
var aHash = strings.Repeat("0a", sha256.Size)

func TestKeysRevoke_FindsAllKeysByName(t *testing.T) {
	for _, c := range []struct {
		args   []string
		code   int
		asked  []string // after the list
		wanted []string // in the output
	}{
		{
			[]string{"shop"},
			exitDone,
			[]string{"DELETE /cluster/keys/aaa/", "DELETE /cluster/keys/bbb/"},
			[]string{"revoked shop (service, created 2026-12-01): no node accepts it", "in the keys file of n1, n2", "keys revoke --keys-file", "Not asked: n3"},
		},
		{[]string{"--name", "ops"}, exitFailed, []string{"DELETE /cluster/keys/eee/"}, []string{"the last operator key: add --force"}},
		{[]string{"ops", "--force"}, exitDone, []string{"DELETE /cluster/keys/eee/?force=true"}, []string{"revoked ops"}},
		{[]string{aHash}, exitDone, []string{"DELETE /cluster/keys/" + aHash + "/"}, []string{"revoked " + aHash + ": no node accepts it"}},
		{[]string{"shpo"}, exitFailed, nil, []string{`did you mean "shop"?`, "n3 did not respond"}},
	} {
		n := newKeyNode(t, someKeys)
		code, out, errs := n.run(t, append([]string{"keys", "revoke"}, c.args...)...)
		if code != c.code || !slices.Equal(n.asked[1:], c.asked) {
			t.Errorf("%v: %d, asked %q\n%s%s", c.args, code, n.asked, out, errs)
		}
		for _, text := range c.wanted {
			if !strings.Contains(out+errs, text) {
				t.Errorf("%v: %q is missing in\n%s%s", c.args, text, out, errs)
			}
		}
	}
	for _, args := range [][]string{{"keys", "revoke"}, {"keys", "revoke", "shop", "--name", "ops"}} {
		n := newKeyNode(t, someKeys)
		if code, _, errs := n.run(t, args...); code != exitUsage || n.asked != nil || !strings.Contains(errs, "name is required") {
			t.Errorf("%v: %d %s, asked %q", args, code, errs, n.asked)
		}
	}
}

func TestKeysRevoke_AcceptsKeyInsteadOfName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.json")
	leaked, err := auth.AddKey(file, auth.Key{Name: "shop", Role: auth.RoleService})
	must.Do(t, err)
	n := newKeyNode(t, strings.Replace(someKeys, "aaa", hashIn(leaked), 1))
	code, out, errs := n.run(t, "keys", "revoke", leaked)
	if code != exitDone || !strings.Contains(out, "revoked shop (") || !slices.Equal(n.asked[1:], []string{"DELETE /cluster/keys/" + hashIn(leaked) + "/"}) {
		t.Errorf("%d, asked %q\n%s%s", code, n.asked, out, errs)
	}
	if code, out, _ = n.run(t, "keys", "revoke", leaked[:40]); code != exitFailed {
		t.Errorf("a part of the key: %d %s", code, out)
	}
	code, out, errs = holdfast(t, []string{"HOLDFAST_KEYS_FILE=" + file}, "keys", "revoke", leaked)
	if code != exitFailed || out != "" || !strings.Contains(errs, "shop still works on the other nodes") ||
		!strings.Contains(errs, "holdfast keys revoke --addr HOST:PORT "+hashIn(leaked)) {
		t.Error(code, out, errs)
	}
}

func TestKeysRevoke_RevokesOwnKeyLast(t *testing.T) {
	own := "hfo_" + strings.Repeat("A", 43)
	var revoked []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			revoked = append(revoked, filepath.Base(r.URL.Path))
		}
		_, _ = io.WriteString(w, strings.Replace(someKeys, "aaa", hashIn(own), 1))
	}))
	defer node.Close()
	said(t, "keys", "revoke", "--addr", node.URL, "--key", own, "shop")
	if !slices.Equal(revoked, []string{"bbb", hashIn(own)}) {
		t.Error(revoked)
	}
}

func TestKeysList_ChoosesFileOrCluster(t *testing.T) {
	n := newKeyNode(t, someKeys)
	file := filepath.Join(t.TempDir(), "keys.json")
	said(t, "keys", "create", "--keys-file", file, "--role", "service", "--name", "local")
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "n1, n2"},
		{[]string{"--keys-file", file}, "local"},
		{[]string{"--keys-file", file, "--addr", n.URL}, "n1, n2"},
		{[]string{"--keys-file", file, "--addr=" + n.URL, "-o", "json"}, `"last_used": "2026-12-22T07:00:00Z"`},
	} {
		if code, out, errs := n.run(t, append([]string{"keys", "list"}, c.args...)...); code != exitDone || !strings.Contains(out, c.want) {
			t.Errorf("%v: %d, %q is missing in\n%s%s", c.args, code, c.want, out, errs)
		}
	}
	code, _, errs := n.run(t, "keys", "list", "--keys-file", file+"x")
	if code != exitFailed || !strings.Contains(errs, "for the keys of the cluster, add --addr") {
		t.Error(code, errs)
	}
}

func TestClusterKey_CannotSignBenchOrRestore(t *testing.T) {
	n := newKeyNode(t, "")
	for role, args := range map[string][]string{"service": {"bench"}, "operator": {"snapshot", "restore", "an.archive"}} {
		if code, _, errs := n.run(t, args...); code != exitUsage || !strings.Contains(errs, "holdfast keys create --role "+role) {
			t.Errorf("%v: %d %s", args, code, errs)
		}
	}
}
