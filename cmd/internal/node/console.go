package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/console"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

const (
	defaultGroupsClaim = "groups"
	maxSecretBytes     = 4 << 10
)

func (c *Config) consoleFlags(f *settings.Flags) {
	f.StringVar(&c.ConsoleAddr, "console-addr", "", "HOST:PORT to listen on for the web console; off by default; must be a loopback address unless tls-cert is set")
	f.StringVar(&c.ConsoleURL, "console-url", "", "public address of the web console, such as https://console.example.com; required with console-oidc-issuer and behind a proxy")
	f.StringVar(&c.ConsoleOIDCIssuer, "console-oidc-issuer", "", "issuer URL of the OpenID provider for console logins, exactly as in its discovery document")
	f.StringVar(&c.ConsoleOIDCClientID, "console-oidc-client-id", "", "OpenID client ID of the web console")
	f.PathVar(&c.ConsoleOIDCSecretFile, "console-oidc-secret-file", "", "file with the client secret of the web console; empty for a public client")
	f.NamesVar(&c.ConsoleOIDCScopes, "console-oidc-scopes", nil, "scopes that console logins request; default: profile, email and, if supported, groups")
	f.StringVar(&c.ConsoleGroupsClaim, "console-groups-claim", defaultGroupsClaim, "ID token claim with a person's groups or roles; may be nested, as in realm_access.roles")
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
	u, err := url.Parse(c.ConsoleOIDCIssuer)
	isIssuer := err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http" && settings.IsLoopback(u.Hostname())) && !strings.Contains(c.ConsoleOIDCIssuer, auth.TenantPart)
	return errors.Join(
		settings.Check(isIssuer, "console-oidc-issuer %q: must be the https address of one issuer", c.ConsoleOIDCIssuer),
		settings.Check(c.ConsoleURL != "", "console-url is required with console-oidc-issuer"),
		settings.Check(c.ConsoleOIDCClientID != "", "console-oidc-client-id is required with console-oidc-issuer"),
		settings.Check(c.ConsoleGroupsClaim != "", "console-groups-claim is required with console-oidc-issuer"),
		settings.Check(len(c.ConsoleOperators)+len(c.ConsoleSupport) > 0, "console-operators or console-support is required with console-oidc-issuer: otherwise nobody could log in there"),
	)
}

func (s *Server) openConsole() error {
	if s.cfg.ConsoleAddr == "" {
		return nil
	}
	urls, err := auth.ParseInternalURLs(s.cfg.ProviderInternalURL)
	if err != nil {
		return err
	}
	company := console.OpenID{
		InternalURLs: urls,
		Issuer:       s.cfg.ConsoleOIDCIssuer, ClientID: s.cfg.ConsoleOIDCClientID, GroupsClaim: s.cfg.ConsoleGroupsClaim, Scopes: s.cfg.ConsoleOIDCScopes,
		Operators: s.cfg.ConsoleOperators, Support: s.cfg.ConsoleSupport,
	}
	if s.cfg.ConsoleOIDCSecretFile != "" {
		secret, err := textfile.Read(s.cfg.ConsoleOIDCSecretFile, maxSecretBytes)
		if err != nil {
			return fmt.Errorf("console-oidc-secret-file: %w", err)
		}
		company.Secret = strings.TrimSpace(string(secret))
	}
	s.console, err = console.New(console.Config{
		NodeID: s.cfg.NodeID, Version: s.cfg.Version, URL: s.cfg.ConsoleURL, TLS: s.credentials.tls(),
		API: s.api, Keys: s.credentials.keys, OpenID: company, Documents: s.sessions, Audit: s.sessions,
		SealKeys: s.node.SealKeys, Cluster: s.machine.Cluster, Now: s.consoleTime, ClientIP: s.api.ClientIP,
		Logger: s.log.With("component", "console"), PendingFile: filepath.Join(s.cfg.DataDir, "console.json"),
	})
	if err != nil {
		return err
	}
	s.ports = append(s.ports, port{flag: "console-addr", addr: s.cfg.ConsoleAddr, server: s.console})
	s.opened("console", s.console.Close)
	return nil
}

// consoleTime returns the cluster's time or, before this node knows it, that of its own clock.
func (s *Server) consoleTime() time.Time {
	if ms := s.node.Now(); ms != 0 {
		return time.UnixMilli(ms)
	}
	return time.Now()
}

// consoleLink returns a link for a request that was sent to the HTTP address of this node.
func (s *Server) consoleLink(ctx context.Context, key auth.Key, host string) (string, time.Time, error) {
	listening := s.cfg.ConsoleAddr
	if name, port, err := net.SplitHostPort(listening); err == nil {
		if ip, err := netip.ParseAddr(name); err == nil && ip.IsUnspecified() {
			asked := &url.URL{Host: host}
			listening = net.JoinHostPort(asked.Hostname(), port)
		}
	}
	scheme := "http://"
	if s.cfg.TLSCert != "" {
		scheme = "https://"
	}
	link, err := s.console.Link(ctx, key, scheme+listening)
	return link.URL, link.ExpiresAt, err
}
