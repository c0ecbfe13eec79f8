package credentials

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/config"
)

func TestOutdated_NamesUnloadedFiles(t *testing.T) {
	cert, key := testkit.Certificate(t)
	keys, logins := t.TempDir()+"/keys.json", t.TempDir()+"/jwks.json"
	write := func(path, text string, changed time.Time) {
		t.Helper()
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
		must.Do(t, os.Chtimes(path, changed, changed))
	}
	began := time.Now()
	const none = `{"version":1,"keys":[]}`
	write(keys, none, began)
	write(logins, `{"keys":[{"kid":"a","kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`, began)
	c := must.Get(Open(config.Config{
		KeysFile: keys, TLSCert: cert, TLSKey: key, JWTIssuer: []string{"https://id.example"}, JWTAudience: []string{"shop"}, JWTJWKSFile: []string{logins},
	}, slog.New(slog.DiscardHandler)))(t)
	defer c.Close()
	for _, step := range []struct {
		name   string
		change func()
		want   string
	}{
		{"loaded", func() {}, ""},
		{"changed", func() { write(keys, none, began.Add(time.Second)) }, keys + " was changed after the last reload"},
		{"reloaded", c.Reload, ""},
		{"a broken file", func() { write(keys, "{", began.Add(2*time.Second)); c.Reload() }, keys + " was changed"},
		{"repaired", func() { write(keys, none, began.Add(3*time.Second)); c.Reload() }, ""},
		{"a broken key set of logins", func() { write(logins, "{", began.Add(time.Second)); c.Reload() }, logins + " was changed"},
		{"an unchanged one", func() { must.Do(t, os.Chtimes(logins, began, began)) }, ""},
		{"a broken certificate", func() { write(key, "", began); c.Reload() }, "the previous certificate is still in use"},
	} {
		step.change()
		found := c.Outdated()
		if len(found) == 0 && step.want == "" || len(found) == 1 && step.want != "" && strings.Contains(found[0].Text, step.want) {
			continue
		}
		t.Errorf("%s: %+v, want %q", step.name, found, step.want)
	}
}
