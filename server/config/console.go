package config

import (
	"errors"
	"net"
	"net/url"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/settings"
)

const defaultGroupsClaim = "groups"

func (c *Config) consoleFlags(f *settings.Flags) {
	f.StringVar(&c.ConsoleAddr, "console-addr", "", "HOST:PORT to listen on for the web console; off by default; must be a loopback address unless tls-cert is set")
	f.StringVar(&c.ConsoleURL, "console-url", "", "public address of the web console, such as https://console.example.com; required with console-oidc-issuer and behind a proxy")
	f.StringVar(&c.ConsoleOIDCIssuer, "console-oidc-issuer", "", "issuer URL of the OpenID provider for console logins, exactly as in its discovery document")
	f.IDVar(&c.ConsoleOIDCClientID, "console-oidc-client-id", "", "OpenID client ID of the web console")
	f.PathVar(&c.ConsoleOIDCSecretFile, "console-oidc-secret-file", "", "file with the client secret of the web console; empty for a public client")
	f.NamesVar(&c.ConsoleOIDCScopes, "console-oidc-scopes", nil, "scopes that console logins request; default: profile, email and, if supported, groups")
	f.IDVar(&c.ConsoleGroupsClaim, "console-groups-claim", defaultGroupsClaim, "ID token claim with a person's groups or roles; may be nested, as in realm_access.roles")
	f.GroupsVar(&c.ConsoleOperators, "console-operators", "groups or verified email addresses that get the operator role through single sign-on")
	f.GroupsVar(&c.ConsoleSupport, "console-support", "groups or verified email addresses that get the support role through single sign-on")
}

func (c Config) validateConsole() error {
	if c.ConsoleAddr == "" {
		return settings.Check(c.ConsoleOIDCIssuer == "" && c.ConsoleURL == "", "console-addr is required with console-url and console-oidc-issuer")
	}
	host, _, err := net.SplitHostPort(c.ConsoleAddr)
	return errors.Join(
		settings.Check(err == nil, "console-addr %q: must be HOST:PORT", c.ConsoleAddr),
		settings.Check(err != nil || c.TLSCert != "" || settings.IsLoopback(host),
			"console-addr %s: without tls-cert and tls-key it must be a loopback address, such as 127.0.0.1:7610, because keys would cross the network unencrypted", c.ConsoleAddr),
		settings.Check(c.ConsoleURL == "" || isOrigin(c.ConsoleURL), "console-url %q: must be https://HOST[:PORT] without a path; http is possible for loopback addresses", c.ConsoleURL),
		c.validateConsoleLogins(),
	)
}

// isOrigin reports whether a text is https://HOST[:PORT], or the same with http for a loopback address.
func isOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && u.User == nil && u.Scheme+"://"+u.Host == text && (u.Scheme == "https" || settings.IsLoopback(u.Hostname()))
}

// validateConsoleLogins checks the flags for logins at the company's OpenID provider.
func (c Config) validateConsoleLogins() error {
	if c.ConsoleOIDCIssuer == "" {
		return settings.Check(c.ConsoleOIDCClientID+c.ConsoleOIDCSecretFile == "" && len(c.ConsoleOperators)+len(c.ConsoleSupport)+len(c.ConsoleOIDCScopes) == 0,
			"console-oidc-issuer is required with the other flags for logins at a provider")
	}
	return errors.Join(
		settings.Check(isOneIssuer(c.ConsoleOIDCIssuer), "console-oidc-issuer %q: must be the https address of one issuer", c.ConsoleOIDCIssuer),
		settings.Check(c.ConsoleURL != "", "console-url is required with console-oidc-issuer"),
		settings.Check(c.ConsoleOIDCClientID != "", "console-oidc-client-id is required with console-oidc-issuer"),
		settings.Check(c.ConsoleGroupsClaim != "", "console-groups-claim is required with console-oidc-issuer"),
		settings.Check(len(c.ConsoleOperators)+len(c.ConsoleSupport) > 0, "console-operators or console-support is required with console-oidc-issuer: otherwise nobody could log in there"),
	)
}

// isOneIssuer reports whether a text is the address of a provider to which a node may send a client secret.
func isOneIssuer(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http" && settings.IsLoopback(u.Hostname())) && !strings.Contains(text, auth.TenantPart)
}
