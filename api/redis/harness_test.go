package redis_test

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/redistest"
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

const password = "secret"

// sixteen are the namespaces of a key that has as many databases as a Redis server.
var sixteen = strings.Fields("n0 n1 n2 n3 n4 n5 n6 n7 n8 n9 n10 n11 n12 n13 n14 n15")

// served is a running server of the Redis port, on a store in memory.
type served struct {
	*redis.Server
	store *redistest.Store
	keys  *redistest.Keys
	addr  string
}

// newServed returns a server that does not listen yet. The function "configure" may change its configuration; it may be nil.
func newServed(t testing.TB, configure func(*redis.Config)) *served {
	t.Helper()
	s := &served{store: redistest.NewStore(), keys: redistest.NewKeys(password, sixteen...)}
	cfg := redis.Config{Store: s.store, Credentials: s.keys.Grant, NodeAddr: "127.0.0.1:6379", Replicas: func() int { return 1 }, Version: "test"}
	if configure != nil {
		configure(&cfg)
	}
	var err error
	if s.Server, err = redis.New(cfg); err != nil {
		t.Fatal(err)
	}
	return s
}

// serve starts a server.
func serve(t testing.TB, configure func(*redis.Config)) *served {
	t.Helper()
	s := newServed(t, configure)
	ln := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	s.addr = ln.Addr().String()
	s.start(t, ln)
	return s
}

func (s *served) start(t testing.TB, ln net.Listener) {
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Shutdown(ctx) // a test may leave connections open
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// pipes is a listener whose connections exist only in memory, for tests in fake time.
type pipes struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// dial returns an authenticated connection.
func (p *pipes) dial(t testing.TB) *connection {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	p.accepted <- server
	c := &connection{t, client, resp.NewClient(client, 64<<20)}
	c.want("OK", "AUTH", password)
	return c
}

// inFakeTime runs a test with a server in a bubble of package synctest.
func inFakeTime(t *testing.T, configure func(*redis.Config), test func(t *testing.T, s *served, p *pipes)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s, p := newServed(t, configure), &pipes{accepted: make(chan net.Conn), closed: make(chan struct{})}
		s.start(t, p)
		test(t, s, p)
	})
}

// connection is a client's connection to a server.
type connection struct {
	t testing.TB
	net.Conn
	*resp.Client
}

func connect(t testing.TB, network, addr string) *connection {
	t.Helper()
	conn := must.Get(net.Dial(network, addr))(t)
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	return &connection{t, conn, resp.NewClient(conn, 64<<20)}
}

// dial returns an authenticated connection.
func (s *served) dial(t testing.TB) *connection {
	t.Helper()
	c := connect(t, "tcp", s.addr)
	c.want("OK", "AUTH", password)
	return c
}

// do sends a command and returns the reply as text.
func (c *connection) do(args ...string) string {
	c.t.Helper()
	c.Send(args...)
	must.Do(c.t, c.Flush())
	return c.next()
}

// next returns the next reply as text.
func (c *connection) next() string {
	c.t.Helper()
	reply := must.Get(c.Receive())(c.t)
	return show(reply)
}

func (c *connection) want(reply string, args ...string) {
	c.t.Helper()
	if got := c.do(args...); got != reply {
		c.t.Errorf("%q: got %s, want %s", args, got, reply)
	}
}

// show returns a reply as text, as redis-cli shows it: OK, (integer) 1, "text", (nil), (error) ERR.
func show(r resp.Reply) string {
	switch r.Kind {
	case resp.SimpleKind:
		return r.Text
	case resp.ErrorKind:
		return "(error) " + r.Text
	case resp.IntKind:
		return "(integer) " + r.Text
	case resp.NullKind:
		return "(nil)"
	case resp.ArrayKind, resp.MapKind, resp.SetKind, resp.PushKind:
		var list []string
		for _, element := range r.List {
			list = append(list, show(element))
		}
		kind := ""
		if r.Kind != resp.ArrayKind {
			kind = string(rune(r.Kind))
		}
		return kind + "[" + strings.Join(list, " ") + "]"
	case resp.BulkKind:
		return fmt.Sprintf("%q", r.Text)
	}
	return fmt.Sprintf("%c%q", r.Kind, r.Text)
}

// redisServer starts Debian's redis-server and returns the path of its socket.
func redisServer(t testing.TB) string {
	t.Helper()
	program := needed.Program(t, "redis-server")
	dir, socket := t.TempDir(), testkit.SocketPath(t)
	cmd := exec.Command(program, "--port", "0", "--unixsocket", socket, "--save", "", "--appendonly", "no", "--requirepass", password, "--dir", dir)
	var children harness.Children
	t.Cleanup(children.KillAll)
	must.Get(children.Run(cmd))(t)
	must.Do(t, harness.Poll(t.Context(), 10*time.Second, func() error {
		conn, err := net.Dial("unix", socket)
		if err == nil {
			conn.Close()
		}
		return err
	}))
	return socket
}

// wantPipeline sends commands at once, and checks how each reply begins. Commas separate the commands, and the replies.
func (c *connection) wantPipeline(commands, replies string) {
	c.t.Helper()
	for command := range strings.SplitSeq(commands, ", ") {
		c.Send(strings.Fields(command)...)
	}
	must.Do(c.t, c.Flush())
	for i, want := range strings.Split(replies, ", ") {
		if got := c.next(); !strings.HasPrefix(got, want) {
			c.t.Errorf("%.80s: reply %d is %s, want %s", commands, i+1, got, want)
		}
	}
}
