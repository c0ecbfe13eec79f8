package devcluster

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// lineNode stands for the Redis port of a node. It responds to each line with its name.
func lineNode(t *testing.T, name string) (addr string, kill func()) {
	t.Helper()
	ln := must.Get(net.Listen("tcp", testkit.FreePorts(t, 1)[0]))(t)
	accepted := make(chan net.Conn, 16)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer close(accepted)
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			accepted <- conn
			go func() {
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					_, _ = io.WriteString(conn, name+"\n")
				}
				conn.Close()
			}()
		}
	}()
	kill = func() {
		ln.Close()
		<-done
		for conn := range accepted {
			conn.Close()
		}
	}
	t.Cleanup(kill)
	return ln.Addr().String(), kill
}

func TestRedisBalancer_FailsOverOnNextConnection(t *testing.T) {
	http1, http2 := httptest.NewServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	defer http1.Close()
	defer http2.Close()
	nodes := NewBalancer([]string{http1.Listener.Addr().String(), http2.Listener.Addr().String(), testkit.DeadAddr(t)})
	first, killFirst := lineNode(t, "first")
	second, killSecond := lineNode(t, "second")
	kill := map[string]func(){"first": killFirst, "second": killSecond}
	other := map[string]string{"first": "second", "second": "first"}
	ln := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- balanceRedis(ctx, ln, nodes, []string{first, second, testkit.DeadAddr(t)}) }()
	defer func() {
		stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}()

	// connect sends a line, and returns the connection and the name of the node that has responded.
	connect := func() (*net.TCPConn, string) {
		t.Helper()
		conn := must.Get(net.Dial("tcp", ln.Addr().String()))(t)
		t.Cleanup(func() { conn.Close() })
		must.Get(io.WriteString(conn, "PING\n"))(t)
		name := must.Get(bufio.NewReader(conn).ReadString('\n'))(t)
		return conn.(*net.TCPConn), strings.TrimSpace(name)
	}
	conn, name := connect()
	kill[name]()
	if n, err := conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("the connection to the killed node still delivers %d bytes", n)
	}
	for range 3 {
		conn, now := connect()
		if now != other[name] {
			t.Errorf("%s was killed, and %s answers", name, now)
		}
		// A client that sends no more gets the remaining responses.
		must.Get(io.WriteString(conn, "PING\nPING\n"))(t)
		must.Do(t, conn.CloseWrite())
		if rest, err := io.ReadAll(conn); err != nil || string(rest) != now+"\n"+now+"\n" {
			t.Errorf("after the end of the requests: %q, %v", rest, err)
		}
	}
}
