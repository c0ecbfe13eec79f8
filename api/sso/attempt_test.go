package sso

import (
	"net/url"
	"testing"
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

func TestPrompt_KeepsTheConfiguredValueWherePossible(t *testing.T) {
	const entra = "https://login.microsoftonline.com/tenant/v2.0"
	for _, test := range []struct {
		issuer, configured string
		begun              Attempt
		want               string
	}{
		{entra, "consent", Attempt{}, "consent"},
		{entra, "consent", Attempt{Choose: true}, "select_account"},
		{"", "consent", Attempt{Fresh: true, Choose: true}, "login consent"},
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
