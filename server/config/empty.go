package config

import "github.com/holdfastdb/holdfast/internal/settings"

// protections lists the settings that leave a node less protected if they're empty, and says how. Releases have started with such
// values, so they aren't errors.
var protections = []struct{ setting, consequence string }{
	{"config", "no settings file is read"},
	{"http-addr", "the HTTP port is open on all addresses"},
	{"admin-addr", "http-addr serves /metrics to everyone"},
	{"tls-cert", "clients connect without TLS"},
	{"cluster-cert", "this node has no certificate from your CA"},
	{"cluster-ca", "nodes need no certificate from your CA"},
	{"cluster-ca-only", "nodes without a certificate from your CA are accepted"},
	{"role", "this node can become a voter"},
	{"snapshot-dir", "this node writes no backups"},
	{"snapshot-schedule", "this node writes no scheduled backups"},
	{"snapshot-encrypt-to", "backups are written in plain text"},
	{"snapshot-keep", "backups beyond the default number are deleted"},
	{"trusted-proxies", "clients behind a proxy have its address in limits, events, and the audit trail"},
	{"cookie-path", "browsers send the cookies to every path"},
	{"cookie-same-site", "cookies have SameSite=Lax"},
	{"cookie-max-age", "browsers keep the cookie as long as the session can last"},
	{"rate-per-address", "requests from one address aren't limited"},
	{"create-rate", "the default limit applies"},
	{"bad-token-rate", "the default limit applies"},
	{"redis-final-delete", "only the session keys of known frameworks get final deletes"},
	{"console-oidc-secret-file", "the console logs people in without a client secret"},
	{"auth-oidc-secret-file", "logins to applications use no client secret"},
	{"auth-oidc-params", "logins have no further parameters"},
	{"auth-oidc-logout", "a logout doesn't end the login at the provider"},
	{"auth-user-prefix", "user IDs have no prefix to keep providers apart"},
	{"jwt-user-prefix", "user IDs have no prefix to keep providers apart"},
	{"jwt-jwks-url", "the issuer decides where its keys come from"},
	{"jwt-jwks-file", "the issuer's keys are downloaded"},
	{"jwt-tenant-claim", "sessions from logins have no tenant"},
	{"jwt-auth-time-claim", "a refreshed token can undo a log out everywhere"},
	{"jwt-logout-audience", "back-channel logouts for other audiences are rejected"},
	{"jwt-machine-tokens", "applications can log in with their own tokens"},
	{"jwt-max-lifetime", "the default limit applies"},
	{"max-staleness", "the default limit applies"},
	{"idle-timeout", "the default timeout applies"},
	{"absolute-timeout", "the default timeout applies"},
	{"event-retention", "events are kept for the default time"},
	{"protected-keys", "users can set every field that a list of writable keys allows"},
	{"max-sessions-per-user", "only the built-in limit applies"},
	{"max-sessions-action", "a login above the limit evicts another session"},
	{"client-change", "a session that moves to another client isn't revoked"},
}

func (c *Config) warnOfEmpty(read *settings.Reading) {
	for _, p := range protections {
		read.WarnIfEmpty(p.setting, p.consequence)
	}
	if c.JWTWritableKeys == nil && len(c.WritableKeys) > 0 { // only a variable: an empty flag or YAML list allows no field
		read.WarnIfEmpty("jwt-writable-keys", "writable-keys applies to sessions from login JWTs; for none, write []")
	}
}
