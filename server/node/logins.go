package node

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/console"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/server/config"
)

// openProvider opens the client that logs users in to applications, and refreshes the access tokens of sessions.
func (s *Server) openProvider() error {
	if s.cfg.AuthOIDCIssuer == "" {
		return nil
	}
	client, err := s.cfg.AuthOpenID()
	if err != nil {
		return err
	}
	if client.Secret, err = s.readSecret("auth-oidc-secret-file", s.cfg.AuthOIDCSecretFile); err != nil {
		return err
	}
	s.provider, err = sso.Open(sso.Config{
		OpenID: client, Flags: "auth", Cookie: "holdfast-login", Purpose: "forward login v1", Secure: !s.cfg.InsecureCookies,
		Seals: func() [][]byte { return s.node.SealKeys() }, Transport: s.sim.Provider, Logger: s.log.With("component", "logins"),
		Now: func() time.Time { return s.clusterTime().Add(-s.node.ClockGap()) }, // it's compared with the provider's times
	})
	if err != nil {
		return err
	}
	s.opened("provider", s.provider.Close)
	return nil
}

func (s *Server) openConsole() error {
	if s.cfg.ConsoleAddr == "" {
		return nil
	}
	urls, err := auth.ParseInternalURLs(s.cfg.ProviderInternalURL)
	if err != nil {
		return err
	}
	secret, err := s.readSecret("console-oidc-secret-file", s.cfg.ConsoleOIDCSecretFile)
	if err != nil {
		return err
	}
	company := console.OpenID{Operators: s.cfg.ConsoleOperators, Support: s.cfg.ConsoleSupport, OpenID: sso.OpenID{
		Issuer:       auth.Issuer{Issuer: s.cfg.ConsoleOIDCIssuer, AuthTimeClaim: "auth_time"}, // nothing depends on that time
		InternalURLs: urls, ClientID: s.cfg.ConsoleOIDCClientID, Secret: secret, GroupsClaim: s.cfg.ConsoleGroupsClaim, Scopes: s.cfg.ConsoleOIDCScopes,
	}}
	s.console, err = console.New(console.Config{
		NodeID: s.cfg.NodeID, Version: s.cfg.Version, URL: s.cfg.ConsoleURL, TLS: s.credentials.TLS(),
		API: s.api, Keys: s.credentials.Keys, OpenID: company, Documents: s.features.Admin, Audit: s.features.Admin,
		SealKeys: s.node.SealKeys, Cluster: s.machine.Cluster, Now: s.clusterTime, ClientIP: s.api.ClientIP,
		Logger: s.log.With("component", "console"), PendingFile: filepath.Join(s.cfg.DataDir, "console.json"),
	})
	if err != nil {
		return err
	}
	s.ports = append(s.ports, port{flag: "console-addr", addr: s.cfg.ConsoleAddr, server: s.console})
	s.opened("console", s.console.Close)
	return nil
}

// clusterTime returns the cluster's time or, before this node knows it, that of its own clock.
func (s *Server) clusterTime() time.Time {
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

func (s *Server) readSecret(flag, path string) (string, error) {
	secret, err := config.ReadSecret(flag, path)
	if doubt := config.DoubtSecret(path, secret); err == nil && doubt != "" {
		s.log.Warn("a setting may not have the intended effect", "reason", flag+" "+doubt, "remedy", config.SecretRemedy)
	}
	return secret, err
}
