package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
	"github.com/holdfastdb/holdfast/session"
)

// A thief of a disk or a log, and everybody who may read the metrics, must not get a token or a key from them.
func TestSecrets_AbsentFromFilesLogsAndResponses(t *testing.T) {
	c := nodetest.NewCluster(t, 3, "--access-log", "all", nodetest.SteadyLeader)
	secrets := make(map[string]string) // names by secret, as text and as the bytes that the text encodes
	add := func(name, text string) {
		decoded, err := hex.DecodeString(text)
		if err != nil {
			decoded, err = base64.RawURLEncoding.DecodeString(text)
		}
		if err != nil || len(decoded) < 32 {
			t.Fatalf("the %s is not a secret", name)
		}
		secrets[text], secrets[string(decoded)] = name, name
	}
	search := func(where string, content []byte) {
		for secret, name := range secrets {
			if bytes.Contains(content, []byte(secret)) {
				t.Errorf("%s contains the %s", where, name)
			}
		}
	}

	clusterKey := must.Get(os.ReadFile(c.Files.ClusterKey()))(t)
	login := must.Get(c.Files.Login("ada", time.Now()))(t)
	add("cluster key", strings.TrimSpace(string(clusterKey)))
	add("service key", strings.TrimPrefix(c.Service, "hfk_"))
	add("operator key", strings.TrimPrefix(c.Operator, "hfo_"))
	add("signature of a login", login[strings.LastIndexByte(login, '.')+1:])
	var last session.Token
	for _, n := range c.Nodes {
		created := n.Ask("POST", "/api/sessions/create/", "Bearer "+login, `{"data":{"cart":[1]}}`)
		if created.Status != http.StatusCreated {
			t.Fatal(created)
		}
		text := created.Member(t, "token").(string)
		last = must.Get(session.ParseToken(text))(t)
		add("token from "+n.Args[1], text[strings.IndexByte(text, '.')+1:])
		n.Ask("PATCH", "/api/sessions/current/", "Session "+text, `{"cart":[2]}`)
		n.Ask("GET", "/api/"+text+"/?key="+c.Service, "Session "+text, "")
	}

	for _, path := range []string{"/metrics", "/api/events/?limit=1000", "/api/stats/", "/api/audit/", "/api/sessions/?user_id=ada", "/cluster/status"} {
		got := c.Nodes[0].Ask("GET", path, "Bearer "+c.Operator, "")
		if got.Status != http.StatusOK {
			t.Fatal(path, got)
		}
		search(path, []byte(got.Body))
	}
	for _, n := range c.Nodes {
		n.Stop()
		search("the log of "+n.Args[1], []byte(n.Logs.String()))
		found := false // shows that the search reads files with sessions
		err := filepath.WalkDir(filepath.Join(c.Files.Dir, n.Args[1]), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			search(path, content)
			found = found || bytes.Contains(content, last.ID[:])
			return err
		})
		if err != nil || !found {
			t.Errorf("the files of %s contain no session: %v", n.Args[1], err)
		}
	}
}
