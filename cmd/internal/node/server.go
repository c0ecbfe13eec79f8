package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/console"
	"github.com/holdfastdb/holdfast/api/figures"
	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/timeline"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/api/webhooks"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cmd/internal/backup"
	"github.com/holdfastdb/holdfast/cmd/internal/config"
	"github.com/holdfastdb/holdfast/cmd/internal/credentials"
	"github.com/holdfastdb/holdfast/cmd/internal/datadir"
	"github.com/holdfastdb/holdfast/cmd/internal/diskwatch"
	"github.com/holdfastdb/holdfast/cmd/internal/health"
	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
	"github.com/holdfastdb/holdfast/cmd/internal/peers"
	"github.com/holdfastdb/holdfast/cmd/internal/tracing"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/storage"
)

// Server is one running node with all its parts.
type Server struct {
	cfg         config.Config
	sim         Simulation // zero in production
	log         *slog.Logger
	registry    *prometheus.Registry
	credentials *credentials.Credentials
	keys        *credentials.Member
	ports       []port          // those of clients
	listening   chan struct{}   // closed when the ports of clients are open
	redis       *redis.Server   // nil without --redis-addr
	redisPorts  *redisPorts     // of all members
	console     *console.Server // nil without --console-addr
	dir         *os.File        // the data directory, which this node has locked
	disk        *diskwatch.Space
	storage     *diskwatch.Files
	table       *storage.Table
	machine     *machine.Machine
	node        *cluster.Node
	sessions    *fsm.Sessions
	tokens      *tokens.Signer
	webhooks    *webhooks.Engine
	schedule    *backup.Schedule // nil without --snapshot-dir
	api         *api.Server
	requests    *figures.Requests // counted by the API, and reported to the other nodes
	figures     *figures.History  // of the cluster; nil without --console-addr
	timeline    *timeline.Recorder
	flushes     prometheus.Histogram
	scrubber    *diskwatch.Scrubber
	tracing     *tracing.Tracer                  // nil without --trace-endpoint
	explain     Explain                          // nil in tests
	problems    atomic.Pointer[[]health.Finding] // of this node: see checkSelf
	notices     *notices

	// drainAsked is closed when another node passes on an operator's request to drain this node.
	drainAsked chan struct{}

	broken  chan error // receives the first error from which this node cannot recover
	closers []closer   // for Close, in the order in which the parts were opened
}

// closer closes one part of the server. Its name appears in error messages.
type closer struct {
	name  string
	close func() error
}

// Open opens all parts of a node; Run then serves requests. If Open fails, it closes what it has opened. The registry
// must not be shared with another Server. The caller registers metrics of the whole process, such as those of the Go
// runtime.
func Open(cfg config.Config, log *slog.Logger, registry *prometheus.Registry) (*Server, error) {
	return open(cfg, Simulation{}, log, registry)
}

func open(cfg config.Config, sim Simulation, log *slog.Logger, registry *prometheus.Registry) (_ *Server, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, sim: sim, log: log, registry: registry, broken: make(chan error, 1), listening: make(chan struct{}), drainAsked: make(chan struct{}), requests: new(figures.Requests), notices: newNotices()}
	if cfg.ConsoleAddr != "" {
		s.figures = new(figures.History) // other nodes may ask for it as soon as openNode has opened the cluster port
	}
	defer func() {
		if err != nil {
			err = errors.Join(s.markDamaged(err), s.Close())
		}
	}()
	// The checks of the ports and of the files in the configuration come first, so that a port in use or a missing file is
	// reported before a data directory is created.
	for _, open := range []func() error{
		s.checkPorts, s.openCredentials, s.openTracing, s.openDataDir, s.openTable, s.openMachine, s.openSchedule, s.openNode, s.openSessions, s.openTokens, s.openWebhooks, s.openAPI, s.openRedis, s.openConsole,
	} {
		if err := open(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// opened is called when a part has been opened. It registers the part for Close.
func (s *Server) opened(name string, close func() error) {
	s.closers = append(s.closers, closer{name, close})
}

// Close closes every part, the last opened first. It continues if a part fails to close.
func (s *Server) Close() error {
	var faults []error
	for len(s.closers) > 0 {
		last := s.closers[len(s.closers)-1]
		s.closers = s.closers[:len(s.closers)-1]
		if err := last.close(); err != nil && !errors.Is(err, net.ErrClosed) {
			faults = append(faults, fmt.Errorf("close %s: %w", last.name, err))
		}
	}
	return errors.Join(faults...)
}

// Addr returns the address on which the HTTP API listens.
func (s *Server) Addr() string { return s.cfg.HTTPAddr }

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

func (s *Server) openTable() (err error) {
	s.flushes = newFlushHistogram()
	s.disk = diskwatch.OpenSpace(s.readDisk, s.cfg.DiskLowBytes, datadir.NewReserve(s.cfg.DataDir, s.cfg.DiskReserveBytes, s.cfg.DiskLowBytes, s.log), s.log)
	s.storage, s.scrubber = &diskwatch.Files{Dir: s.cfg.DataDir, Log: s.log}, diskwatch.NewScrubber(s.log)
	slow := time.AfterFunc(time.Second, func() {
		s.log.Info("reading the table: clients are refused until this node has caught up")
	})
	defer slow.Stop()
	s.table, err = storage.Open(datadir.TablePath(s.cfg.DataDir), storage.Options{
		Logger: s.log.With("component", "storage"), OnError: s.flushFailed, Scattered: format.ScatteredKey,
		OnFlush: func(took time.Duration, _ int64) { s.flushes.Observe(took.Seconds()) },
	})
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	s.opened("table", s.table.Close)
	return nil
}

func (s *Server) openMachine() (err error) {
	s.machine, err = machine.Open(s.table)
	if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	return nil
}

func (s *Server) openSchedule() (err error) {
	s.schedule, err = backup.NewSchedule(s.backups())
	return err
}

func (s *Server) backups() backup.Config {
	return backup.Config{
		NodeID: s.cfg.NodeID, DataDir: s.cfg.DataDir, Dir: s.cfg.SnapshotDir, Every: s.cfg.SnapshotSchedule, Keep: s.cfg.SnapshotKeep,
		KeepFree: s.cfg.DiskLowBytes, Save: s.saveState, Cluster: s.machine.Public, Logger: s.log.With("component", "archives"),
	}
}

func (s *Server) openNode() (err error) {
	s.redisPorts = newRedisPorts(s.cfg.NodeID, s.cfg.RedisNodeAddr())
	cfg := s.cfg.Cluster()
	cfg.HTTPAddr = s.cfg.Reachable(s.cfg.HTTPAddr)
	cfg.KeysDigest, cfg.OnDrain = s.credentials.Keys.Digest, func() { close(s.drainAsked) }
	cfg.Disk = func() (free, size int64) {
		disk, _ := s.readDisk() // zeros if the system does not report them
		return disk.Free, disk.Size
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
	s.table.FlushInTurn(s.node.Turn)
	return nil
}

// topics returns the handlers for questions from other members.
func (s *Server) topics() *peers.Mux {
	mux := new(peers.Mux)
	backup.Handle(mux, s.cfg.NodeID, s.schedule)
	s.credentials.Handle(mux)
	peers.Handle(mux, peers.RedisPort, s.redisPorts.exchange)
	peers.Handle(mux, peers.Figures, func(context.Context, peers.Nothing) ([]figures.Point, error) {
		if s.figures == nil {
			return nil, nil
		}
		return s.figures.Since(0), nil
	})
	return mux
}

// fail makes Run stop this node and return err. Parts call it with an error from which the node cannot recover. After
// the first call, fail ignores further errors.
func (s *Server) fail(err error) {
	select {
	case s.broken <- err:
	default:
	}
}

// readyPoll is the time between two checks of a starting node.
const readyPoll = 20 * time.Millisecond

// AwaitReady waits until this node can serve requests, or until ctx ends. It reports whether the node is ready.
func (s *Server) AwaitReady(ctx context.Context) bool {
	for s.node.Ready() != nil {
		if !lifecycle.Pause(ctx, readyPoll) {
			return false
		}
	}
	select {
	case <-s.listening:
		return true
	case <-ctx.Done():
		return false
	}
}
