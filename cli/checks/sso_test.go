package checks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
)

func TestDoctor_ChecksConsoleProvider(t *testing.T) {
	var provider *httptest.Server
	provider = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/staff/") {
			fmt.Fprintf(w, `{"issuer":"%[1]s/staff","authorization_endpoint":"%[1]s/authorize","token_endpoint":"%[1]s/token"}`, provider.URL)
			return
		}
		http.NotFound(w, r)
	}))
	defer provider.Close()
	for issuer, want := range map[string]string{
		"":                      "",
		provider.URL + "/staff": "people log in to the web console at " + provider.URL + "/authorize",
		provider.URL + "/other": "nobody can log in to the web console at " + provider.URL + "/other: ",
	} {
		checks := &localChecks{cfg: config.Config{ConsoleOIDCIssuer: issuer, ConsoleOIDCClientID: "console"}}
		text := ""
		for _, finding := range checks.singleSignOn(t.Context()) {
			text += finding.Text
		}
		if !strings.HasPrefix(text, want) || want == "" && text != "" {
			t.Errorf("%q: %s", issuer, text)
		}
	}
}

func TestDoctor_ChecksKeysForForwardAuth(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"keys":[]}`) }))
	defer provider.Close()
	checks := &localChecks{cfg: config.Config{AuthOIDCIssuer: provider.URL, AuthOIDCClientID: "wiki"}}
	if found := checks.logins(t.Context()); len(found) != 1 || !strings.Contains(found[0].Text, "no usable key") {
		t.Errorf("%+v", found)
	}
}

func TestDoctor_FindsWrongSecretAndMissingLogout(t *testing.T) {
	var provider *httptest.Server
	provider = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, secret, _ := r.BasicAuth()
		switch {
		case r.URL.Path != "/token":
			fmt.Fprintf(w, `{"issuer":"%[1]s","authorization_endpoint":"%[1]s/authorize","token_endpoint":"%[1]s/token"}`, provider.URL)
		case secret == "right":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error":"invalid_grant"}`)
		default:
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client"}`)
		}
	}))
	defer provider.Close()
	for _, c := range []struct {
		secret string
		logout bool
		level  clusterstatus.Level
		want   string
	}{
		{"right\r\n", false, health.OK, "people log in"},
		{"wrong", false, health.Bad, "rejects the client's ID or secret"},
		{"right", true, health.Warn, "no logout endpoint"},
	} {
		file := filepath.Join(t.TempDir(), "secret")
		must.Do(t, os.WriteFile(file, []byte(c.secret), 0o600))
		checks := &localChecks{cfg: config.Config{AuthOIDCIssuer: provider.URL, AuthOIDCClientID: "apps", AuthOIDCSecretFile: file, AuthOIDCLogout: c.logout}}
		found := checks.singleSignOn(t.Context())
		if last := found[len(found)-1]; last.Level != c.level || !strings.Contains(last.Text, c.want) {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}
