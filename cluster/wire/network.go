package wire

import (
	"context"
	"errors"
	"net"
)

// The protocols of the cluster port. A client selects one by ALPN.
const (
	ProtocolRaft = "holdfast-raft/1"
	ProtocolPeer = "holdfast-peer/1"
)

// Network connects nodes by their ids. Mux implements it for real nodes, and simnet.Node for
// simulated clusters.
type Network interface {
	// Listen returns the listener for a protocol. There can be only one for each protocol.
	// PeerID returns the verified id of the node that opened an accepted connection.
	Listen(protocol string) (net.Listener, error)
	// Dial opens a connection to the node with this id. It fails if a different node
	// responds.
	Dial(ctx context.Context, id, protocol string) (net.Conn, error)
	// Close closes all listeners and connections, and waits for the goroutines of the
	// Network.
	Close() error
}

// PeerID returns the id of the node at the other end of a connection of a Network,
// as its certificate proves it. It returns "" for any other connection.
func PeerID(conn net.Conn) string {
	if c, ok := conn.(interface{ PeerID() string }); ok {
		return c.PeerID()
	}
	return ""
}

// ErrUnknownNode means that this node does not know the address of the node that it should dial.
var ErrUnknownNode = errors.New("no address is known")
