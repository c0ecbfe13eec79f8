package config

import (
	"slices"
	"strings"
	"testing"
)

func TestTrustEmailDomains_RejectsWhatIsUnsafe(t *testing.T) {
	for _, test := range []struct{ issuer, domain, says string }{
		{"https://sso.example.com", "example.com", ""},
		{"https://sso.example.com", "*", "must be one domain"},
		{"https://sso.example.com", "@example.com", "must be one domain"},
		{"https://accounts.google.com", "example.com", "can't be used with"},
		{"https://Login.MicrosoftOnline.com:443/tenant/v2.0", "example.com", "can't be used with"},
		{"https://sts.windows.net/tenant/", "example.com", "can't be used with"},
		{"https://shop.ciamlogin.com/tenant/v2.0", "example.com", "can't be used with"},
	} {
		c := Config{AuthOIDCIssuer: test.issuer, AuthOIDCClientID: "id", AuthGroupsClaim: "groups", AuthTrustEmailDomains: []string{test.domain}}
		if err := c.validateForwardAuth(); (err == nil) != (test.says == "") || err != nil && !strings.Contains(err.Error(), test.says) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestAuthOpenID_NeedsGroupsOnlyIfSettingsNameOne(t *testing.T) {
	var needs []bool
	for _, c := range []Config{{AuthAllow: []string{"*", "@example.com"}}, {AuthAllow: []string{"staff"}}, {AuthGroups: []string{"admins"}}} {
		client, _ := c.AuthOpenID()
		needs = append(needs, client.NeedsGroups)
	}
	if !slices.Equal(needs, []bool{false, true, true}) {
		t.Error(needs)
	}
}
