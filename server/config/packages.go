package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

// This file converts the flags to the configurations of other packages. Each package validates its own configuration.

// Policy returns the rules for sessions.
func (c Config) Policy() session.Policy {
	change, _ := session.ParseClientChange(c.ClientChange) // validatePolicy reports the error
	return session.Policy{
		ClientChange: change,
		IdleTimeout:  c.IdleTimeout, AbsoluteTimeout: c.AbsoluteTimeout, TouchInterval: c.TouchInterval,
		ProtectedKeys: c.protectedKeys(),
		Writable:      session.SortedKeys(c.WritableKeys), LoginWritable: session.SortedKeys(c.JWTWritableKeys),
		MaxPerUser: c.MaxSessionsPerUser, RejectOverLimit: c.MaxSessionsAction == actionReject,
	}
}

// Values of --max-sessions-action: what happens to a login above --max-sessions-per-user.
const (
	actionEvict  = "evict"
	actionReject = "reject"
)

func (c Config) validatePolicy() error {
	return errors.Join(
		c.Policy().Validate(),
		settings.OneOf("client-change", c.ClientChange, "off", "log", "revoke"),
		settings.OneOf("max-sessions-action", c.MaxSessionsAction, actionEvict, actionReject))
}

// Cluster returns the part of the configuration of package cluster that flags set.
func (c Config) Cluster() cluster.Config {
	return cluster.Config{
		NodeID: c.NodeID, DataDir: c.DataDir, Zone: c.Zone, LeaderZone: c.LeaderZone, Role: c.Role, Version: c.Version,
		ClusterAddr: c.ClusterAddr, AdvertiseAddr: c.AdvertiseAddr, GossipAddr: c.GossipAddr, Join: c.JoinAddrs(),
		BootstrapExpect: c.BootstrapExpect, KeyFile: c.ClusterKeyFile, Certificates: c.ClusterCertificates(), ClusterSize: c.ClusterSize,
		DeadServerAfter: c.DeadServerAfter, StableTime: c.StableTime,
		MaxStaleness: c.MaxStaleness, RequestTimeout: c.RequestTimeout,
		RaftMultiplier: c.RaftMultiplier, DiskTimeout: c.DiskTimeout,
		SnapshotBytes: c.SnapshotBytes, TrailingBytes: c.TrailingBytes,
	}
}

// ClusterCertificates returns the files with an operator's own certificates for the cluster port.
func (c Config) ClusterCertificates() pki.Files {
	return pki.Files{CA: c.ClusterCA, Cert: c.ClusterCert, Key: c.ClusterCertKey, Only: c.ClusterCAOnly}
}

// JoinAddrs returns the addresses in --join. Some platforms tell a node only the host names of the other nodes. So an
// address without a port gets the port of --gossip-addr, which is usually the same on all nodes.
func (c Config) JoinAddrs() []string {
	_, port, err := net.SplitHostPort(c.GossipAddr)
	if err != nil {
		return c.Join
	}
	addrs := slices.Clone(c.Join)
	for i, addr := range addrs {
		host := strings.TrimSuffix(strings.TrimPrefix(addr, "["), "]")
		if _, notIP := netip.ParseAddr(host); host != "" && (notIP == nil || !strings.Contains(host, ":")) {
			addrs[i] = net.JoinHostPort(host, port)
		}
	}
	return addrs
}

// API returns the part of the configuration of package api that flags set.
func (c Config) API() (api.Config, error) {
	proxies, err := parsePrefixes(c.TrustedProxies, "trusted-proxies %q: must be an IP address or a CIDR range")
	forwardAuth, apps := c.ForwardAuth()
	return api.Config{
		CallConfig: api.CallConfig{
			NodeID: c.NodeID, RequestTimeout: c.RequestTimeout, InsecureCookies: c.InsecureCookies,
			Cookie: api.Cookie{
				Name: c.CookieName, Domain: c.CookieDomain, Path: c.CookiePath, SameSite: c.CookieSameSite,
				Partitioned: c.CookiePartitioned, MaxAge: c.CookieMaxAge, FormerName: c.CookieFormerName,
			},
			TrustedProxies: proxies, TrustedOrigins: c.TrustedOrigins, CORSOrigins: c.CORSOrigins,
			RatePerAddress: c.RatePerAddress, RateBurst: c.RateBurst, CreateRate: c.CreateRate, BadTokenRate: c.BadTokenRate,
		},
		ForwardAuth: forwardAuth, Policy: c.Policy(), LogoutWithoutSID: c.JWTLogoutWithoutSID, Hosts: c.Hosts,
		IdleTimeout: c.HTTPIdleTimeout, MaxConns: c.MaxConns, AccessLog: c.AccessLog, MetricsOnAdmin: c.AdminAddr != "",
	}, errors.Join(err, apps)
}

func (c Config) validateAPI() error {
	cfg, err := c.API()
	_, ranges := c.WebhookRanges()
	return errors.Join(err, ranges, cfg.Validate())
}

// parsePrefixes parses CIDR ranges and single addresses. The fault is the format of the error for an invalid one.
func parsePrefixes(texts []string, fault string) (prefixes []netip.Prefix, err error) {
	var faults []error
	for _, text := range texts {
		prefix, err := parsePrefix(text)
		if err != nil {
			faults = append(faults, fmt.Errorf(fault, text))
			continue
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, errors.Join(faults...)
}

// parsePrefix parses a CIDR range, or a single address as a range that holds only this address.
func parsePrefix(text string) (netip.Prefix, error) {
	if !strings.Contains(text, "/") {
		addr, err := netip.ParseAddr(text)
		if err != nil {
			return netip.Prefix{}, err
		}
		addr = addr.Unmap()
		return addr.Prefix(addr.BitLen())
	}
	prefix, err := netip.ParsePrefix(text)
	if addr := prefix.Addr(); err == nil && addr.Is4In6() && prefix.Bits() >= 96 {
		prefix = netip.PrefixFrom(addr.Unmap(), prefix.Bits()-96) // IPv4-mapped IPv6 becomes IPv4, as for clients' addresses
	}
	return prefix.Masked(), err
}

// Values of --jwt-machine-tokens: whether the subject of a login JWT may be a client application instead of a person.
const (
	machineTokensAllow  = "allow"
	machineTokensRefuse = "refuse"
)

// Logins returns the configuration of the login issuers whose JWTs are accepted. With several issuers, the first value of
// --jwt-jwks-url, --jwt-jwks-file and --jwt-user-prefix belongs to the first issuer, and so on; an empty value means the
// default.
func (c Config) Logins() (auth.LoginConfig, error) {
	cfg, _, err := c.issuers()
	return cfg, err
}

// issuers also returns how the ID tokens of --auth-oidc-issuer are read.
func (c Config) issuers() (cfg auth.LoginConfig, client auth.Issuer, err error) {
	urls, err := auth.ParseInternalURLs(c.ProviderInternalURL)
	cfg = auth.LoginConfig{MaxLifetime: c.JWTMaxLifetime, InternalURLs: urls}
	faults := []error{err}
	entry := func(flag string, list []string, i int) string {
		switch {
		case len(list) == 0:
			return ""
		case len(list) != len(c.JWTIssuer):
			if i == 0 {
				faults = append(faults, fmt.Errorf("%s: has %d values for %d of jwt-issuer", flag, len(list), len(c.JWTIssuer)))
			}
			return ""
		}
		return list[i]
	}
	for i, issuer := range c.JWTIssuer {
		cfg.Issuers = append(cfg.Issuers, auth.Issuer{
			Issuer: issuer, Audiences: c.JWTAudience, TenantClaim: c.JWTTenantClaim,
			JWKSURL:    entry("jwt-jwks-url", c.JWTJWKSURL, i),
			JWKSFile:   entry("jwt-jwks-file", c.JWTJWKSFile, i),
			UserPrefix: entry("jwt-user-prefix", c.JWTUserPrefix, i),

			AuthTimeClaim: c.JWTAuthTimeClaim, LevelClaim: c.JWTACRClaim, MethodsClaim: c.JWTAMRClaim,

			LogoutAudiences: c.JWTLogoutAudience, RejectMachines: c.JWTMachineTokens == machineTokensRefuse,
		})
	}
	if c.AuthOIDCIssuer != "" && c.AuthOIDCClientID != "" {
		cfg, client = cfg.WithClient(auth.Issuer{
			Issuer: c.AuthOIDCIssuer, UserPrefix: c.AuthUserPrefix, TenantClaim: c.JWTTenantClaim,
			AuthTimeClaim: c.JWTAuthTimeClaim, LevelClaim: c.JWTACRClaim, MethodsClaim: c.JWTAMRClaim,
		}, c.AuthOIDCClientID)
	}
	unused := len(c.JWTAudience)+len(c.JWTJWKSURL)+len(c.JWTJWKSFile)+len(c.JWTUserPrefix)+len(c.JWTLogoutAudience) > 0
	if len(c.JWTIssuer) == 0 && (unused || c.JWTTenantClaim != "" && c.AuthOIDCIssuer == "") {
		faults = append(faults, errors.New("jwt-issuer is required with any other jwt- flag"))
	}
	return cfg, client, errors.Join(faults...)
}

func (c Config) validateLogins() error {
	cfg, err := c.Logins()
	if err == nil { // after an error, cfg is incomplete
		err = cfg.Validate()
	}
	return errors.Join(err, settings.OneOf("jwt-machine-tokens", c.JWTMachineTokens, machineTokensAllow, machineTokensRefuse))
}

// WebhookRanges parses --webhook-allow.
func (c Config) WebhookRanges() ([]netip.Prefix, error) {
	return parsePrefixes(c.WebhookAllow, "webhook-allow %q: must be an IP address or a CIDR range, such as 192.0.2.0/24")
}

// PlaintextProviders returns the http:// URLs of login providers on other machines.
func (c Config) PlaintextProviders() []string {
	return slices.DeleteFunc(slices.Concat(c.JWTIssuer, c.JWTJWKSURL), func(text string) bool {
		u, err := url.Parse(text)
		return err != nil || u.Scheme != "http" || settings.IsLoopback(u.Hostname())
	})
}
