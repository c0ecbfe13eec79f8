package httpclient

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// pausingConn receives nothing until a certain time.
type pausingConn struct {
	net.Conn
	mu    sync.Mutex
	until time.Time
}

func (c *pausingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	until := c.until
	c.mu.Unlock()
	time.Sleep(time.Until(until))
	return n, err
}

func TestNew_ReplacesOnlyDeadHTTP2Connection(t *testing.T) {
	for _, c := range []struct {
		pause, response time.Duration
		failures        int
	}{
		{pause: 15 * time.Minute, failures: 1},
		{pause: 9 * time.Second},
		{response: 19 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var protocols http.Protocols
			protocols.SetUnencryptedHTTP2(true)
			network := simnet.New()
			node := network.Node("n1")
			server := &http.Server{Protocols: &protocols, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(c.response) })}
			go server.Serve(must.Get(network.Node("provider").Listen("http"))(t))
			defer time.Sleep(time.Hour)
			defer server.Close()

			client := New(nil, 20*time.Second)
			transport := client.Transport.(*http.Transport)
			var last *pausingConn
			transport.Protocols, transport.Proxy = &protocols, nil
			transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
				conn, err := node.Dial(ctx, "provider", "http")
				last = &pausingConn{Conn: conn}
				return last, err
			}
			must.Get(client.Head("http://provider"))(t)
			time.Sleep(pingAfter - time.Millisecond) // the worst moment for a pause
			last.mu.Lock()
			last.until = time.Now().Add(c.pause)
			last.mu.Unlock()
			failures := 0
			for range 3 {
				if _, err := client.Head("http://provider"); err != nil {
					failures++
				}
			}
			if failures != c.failures {
				t.Errorf("%+v: %d requests failed", c, failures)
			}
		})
	}
}
