// Package optionaltls serves clients with and without TLS on one port, for the time in which they switch. The client's first byte
// decides: every TLS handshake begins with one that begins no HTTP request and no Redis command.
package optionaltls

import (
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
)

const handshakeRecord = 0x16

// Peek waits for a client's first byte, and reports whether it begins a TLS handshake. The returned connection still has that byte.
func Peek(raw net.Conn) (conn *Peeked, isTLS bool, err error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(raw, first); err != nil {
		return nil, false, err
	}
	return &Peeked{raw, first}, first[0] == handshakeRecord, nil
}

// Peeked is a connection from which Peek has read.
type Peeked struct {
	net.Conn
	unread []byte
}

func (p *Peeked) Read(into []byte) (int, error) {
	if len(p.unread) == 0 {
		return p.Conn.Read(into)
	}
	n := copy(into, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

// CloseWrite closes the sending half of the connection, if it has halves.
func (p *Peeked) CloseWrite() error {
	if half, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Server returns a connection that uses TLS if its first Read finds a handshake. Until then, it writes plaintext.
func Server(raw net.Conn, config *tls.Config) net.Conn { return &undecided{Conn: raw, config: config} }

type undecided struct {
	net.Conn
	config *tls.Config
	chosen atomic.Pointer[net.Conn]
}

func (u *undecided) current() net.Conn {
	if conn := u.chosen.Load(); conn != nil {
		return *conn
	}
	return u.Conn
}

func (u *undecided) Read(into []byte) (int, error) {
	if u.chosen.Load() == nil {
		peeked, isTLS, err := Peek(u.Conn)
		if err != nil {
			return 0, err
		}
		conn := net.Conn(peeked)
		if isTLS {
			conn = tls.Server(conn, u.config)
		}
		u.chosen.Store(&conn)
	}
	return u.current().Read(into)
}

func (u *undecided) Write(data []byte) (int, error) { return u.current().Write(data) }
func (u *undecided) Close() error                   { return u.current().Close() }
