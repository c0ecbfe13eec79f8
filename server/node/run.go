package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/diskwatch"
	"github.com/holdfastdb/holdfast/server/health"
)

// Run serves until ctx ends. Then it drains the node: it hands over leadership and finishes the open requests. It returns
// nil after a drain, or the error that stopped this node. The caller must still call Close.
func (s *Server) Run(ctx context.Context) error {
	err := s.run(ctx)
	if err == nil {
		err = s.node.Err() // the node may have failed while it was draining
	}
	select {
	case also := <-s.broken:
		if datadir.IsDamage(also) && !datadir.IsDamage(err) {
			err = errors.Join(err, also)
		}
	default:
	}
	if err == nil {
		return nil
	}
	s.disk.StoppedBy(err)
	err = s.markDamaged(s.examine(err))
	if datadir.IsDamage(err) {
		// This process ends, and its metrics with it. So it reports the damage to the leader, which shows it in its own
		// metrics.
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s.node.TellDamage(ctx)
	}
	return fmt.Errorf("this node stopped itself: %w", err)
}

// run returns nil after a drain, or the error that stops this node.
func (s *Server) run(ctx context.Context) error {
	life, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer s.awaitTasks(running.Wait)
	defer end()
	admin := &http.Server{Handler: s.api.AdminHandler(), ReadHeaderTimeout: 5 * time.Second}
	defer admin.Close()
	running.Go(func() { s.serveAdmin(admin) })
	starting, stopStarting := context.WithCancel(ctx)
	defer stopStarting()
	running.Go(func() { s.serveClients(starting) })
	for _, watch := range s.diskWatchers() {
		running.Go(func() {
			if err := watch(life); err != nil {
				s.fail(err)
			}
		})
	}
	for _, task := range []func(context.Context){
		s.logReadiness, s.notifyWatchdog, s.credentials.FollowCertificate, s.whenReady(s.keys.AuditKeys), s.keys.StoreKeyUse,
		s.observe, s.checkSelf, s.watchFiles, s.followLeader, s.lateAudit.write,
	} {
		running.Go(func() { task(life) })
	}
	running.Go(func() { s.keys.EndRevoked(life, s.closeRevoked, func() error { return s.table.Flush(life, 0, 0) }) })
	if s.schedule != nil {
		// The schedule needs the cluster id to recognize its own archives, and a node may not know it before it is ready.
		running.Go(func() { s.whenReady(s.schedule.Run)(life) })
	}

	var reason error
	select {
	case <-ctx.Done():
		s.drain()
		return nil
	case <-s.drainAsked:
		s.log.Info("draining because of an operator's request")
		s.drain()
		return nil
	case reason = <-s.broken:
		if errors.Is(reason, diskwatch.ErrStorageLost) {
			s.drain() // the node still works
			return reason
		}
	case <-s.node.Done():
		reason = s.node.Err()
	}
	// Do not drain: the log or the table may be broken. Requests under way are cut off, and their clients do not learn the
	// outcome. The other nodes continue.
	stop, cancel := context.WithCancel(context.Background())
	cancel()
	for _, p := range s.ports {
		_ = p.server.Shutdown(stop)
	}
	return reason
}

// tasksTimeout is how long a stopping node waits for its background tasks.
const tasksTimeout = 3 * time.Second

// awaitTasks waits a limited time for tasks that were told to stop. Nothing can interrupt a task that reads from a hung mount.
func (s *Server) awaitTasks(wait func()) {
	if !lifecycle.Within(tasksTimeout, wait) {
		s.log.Warn("stopping without a background task that is stuck", "remedy", "check the mounts of this node's keys, certificates, and data")
	}
}

// whenReady returns a task that starts once this node is ready.
func (s *Server) whenReady(task func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		if s.AwaitReady(ctx) {
			task(ctx)
		}
	}
}

// serveAdmin serves /metrics, the health endpoints and pprof on --admin-addr, if that is set. This port is open before those of
// clients, so that operators can watch a node that catches up.
func (s *Server) serveAdmin(server *http.Server) {
	if s.cfg.AdminAddr == "" {
		return
	}
	listener, err := config.Listen("admin-addr", s.cfg.AdminAddr)
	if err == nil {
		err = server.Serve(listener)
	}
	if !errors.Is(err, http.ErrServerClosed) {
		s.fail(err)
	}
}

// logReadiness logs when this node becomes ready, notifies systemd, and logs later changes of readiness.
func (s *Server) logReadiness(ctx context.Context) {
	if !s.awaitOrExplain(ctx) {
		return
	}
	attributes := []any{
		"node_id", s.cfg.NodeID, "http_addr", s.Addr(), "cluster_addr", s.cfg.ClusterAddr, "gossip_addr", s.cfg.GossipAddr,
		"version", s.cfg.Version,
	}
	for _, port := range [][2]string{{"admin_addr", s.cfg.AdminAddr}, {"redis_addr", s.cfg.RedisAddr}, {"console_addr", s.cfg.ConsoleAddr}} {
		if port[1] != "" {
			attributes = append(attributes, port[0], port[1])
		}
	}
	s.log.Info("ready", attributes...)
	s.notify(daemon.SdNotifyReady + "\nSTATUS=ready")
	for lifecycle.Pause(ctx, readyCheckPause) {
		if reason := s.node.Ready(); reason != nil {
			s.log.Warn("not ready", "reason", output.OneLine([]error{reason}).Error())
			if s.awaitOrExplain(ctx) {
				s.log.Info("ready again")
				s.notify("STATUS=ready")
			}
		}
	}
}

// slowStart is how long a node may take to get ready before it logs what it waits for.
const slowStart = 30 * time.Second

// awaitOrExplain waits until this node is ready. Meanwhile it logs each reason why it is not, once. It returns false if ctx ends.
func (s *Server) awaitOrExplain(ctx context.Context) (ready bool) {
	logged := make(map[string]bool)
	for {
		waiting, cancel := context.WithTimeout(ctx, slowStart)
		ready = s.AwaitReady(waiting)
		cancel()
		if ready || ctx.Err() != nil {
			return ready
		}
		var found []health.Finding
		if status, err := s.node.Status(ctx); err == nil {
			found = health.Waiting(status, s.cfg.NodeID)
		}
		if len(logged) == 0 && s.explain != nil {
			found = append(found, s.explain(ctx, s.cfg, true)...)
		}
		found = slices.DeleteFunc(found, func(f health.Finding) bool { return logged[f.Text] })
		logFindings(s.log, "this node is not ready", found)
		for _, f := range found {
			logged[f.Text] = true
		}
	}
}

// readyCheckPause is the time between two checks of logReadiness.
const readyCheckPause = 250 * time.Millisecond

// notify sends a state to systemd, if systemd has started this process as a notify service.
func (s *Server) notify(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("could not notify systemd", "state", state, "error", err)
	}
}
