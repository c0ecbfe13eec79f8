package node

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
)

// port is an address at which clients reach this node, and the server that answers there.
type port struct {
	flag, addr string
	server     interface {
		// Serve accepts connections until Shutdown is called.
		Serve(net.Listener) error
		// Shutdown finishes the open requests until ctx ends, and closes all connections.
		Shutdown(ctx context.Context) error
	}
}

// PortError says why a node cannot listen at the address that a flag sets.
type PortError struct {
	Flag, Addr string
	Err        error
}

func (e *PortError) Error() string { return e.Flag + ": " + e.Err.Error() }

func (e *PortError) Unwrap() error { return e.Err }

// checkPorts returns an error if this node cannot listen on all of its addresses. It replaces port 0 of a client address with
// the port that the system has chosen.
//
// checkPorts closes the ports again and only reserves them. While a node opens its table, which may take minutes, it must refuse
// connections, so that clients and load balancers use another node.
func (s *Server) checkPorts() error {
	if s.cfg.Simulation != nil {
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

// TryPorts listens for a moment on all addresses of a node, and returns those that fail. It replaces port 0 of a client address.
func (c *Config) TryPorts() (faults []*PortError) {
	clusterAddr, gossipAddr := c.ClusterAddr, c.GossipAddr // package cluster chooses a port for 0
	for _, p := range []struct {
		flag string
		addr *string
	}{
		{"http-addr", &c.HTTPAddr},
		{"redis-addr", &c.RedisAddr},
		{"console-addr", &c.ConsoleAddr},
		{"admin-addr", &c.AdminAddr},
		{"cluster-addr", &clusterAddr},
		{"gossip-addr", &gossipAddr},
	} {
		if *p.addr == "" {
			continue
		}
		listener, err := listen(p.flag, *p.addr)
		if err == nil {
			defer listener.Close() // only at the end, so that a port that two flags name is noticed
			*p.addr = listener.Addr().String()
		}
		if err == nil && p.flag == "gossip-addr" {
			err = tryPacket(p.flag, *p.addr)
		}
		if fault, failed := errors.AsType[*PortError](err); failed {
			faults = append(faults, fault)
		}
	}
	return faults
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
		listener, err := s.cfg.listenForClients(p)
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
	// leaderWait is how long a starting node refuses clients while it knows no leader. After that, it probably waits for the
	// other nodes, and must answer /livez.
	leaderWait = 2 * time.Second
	// catchUpWait is how long a starting node refuses clients while it catches up with the leader. Whatever watches /livez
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

func listen(flag, addr string) (net.Listener, error) {
	// Go's default is multipath TCP. In older kernels, it lacks the socket options with which api.Server refuses new
	// connections when it shuts down (api/httpconn/finish_linux.go).
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	listener, err := plain.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, &PortError{flag, addr, err}
	}
	return listener, nil
}

// tryPacket returns an error if this node cannot receive UDP packets at an address.
func tryPacket(flag, addr string) error {
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		return &PortError{flag, addr, err}
	}
	return conn.Close()
}
