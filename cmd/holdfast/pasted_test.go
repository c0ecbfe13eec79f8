//lint:file-ignore SA1019 Backups must keep working with X25519 keys.

package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

const tokenA = "hfs_" + sessionA + "." + secretA

func TestSessionsVerbs_AcceptPastedIDsAndTokens(t *testing.T) {
	for name, args := range map[string][]string{
		"an id from a CRLF file":       {sessionA + "\r"},
		"an id in upper case":          {strings.ToUpper(sessionA)},
		"a token":                      {tokenA},
		"a token from a CRLF file":     {"\uFEFF" + tokenA + "\r"},
		"a token in quotes":            {`"` + tokenA + `"`},
		"a whole file in one argument": {"\n" + sessionA + "\r\n\r\n"},
	} {
		for _, verb := range []string{"get", "revoke"} {
			var asked []string
			code, out, errs := verbAgainst(t, func(w http.ResponseWriter, r *http.Request) {
				asked = append(asked, r.RequestURI)
				responding(200, `{"session":`+aSession+`}`)(w, r)
			}, append([]string{"sessions", verb}, args...)...)
			if code != exitDone || !slices.Equal(asked, []string{"/api/sessions/by-id/" + sessionA + "/"}) {
				t.Errorf("%s %s: %d %q, asked for %q", verb, name, code, errs, asked)
			}
			if strings.Contains(out+errs, secretA) {
				t.Errorf("%s %s: the secret is printed: %s%s", verb, name, out, errs)
			}
		}
	}
}

func TestArguments_MisplacedCredentialIsNotPrinted(t *testing.T) {
	damaged := strings.Replace(tokenA, "-0000-", "-", 1)
	for _, args := range [][]string{
		{"sessions", "get", damaged},
		{"sessions", "revoke", damaged, damaged + damaged},
		{"sessions", "revoke", "-o", "json", damaged},
		{"sessions", "revoke", tokenA[4:]}, // without its prefix
		{"sessions", "stats", tokenA},
		{"sessions", tokenA},
		{tokenA},
		{"sessions", "get", tokenA, tokenA},
		{"sessions", "list", "--limit", tokenA},
		{"sessions", "list", "-o", "hfk_" + secretA},
		{"events", "tail", "--session-id", damaged},
		{"--" + tokenA},
	} {
		code, out, errs := verbAgainst(t, responding(404, "{}"), args...)
		if code == exitDone || errs == "" || strings.Contains(out+errs, secretA) {
			t.Errorf("%q: %d\n%s%s", args, code, out, errs)
		}
	}
}

func TestArguments_StripLineEndingAndBOM(t *testing.T) {
	var asked string
	node := func(w http.ResponseWriter, r *http.Request) {
		var body bytes.Buffer
		_, _ = body.ReadFrom(r.Body)
		asked = r.Method + " " + r.URL.Path + " " + body.String()
		responding(200, `{"revoked":1}`)(w, r)
	}
	verbAgainst(t, node, "sessions", "revoke-user", "\uFEFF ada \r")
	if want := `POST /api/sessions/invalidate-all/ {"user_id":" ada "}`; asked != want {
		t.Errorf("asked %s, want %s", asked, want)
	}
	asked = ""
	verbAgainst(t, func(w http.ResponseWriter, r *http.Request) {
		asked = r.URL.Query().Get("user_id")
		responding(200, `{"sessions":[{}]}`)(w, r)
	}, "sessions", "list", "--user-id", "ada\r")
	if asked != "ada" {
		t.Errorf("asked for the sessions of %q", asked)
	}
	verbAgainst(t, node, "cluster", "promote", "n2\r")
	if want := "POST /cluster/nodes/n2/promote "; asked != want {
		t.Errorf("asked %q, want %q", asked, want)
	}
}

func TestAPIKey_StripsQuotesAndLineEnding(t *testing.T) {
	const key = "hfk_" + secretA
	for _, text := range []string{key, key + "\r\n", "\uFEFF" + key, "\xff\xfe" + key + "\r", ` "` + key + `" `, "'" + key + "'\r"} {
		var sent string
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent = r.Header.Get("Authorization")
			_, _ = w.Write([]byte("{}"))
		}))
		code, _, errs := holdfast(t, []string{"HOLDFAST_KEY=" + text, "HOLDFAST_ADDR=" + node.URL}, "sessions", "stats")
		node.Close()
		if code != exitDone || sent != "Bearer "+key {
			t.Errorf("%q: %d %s, sent %q", text, code, errs, sent)
		}
	}
}

func TestKeyFiles_WorkAsPasted(t *testing.T) {
	_, node := fakeSave(t)
	identity := must.Get(age.GenerateX25519Identity())(t)
	for _, form := range []string{"  KEY \t\r\n", "\uFEFF# ops\r\n\"KEY\"\r\n", "export BACKUP='KEY'\n", "Public key: KEY\n", "- KEY # ada\n", "“KEY”,"} {
		dir := t.TempDir()
		file := func(name, key string) string {
			must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.Replace(form, "KEY", key, 1)), 0o600))
			return filepath.Join(dir, name)
		}
		key, backup := pki.NewKey(), filepath.Join(dir, "backup")
		if keys, err := pki.ParseKeyFile(file("cluster.key", key.Reveal())); err != nil || !slices.Equal(keys, []pki.Key{key}) {
			t.Errorf("%q as a cluster key: %v", form, err)
		}
		if code, _, errs := verbAgainst(t, node, "snapshot", "save", backup, "--encrypt-to", file("public", identity.Recipient().String())); code != exitDone {
			t.Errorf("%q as a public key: %s", form, errs)
		}
		if code, out, errs := holdfast(t, nil, "snapshot", "inspect", backup, "--identity", file("private", identity.String())); code != exitDone || !strings.Contains(out, "encrypted") {
			t.Errorf("%q as a private key: %s%s", form, out, errs)
		}
	}
	if code, _, errs := holdfast(t, []string{"HOLDFAST_KEY=HOLDFAST_KEY=hfo_" + secretA, "HOLDFAST_ADDR=" + testkit.DeadAddr(t)}, "webhooks", "list"); code != exitUsage || !strings.Contains(errs, "contains more than a key") {
		t.Errorf("a whole line of an env file: %d %s", code, errs)
	}
}

func TestUsageError_HidesKeyFromRender(t *testing.T) {
	_, _, errs := holdfast(t, nil, "cluster", "status", "-o", "hfk_a+b/"+strings.Repeat("r", 39))
	if !strings.Contains(errs, `"***"`) {
		t.Error(errs)
	}
}
