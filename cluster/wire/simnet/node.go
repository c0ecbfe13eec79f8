package simnet

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
)

// backlogConns is the maximum number of connections that wait for Accept.
const backlogConns = 128

// Node is the network as one node sees it. It implements wire.Network.
type Node struct {
	id      string
	network *Network
	done    chan struct{}

	// The fields below are protected by Network.mu.
	closed    bool
	listeners map[string]*listener
}

// Listen starts to serve a protocol.
func (n *Node) Listen(protocol string) (net.Listener, error) {
	n.network.mu.Lock()
	defer n.network.mu.Unlock()
	if n.closed {
		return nil, fmt.Errorf("listen for %s: %w", protocol, net.ErrClosed)
	}
	if n.listeners[protocol] != nil {
		return nil, fmt.Errorf("listen for %s: %w", protocol, syscall.EADDRINUSE)
	}
	l := &listener{
		node: n, protocol: protocol,
		backlog: make(chan *Conn, backlogConns), done: make(chan struct{}),
	}
	n.listeners[protocol] = l
	return l, nil
}

// Dial opens a connection to another node. It fails immediately if that node does not
// exist. If the two nodes are cut off from each other, Dial waits until the cut or ctx
// ends.
func (n *Node) Dial(ctx context.Context, id, protocol string) (net.Conn, error) {
	for ctx.Err() == nil {
		conn, healed, err := n.network.tryConnect(n, id, protocol)
		if conn != nil || err != nil {
			return conn, err
		}
		select {
		case <-healed:
		case <-n.done:
		case <-ctx.Done():
		}
	}
	return nil, fmt.Errorf("dial node %s for %s: %w", id, protocol, ctx.Err())
}

// Close closes the node's listeners and connections immediately. It may be called several
// times.
func (n *Node) Close() error {
	nw := n.network
	nw.mu.Lock()
	if n.closed {
		nw.mu.Unlock()
		return nil
	}
	n.closed = true
	close(n.done)
	if nw.nodes[n.id] == n {
		delete(nw.nodes, n.id)
	}
	listeners := slices.Collect(maps.Values(n.listeners))
	var ends []*Conn
	for p := range nw.pipes {
		for side, id := range p.ids {
			if id == n.id {
				ends = append(ends, &Conn{pipe: p, side: side})
			}
		}
	}
	nw.mu.Unlock()
	for _, l := range listeners {
		_ = l.Close()
	}
	for _, c := range ends {
		_ = c.Close()
	}
	return nil
}

type listener struct {
	node     *Node
	protocol string
	backlog  chan *Conn
	done     chan struct{}
	once     sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case <-l.done:
		return nil, l.closedError()
	default:
	}
	select {
	case conn := <-l.backlog:
		return conn, nil
	case <-l.done:
		return nil, l.closedError()
	}
}

func (l *listener) closedError() error {
	return &net.OpError{Op: "accept", Net: "memory", Addr: l.Addr(), Err: net.ErrClosed}
}

func (l *listener) Addr() net.Addr { return addr(l.node.id) }

// Close rejects the connections that wait for Accept. Accepted connections remain
// open.
func (l *listener) Close() error {
	l.once.Do(func() {
		nw := l.node.network
		nw.mu.Lock()
		delete(l.node.listeners, l.protocol)
		nw.mu.Unlock()
		close(l.done)
		for {
			select {
			case conn := <-l.backlog:
				_ = conn.Close()
			default:
				return
			}
		}
	})
	return nil
}

type addr string

func (addr) Network() string  { return "memory" }
func (a addr) String() string { return string(a) }
