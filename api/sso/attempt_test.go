package sso

import (
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRetry_DropsScopeAndPrompt(t *testing.T) {
	begun := &Attempt{Scopes: []string{"openid", "email", "groups"}, Choose: true}
	for _, code := range []string{"invalid_scope", "invalid_request"} {
		if begun = begun.Retry(url.Values{"error": {code}}); begun == nil {
			t.Fatalf("%s ends the login", code)
		}
	}
	if begun.Choose || len(begun.Scopes) != 2 {
		t.Errorf("%+v", begun)
	}
}

func TestBegin_ForcesEntrasLoginOnlyByPrompt(t *testing.T) {
	for host, want := range map[string]string{"login.microsoftonline.com": "34560000", "sso.example": "0"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/auth/login", nil)
		c := clientOf(t, host, nil)
		c.cfg.Seals = func() [][]byte { return [][]byte{make([]byte, 32)} }
		must.Do(t, c.Begin(w, r, "https://wiki.example/auth/callback", &Attempt{Fresh: true}))
		query := must.Get(url.Parse(w.Header().Get("Location")))(t).Query()
		if query.Get("max_age") != want || query.Get("prompt") != "login" {
			t.Errorf("%s gets %v, want max_age=%s and prompt=login", host, query, want)
		}
	}
}

func TestPrompt_KeepsTheConfiguredValueWherePossible(t *testing.T) {
	const entra, google = "https://login.microsoftonline.com/tenant/v2.0", "https://accounts.google.com"
	for _, test := range []struct {
		issuer, configured string
		begun              Attempt
		want               string
	}{
		{entra, "consent", Attempt{}, "consent"},
		{entra, "consent", Attempt{Choose: true}, "select_account"},
		{"", "consent", Attempt{Fresh: true, Choose: true}, "login consent"},
		{entra, "", Attempt{LoggedOut: true, Choose: true}, "login"},
		{"", "login consent", Attempt{LoggedOut: true, Choose: true}, "login select_account consent"},
		{google, "", Attempt{}, ""},
		{google, "", Attempt{LoggedOut: true}, "select_account"},
		{google, "consent", Attempt{LoggedOut: true, Choose: true}, "select_account consent"},
		{google, "", Attempt{LoggedOut: true, Fresh: true}, "select_account"},
		{"", "", Attempt{LoggedOut: true}, "login"},
		{"", "login", Attempt{Fresh: true}, "login"},
		{"", "none", Attempt{Fresh: true}, "login"},
		{"", "consent", Attempt{Silent: true}, "none"},
	} {
		var c Client
		c.cfg.Issuer.Issuer, c.cfg.Params = test.issuer, map[string]string{"prompt": test.configured}
		if got := c.prompt(&test.begun); got != test.want {
			t.Errorf("%+v: %q", test, got)
		}
	}
}
