package wire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
)

// Handler responds to a request from another node, whose id is the second argument. The context
// ends at the caller's deadline, when the caller gives up, when the connection breaks, and
// when the server closes. The handler may modify the body.
type Handler func(ctx context.Context, from string, method uint8, body []byte) []byte

// QuickHandler responds to the requests that need no waiting, without a goroutine for each. If the
// second result is false, the Handler responds. A QuickHandler must not modify the body.
type QuickHandler func(from string, method uint8, body []byte) ([]byte, bool)

// maxHandlers is the maximum number of requests of one connection that are running or whose
// response is not yet written. Further requests are rejected.
const maxHandlers = 256

// connsPerPeer is the maximum number of connections from one node. If there is one more, the
// oldest is closed. A node opens one connection. For a while there can be more, because the other
// node may replace a broken connection before this node notices that it broke.
const connsPerPeer = 8

// Server responds to calls from other nodes.
type Server struct {
	listener net.Listener
	handle   Handler
	quick    QuickHandler
	log      *slog.Logger

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu     sync.Mutex
	closed bool
	conns  map[string][]*serverConn // the connections of each node, the oldest first
}

// OpenServer serves calls from other nodes on a network until Close.
func OpenServer(n Network, handle Handler, quick QuickHandler, log *slog.Logger) (*Server, error) {
	listener, err := n.Listen(ProtocolPeer)
	if err != nil {
		return nil, fmt.Errorf("serve %s: %w", ProtocolPeer, err)
	}
	s := &Server{listener: listener, handle: handle, quick: quick, log: log, conns: make(map[string][]*serverConn)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.tasks.Go(s.accept)
	return s, nil
}

func (s *Server) accept() {
	for {
		conn, err := s.listener.Accept()
		if err != nil { // the listener of a Network fails only once it is closed
			return
		}
		s.admit(conn)
	}
}

func (s *Server) admit(conn net.Conn) {
	sc := &serverConn{server: s, conn: conn, from: PeerID(conn), running: make(map[uint64]context.CancelFunc)}
	sc.out = newOutbox(conn, func(frame) bool { return true }, func(n int) { sc.busy.Add(-int64(n)) }, sc.fail)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || sc.from == "" {
		_ = conn.Close()
		return
	}
	conns := s.conns[sc.from]
	// Close the oldest connections, so that at most connsPerPeer are open. Some of them may be
	// closed already: a closed connection remains in the list until its handlers return.
	for i := range len(conns) - connsPerPeer + 1 {
		conns[i].fail(errors.New("peer has opened newer connections"))
	}
	s.conns[sc.from] = append(conns, sc)
	sc.ctx, sc.cancel = context.WithCancel(s.ctx)
	s.tasks.Go(func() {
		sc.serve()
		s.forget(sc)
	})
}

func (s *Server) forget(sc *serverConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[sc.from] = slices.DeleteFunc(s.conns[sc.from], func(other *serverConn) bool { return other == sc })
}

// Close closes the listener and all connections, ends the contexts of the handlers,
// and waits for them. It may be called several times.
func (s *Server) Close() error {
	s.mu.Lock()
	s.closed = true
	for _, conns := range s.conns {
		for _, sc := range conns {
			sc.fail(ErrClosed)
		}
	}
	s.mu.Unlock()
	s.cancel()
	err := s.listener.Close()
	s.tasks.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
