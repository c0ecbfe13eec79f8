package httpconn

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/api/optionaltls"
)

// Listener limits the open connections. At the limit it stops accepting, and further connections wait in the kernel's
// queue. An HTTP server serves the Listener itself or, for HTTPS, the net.Listener that TLS returns.
type Listener struct {
	raw    net.Listener
	slots  chan struct{}
	reject func(Rejection) []byte

	closing  sync.Once
	closed   chan struct{}
	finished atomic.Bool // Finish has closed the listener
	// lastAccept is closed when the server accepts no more connections. After that, no connection is added to conns.
	lastAccept     chan struct{}
	lastAcceptOnce sync.Once

	mu    sync.Mutex
	conns map[*countedConn]bool // the open connections
}

// Limit returns a listener that accepts at most max connections at a time from ln. reject returns the complete HTTP response to a
// rejected request.
func Limit(ln net.Listener, max int, reject func(Rejection) []byte) *Listener {
	return &Listener{raw: ln, slots: make(chan struct{}, max), reject: reject, closed: make(chan struct{}), lastAccept: make(chan struct{}), conns: make(map[*countedConn]bool)}
}

// Connections returns the number of open connections.
func (l *Listener) Connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns)
}

// Finished reports whether Finish has closed the listener.
func (l *Listener) Finished() bool { return l.finished.Load() }

// Addr returns the address on which the listener accepts connections.
func (l *Listener) Addr() net.Addr { return l.raw.Addr() }

// Accept returns the next connection without TLS.
func (l *Listener) Accept() (net.Conn, error) {
	counted, err := l.accept()
	if err != nil {
		return nil, err
	}
	return &Conn{stream: counted, counted: counted, reject: l.reject}, nil
}

func (l *Listener) accept() (*countedConn, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.closed:
		l.EndAccept()
		return nil, net.ErrClosed
	}
	raw, err := l.raw.Accept()
	if err != nil {
		<-l.slots
		select {
		case <-l.closed:
			l.EndAccept()
		default:
		}
		return nil, err
	}
	counted := &countedConn{Conn: raw, ln: l, accepted: time.Now()}
	l.mu.Lock()
	l.conns[counted] = true
	l.mu.Unlock()
	return counted, nil
}

// EndAccept tells Finish that the server accepts no more connections.
func (l *Listener) EndAccept() { l.lastAcceptOnce.Do(func() { close(l.lastAccept) }) }

// Close may be called repeatedly: both Finish and net/http close the listener.
func (l *Listener) Close() (err error) {
	l.closing.Do(func() {
		close(l.closed)
		err = l.raw.Close()
	})
	return err
}

// hasOpenRequests reports whether a connection has a request without a response. A connection that was accepted less than
// firstRequestGrace ago counts too, because its first request may be on its way.
func (l *Listener) hasOpenRequests() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		switch http.ConnState(c.state.Load()) {
		case http.StateActive:
			return true
		case http.StateNew:
			if time.Since(c.accepted) < firstRequestGrace {
				return true
			}
		}
	}
	return false
}

// countedConn is a connection that counts towards the listener's limit until it is closed.
type countedConn struct {
	net.Conn
	ln       *Listener
	accepted time.Time
	state    atomic.Int32
	once     sync.Once
}

// SetState stores whether the connection has a request without a response, for Finish.
func (c *countedConn) SetState(state http.ConnState) { c.state.Store(int32(state)) }

// ConnState stores the state that net/http reports for a connection. It must be the field ConnState of the http.Server.
func ConnState(c net.Conn, state http.ConnState) {
	if secure, ok := c.(*tls.Conn); ok { // HTTP/2
		c = secure.NetConn()
	}
	if peeked, ok := c.(*optionaltls.Peeked); ok {
		c = peeked.Conn
	}
	if counted, ok := c.(interface{ SetState(http.ConnState) }); ok {
		counted.SetState(state)
	}
}

func (c *countedConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		c.ln.mu.Lock()
		delete(c.ln.conns, c)
		c.ln.mu.Unlock()
		<-c.ln.slots
	})
	return err
}

// CloseWrite closes the sending half of the connection. net/http calls it so that the client receives the whole response
// before the connection is closed.
func (c *countedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
