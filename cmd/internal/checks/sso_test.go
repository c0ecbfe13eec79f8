package checks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cmd/internal/config"
)

func TestDoctorReachesTheProviderOfTheConsole(t *testing.T) {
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
