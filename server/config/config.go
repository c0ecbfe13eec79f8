// Package config declares, reads, and validates the flags of a node. It converts them to the configurations of other packages, but
// opens none of them, so tools can read a node's settings without importing the server.
package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// Limits of --http-idle-timeout. With a timeout of less than a second, clients could rarely reuse a connection.
const (
	minHTTPIdleTimeout = time.Second
	maxHTTPIdleTimeout = 24 * time.Hour
)

const (
	defaultMaxStaleness = 5 * time.Second
	minSchedule         = time.Minute
	minScrubInterval    = time.Minute
)

// Values of --when-removed: what a node does when it learns that it was removed from the cluster.
const (
	WhenRemovedStop   = "stop"
	WhenRemovedRejoin = "rejoin"
)

// DefaultKeysFile is the keys file that the container image and the packages name in HOLDFAST_KEYS_FILE. It need not exist, as the
// cluster stores keys itself. Any other path is an operator's choice, and a missing file there is an error.
const DefaultKeysFile = "/etc/holdfast/keys.json"

const (
	defaultTokenIssuer  = "holdfast"
	maxTokenIssuerBytes = 256
)

// Config is the configuration of a node. Except for Version, each field holds the value of the flag with the same name.
type Config struct {
	// Version is the program's version. The cluster's status, metrics and traces show it.
	Version string

	Config string

	NodeID, DataDir, Zone, LeaderZone, Role string
	HTTPAddr, AdminAddr                     string
	ClusterAddr, AdvertiseAddr, GossipAddr  string
	Join                                    []string
	BootstrapExpect, ClusterSize            int
	DeadServerAfter, StableTime             time.Duration
	WhenRemoved                             string
	RemovedExitCode                         int
	ClusterKeyFile, KeysFile                string
	ClusterCert, ClusterCertKey, ClusterCA  string
	ClusterCAOnly                           bool
	MaxStaleness, DiskTimeout               time.Duration
	RaftMultiplier                          int
	SnapshotBytes, TrailingBytes            int64
	SnapshotSchedule                        time.Duration
	SnapshotDir                             string
	SnapshotEncryptTo                       []string
	SnapshotKeep                            int
	DiskLowBytes, DiskReserveBytes          int64
	ScrubInterval                           time.Duration
	TLSCert, TLSKey                         string
	TLSOptional                             bool
	TrustedProxies, TrustedOrigins, Hosts   []string
	CORSOrigins                             []string
	InsecureCookies                         bool
	CookieName, CookieDomain, CookiePath    string
	CookieSameSite, CookieFormerName        string
	CookiePartitioned                       bool
	CookieMaxAge                            time.Duration
	RequestTimeout, HTTPIdleTimeout         time.Duration
	MaxConns                                int
	RatePerAddress                          float64
	RateBurst                               int
	CreateRate, BadTokenRate                float64
	MaxStreams                              int
	RedisAddr, RedisAdvertiseAddr           string
	RedisConsistency                        string
	RedisFinalDelete                        []string
	RedisExpireSlack                        time.Duration
	RedisMaxConns                           int
	ConsoleAddr, ConsoleURL                 string
	ConsoleOIDCIssuer, ConsoleOIDCClientID  string
	ConsoleOIDCSecretFile                   string
	ConsoleGroupsClaim                      string
	ConsoleOIDCScopes                       []string
	ConsoleOperators, ConsoleSupport        []string
	AuthApps, AuthAllow, AuthGroups         []string
	AuthTrustEmailDomains, AuthClaims       []string
	AuthNameClaim, AuthPathPrefix           string
	AuthBearerAudiences, AuthBearerMachines []string
	AuthConfirmInterval                     time.Duration
	AuthBearerMaxLifetime                   time.Duration
	AuthGroupsClaim, AuthUserPrefix         string
	AuthOIDCIssuer, AuthOIDCClientID        string
	AuthOIDCSecretFile                      string
	AuthOIDCScopes, AuthOIDCParams          []string
	AuthOIDCLogout                          bool
	JWTIssuer, JWTAudience                  []string
	JWTJWKSURL, JWTJWKSFile, JWTUserPrefix  []string
	JWTTenantClaim, JWTAuthTimeClaim        string
	JWTACRClaim, JWTAMRClaim                string
	JWTLogoutAudience, JWTWritableKeys      []string
	JWTLogoutWithoutSID                     bool
	JWTMachineTokens                        string
	ProviderInternalURL                     []string
	JWTMaxLifetime                          time.Duration
	IdleTimeout, AbsoluteTimeout            time.Duration
	TouchInterval, SweepInterval            time.Duration
	EventRetention                          time.Duration
	WritableKeys, ProtectedKeys             []string
	TokenIssuer                             string
	WebhookAllow                            []string
	MaxSessionsPerUser                      int
	MaxSessionsAction, ClientChange         string
	DrainWait, DrainTimeout                 time.Duration
	AccessLog, LogLevel, LogFormat          string
	TraceEndpoint                           string
	TraceRatio                              float64
}

// Validate returns all faults of the configuration, joined. Each starts with the name of its flag, and a flag that several
// checks reject is reported by the first of them only.
func (c Config) Validate() error {
	var faults []error
	named := make(map[string]bool)
	for _, err := range []error{
		c.validateOwn(), c.validateRedis(), c.validateConsole(), c.Cluster().Validate(), c.validateForwardAuth(), c.validateLogins(), c.validateAPI(), c.validatePolicy(),
	} {
		if err == nil {
			continue
		}
		group := make(map[string]bool)
		for line := range strings.SplitSeq(err.Error(), "\n") {
			flag, _, _ := strings.Cut(line, " ")
			if flag = strings.TrimSuffix(flag, ":"); !named[flag] {
				faults = append(faults, errors.New(line))
			}
			group[flag] = true
		}
		for flag := range group {
			named[flag] = true
		}
	}
	return errors.Join(faults...)
}

// validateOwn checks the flags that no other package validates.
func (c Config) validateOwn() error {
	_, logging := c.Logger(nil)
	gossipHost, _, _ := net.SplitHostPort(c.GossipAddr) // cluster.Config.Validate reports the error
	return errors.Join(
		settings.Check(isHostPort(c.HTTPAddr), "http-addr %q: must be HOST:PORT", c.HTTPAddr),
		settings.Check(c.AdminAddr == "" || isHostPort(c.AdminAddr), "admin-addr %q: must be HOST:PORT", c.AdminAddr),
		settings.Check(!settings.IsLinkLocal(gossipHost), "gossip-addr %q: must not be a link-local address, which other nodes cannot use: take another address of this machine", c.GossipAddr),
		settings.Check((c.TLSCert == "") == (c.TLSKey == ""), "tls-cert and tls-key must be set together"),
		settings.Check(c.DrainWait >= 0 && c.DrainTimeout > 0, "drain-wait must not be negative, and drain-timeout must be positive"),
		settings.Check(c.HTTPIdleTimeout >= minHTTPIdleTimeout && c.HTTPIdleTimeout <= maxHTTPIdleTimeout,
			"http-idle-timeout %s: must be between %s and 24h", duration.Format(c.HTTPIdleTimeout), duration.Format(minHTTPIdleTimeout)),
		settings.Check(c.RemovedExitCode >= 0 && c.RemovedExitCode <= 125, "removed-exit-code %d: must be 0 to 125", c.RemovedExitCode),
		settings.OneOf("when-removed", c.WhenRemoved, WhenRemovedStop, WhenRemovedRejoin),
		settings.Check(c.MaxStreams > 0, "max-streams must be positive"),
		settings.Check(c.SnapshotSchedule == 0 || c.SnapshotSchedule >= minSchedule, "snapshot-schedule %s: must be 0 or at least %s", duration.Format(c.SnapshotSchedule), duration.Format(minSchedule)),
		settings.Check(c.SnapshotSchedule < minSchedule || c.SnapshotDir != "", "snapshot-dir is required with snapshot-schedule"),
		settings.Check(!c.TLSOptional || c.TLSCert != "", "tls-optional needs tls-cert"),
		errorOf(c.SnapshotRecipients()),
		settings.Check(c.SnapshotKeep >= 1, "snapshot-keep %d: must be at least 1", c.SnapshotKeep),
		settings.Check(c.DiskLowBytes >= 0, "disk-low-bytes must not be negative"),
		settings.Check(c.DiskReserveBytes >= 0, "disk-reserve-bytes must not be negative"),
		settings.Check(c.ScrubInterval >= minScrubInterval, "scrub-interval %s: must be at least %s", duration.Format(c.ScrubInterval), duration.Format(minScrubInterval)),
		settings.Check(c.SweepInterval >= 100*time.Millisecond, "sweep-interval %s: must be at least 100ms", duration.Format(c.SweepInterval)),
		settings.Check(c.EventRetention >= time.Second && c.EventRetention <= session.MaxAbsolute, "event-retention %s: must be from 1s to 400d", duration.Format(c.EventRetention)),
		settings.Check(len(c.TokenIssuer) >= 1 && len(c.TokenIssuer) <= maxTokenIssuerBytes, "token-issuer: must have 1 to %d bytes", maxTokenIssuerBytes),
		c.validateTracing(), logging,
	)
}

// FaultsOf splits the error of Validate into one line for each fault.
func FaultsOf(err error) []string { return strings.Split(err.Error(), "\n") }

// Parse reads a configuration as `holdfast server` does: from arguments, from the environment, and from the file that
// --config names. It also returns the faults that it found.
func Parse(args, environ []string) (Config, []error) {
	c, read := Read(args, environ)
	return c, read.Faults(nil)
}

// Read is like Parse, but also returns the warnings.
func Read(args, environ []string) (Config, *settings.Reading) {
	var c Config
	flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
	c.Flags(flags)
	read := flags.Parse(args, environ, nil)
	c.Review(read)
	return c, read
}

func (c Config) validateTracing() error {
	if !(c.TraceRatio >= 0 && c.TraceRatio <= 1) {
		return fmt.Errorf("trace-ratio %v: must be between 0 and 1", c.TraceRatio)
	}
	if c.TraceEndpoint == "" {
		return nil
	}
	u, err := url.Parse(c.TraceEndpoint)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("trace-endpoint: must be the base URL of an OTLP collector, such as http://127.0.0.1:4318")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return errors.New("trace-endpoint: must be a URL without user, query and fragment, such as http://127.0.0.1:4318")
	}
	return nil
}

// ProvidedFiles returns the paths of all files with keys and certificates that a running server reads again.
func (c Config) ProvidedFiles() []string {
	files := append([]string{c.KeysFile, c.ClusterKeyFile, c.TLSCert, c.TLSKey, c.ClusterCA, c.ClusterCert, c.ClusterCertKey}, c.JWTJWKSFile...)
	return slices.DeleteFunc(files, func(path string) bool { return path == "" })
}

// SnapshotRecipients returns the keys of --snapshot-encrypt-to.
func (c Config) SnapshotRecipients() (encryption.Recipients, error) {
	if slices.Contains(c.SnapshotEncryptTo, "-") {
		return nil, errors.New("snapshot-encrypt-to: a server can't read standard input: write the public key itself")
	}
	keys, err := encryption.ParseRecipients(c.SnapshotEncryptTo)
	if err != nil {
		return nil, fmt.Errorf("snapshot-encrypt-to: %w", err)
	}
	return keys, nil
}

func errorOf[T any](_ T, err error) error { return err }
