package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/server/backup"
	"github.com/holdfastdb/holdfast/server/credentials"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/diskwatch"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/server/tracing"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/features"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/service/webhooks"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/room"
)

// This file opens the parts of a node, in the order in which Open calls these functions.

func (s *Server) openCredentials() (err error) {
	if s.credentials, err = credentials.Open(s.cfg, s.log); err != nil {
		return err
	}
	s.opened("credentials", s.credentials.Close)
	return nil
}

func (s *Server) openTracing() (err error) {
	if s.cfg.TraceEndpoint == "" {
		return nil
	}
	s.tracing, err = tracing.Open(tracing.Config{
		Endpoint: s.cfg.TraceEndpoint, NodeID: s.cfg.NodeID, Version: s.cfg.Version, Ratio: s.cfg.TraceRatio,
		Logger: s.log.With("component", "tracing"), Metrics: s.registry,
	})
	if err != nil {
		return err
	}
	s.opened("tracing", s.tracing.Close)
	return nil
}

// openDataDir creates the data directory if necessary and locks it for this process. It fails if the directory is marked as
// damaged.
func (s *Server) openDataDir() error {
	err := datadir.PrivateDir(s.cfg.DataDir)
	if cluster.IsReadOnly(err) {
		return s.readOnlyError()
	}
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	lock, err := datadir.LockDir(s.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	s.dir = lock.File
	s.opened("data-dir", lock.Close)
	if disk, _ := s.readDisk(); disk.ReadOnly {
		return s.readOnlyError()
	}
	if err := datadir.RejectDamaged(s.cfg.DataDir); err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	if err := datadir.RemoveUnfinishedCopies(s.cfg.DataDir); err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	aside, err := datadir.SetIdentityAside(s.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	if aside != "" {
		s.log.Warn("identity.json is damaged, and this node writes a new one: the stored data is not affected", "damaged_file", aside)
	}
	return nil
}

func (s *Server) readOnlyError() error {
	return fmt.Errorf("data-dir: %s is read-only for this process: %s", s.cfg.DataDir, datadir.AllowWriting(s.cfg.DataDir))
}

func (s *Server) openTable() (err error) {
	flushes := newFlushHistogram()
	if err := s.registry.Register(flushes); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	s.room = &room.Room{Mark: s.cfg.DiskLowBytes, Disk: s.diskSpace}
	s.disk = diskwatch.OpenSpace(s.room, datadir.NewReserve(s.cfg.DataDir, s.cfg.DiskReserveBytes, s.cfg.DiskLowBytes, s.log), s.log)
	s.storage, s.scrubber = &diskwatch.Files{Dir: s.cfg.DataDir, Log: s.log}, diskwatch.NewScrubber(s.log)
	slow := time.AfterFunc(time.Second, func() {
		s.log.Info("reading the table: clients are rejected until this node has caught up")
	})
	defer slow.Stop()
	s.table, err = storage.Open(datadir.TablePath(s.cfg.DataDir), storage.Options{
		Logger: s.log.With("component", "storage"), OnError: s.flushFailed, Scattered: format.ScatteredKey, Room: s.room,
		OnFlush: func(took time.Duration, _ int64) { flushes.Observe(took.Seconds()) },
	})
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	s.opened("table", s.table.Close)
	s.room.Table = s.table.Usage
	s.disk.Look()
	return nil
}

func (s *Server) openMachine() (err error) {
	s.machine, err = fsm.Open(s.table)
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	return nil
}

func (s *Server) openSchedule() (err error) {
	cfg := s.backups()
	if cfg.Recipients, err = s.cfg.SnapshotRecipients(); err != nil {
		return err
	}
	s.schedule, err = backup.NewSchedule(cfg)
	return err
}

func (s *Server) backups() backup.Config {
	return backup.Config{
		NodeID: s.cfg.NodeID, DataDir: s.cfg.DataDir, Dir: s.cfg.SnapshotDir, Every: s.cfg.SnapshotSchedule, Keep: s.cfg.SnapshotKeep,
		KeepFree: s.cfg.DiskLowBytes, Room: s.room, Save: s.saveState, Cluster: s.machine.Public, Logger: s.log.With("component", "archives"),
	}
}

func (s *Server) openNode() (err error) {
	s.redisPorts = newRedisPorts(s.cfg.NodeID, s.cfg.RedisNodeAddr())
	cfg := s.cfg.Cluster()
	cfg.HTTPAddr = s.cfg.Reachable(s.cfg.HTTPAddr)
	cfg.KeysDigest, cfg.OnDrain = s.credentials.Keys.Digest, func() { close(s.drainAsked) }
	cfg.Room, cfg.Disk = s.room, s.diskSpace
	if s.sim.Network == nil { // these measure real time
		cfg.SyncDisk, cfg.CPUShare = s.syncDisk, cpuShare
	}
	cfg.Details, cfg.OnQuery = s.details, s.topics().Seal()
	cfg.PolicyDigest = s.cfg.PolicyDigest()
	cfg.Logger, cfg.Metrics = s.log, s.registry
	if s.tracing != nil {
		cfg.Tracer = s.tracing.ForCluster()
	}
	cfg.Network, cfg.Peers = s.sim.Network, s.sim.Peers
	if s.node, err = cluster.Open(cfg, s.machine); err != nil {
		return err
	}
	s.opened("cluster", s.node.Close)
	s.table.SetFlushPhase(s.node.Phase)
	return nil
}

// topics returns the handlers for questions from other members.
func (s *Server) topics() *peers.Mux {
	mux := new(peers.Mux)
	backup.Handle(mux, s.cfg.NodeID, s.schedule)
	s.credentials.Handle(mux)
	peers.Handle(mux, peers.Approve, s.approve)
	peers.Handle(mux, peers.Audit, s.auditApproved)
	peers.Handle(mux, peers.RedisPort, s.redisPorts.exchange)
	peers.Handle(mux, peers.Figures, func(context.Context, peers.Nothing) ([]figures.Point, error) {
		if s.figures == nil {
			return nil, nil
		}
		return s.figures.Since(0), nil
	})
	return mux
}

// Nodes tolerate a difference between clocks, so they may accept a login JWT for longer than --jwt-max-lifetime.
// loginMargin is an upper bound for the additional time.
const loginMargin = 10 * time.Minute

func (s *Server) openSessions() (err error) {
	cfg := service.Config{
		Policy: s.cfg.Policy(), LoginLifetime: s.cfg.JWTMaxLifetime + loginMargin, SweepInterval: s.cfg.SweepInterval,
		DiskLow: s.disk.Low, SealKeys: s.node.SealKeys, Rand: rand.Reader, Logger: s.log.With("component", "sessions"),
		LogoutsFile: filepath.Join(s.cfg.DataDir, "logouts.json"), OnOverwrite: s.notices.overwrite.recorder(s.log),
		EventsKept: s.cfg.EventRetention, MaxIdempotencyKeys: s.sim.MaxIdempotencyKeys,
		WebhooksBehind: func() bool {
			hooks := s.webhooks.Load() // they need the sessions, so they're opened later
			return hooks != nil && hooks.Behind()
		},
	}
	options := features.Options{MaxStreams: s.cfg.MaxStreams, ArchiveKeys: s.node.ArchiveKeys, RestoreDocument: webhooks.Restored}
	options.FinalKey = redis.FinalKeys(s.cfg.RedisFinalDelete)
	if s.provider != nil {
		forward, err := s.cfg.ForwardAuth()
		if err != nil {
			return err
		}
		forward.Login = s.provider
		options.Provider, options.Confirmer = s.provider, &forward
	}
	if options.OnRefresh, err = countRefreshes(s.registry); err != nil {
		return err
	}
	if s.sessions, err = service.Open(cfg, s.node, s.machine); err != nil {
		return err
	}
	s.opened("sessions", s.sessions.Close)
	s.features = features.Open(options, s.sessions)
	s.opened("features", s.features.Close)
	s.keys = s.credentials.Join(s.features.Admin, s.machine, s.node)
	return nil
}

func (s *Server) openTokens() (err error) {
	s.tokens, err = tokens.Open(tokens.Config{
		Issuer: s.cfg.TokenIssuer, Secrets: s.node.TokenSecrets, Leading: s.node.Leading, Now: s.node.Now,
		Rand: rand.Reader, Logger: s.log.With("component", "tokens"),
	}, s.features.Admin)
	if err != nil {
		return err
	}
	s.opened("tokens", s.tokens.Close)
	return nil
}

// openWebhooks starts the delivery of events. It runs on every node and delivers on the leader only.
func (s *Server) openWebhooks() error {
	allow, err := s.cfg.WebhookRanges()
	if err != nil {
		return err
	}
	hooks := webhooks.Open(webhooks.Config{
		Events: s.features.Events, Documents: s.features.Admin, SealKeys: s.node.SealKeys, Leading: s.node.Leading, Cluster: s.machine.Cluster, Allow: allow,
		NamedAfter: s.machine.EventsNamedAfter, Keys: s.credentials.Keys.Tenants, Logger: s.log.With("component", "webhooks"),
	})
	s.webhooks.Store(hooks)
	s.opened("webhooks", hooks.Close)
	s.node.BeforeKeyRemoval(func(remaining [][]byte) error {
		return errors.Join(s.features.Blinding.PrepareKeyRemoval(remaining), hooks.PrepareKeyRemoval(remaining))
	})
	return nil
}

func (s *Server) openAPI() error {
	cfg, err := s.cfg.API()
	if err != nil {
		return err
	}
	cfg.Keys, cfg.Logins, cfg.TLS = s.credentials.Keys, s.credentials.Logins, s.credentials.TLS()
	cfg.Logger, cfg.Metrics = s.log.With("component", "api"), s.registry
	cfg.TLSOptional, cfg.ForwardAuth.Login = s.cfg.TLSOptional, s.provider
	cfg.OnUntrustedProxy, cfg.OnUnlisted = s.notices.proxy.recorder(s.log), s.notices.unlistedRecorder(s.log)
	if s.tracing != nil {
		cfg.Tracer = s.tracing
	}
	cfg.MetricsHandler = promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{})
	cfg.Archives, cfg.Tokens, cfg.Webhooks = backup.NewTransfers(s.backups(), s.features.Admin.Restore), s.tokens, s.webhooks.Load()
	cfg.StoredKeys, cfg.RequestSecrets = s.features.Admin, s.node.RequestSecrets
	cfg.KeyFiles = func(ctx context.Context) []operator.KeyFile { return credentials.KeyFiles(ctx, s.node) }
	s.lateAudit = lateAudit{s, make(chan session.AuditEntry, maxLateEntries)}
	cfg.LateAudit = s.lateAudit
	s.openObserver()
	cfg.Requests, cfg.Figures, cfg.Timeline = s.requests, s.figures, s.timeline
	cfg.StoredArchives, cfg.Findings = backup.Stored{Cluster: s.node, NodeID: s.cfg.NodeID, Table: s.machine}, s.findings
	if s.cfg.ConsoleAddr != "" {
		cfg.ConsoleLinks = s.consoleLink
	}
	if err := s.registerMetrics(); err != nil {
		return err
	}
	cfg.ClockGap, cfg.Budget = s.node.ClockGap, s.budget
	services := api.Services{Sessions: s.sessions, Items: s.features.Items, Events: s.features.Events, ProviderTokens: s.features.Tokens, Admin: s.features.Admin}
	s.api, err = api.New(cfg, services, clusterView{node: s.node, disk: s.disk, checkFiles: s.checkFiles})
	s.ports = append(s.ports, port{flag: "http-addr", addr: s.cfg.HTTPAddr, server: s.api})
	return err
}
