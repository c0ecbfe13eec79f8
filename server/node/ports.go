package node

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

// port is an address at which clients reach this node, and the server that listens there.
type port struct {
	flag, addr string
	server     interface {
		// Serve accepts connections until Shutdown is called.
		Serve(net.Listener) error
		// Shutdown finishes the open requests until ctx ends, and closes all connections.
		Shutdown(ctx context.Context) error
	}
}

// checkPorts returns an error if this node cannot listen on all of its addresses. It replaces port 0 of a client address with
// the port that the system has chosen.
//
// checkPorts closes the ports again and only reserves them. While a node opens its table, which may take minutes, it must reject
// connections, so that clients and load balancers use another node.
func (s *Server) checkPorts() error {
	if s.sim.Network != nil {
		return nil
	}
	var faults []error
	for _, fault := range s.cfg.TryPorts() {
		faults = append(faults, fault)
	}
	if faults != nil {
		return errors.Join(faults...)
	}
	for _, addr := range []string{s.cfg.HTTPAddr, s.cfg.RedisAddr, s.cfg.ConsoleAddr, s.cfg.AdminAddr} {
		if addr == "" {
			continue
		}
		held, err := holdPort(addr)
		if err != nil {
			s.log.Debug("a port is not reserved during the start", "addr", addr, "error", err)
			continue
		}
		s.opened("reserved port", held.Close)
	}
	return nil
}

// serveClients opens the ports of clients once this node has caught up, and serves them until the servers shut down. If ctx ends
// before, the ports stay closed.
func (s *Server) serveClients(ctx context.Context) {
	awaitCaughtUp(ctx, s.node)
	if ctx.Err() != nil {
		return
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	for _, p := range s.ports {
		listener, err := s.listenForClients(p)
		if err != nil {
			s.fail(err)
			return
		}
		serving.Go(func() {
			if err := p.server.Serve(listener); err != nil {
				s.fail(err)
			}
		})
	}
	close(s.listening)
}

const (
	// leaderWait is how long a starting node rejects clients while it knows no leader. After that, it probably waits for the
	// other nodes, and must serve /livez.
	leaderWait = 2 * time.Second
	// catchUpWait is how long a starting node rejects clients while it catches up with the leader. Whatever watches /livez
	// would otherwise end a node that needs very long.
	catchUpWait = time.Minute
)

// awaitCaughtUp waits until a starting node is ready: it has applied what the others wrote while it was down. Requests would
// wait for that, too. A load balancer without health checks would send them as soon as a port is open.
func awaitCaughtUp(ctx context.Context, node interface {
	Ready() error
	Leader() (id string, ok bool)
},
) {
	began := time.Now()
	for led := began; node.Ready() != nil && time.Since(began) < catchUpWait && time.Since(led) < leaderWait; {
		if !lifecycle.Pause(ctx, readyPoll) {
			return
		}
		if _, ok := node.Leader(); ok {
			led = time.Now()
		}
	}
}
