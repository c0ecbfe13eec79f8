package wire

import (
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// Conn is a TLS connection of a Mux to another node. PeerID returns that node's id.
type Conn struct {
	*tls.Conn
	raw     net.Conn
	mux     *Mux
	peer    string
	inbound bool
	opened  time.Time
	once    sync.Once
	closing error
}

// PeerID returns the id of the other node, as its certificate proves it.
func (c *Conn) PeerID() string { return c.peer }

// Close closes the connection without a TLS close alert, because sending that could take
// seconds if the peer does not read. The protocols here need no alert to detect truncated
// data: their frames have lengths.
func (c *Conn) Close() error {
	c.once.Do(func() {
		c.closing = c.raw.Close()
		c.mux.untrack(c)
	})
	return c.closing
}

// muxListener is the listener for one protocol of a Mux.
type muxListener struct {
	mux      *Mux
	protocol string
	conns    chan *Conn
	done     chan struct{}
	once     sync.Once
}

func (l *muxListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, &net.OpError{Op: "accept", Net: l.protocol, Addr: l.Addr(), Err: net.ErrClosed}
	}
}

func (l *muxListener) Addr() net.Addr { return l.mux.Addr() }

// Close stops serving the protocol. Accepted connections remain open.
func (l *muxListener) Close() error {
	l.mux.mu.Lock()
	if l.mux.listeners[l.protocol] == l {
		delete(l.mux.listeners, l.protocol)
	}
	l.mux.mu.Unlock()
	l.end()
	return nil
}

func (l *muxListener) end() { l.once.Do(func() { close(l.done) }) }

// deliver passes a connection to Accept. It returns false if the listener is
// closed.
func (l *muxListener) deliver(conn *Conn) bool {
	select {
	case l.conns <- conn:
		return true
	case <-l.done:
		return false
	}
}
