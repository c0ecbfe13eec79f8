package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"
)

// acceptRetry is the pause after a failed accept, for example if there are no free
// file descriptors.
const acceptRetry = 20 * time.Millisecond

func (m *Mux) accept() {
	for {
		raw, err := m.listener.Accept()
		if err == nil {
			retransmitQuickly(raw)
			m.startHandshake(raw)
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		m.c.Logger.Warn("cluster connections cannot be accepted", "error", err)
		select {
		case <-time.After(acceptRetry):
		case <-m.ctx.Done():
			return
		}
	}
}

// startHandshake starts a handshake. If maxHandshakes are running, it ends the oldest one
// first. Otherwise, anybody could keep members out by opening connections without finishing
// the handshake.
func (m *Mux) startHandshake(raw net.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		_ = raw.Close()
		return
	}
	if len(m.handshaking) >= maxHandshakes {
		_ = m.handshaking[0].Close()
		m.handshaking = slices.Delete(m.handshaking, 0, 1)
	}
	m.handshaking = append(m.handshaking, raw)
	m.tasks.Go(func() { m.handshake(raw) })
}

// endHandshake removes a connection from the running handshakes. It may not be among them any
// more, because it was evicted or the Mux was closed.
func (m *Mux) endHandshake(raw net.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.handshaking = slices.DeleteFunc(m.handshaking, func(other net.Conn) bool { return other == raw })
}

func (m *Mux) protocols() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.listeners))
}

// handshake performs the TLS handshake and passes the connection to the listener of its
// protocol.
func (m *Mux) handshake(raw net.Conn) {
	ctx, cancel := context.WithTimeout(m.ctx, handshakeTimeout)
	defer cancel()
	conn := &Conn{raw: raw, mux: m, inbound: true}
	err := errNotOpen
	if protocols := m.protocols(); len(protocols) > 0 {
		var asked []string
		config := m.c.Authority.ServerTLS(protocols...)
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			asked = hello.SupportedProtos
			return nil, nil // use config unchanged
		}
		conn.Conn = tls.Server(raw, config)
		if err = conn.HandshakeContext(ctx); err != nil && isClosedFor(asked, protocols) {
			err = fmt.Errorf("%w: %w", errNotOpen, err)
		}
	}
	if err == nil {
		conn.peer, err = m.c.Authority.Peer(conn.ConnectionState())
	}
	m.endHandshake(raw)
	if err != nil {
		m.logRejection(raw.RemoteAddr(), err)
		_ = raw.Close()
		return
	}
	m.deliver(conn)
}

func (m *Mux) deliver(conn *Conn) {
	if !m.track(conn) {
		_ = conn.raw.Close()
		return
	}
	if err := m.recheck(conn); err != nil {
		m.logRejection(conn.raw.RemoteAddr(), err)
		_ = conn.Close()
		return
	}
	protocol := conn.ConnectionState().NegotiatedProtocol
	m.mu.Lock()
	l := m.listeners[protocol]
	m.mu.Unlock()
	if l == nil || !l.deliver(conn) {
		_ = conn.Close()
	}
}
