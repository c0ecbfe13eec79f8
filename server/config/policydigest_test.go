package config

import (
	"testing"
	"time"
)

func TestPolicyDigest_DiffersOnlyByPolicy(t *testing.T) {
	plain := Config{IdleTimeout: time.Hour, ProtectedKeys: []string{"a", "b"}, JWTAudience: []string{"x", "y"}, ClientChange: "log", RedisExpireSlack: time.Minute}
	same := plain
	same.ProtectedKeys, same.JWTAudience = []string{"b", "a", "a"}, []string{"y", "x"}
	same.TokenIssuer = "holdfast" // the default
	same.NodeID, same.HTTPAddr, same.TLSCert = "n2", ":1", "cert"
	if len(plain.PolicyDigest()) != 16 || same.PolicyDigest() != plain.PolicyDigest() {
		t.Errorf("%s and %s", plain.PolicyDigest(), same.PolicyDigest())
	}
	for name, change := range map[string]func(*Config){
		"idle timeout":         func(c *Config) { c.IdleTimeout++ },
		"protected keys":       func(c *Config) { c.ProtectedKeys = []string{"a"} },
		"writable keys":        func(c *Config) { c.WritableKeys = []string{"a"} },
		"limit":                func(c *Config) { c.MaxSessionsPerUser = 5 },
		"client change":        func(c *Config) { c.ClientChange = "revoke" },
		"issuer":               func(c *Config) { c.JWTIssuer = append(c.JWTIssuer, "https://i/") },
		"audience":             func(c *Config) { c.JWTAudience = []string{"x"} },
		"prefix":               func(c *Config) { c.JWTUserPrefix = []string{"p"} },
		"logout":               func(c *Config) { c.JWTLogoutAudience = []string{"x"} },
		"logout without a sid": func(c *Config) { c.JWTLogoutWithoutSID = true },
		"machine tokens":       func(c *Config) { c.JWTMachineTokens = "refuse" },
		"max staleness":        func(c *Config) { c.MaxStaleness++ },
		"redis consistency":    func(c *Config) { c.RedisConsistency = "local" },
		"redis final delete":   func(c *Config) { c.RedisFinalDelete = []string{"sess:*"} },
		"redis expire slack":   func(c *Config) { c.RedisExpireSlack = 0 },
		"token issuer":         func(c *Config) { c.TokenIssuer = "holdfast-eu" },
		"max lifetime":         func(c *Config) { c.JWTMaxLifetime++ },
	} {
		other := plain
		change(&other)
		if other.PolicyDigest() == plain.PolicyDigest() {
			t.Errorf("another %s has the same digest", name)
		}
	}
}

// The last release reports these digests, and members compare them during an upgrade.
func TestPolicyDigest_MatchesReleases(t *testing.T) {
	for want, args := range map[string][]string{
		"882295e65b4d05bb": nil,
		"9e7dd7c1ee3fa67a": {
			"--protected-keys=role,plan", "--idle-timeout=30m", "--absolute-timeout=12h", "--max-sessions-per-user=5", "--client-change=revoke",
			"--jwt-issuer=https://127.0.0.1/", "--jwt-audience=y,x", "--jwt-user-prefix=a|", "--jwt-tenant-claim=org",
		},
	} {
		if cfg, faults := parsed(t, "", nil, args...); cfg.PolicyDigest() != want || faults != nil {
			t.Errorf("%q: %s %q, want %s", args, cfg.PolicyDigest(), faults, want)
		}
	}
}
