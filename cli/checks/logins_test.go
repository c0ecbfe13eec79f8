package checks

import (
	"testing"

	"github.com/holdfastdb/holdfast/server/config"
)

func TestDoctor_DoesNotRepeatUserPrefixErrors(t *testing.T) {
	cfg, _ := config.Parse([]string{"--node-id", "n1", "--data-dir", t.TempDir(), "--cluster-key-file", "cluster.key", "--cluster-addr", "127.0.0.1:7001", "--gossip-addr", "127.0.0.1:7101"}, nil)
	cfg.JWTIssuer, cfg.JWTAudience, cfg.JWTUserPrefix = []string{"https://a/", "https://b/"}, []string{"us"}, []string{"a|"}
	if err := cfg.Validate(); err == nil || err.Error() != "jwt-user-prefix: has 1 values for 2 of jwt-issuer" {
		t.Errorf("got %v", err)
	}
	found := (&localChecks{cfg: cfg}).logins(t.Context())
	cfg.JWTUserPrefix = []string{"a", "ab"}
	if found = append(found, (&localChecks{cfg: cfg}).logins(t.Context())...); len(found) > 0 {
		t.Errorf("doctor names it among the logins too: %+v", found)
	}
}
