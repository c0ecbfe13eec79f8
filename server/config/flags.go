package config

import (
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

// Flags declares the flags of a server and their defaults.
func (c *Config) Flags(f *settings.Flags) {
	f.PathVar(&c.Config, "config", "", "YAML file with flag names as keys; flags and HOLDFAST_ variables override it")
	c.nodeFlags(f)
	c.httpFlags(f)
	c.redisFlags(f)
	c.consoleFlags(f)
	c.loginFlags(f)
	c.forwardAuthFlags(f)
	c.sessionFlags(f)
	f.DurationVar(&c.DrainWait, "drain-wait", 3*time.Second, "after SIGTERM, how long to keep serving while /readyz returns 503, so that load balancers can switch nodes")
	f.DurationVar(&c.DrainTimeout, "drain-timeout", 10*time.Second, "time limit for each step after drain-wait: transferring leadership, then finishing requests")
	f.WordVar(&c.AccessLog, "access-log", api.AccessLogErrors, "which requests to log: errors (status 500 and above) or all")
	f.WordVar(&c.LogLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&c.TraceEndpoint, "trace-endpoint", "", "base URL of an OpenTelemetry collector (OTLP over HTTP), such as http://127.0.0.1:4318; empty disables tracing")
	f.Float64Var(&c.TraceRatio, "trace-ratio", 0.01, "fraction of requests to trace (0 to 1); a traceparent header takes precedence")
	f.WordVar(&c.LogFormat, "log-format", logJSON, "json or text")
}

func (c *Config) nodeFlags(f *settings.Flags) {
	f.IDVar(&c.NodeID, "node-id", "", "unique name of this node; must not change while its data directory exists")
	f.PathVar(&c.DataDir, "data-dir", "", "directory for all data of this node; created with mode 0700")
	f.StringVar(&c.ClusterAddr, "cluster-addr", "", "HOST:PORT to listen on for Raft and other traffic between nodes")
	f.StringVar(&c.AdvertiseAddr, "advertise-addr", "", "HOST:PORT at which other nodes reach this node's cluster-addr, if it differs")
	f.StringVar(&c.GossipAddr, "gossip-addr", "", "HOST:PORT to listen on for gossip (TCP and UDP); without a HOST, other nodes use the host in advertise-addr")
	f.NamesVar(&c.Join, "join", nil, "comma-separated gossip addresses of nodes to join; may include this node; the port defaults to gossip-addr's")
	f.IntVar(&c.BootstrapExpect, "bootstrap-expect", 0, "start a new cluster once this many empty nodes have found each other; 0: only join an existing cluster")
	f.PathVar(&c.ClusterKeyFile, "cluster-key-file", "", "file with the secret that all nodes share, from holdfast cluster-key create")
	f.PathVar(&c.ClusterCert, "cluster-cert", "", "PEM certificate of this node for cluster-addr, with its chain; reloaded when it changes; default: derived from the cluster key")
	f.PathVar(&c.ClusterCertKey, "cluster-cert-key", "", "PEM private key of cluster-cert")
	f.PathVar(&c.ClusterCA, "cluster-ca", "", "PEM certificates of the authorities that sign cluster-cert; reloaded when they change")
	f.BoolVar(&c.ClusterCAOnly, "cluster-ca-only", false, "reject nodes without a valid certificate from cluster-ca; set it once all nodes have one")
	f.WordVar(&c.Role, "role", cluster.RoleVoter, "voter, or reader: a node that serves reads and never becomes a voter")
	f.IntVar(&c.ClusterSize, "cluster-size", 0, "intended number of voters: dead voters are removed only if this many remain; default: bootstrap-expect or 3, whichever is larger")
	f.DurationVar(&c.StableTime, "stable-time", 2*time.Second, "how long a new node must keep up before it becomes a voter")
	f.DurationVar(&c.DeadServerAfter, "dead-server-after", 24*time.Hour, "remove members that have been unreachable this long, one at a time; negative: never")
	f.IntVar(&c.RemovedExitCode, "removed-exit-code", 1, "exit code of a node that stops because it was removed, so that a service manager doesn't restart it; unused with --when-removed rejoin")
	f.WordVar(&c.WhenRemoved, "when-removed", WhenRemovedStop, "what this node does when removed from the cluster: stop, or rejoin (delete its data, and join again at the next start)")
	f.LabelVar(&c.Zone, "zone", "availability zone or rack of this node; shown in cluster status, and checked by doctor")
	f.LabelVar(&c.LeaderZone, "leader-zone", "preferred zone for the leader when voters span regions; the same on all nodes")
	f.DurationVar(&c.MaxStaleness, "max-staleness", defaultMaxStaleness, "reject reads after this long without confirmation that this node is up to date; the same on all nodes")
	f.IntVar(&c.RaftMultiplier, "raft-multiplier", 1, "multiplier (1 to 20) for heartbeat and election timeouts on slow networks; the same on all nodes")
	f.SizeVar(&c.SnapshotBytes, "snapshot-bytes", 64<<20, "flush the table and truncate the log after this many bytes of new log entries; default capped at 1/16 of the disk")
	f.SizeVar(&c.TrailingBytes, "trailing-bytes", 64<<20, "bytes of older log entries to keep; a node that is further behind receives a full snapshot; default capped at 1/16 of the disk")
	f.SizeVar(&c.DiskLowBytes, "disk-low-bytes", 256<<20, "reject writes that need disk space while data-dir has less than this free; 0 disables the check; default capped at 1/4 of the disk")
	f.DurationVar(&c.SnapshotSchedule, "snapshot-schedule", 0, "how often to write a backup to snapshot-dir; at least 1m; 0: never")
	f.PathVar(&c.SnapshotDir, "snapshot-dir", "", "directory for scheduled and on-demand backups; use a different disk from data-dir")
	f.NamesOrFilesVar(&c.SnapshotEncryptTo, "snapshot-encrypt-to", "encrypt the backups in snapshot-dir to these age public keys (age1…), or to those in these files")
	f.IntVar(&c.SnapshotKeep, "snapshot-keep", 7, "number of backups to keep in snapshot-dir; on-demand backups are counted separately")
	f.SizeVar(&c.DiskReserveBytes, "disk-reserve-bytes", 64<<20, "size of a file that is deleted to free space when the disk is almost full; 0: none; default capped at 1/16 of the disk")
	f.DurationVar(&c.ScrubInterval, "scrub-interval", 6*time.Hour, "how often to check all stored data for corruption; at least 1m")
	f.DurationVar(&c.DiskTimeout, "disk-timeout", 5*time.Second, "exit if one disk write takes longer than this")
}

func (c *Config) httpFlags(f *settings.Flags) {
	f.StringVar(&c.HTTPAddr, "http-addr", ":8080", "HOST:PORT to listen on for HTTP requests")
	f.StringVar(&c.AdminAddr, "admin-addr", "", "HOST:PORT for /metrics and /debug/pprof/; http-addr then no longer serves /metrics")
	f.PathVar(&c.KeysFile, "keys-file", "", "file of additional API keys, from holdfast keys create --keys-file; reloaded on SIGHUP")
	f.PathVar(&c.TLSCert, "tls-cert", "", "PEM certificate for http-addr, redis-addr and console-addr, with its chain; reloaded every minute")
	f.PathVar(&c.TLSKey, "tls-key", "", "PEM private key of tls-cert")
	f.BoolVar(&c.TLSOptional, "tls-optional", false, "with tls-cert, also accept clients without TLS on http-addr and redis-addr, while they switch to it")
	f.NamesVar(&c.TrustedProxies, "trusted-proxies", nil, "addresses or CIDR ranges of proxies whose X-Forwarded-For and Forwarded headers are trusted")
	f.NamesVar(&c.TrustedOrigins, "trusted-origins", nil, "scheme://host[:port] of other origins that may send writes with cookies")
	f.NamesVar(&c.CORSOrigins, "cors-origins", nil, "scheme://host[:port] of other origins whose pages may send requests with cookies and read the responses")
	f.NamesVar(&c.Hosts, "hosts", nil, "additional host names to accept in proxy-style requests (GET http://host/path)")
	f.BoolVar(&c.InsecureCookies, "insecure-cookies", false, "set cookies without __Host- and Secure, for development over http")
	f.StringVar(&c.CookieName, "cookie-name", "", "name of the session cookie; default: __Host-holdfast, or holdfast with insecure-cookies")
	f.StringVar(&c.CookieDomain, "cookie-domain", "", "share logins across this domain and its subdomains, such as example.com; needs a cookie-name without __Host-; default: this host only")
	f.StringVar(&c.CookiePath, "cookie-path", "/", "path prefix for which browsers send the cookies; values other than / need a cookie-name without __Host-")
	f.WordVar(&c.CookieSameSite, "cookie-same-site", "lax", "SameSite attribute of the cookies: lax, strict or none")
	f.BoolVar(&c.CookiePartitioned, "cookie-partitioned", false, "set the Partitioned attribute, so cookies work in cross-site iframes when third-party cookies are blocked; needs cookie-same-site none")
	f.DurationVar(&c.CookieMaxAge, "cookie-max-age", 0, "how long browsers keep the cookie; 0: as long as the session can last; negative: until the browser session ends")
	f.StringVar(&c.CookieFormerName, "cookie-former-name", "", "previous cookie-name to keep accepting, so that renaming logs no one out")
	f.DurationVar(&c.RequestTimeout, "request-timeout", 5*time.Second, "time limit for one request")
	f.DurationVar(&c.HTTPIdleTimeout, "http-idle-timeout", 2*time.Minute, "close connections that are idle this long (1s to 24h); must exceed the load balancer's idle timeout")
	f.IntVar(&c.MaxConns, "max-conns", 8192, "maximum open HTTP connections; additional connections wait in the listen backlog")
	f.Float64Var(&c.RatePerAddress, "rate-per-address", 0, "maximum requests per second from one address without an API key; 0: no limit")
	f.Float64Var(&c.CreateRate, "create-rate", 50, "maximum logins per second from one address without an API key; bursts can be ten times larger; 0: no limit")
	f.Float64Var(&c.BadTokenRate, "bad-token-rate", 200, "maximum invalid credentials per second from one address; bursts can be ten times larger; 0: no limit")
	f.IntVar(&c.MaxStreams, "max-streams", 5000, "maximum open event streams")
	f.IntVar(&c.RateBurst, "rate-burst", 0, "burst size for rate-per-address; 0: twice the rate")
}

func (c *Config) loginFlags(f *settings.Flags) {
	f.NamesVar(&c.JWTIssuer, "jwt-issuer", nil, "comma-separated issuers of login JWTs; the iss claim must match one exactly; for Microsoft Entra, {tenantid} matches the tenant ID")
	f.IDsVar(&c.JWTAudience, "jwt-audience", "accepted audiences, required with jwt-issuer; the aud claim must contain at least one")
	f.PositionalVar(&c.JWTJWKSURL, "jwt-jwks-url", "URL of the issuer's key set (JWKS); default: from its discovery document, else <issuer>/.well-known/jwks.json; one per issuer, in jwt-issuer order")
	f.PositionalPathsVar(&c.JWTJWKSFile, "jwt-jwks-file", "file with the issuer's key set (JWKS), reloaded on SIGHUP; one per issuer, in jwt-issuer order")
	f.NamesVar(&c.ProviderInternalURL, "provider-internal-url", nil, "PUBLIC=INTERNAL, if nodes and browsers reach a login provider at different URLs, such as https://sso.example.com=http://keycloak:8080; applies to all issuers")
	f.PositionalVar(&c.JWTUserPrefix, "jwt-user-prefix", "prefix added to the sub claim to form user IDs; one per issuer, in jwt-issuer order")
	f.IDVar(&c.JWTTenantClaim, "jwt-tenant-claim", "", "claim with the tenant ID")
	f.IDVar(&c.JWTAuthTimeClaim, "jwt-auth-time-claim", "", "claim with the time of authentication, for issuers that do not send auth_time, such as Auth0; a login without this claim fails checks for a recent login")
	f.IDVar(&c.JWTACRClaim, "jwt-acr-claim", "", "claim with the authentication level, for issuers that do not send acr")
	f.IDVar(&c.JWTAMRClaim, "jwt-amr-claim", "", "claim with the authentication methods, for issuers that do not send amr")
	f.IDsVar(&c.JWTLogoutAudience, "jwt-logout-audience", "additional audiences to accept in back-channel logout tokens, such as the client ID")
	f.IDsVar(&c.JWTWritableKeys, "jwt-writable-keys", "replaces writable-keys in sessions from login JWTs, including at login; [] for none")
	f.BoolVar(&c.JWTLogoutWithoutSID, "jwt-logout-without-sid", true, "a back-channel logout with sid and sub also ends the user's sessions that have no sid")
	f.WordVar(&c.JWTMachineTokens, "jwt-machine-tokens", machineTokensAllow, "allow or refuse login JWTs issued to an application rather than a person")
	f.DurationVar(&c.JWTMaxLifetime, "jwt-max-lifetime", 24*time.Hour, "reject login JWTs with more time than this between iat and exp")
}

func (c *Config) sessionFlags(f *settings.Flags) {
	f.DurationVar(&c.IdleTimeout, "idle-timeout", time.Hour, "expire a session after this long without activity")
	f.DurationVar(&c.AbsoluteTimeout, "absolute-timeout", 24*time.Hour, "expire a session this long after its creation, even if it is active")
	f.DurationVar(&c.TouchInterval, "touch-interval", time.Minute, "record the activity of one session at most this often")
	f.DurationVar(&c.SweepInterval, "sweep-interval", time.Second, "how often the leader removes expired sessions")
	f.DurationVar(&c.EventRetention, "event-retention", session.DefaultEventRetention, "how long to keep events and login histories (1s to 400d); the same on all nodes")
	f.IDsVar(&c.WritableKeys, "writable-keys", "the only fields in session data that users may set in sessions without their own writable_keys; by default, none; * for all but protected-keys")
	f.StringSliceVar(&c.ProtectedKeys, "protected-keys", nil, "fields in session data that only a service or operator key may set, in every session; name* matches a prefix")
	f.IDVar(&c.TokenIssuer, "token-issuer", defaultTokenIssuer, "iss claim of the short-lived JWTs that Holdfast issues; the same on all nodes")
	f.NamesVar(&c.WebhookAllow, "webhook-allow", nil, "private addresses or CIDR ranges that webhooks may connect to, with or without TLS; the same on all nodes")
	f.IntVar(&c.MaxSessionsPerUser, "max-sessions-per-user", 0, "maximum live sessions per user; 0: only the built-in limit")
	f.WordVar(&c.ClientChange, "client-change", session.ClientChangeLog.String(), "when a session is used from another network or user agent: off (do nothing), log (write an event) or revoke (end it)")
	f.WordVar(&c.MaxSessionsAction, "max-sessions-action", actionEvict, "at max-sessions-per-user: evict the least recently active session, or reject the new one")
}
