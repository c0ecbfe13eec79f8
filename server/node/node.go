// Package node assembles one running node from the packages storage, fsm, service, cluster, and api, and connects them through the
// interfaces that they declare. It also has what needs several of them, such as probes and late audit entries. Other
// features belong in packages that can be tested without a node.
//
//	Serve   signals and the log of the process   serve.go
//	Open    all parts, in order of dependency    open.go
//	Run     become ready, serve, and drain       run.go, drain.go
//	Close   all parts, in reverse
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/api/console"
	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/backup"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/credentials"
	"github.com/holdfastdb/holdfast/server/diskwatch"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/server/problemlog"
	"github.com/holdfastdb/holdfast/server/tracing"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/features"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/service/timeline"
	"github.com/holdfastdb/holdfast/service/webhooks"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/room"
)

// Server is one running node with all its parts.
type Server struct {
	cfg      config.Config
	sim      Simulation // zero in production
	log      *slog.Logger
	registry *prometheus.Registry
	explain  Explain        // nil in tests
	budget   *budget.Budget // for the requests on all ports

	// The parts, in the order in which they are opened.
	credentials *credentials.Credentials
	provider    *sso.Client     // nil without --auth-oidc-issuer
	tracing     *tracing.Tracer // nil without --trace-endpoint
	dir         *os.File        // the data directory, which this node has locked
	room        *room.Room
	disk        *diskwatch.Space
	storage     *diskwatch.Files
	scrubber    *diskwatch.Scrubber
	table       *storage.Table
	machine     *fsm.Machine
	schedule    *backup.Schedule // nil without --snapshot-dir
	node        *cluster.Node
	sessions    *service.Sessions
	features    *features.All
	keys        *credentials.Member
	tokens      *tokens.Signer
	webhooks    atomic.Pointer[webhooks.Engine]
	timeline    *timeline.Recorder
	lateAudit   lateAudit
	api         *api.Server
	redis       *redis.Server   // nil without --redis-addr
	console     *console.Server // nil without --console-addr
	ports       []port          // those of clients
	closers     []closer

	// What this node tells the others. They may ask as soon as the cluster port is open.
	requests   *figures.Requests
	figures    *figures.History // of the cluster; nil without --console-addr
	redisPorts *redisPorts      // of all members
	notices    *notices
	logged     *problemlog.Handler
	problems   atomic.Pointer[[]health.Finding] // see checkSelf
	checking   sync.Mutex                       // keeps an older self-check from overwriting problems
	fileChecks chan chan struct{}               // see checkFiles

	listening  chan struct{} // closed when the ports of clients are open
	drainAsked chan struct{} // closed when another node passes on an operator's request to drain this node
	broken     chan error    // receives the first error from which this node cannot recover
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
	logged := problemlog.New(log.Handler())
	s := &Server{
		budget: budget.New(),
		cfg:    cfg, sim: sim, log: slog.New(logged), logged: logged, registry: registry,
		requests: new(figures.Requests), notices: newNotices(),
		listening: make(chan struct{}), drainAsked: make(chan struct{}), broken: make(chan error, 1), fileChecks: make(chan chan struct{}),
	}
	if cfg.ConsoleAddr != "" {
		s.figures = new(figures.History)
	}
	defer func() {
		if err != nil {
			err = errors.Join(s.markDamaged(err), s.Close())
		}
	}()
	// The checks of the ports and of the files in the configuration come first, so that a port in use or a missing file is
	// reported before a data directory is created.
	for _, open := range []func() error{
		s.checkPorts, s.openCredentials, s.openProvider, s.openTracing, s.openDataDir, s.openTable, s.openMachine, s.openSchedule,
		s.openNode, s.openSessions, s.openTokens, s.openWebhooks, s.openAPI, s.openRedis, s.openConsole,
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
