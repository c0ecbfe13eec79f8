package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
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
		c := Config{AuthOIDCIssuer: test.issuer, AuthOIDCClientID: "id", AuthGroupsClaim: "groups", AuthTrustEmailDomains: []string{test.domain}, AuthBearerMaxLifetime: time.Hour}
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

func TestForwardAuth_RejectsSettingsThatCannotWork(t *testing.T) {
	for says, change := range map[string]func(*Config){
		"": func(c *Config) {
			c.AuthBearerAudiences, c.AuthConfirmInterval = []string{"wiki=api://wiki?a=b"}, time.Minute
		},
		"must be APP=AUDIENCE":   func(c *Config) { c.AuthBearerAudiences = []string{"blog=api"} },
		"use another audience":   func(c *Config) { c.AuthBearerAudiences = []string{"wiki=id"} },
		"add an audience":        func(c *Config) { c.AuthBearerMachines = []string{"wiki=backup"} },
		"between 1m and 24h":     func(c *Config) { c.AuthBearerMaxLifetime = 25 * time.Hour },
		"between 1s and 1h":      func(c *Config) { c.AuthConfirmInterval = -time.Minute },
		"headers for only 4":     func(c *Config) { c.AuthClaims = strings.Fields("a b c d e") },
		"has other routes there": func(c *Config) { c.AuthPathPrefix = "/api" },
		"auth-oidc-issuer is require": func(c *Config) {
			c.AuthOIDCIssuer, c.AuthOIDCClientID, c.AuthAllow, c.AuthConfirmInterval = "", "", nil, time.Minute
		},
	} {
		c := Config{
			AuthApps: []string{"wiki=https://wiki.example.com"}, AuthAllow: []string{"staff"}, TrustedProxies: []string{"127.0.0.1"}, AuthPathPrefix: "/auth",
			AuthOIDCIssuer: "https://sso.example.com", AuthOIDCClientID: "id", AuthGroupsClaim: "groups", AuthBearerMaxLifetime: time.Hour,
		}
		change(&c)
		_, err := c.ForwardAuth()
		if err = errors.Join(err, c.validateForwardAuth()); (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
	}
}
