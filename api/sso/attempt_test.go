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
