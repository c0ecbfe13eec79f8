package gossip

import (
	"context"
	"log"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// maxStreams is the maximum number of open streams from other nodes. If another one is
// opened, the oldest is closed. Nodes need a stream only briefly, but anybody can open one
// and keep it open until memberlist's TCP timeout.
const maxStreams = 64

// transport is memberlist's network transport with a limit on streams. Its Shutdown closes
// open streams instead of waiting for their timeouts.
type transport struct {
	*memberlist.NetTransport

	ctx     context.Context
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	streams chan net.Conn
	packets chan *memberlist.Packet
	once    sync.Once
	closing error

	mu     sync.Mutex
	closed bool
	open   map[*stream]struct{}
	// inbound contains the open streams that other nodes have opened, the oldest first.
	inbound []*stream
}

func newTransport(bind netip.AddrPort, logger *log.Logger) (*transport, error) {
	inner, err := listen(bind, logger)
	if err != nil {
		return nil, err
	}
	t := &transport{NetTransport: inner, streams: make(chan net.Conn), open: make(map[*stream]struct{})}
	t.packets = make(chan *memberlist.Packet)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.tasks.Go(t.forward)
	t.tasks.Go(t.forwardPackets)
	return t, nil
}

// listenTries is the number of attempts to listen on port 0. TCP and UDP must use the same
// port. The system chooses one that is free for TCP, but another process may already use it
// for UDP.
const listenTries = 10

func listen(bind netip.AddrPort, logger *log.Logger) (inner *memberlist.NetTransport, err error) {
	tries := 1
	if bind.Port() == 0 {
		tries = listenTries
	}
	for range tries {
		inner, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{bind.Addr().String()}, BindPort: int(bind.Port()), Logger: logger,
		})
		if err == nil {
			return inner, nil
		}
	}
	return nil, err
}

// forward passes accepted streams to memberlist, through t.streams. It must run until
// the listener is closed: closing the listener waits until the last accepted stream has
// been passed on.
func (t *transport) forward() {
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			s := t.adopt(conn, true)
			if s == nil {
				continue
			}
			select {
			case t.streams <- s:
			case <-t.ctx.Done():
				_ = s.Close()
			}
		case <-t.ctx.Done():
			return
		}
	}
}

// adopt adds conn to the open streams, which Shutdown closes. If other nodes have opened
// more than maxStreams streams, it closes the oldest one. It returns nil if the transport
// is closed.
func (t *transport) adopt(conn net.Conn, inbound bool) *stream {
	s := &stream{Conn: conn, transport: t, prefix: encryptedHeader}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		_ = conn.Close()
		return nil
	}
	t.open[s] = struct{}{}
	if !inbound {
		return s
	}
	s.prefix = labelHeader + encryptedHeader
	if len(t.inbound) == maxStreams {
		_ = t.inbound[0].Conn.Close()
		t.inbound = slices.Delete(t.inbound, 0, 1)
	}
	t.inbound = append(t.inbound, s)
	return s
}

// DialTimeout opens a stream to an address.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	dialer := net.Dialer{Control: wire.LimitSegments}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	s := t.adopt(conn, false)
	if s == nil {
		return nil, net.ErrClosed
	}
	return s, nil
}

// DialAddressTimeout opens a stream to a node's address.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown closes the listeners and all streams, and waits for the transport's
// goroutines.
func (t *transport) Shutdown() error {
	t.once.Do(func() {
		t.mu.Lock()
		t.closed = true
		open := t.open
		t.open = make(map[*stream]struct{})
		t.mu.Unlock()
		for s := range open {
			_ = s.Conn.Close()
		}
		t.closing = t.NetTransport.Shutdown()
		t.cancel()
		t.tasks.Wait()
	})
	return t.closing
}

// listTransport wraps the pool's transport for one memberlist instance. Its Shutdown leaves the sockets open.
//
// PacketCh and StreamCh block until memberlist.Create returns, because Create starts its receiving goroutines before
// it registers the local node. If old gossip about that node arrives in between, memberlist can ignore the
// registration. The node then considers itself dead, and keeps announcing the address it had before its restart.
type listTransport struct {
	*transport
	created <-chan struct{}
}

func (t listTransport) PacketCh() <-chan *memberlist.Packet {
	<-t.created
	return t.packets
}

func (t listTransport) StreamCh() <-chan net.Conn {
	<-t.created
	return t.streams
}

func (listTransport) Shutdown() error { return nil }

type stream struct {
	net.Conn
	transport *transport
	prefix    string // how the other node's message must begin
	head      []byte // the bytes read so far, up to the message's version
}

func (s *stream) Close() error {
	t := s.transport
	t.mu.Lock()
	delete(t.open, s)
	if i := slices.Index(t.inbound, s); i >= 0 {
		t.inbound = slices.Delete(t.inbound, i, i+1)
	}
	t.mu.Unlock()
	return s.Conn.Close()
}
