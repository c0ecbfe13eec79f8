package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/cluster/hostwarn"
)

// Authority has this node's certificate and verifies those of other nodes. The type
// pki.Authority implements it.
type Authority interface {
	// ServerTLS returns a TLS configuration that accepts nodes which request one of the
	// protocols.
	ServerTLS(protocols ...string) *tls.Config
	// ClientTLS returns a TLS configuration that accepts only the node with this id.
	ClientTLS(id, protocol string) *tls.Config
	// Peer returns the id of the node at the other end of a connection.
	Peer(state tls.ConnectionState) (id string, err error)
}

// MuxConfig configures a Mux.
type MuxConfig struct {
	// Addr is the address to listen on, HOST:PORT.
	Addr      string
	Authority Authority
	// Resolve returns the addresses of a node, HOST:PORT, the preferred one first.
	Resolve func(id string) []string
	Logger  *slog.Logger
}

const (
	// handshakeTimeout limits the duration of a TLS handshake with a client.
	handshakeTimeout = 5 * time.Second
	// maxHandshakes is the maximum number of concurrent handshakes with clients. If there is one
	// more, the oldest is ended. So clients that connect and then send nothing cannot keep other
	// nodes out.
	maxHandshakes = 64
	// maxConns is the maximum number of accepted connections of other nodes.
	maxConns = 1024
)

// keepAlive detects within about 11 s that the node at the other end of an idle connection
// is gone.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 3}

// Mux is the Network of a real node. All protocols share one TCP port. Connections
// use TLS 1.3 with certificates on both sides, and ALPN selects the protocol.
type Mux struct {
	c        MuxConfig
	listener net.Listener

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	listeners map[string]*muxListener
	// handshaking contains the connections whose handshake is running, the oldest first.
	handshaking     []net.Conn
	accepted        int
	open            map[*Conn]struct{}
	rejections      hostwarn.Hosts // limits log lines about failed handshakes
	startRejections hostwarn.Hosts // limits log lines about handshakes that failed because a node starts, joins or stops
}

// OpenMux starts to listen on the cluster port. Clients can use a protocol only after
// Listen has been called for it.
func OpenMux(c MuxConfig) (*Mux, error) {
	m := &Mux{c: c, listeners: make(map[string]*muxListener), open: make(map[*Conn]struct{})}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	listen := net.ListenConfig{KeepAliveConfig: keepAlive}
	listener, err := listen.Listen(m.ctx, "tcp", c.Addr)
	if err != nil {
		m.cancel()
		return nil, fmt.Errorf("listen for other nodes: %w", err)
	}
	m.listener = listener
	m.tasks.Go(m.accept)
	return m, nil
}

// Addr returns the address of the listener, with the actual port if the configured
// one is 0.
func (m *Mux) Addr() net.Addr { return m.listener.Addr() }

// Listen starts to serve a protocol.
func (m *Mux) Listen(protocol string) (net.Listener, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, fmt.Errorf("listen for %s: %w", protocol, net.ErrClosed)
	}
	if m.listeners[protocol] != nil {
		return nil, fmt.Errorf("listen for %s: %w", protocol, syscall.EADDRINUSE)
	}
	l := &muxListener{mux: m, protocol: protocol, conns: make(chan *Conn), done: make(chan struct{})}
	m.listeners[protocol] = l
	return l, nil
}

// Dial opens a connection to the node with this id. It fails if a different node responds at
// that node's address.
func (m *Mux) Dial(ctx context.Context, id, protocol string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(m.ctx, cancel)
	defer stop()
	addrs := m.c.Resolve(id)
	if len(addrs) == 0 {
		return nil, fmt.Errorf("dial node %s: %w", id, ErrUnknownNode)
	}
	conn, reached, err := m.dialAt(ctx, id, protocol, addrs)
	if err != nil && reached != "" && len(addrs) > 1 && reached != addrs[1] {
		// A name server may still have the node's former address, which now belongs to another node.
		if other, _, failed := m.dialAt(ctx, id, protocol, addrs[1:]); failed == nil {
			conn, err = other, nil
		}
	}
	if err != nil {
		return nil, err
	}
	raw := conn.raw
	if !m.track(conn) {
		_ = raw.Close()
		return nil, fmt.Errorf("dial node %s at %s: %w", id, raw.RemoteAddr(), net.ErrClosed)
	}
	if err := m.recheck(conn); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("dial node %s at %s: %w", id, raw.RemoteAddr(), err)
	}
	return conn, nil
}

// dialAt connects to the first address that responds, and completes the handshake there. It also returns that address.
func (m *Mux) dialAt(ctx context.Context, id, protocol string, addrs []string) (_ *Conn, reached string, _ error) {
	raw, err := m.connect(ctx, id, addrs)
	if err != nil {
		return nil, "", fmt.Errorf("dial node %s: %w", id, err)
	}
	retransmitQuickly(raw)
	conn := &Conn{Conn: tls.Client(raw, m.c.Authority.ClientTLS(id, protocol)), raw: raw, mux: m, peer: id}
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		m.logDialFailure(id, raw.RemoteAddr(), err)
		return nil, raw.RemoteAddr().String(), fmt.Errorf("dial node %s at %s: %w", id, raw.RemoteAddr(), err)
	}
	return conn, raw.RemoteAddr().String(), nil
}

// recheck verifies the certificate of the other node again, after the connection was added
// to Mux.open. This is necessary if a cluster key was removed during the handshake:
// DropPeers closes only connections in Mux.open, so it has missed this one.
func (m *Mux) recheck(conn *Conn) error {
	_, err := m.c.Authority.Peer(conn.ConnectionState())
	return err
}

// DropPeers closes all connections to nodes that the Authority no longer trusts, and
// returns their number. Call it after a cluster key was removed. Handshakes that are still
// running with the removed key will fail.
func (m *Mux) DropPeers() int {
	dropped := 0
	for _, conn := range m.openConns() {
		if m.recheck(conn) != nil {
			_ = conn.Close()
			dropped++
		}
	}
	return dropped
}

func (m *Mux) openConns() []*Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.open))
}

// Check returns for each connected node whether a condition is true for all connections with
// it.
func (m *Mux) Check(condition func(id string, state tls.ConnectionState, opened time.Time) bool) map[string]bool {
	result := make(map[string]bool)
	for _, conn := range m.openConns() {
		before, known := result[conn.peer]
		result[conn.peer] = condition(conn.peer, conn.ConnectionState(), conn.opened) && (before || !known)
	}
	return result
}

// Close closes all listeners and connections, and waits for the Mux's goroutines.
// It may be called several times.
func (m *Mux) Close() error {
	m.mu.Lock()
	m.closed = true
	handshaking := m.handshaking
	m.handshaking = nil
	open := m.open
	m.open = make(map[*Conn]struct{})
	listeners := m.listeners
	m.listeners = make(map[string]*muxListener)
	m.mu.Unlock()

	m.cancel()
	err := m.listener.Close()
	for _, l := range listeners {
		l.end()
	}
	for _, raw := range handshaking {
		_ = raw.Close()
	}
	for conn := range open {
		_ = conn.Close()
	}
	m.tasks.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// track adds a connection to Mux.open. It returns false if the Mux is closed, or if other nodes
// have opened too many connections.
func (m *Mux) track(conn *Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	if conn.inbound {
		if m.accepted >= maxConns {
			m.c.Logger.Warn("too many cluster connections", "limit", maxConns, "node", conn.peer)
			return false
		}
		m.accepted++
	}
	conn.opened = time.Now()
	m.open[conn] = struct{}{}
	return true
}

func (m *Mux) untrack(conn *Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.open, conn)
	if conn.inbound {
		m.accepted--
	}
}
