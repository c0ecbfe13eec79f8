package api_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// gatedListener accepts nothing until its gate opens.
type gatedListener struct {
	*net.TCPListener
	accepting, gate, closed chan struct{}
	first, last             sync.Once
}

func (l *gatedListener) Accept() (net.Conn, error) {
	l.first.Do(func() { close(l.accepting) })
	select {
	case <-l.gate:
	case <-l.closed:
	}
	return l.TCPListener.Accept()
}

func (l *gatedListener) Close() error {
	l.last.Do(func() { close(l.closed) })
	return l.TCPListener.Close()
}

// A shutdown waits until the server has accepted all established connections, even if that takes much longer than the
// handshakes.
func TestShutdown_ServesConnectionsInBacklog(t *testing.T) {
	n := NewNode(t, nil)
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	ln := &gatedListener{
		TCPListener: Must(plain.Listen(t.Context(), "tcp", "127.0.0.1:0")).(*net.TCPListener),
		accepting:   make(chan struct{}), gate: make(chan struct{}), closed: make(chan struct{}),
	}
	served, stopped := make(chan error, 1), make(chan error, 1)
	go func() { served <- n.Server.Serve(ln) }()
	var conns []net.Conn
	for range 5 {
		conns = append(conns, Must(net.Dial("tcp", ln.Addr().String())))
	}
	<-ln.accepting // the server knows the listener
	go func() { stopped <- n.Server.Shutdown(t.Context()) }()
	select {
	case <-ln.closed:
		t.Error("the listener was closed while connections waited")
	case <-time.After(200 * time.Millisecond):
	}
	close(ln.gate)
	for _, conn := range conns {
		if err := askOnce(conn); err != nil {
			t.Errorf("an established connection got no answer: %v", err)
		}
	}
	if err := errors.Join(<-stopped, <-served); err != nil {
		t.Error(err)
	}
}

func askOnce(conn net.Conn) error {
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return err
	}
	if _, err := fmt.Fprint(conn, "GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}
