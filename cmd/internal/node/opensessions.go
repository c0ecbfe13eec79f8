package node

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/cmd/internal/backup"
	"github.com/holdfastdb/holdfast/cmd/internal/credentials"
	"github.com/holdfastdb/holdfast/fsm"
)

// Nodes tolerate a difference between clocks, so they may accept a login JWT for longer than --jwt-max-lifetime.
// loginMargin is an upper bound for the additional time.
const loginMargin = 10 * time.Minute

func (s *Server) openSessions() (err error) {
	cfg := fsm.Config{
		Policy: s.cfg.Policy(), LoginLifetime: s.cfg.JWTMaxLifetime + loginMargin, SweepInterval: s.cfg.SweepInterval,
		DiskLow: s.disk.Low, SealKeys: s.node.SealKeys, MaxStreams: s.cfg.MaxStreams, Rand: rand.Reader, Logger: s.log.With("component", "sessions"),
		LogoutsFile: filepath.Join(s.cfg.DataDir, "logouts.json"), OnOverwrite: s.notices.overwrite.recorder(s.log),
		MaxIdempotencyKeys: s.sim.MaxIdempotencyKeys,
	}
	if s.sessions, err = fsm.Open(cfg, s.node, s.machine); err != nil {
		return err
	}
	s.opened("sessions", s.sessions.Close)
	s.keys = s.credentials.Join(s.sessions, s.machine, s.node)
	return nil
}

func (s *Server) openTokens() (err error) {
	s.tokens, err = tokens.Open(tokens.Config{
		Issuer: s.cfg.TokenIssuer, Secrets: s.node.TokenSecrets, Leading: s.node.Leading, Now: s.node.Now,
		Rand: rand.Reader, Logger: s.log.With("component", "tokens"),
	}, s.sessions)
	if err != nil {
		return err
	}
	s.opened("tokens", s.tokens.Close)
	return nil
}

func (s *Server) openAPI() error {
	cfg, err := s.cfg.API()
	if err != nil {
		return err
	}
	cfg.Keys, cfg.Logins, cfg.TLS = s.credentials.Keys, s.credentials.Logins, s.credentials.TLS()
	cfg.Logger, cfg.Metrics = s.log.With("component", "api"), s.registry
	cfg.OnUntrustedProxy = s.notices.proxy.recorder(s.log)
	if s.tracing != nil {
		cfg.Tracer = s.tracing
	}
	cfg.MetricsHandler = promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{})
	cfg.Archives, cfg.Tokens, cfg.Webhooks = backup.NewTransfers(s.backups(), s.sessions.Restore, s.table.Stats), s.tokens, s.webhooks
	cfg.StoredKeys, cfg.RequestSecrets = s.sessions, s.node.RequestSecrets
	cfg.KeyFiles = func(ctx context.Context) []api.KeyFile { return credentials.KeyFiles(ctx, s.node) }
	s.openObserver()
	cfg.Requests, cfg.Figures, cfg.Timeline = s.requests, s.figures, s.timeline
	cfg.StoredArchives, cfg.Findings = backup.Stored{Cluster: s.node, NodeID: s.cfg.NodeID}, s.findings
	if s.cfg.ConsoleAddr != "" {
		cfg.ConsoleLinks = s.consoleLink
	}
	if err := s.registerMetrics(); err != nil {
		return err
	}
	s.api, err = api.New(cfg, s.sessions, clusterView{node: s.node, disk: s.disk})
	s.ports = append(s.ports, port{flag: "http-addr", addr: s.cfg.HTTPAddr, server: s.api})
	return err
}
