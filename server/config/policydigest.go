package config

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// PolicyDigest returns a hash of the flags about sessions, logins and the Redis port. Each node applies its own flags,
// so these should be the same on all nodes. The cluster's status shows the hash, so that operators notice a difference.
// Lists whose order has no meaning are sorted.
func (c Config) PolicyDigest() string {
	policy := c.Policy()
	policy.ProtectedKeys = sorted(policy.ProtectedKeys)
	tokenIssuer := c.TokenIssuer
	if tokenIssuer == defaultTokenIssuer {
		tokenIssuer = ""
	}
	text, err := json.Marshal(struct {
		Policy                       session.Policy
		Issuers, Audiences, Prefixes []string
		Tenant                       string
		Lifetime                     time.Duration
		// These fields are omitted at their defaults, so that a new flag keeps the digest: two releases that were
		// built without a version both report "dev", and are compared during an upgrade.
		LogoutAudiences     []string      `json:",omitempty"`
		KeepWithoutSID      bool          `json:",omitempty"`
		RefuseMachines      bool          `json:",omitempty"`
		MaxStaleness        time.Duration `json:",omitempty"`
		RedisLocal          bool          `json:",omitempty"`
		RedisFinalDelete    []string      `json:",omitempty"`
		RedisExpireSlack    time.Duration `json:",omitempty"`
		TokenIssuer         string        `json:",omitempty"`
		WebhookAllow        []string      `json:",omitempty"`
		AuthTimeClaim       string        `json:",omitempty"`
		LevelClaim          string        `json:",omitempty"`
		MethodsClaim        string        `json:",omitempty"`
		Apps, Allow, Groups []string      `json:",omitempty"`
		AuthClient          string        `json:",omitempty"`
		EventRetention      time.Duration `json:",omitempty"`
		TrustedDomains      []string      `json:",omitempty"`
	}{
		policy, c.JWTIssuer, sorted(c.JWTAudience), c.JWTUserPrefix, c.JWTTenantClaim, c.JWTMaxLifetime,
		sorted(c.JWTLogoutAudience), !c.JWTLogoutWithoutSID, c.JWTMachineTokens == machineTokensRefuse,
		c.MaxStaleness - defaultMaxStaleness,
		c.RedisConsistency == RedisLocal, sorted(c.RedisFinalDelete), c.RedisExpireSlack - defaultRedisExpireSlack,
		tokenIssuer, sorted(c.WebhookAllow), c.JWTAuthTimeClaim, c.JWTACRClaim, c.JWTAMRClaim,
		sorted(c.AuthApps), sorted(c.AuthAllow), sorted(c.AuthGroups), c.AuthOIDCIssuer + c.AuthOIDCClientID + c.AuthUserPrefix,
		c.EventRetention - session.DefaultEventRetention, sorted(c.AuthTrustEmailDomains),
	})
	if err != nil {
		panic("digest of the policy: " + err.Error()) // impossible: the struct holds only strings, numbers and booleans
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// sorted returns a sorted copy without duplicates. It is never nil, so that nil and an empty list have the same digest.
func sorted(list []string) []string {
	copied := append([]string{}, list...)
	slices.Sort(copied)
	return slices.Compact(copied)
}
