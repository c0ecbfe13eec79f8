package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/console"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

const maxSecretBytes = 4 << 10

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
		NodeID: s.cfg.NodeID, Version: s.cfg.Version, URL: s.cfg.ConsoleURL, TLS: s.credentials.TLS(),
		API: s.api, Keys: s.credentials.Keys, OpenID: company, Documents: s.sessions, Audit: s.sessions,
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
