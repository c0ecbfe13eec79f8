package gossip

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// label is the memberlist label of Holdfast's packets, which distinguishes them from those of
// other programs. It does not depend on the cluster key: keys can change while a node runs,
// but a label cannot.
const label = "holdfast/1"

// Config configures a Pool.
type Config struct {
	// ID is the id of this node, 1 to 255 bytes.
	ID string
	// ClusterAddr is the address of this node's cluster port, HOST:PORT, which it announces. If
	// the host is empty or 0.0.0.0, other nodes use the host of the gossip address instead.
	ClusterAddr string
	// BindAddr is the address to listen on with TCP and UDP, HOST:PORT. Port 0 means any free
	// port. If it means all network interfaces (0.0.0.0), this node announces the host of
	// ClusterAddr or, if that has none, the address of an interface. Other nodes must reach the
	// same port number there.
	BindAddr string
	// Join lists gossip addresses of other nodes, HOST:PORT.
	Join []string
	// Keys are the keys for gossip. This node encrypts with the first one, and can decrypt
	// messages with any of them.
	Keys [][32]byte
	// PeersFile is the path of the file that stores the addresses of other nodes. Without a
	// path, no addresses are stored, and a restarted node only knows those in Join.
	PeersFile string
	Logger    *slog.Logger

	// Tests set these fields.
	rejoinInterval time.Duration // 0 means the constant rejoinInterval
	tune           func(*memberlist.Config)
	lookup         func(ctx context.Context, network, host string) ([]netip.Addr, error) // nil means net.DefaultResolver
}

// settings returns the configuration of memberlist. Its timings are chosen so that a dead
// node is detected within about five seconds.
func (c Config) settings() *memberlist.Config {
	s := memberlist.DefaultLANConfig()
	s.Name = c.ID
	s.Label = label
	s.GossipVerifyIncoming = true
	s.GossipVerifyOutgoing = true
	s.RequireNodeNames = false
	s.MsgpackUseNewTimeFormat = true
	// These intervals are short enough for tests on loopback, and cause little traffic on a
	// network.
	s.GossipInterval = 100 * time.Millisecond
	s.PushPullInterval = 10 * time.Second
	s.TCPTimeout = 3 * time.Second
	// Packets with their IPv6 and UDP headers then have at most 1280 bytes. Some networks drop
	// larger ones (see wire.LimitSegments).
	s.UDPBufferSize = 1232
	// A node may restart with a new address. Other nodes reject the new address until one
	// second after they have declared the node dead at its old address.
	s.DeadNodeReclaimTime = time.Second
	if c.tune != nil {
		c.tune(s)
	}
	return s
}
