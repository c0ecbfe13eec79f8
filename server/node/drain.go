package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/session/duration"
)

// drain stops this node without losing a request:
//
//  1. /readyz responds with 503 for --drain-wait, so that load balancers stop sending requests.
//  2. The node hands leadership over and leaves gossip.
//  3. Open requests to the API and to the console, and open commands of the Redis port, are finished. Their connections are
//     closed.
//  4. The node commits the activity of its last requests.
//  5. Close, which the caller calls, closes the log and flushes the table.
//
// Leadership is handed over while this node still has open requests. So if the change of leaders interrupts a write,
// the node can forward the write to the new leader. Each step has a time limit, and a step that fails does not prevent
// the next one: the data survive even a kill -9.
func (s *Server) drain() {
	s.log.Info("draining", "wait", s.cfg.DrainWait.String())
	lifecycle.Within(time.Second, func() { s.notify(daemon.SdNotifyStopping) }) // blocks while systemd's socket is full
	s.node.BeginDrain()
	s.api.Drain()
	// If all nodes stop at once, the majority may be gone by the end of the drain.
	var early sync.WaitGroup
	defer early.Wait()
	early.Go(func() { _ = s.bounded(s.sessions.FlushTouches) })
	s.waitForBalancer()

	if err := s.bounded(s.node.Drain); err != nil {
		s.log.Warn("could not transfer leadership: the other nodes elect a leader", "error", err)
	}
	// The HTTP port closes last: once its health check fails, a load balancer cuts the other connections, too.
	_ = s.bounded(func(ctx context.Context) error {
		s.closePorts(ctx, s.ports[1:])
		s.closePorts(ctx, s.ports[:1])
		return nil
	})
	if err := s.bounded(s.sessions.FlushTouches); err != nil {
		s.log.Warn("could not record the latest activity: some sessions may expire early", "error", err)
	}
}

func (s *Server) closePorts(ctx context.Context, ports []port) {
	var closing sync.WaitGroup
	for _, p := range ports {
		closing.Go(func() {
			if err := p.server.Shutdown(ctx); err != nil {
				s.log.Warn("aborted open requests", "addr", p.addr, "error", err)
			}
		})
	}
	closing.Wait()
}

// waitForBalancer keeps serving for --drain-wait, or until the node fails.
func (s *Server) waitForBalancer() {
	timer := time.NewTimer(s.cfg.DrainWait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.node.Done():
	}
}

// bounded runs one step of a drain with a context that ends after --drain-timeout.
func (s *Server) bounded(step func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), s.cfg.DrainTimeout,
		fmt.Errorf("drain-timeout %s exceeded", duration.Format(s.cfg.DrainTimeout)))
	defer cancel()
	return step(ctx)
}
