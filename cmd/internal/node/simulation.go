package node

import (
	"net"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/wire"
)

// Simulation replaces all sockets of a node, so that tests can run whole clusters in fake time.
type Simulation struct {
	// Network also has the ports of clients. Their protocols are the names of their flags, such as http-addr.
	Network wire.Network
	Peers   cluster.Peers
	// MaxIdempotencyKeys lowers the limit, so that a short test reaches it.
	MaxIdempotencyKeys uint64
}

// listenForClients opens a port, or its simulation.
func (c *Config) listenForClients(p port) (net.Listener, error) {
	if c.Simulation != nil {
		return c.Simulation.Network.Listen(p.flag)
	}
	return listen(p.flag, p.addr)
}
