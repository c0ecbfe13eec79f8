package node

import (
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/server/config"
)

// Simulation replaces all sockets of a node, so that tests can run whole clusters in fake time.
type Simulation struct {
	// Network also has the ports of clients. Their protocols are the names of their flags, such as http-addr.
	Network wire.Network
	Peers   cluster.Peers
	// Provider responds instead of the identity provider of forward authentication.
	Provider http.RoundTripper
	// MaxIdempotencyKeys lowers the limit, so that a short test reaches it.
	MaxIdempotencyKeys uint64
}

// Open is like the function Open, but the node uses the simulated network.
func (sim Simulation) Open(cfg config.Config, log *slog.Logger, registry *prometheus.Registry) (*Server, error) {
	return open(cfg, sim, log, registry)
}

// listenForClients opens a port, or its simulation.
func (s *Server) listenForClients(p port) (net.Listener, error) {
	if s.sim.Network != nil {
		return s.sim.Network.Listen(p.flag)
	}
	return config.Listen(p.flag, p.addr)
}
