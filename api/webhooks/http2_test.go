package webhooks

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// silentConn is a connection whose packets are lost from some moment on.
type silentConn struct {
	net.Conn
	silent *atomic.Bool
}

func (c silentConn) Write(b []byte) (int, error) {
	if c.silent.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// A request of HTTP/2 that times out leaves its connection open, so later ones would be sent over it.
func TestSender_ReplacesDeadHTTP2Connection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		c := newCluster(t, nil)
		l := &pipeListener{connections: make(chan net.Conn), closed: make(chan struct{})}
		c.network.servers["shop"] = l
		server := &http.Server{Handler: &receiver{}, Protocols: &protocols}
		go func() { _ = server.Serve(l) }()
		defer func() {
			_ = server.Close()
			time.Sleep(time.Hour)
		}()
		network := c.network.network()
		var last *atomic.Bool
		dial := network.Dial
		network.Dial = func(ctx context.Context, address netip.AddrPort) (net.Conn, error) {
			conn, err := dial(ctx, address)
			last = &atomic.Bool{}
			return silentConn{conn, last}, err
		}
		s := newSender("http://shop/hook", *network, []netip.Prefix{testRange})
		s.transport.Protocols = &protocols
		defer s.close()
		m := message{id: "1-0", body: []byte("{}")}
		if o := s.send(t.Context(), m, nil); !o.ok() {
			t.Fatalf("%+v", o)
		}
		last.Store(true)
		if o := s.send(t.Context(), m, nil); o.ok() {
			t.Fatalf("%+v", o)
		}
		sleep(5 * time.Second) // the first pause
		if o := s.send(t.Context(), m, nil); !o.ok() {
			t.Errorf("%+v", o)
		}
	})
}
