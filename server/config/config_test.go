package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// usableConfig returns a valid configuration.
func usableConfig(t *testing.T) Config {
	t.Helper()
	var cfg Config
	cfg.Flags(settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError)))
	cfg.NodeID, cfg.DataDir, cfg.ClusterKeyFile = "n1", t.TempDir(), "cluster.key"
	cfg.HTTPAddr, cfg.ClusterAddr, cfg.GossipAddr = "127.0.0.1:0", "127.0.0.1:7001", "127.0.0.1:7101"
	return cfg
}

// parsed parses a YAML file, environment variables and arguments. It returns the configuration and its faults. If the
// text of the file is empty, there is no file.
func parsed(t *testing.T, file string, environ []string, args ...string) (Config, []string) {
	t.Helper()
	if file != "" {
		path := filepath.Join(t.TempDir(), "holdfast.yaml")
		must.Do(t, os.WriteFile(path, []byte(file), 0o600))
		args = append([]string{"--config", path}, args...)
	}
	cfg, faults := Parse(args, environ)
	if len(faults) == 0 {
		return cfg, nil
	}
	return cfg, FaultsOf(errors.Join(faults...))
}

// withCompany adds a web console with logins at a provider.
func withCompany(c *Config) {
	c.ConsoleAddr, c.ConsoleURL = "[::1]:7610", "https://console.example.com"
	c.ConsoleOIDCIssuer, c.ConsoleOIDCClientID, c.ConsoleOperators = "https://sso.example.com/", "console", []string{"platform"}
}

func TestValidate_FaultNamesItsFlag(t *testing.T) {
	for name, change := range map[string]func(*Config){"the defaults": func(*Config) {}, "logins at a provider": withCompany} {
		cfg := usableConfig(t)
		change(&cfg)
		if err := cfg.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for want, spoil := range map[string]func(*Config){
		"node-id":          func(c *Config) { c.NodeID = "a b" },
		"data-dir":         func(c *Config) { c.DataDir = "" },
		"http-addr":        func(c *Config) { c.HTTPAddr = "" },
		"admin-addr":       func(c *Config) { c.AdminAddr = "8080" },
		"cluster-addr":     func(c *Config) { c.ClusterAddr = "x" },
		"advertise-addr":   func(c *Config) { c.AdvertiseAddr = "x" },
		"gossip-addr":      func(c *Config) { c.GossipAddr = "x" },
		"join":             func(c *Config) { c.Join = []string{"a:1", "b:"} },
		"role":             func(c *Config) { c.Role = "king" },
		"cluster-key-file": func(c *Config) { c.ClusterKeyFile = "" },
		"max-staleness":    func(c *Config) { c.MaxStaleness = time.Millisecond },
		"disk-timeout":     func(c *Config) { c.DiskTimeout = time.Nanosecond },
		"tls-cert":         func(c *Config) { c.TLSKey = "x" },
		"trusted-proxies":  func(c *Config) { c.TrustedProxies = []string{"192.0.2"} },
		"webhook-allow":    func(c *Config) { c.WebhookAllow = []string{"192.0.2.0/40"} },
		"trusted-origins":  func(c *Config) { c.TrustedOrigins = []string{"example.org"} },
		"cookie-name":      func(c *Config) { c.CookieDomain = "example.com" },
		"cookie-same-site": func(c *Config) { c.CookieSameSite = "some" },
		"rate-per-address": func(c *Config) { c.RatePerAddress = -1 },
		"jwt-audience":     func(c *Config) { c.JWTIssuer = []string{"https://x/"} },
		"jwt-issuer":       func(c *Config) { c.JWTAudience = []string{"us"} },
		"jwt-jwks-file": func(c *Config) {
			c.JWTIssuer, c.JWTAudience, c.JWTJWKSFile = []string{"https://x/"}, []string{"us"}, []string{"a", "b"}
		},
		"jwt-machine-tokens":                     func(c *Config) { c.JWTMachineTokens = "some" },
		"provider-internal-url \"keycloak\"":     func(c *Config) { c.ProviderInternalURL = []string{"keycloak"} },
		"jwt-max-lifetime":                       func(c *Config) { c.JWTMaxLifetime = -1 },
		"idle-timeout":                           func(c *Config) { c.IdleTimeout = time.Minute },
		"redis-addr":                             func(c *Config) { c.RedisAddr, c.KeysFile = "6379", "keys.json" },
		"console-addr \"7610\"":                  func(c *Config) { c.ConsoleAddr, c.KeysFile = "7610", "keys.json" },
		"console-addr :7610: without tls-cert":   func(c *Config) { c.ConsoleAddr, c.KeysFile = ":7610", "keys.json" },
		"console-addr is required":               func(c *Config) { c.ConsoleURL = "https://console.example.com" },
		"console-url \"https://x/console\"":      func(c *Config) { withCompany(c); c.ConsoleURL = "https://x/console" },
		"console-url \"http://x\"":               func(c *Config) { withCompany(c); c.ConsoleURL = "http://x" },
		"console-url is required":                func(c *Config) { withCompany(c); c.ConsoleURL = "" },
		"console-oidc-issuer \"http://x\"":       func(c *Config) { withCompany(c); c.ConsoleOIDCIssuer = "http://x" },
		"console-oidc-issuer is required":        func(c *Config) { withCompany(c); c.ConsoleOIDCIssuer, c.KeysFile = "", "keys.json" },
		"console-oidc-client-id is required":     func(c *Config) { withCompany(c); c.ConsoleOIDCClientID = "" },
		"console-operators or console-support":   func(c *Config) { withCompany(c); c.ConsoleOperators = nil },
		"redis-advertise-addr \":6379\"":         func(c *Config) { c.RedisAdvertiseAddr = ":6379" },
		"redis-advertise-addr \"0.0.0.0:6379\"":  func(c *Config) { c.RedisAdvertiseAddr = "0.0.0.0:6379" },
		"redis-consistency":                      func(c *Config) { c.RedisConsistency = "eventual" },
		"redis-expire-slack 11m":                 func(c *Config) { c.RedisExpireSlack = 11 * time.Minute },
		"redis-max-conns":                        func(c *Config) { c.RedisMaxConns = 0 },
		"snapshot-schedule 59s":                  func(c *Config) { c.SnapshotSchedule, c.SnapshotDir = 59*time.Second, "x" },
		"snapshot-dir is required":               func(c *Config) { c.SnapshotSchedule = time.Hour },
		"snapshot-keep 0":                        func(c *Config) { c.SnapshotKeep = 0 },
		"when-removed":                           func(c *Config) { c.WhenRemoved = "shrug" },
		"http-idle-timeout 0s":                   func(c *Config) { c.HTTPIdleTimeout = 0 },
		"http-idle-timeout 25h":                  func(c *Config) { c.HTTPIdleTimeout = 25 * time.Hour },
		"absolute-timeout":                       func(c *Config) { c.AbsoluteTimeout = time.Minute },
		"touch-interval":                         func(c *Config) { c.TouchInterval = 0 },
		"event-retention":                        func(c *Config) { c.EventRetention = 0 },
		"sweep-interval":                         func(c *Config) { c.SweepInterval = 0 },
		"token-issuer":                           func(c *Config) { c.TokenIssuer = "" },
		"max-sessions-per-user":                  func(c *Config) { c.MaxSessionsPerUser = -1 },
		"max-sessions-action":                    func(c *Config) { c.MaxSessionsAction = "shrug" },
		"drain-timeout":                          func(c *Config) { c.DrainTimeout = 0 },
		"access-log":                             func(c *Config) { c.AccessLog = "some" },
		"log-level":                              func(c *Config) { c.LogLevel = "INFO+2" },
		"log-format":                             func(c *Config) { c.LogFormat = "xml" },
		"cluster-cert and cluster-cert-key must": func(c *Config) { c.ClusterCA, c.ClusterCert = "x", "x" },
		"cluster-ca is required":                 func(c *Config) { c.ClusterCert, c.ClusterCertKey = "x", "x" },
		"cluster-ca-only":                        func(c *Config) { c.ClusterCA, c.ClusterCAOnly = "x", true },
		"tls-cert and tls-key must":              func(c *Config) { c.TLSCert = "x" },
	} {
		cfg := usableConfig(t)
		spoil(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", want, err)
		}
	}
}

func TestAPI_GetsItsSettings(t *testing.T) {
	file := "cookie-name: __Secure-login\ncookie-domain: example.com\ncookie-path: /app\ncookie-partitioned: yes\ncookie-former-name: __Host-holdfast\nhttp-idle-timeout: 620s\n"
	cfg, faults := parsed(t, file, []string{"HOLDFAST_COOKIE_SAME_SITE=None"}, "--cookie-max-age", "-1s")
	if faults != nil {
		t.Fatal(faults)
	}
	want := api.Cookie{
		Name: "__Secure-login", Domain: "example.com", Path: "/app", SameSite: "none", MaxAge: -time.Second,
		Partitioned: true, FormerName: "__Host-holdfast",
	}
	if served, err := cfg.API(); err != nil || served.Cookie != want || served.IdleTimeout != 620*time.Second {
		t.Errorf("got %+v, %s, %v; want %+v", served.Cookie, served.IdleTimeout, err, want)
	}
}

func TestValidate_ReportsSharedFaultOnce(t *testing.T) {
	cfg := usableConfig(t)
	cfg.NodeID = ""
	cfg.Join = []string{"a:x", "b:y"}
	lines := strings.Split(cfg.Validate().Error(), "\n")
	if len(lines) != 3 {
		t.Errorf("want one fault of node-id and two of join, got %q", lines)
	}
}

func TestReachable_ReplacesWildcardHost(t *testing.T) {
	for _, c := range []struct{ listening, cluster, advertise, want string }{
		{"127.0.0.1:8081", "192.0.2.1:7001", "", "127.0.0.1:8081"},
		{"[::]:8081", "192.0.2.1:7001", "", "192.0.2.1:8081"},
		{"0.0.0.0:8081", "0.0.0.0:7001", "n1.example:7001", "n1.example:8081"},
	} {
		cfg := Config{ClusterAddr: c.cluster, AdvertiseAddr: c.advertise}
		if got := cfg.Reachable(c.listening); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestJoinAddrs_DefaultToGossipPort(t *testing.T) {
	cfg := usableConfig(t)
	cfg.GossipAddr = "192.0.2.1:7101"
	cfg.Join = []string{"holdfast-1-x7k2", "n2:7200", "192.0.2.1", "2001:db8::1", "[2001:db8::2]", "[2001:db8::3]:7200"}
	joined, err := cfg.Cluster(), cfg.Validate()
	want := []string{"holdfast-1-x7k2:7101", "n2:7200", "192.0.2.1:7101", "[2001:db8::1]:7101", "[2001:db8::2]:7101", "[2001:db8::3]:7200"}
	if err != nil || !slices.Equal(joined.Join, want) {
		t.Errorf("joins %q (%v), want %q", joined.Join, err, want)
	}
}

func TestTrustedProxies_AcceptRangesAndAddresses(t *testing.T) {
	cfg := usableConfig(t)
	cfg.TrustedProxies = []string{"198.51.100.3/24", "192.0.2.1", "2001:db8::1", "::ffff:192.0.2.2", "::ffff:203.0.113.0/120"}
	a := must.Get(cfg.API())(t)
	var got []string
	for _, p := range a.TrustedProxies {
		got = append(got, p.String())
	}
	if want := "198.51.100.0/24 192.0.2.1/32 2001:db8::1/128 192.0.2.2/32 203.0.113.0/24"; strings.Join(got, " ") != want {
		t.Errorf("got %s", got)
	}
}

func TestValidate_TracingFlags(t *testing.T) {
	for _, c := range []Config{
		{TraceRatio: -0.1},
		{TraceRatio: 1.1},
		{TraceEndpoint: "127.0.0.1:4318"},
		{TraceEndpoint: "ftp://h"},
		{TraceEndpoint: "http://user:secret@h:4318"},
		{TraceEndpoint: "http://h:4318/?a=b"},
	} {
		if err := c.validateTracing(); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: %v", c, err)
		}
	}
	must.Do(t, (Config{TraceEndpoint: "https://collector.internal:4318", TraceRatio: 0.5}).validateTracing())
}
