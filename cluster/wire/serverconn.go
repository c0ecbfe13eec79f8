package wire

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// serverConn is a connection from one node. It has a goroutine that reads, one that writes,
// and one for each request that may take time, so that requests do not wait for each other.
type serverConn struct {
	server *Server
	conn   net.Conn
	from   string
	out    *outbox

	ctx    context.Context // ends with the connection
	cancel context.CancelFunc
	once   sync.Once

	// busy counts the requests whose response is not completely written yet. If the other
	// node does not read its responses, this number reaches a limit, and the connection is
	// closed.
	busy atomic.Int64

	mu      sync.Mutex
	running map[uint64]context.CancelFunc
}

func (sc *serverConn) serve() {
	var tasks sync.WaitGroup
	if _, err := (progressWriter{sc.conn}).Write([]byte(greeting)); err != nil {
		sc.fail(err)
		return
	}
	tasks.Go(sc.out.run)
	sc.fail(sc.read(&tasks))
	tasks.Wait()
}

func (sc *serverConn) read(tasks *sync.WaitGroup) error {
	r := bufio.NewReaderSize(sc.conn, bufferBytes)
	for {
		f, err := readFrame(r)
		if err != nil {
			return err
		}
		switch f.kind {
		case kindRequest:
			sc.request(tasks, f)
		case kindCancel:
			sc.giveUp(f.id)
		default:
			return fmt.Errorf("%w: frame of kind %d from a client", errProtocol, f.kind)
		}
	}
}

// request starts the handler of a request, or rejects the request if too many are running.
func (sc *serverConn) request(tasks *sync.WaitGroup, f frame) {
	s := sc.server
	// A rejected request also counts in "busy" until its rejection is written. Otherwise, a
	// node that reads nothing could fill this node's memory with rejections. If "busy"
	// exceeds twice the limit, the connection is closed.
	switch n := sc.busy.Add(1); {
	case n > 2*maxHandlers:
		sc.fail(errors.New("peer does not read its responses"))
		return
	case n > maxHandlers:
		sc.out.put(frame{kind: kindFailure, method: codeBusy, id: f.id, body: []byte(ErrBusy.Error())})
		return
	}
	if body, ok := s.quick(sc.from, f.method, f.body); ok {
		sc.out.write(frame{kind: kindResponse, id: f.id, body: body})
		return
	}
	ctx, cancel := sc.begin(f)
	if cancel == nil {
		sc.fail(fmt.Errorf("%w: request %d twice", errProtocol, f.id))
		return
	}
	tasks.Go(func() {
		defer cancel()
		response := frame{kind: kindResponse, id: f.id, body: s.handle(ctx, sc.from, f.method, f.body)}
		if len(response.body) > maxBody {
			response = frame{kind: kindFailure, method: codeResponseTooLarge, id: f.id, body: []byte(ErrTooLarge.Error())}
		}
		sc.end(f.id)
		sc.out.write(response)
	})
}

// begin returns the context in which a request is handled. The cancel function is nil if
// another running request has the same id.
func (sc *serverConn) begin(f frame) (context.Context, context.CancelFunc) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if _, taken := sc.running[f.id]; taken {
		return nil, nil
	}
	ctx, cancel := sc.ctx, context.CancelFunc(nil)
	if f.deadline == 0 {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, time.Duration(f.deadline)*time.Millisecond)
	}
	sc.running[f.id] = cancel
	return ctx, cancel
}

func (sc *serverConn) end(id uint64) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	delete(sc.running, id)
}

func (sc *serverConn) giveUp(id uint64) {
	sc.mu.Lock()
	cancel := sc.running[id]
	sc.mu.Unlock()
	if cancel != nil {
		cancel()
	}
}

// fail closes the connection and ends the contexts of its handlers.
func (sc *serverConn) fail(cause error) {
	sc.once.Do(func() {
		if errors.Is(cause, errProtocol) {
			sc.server.log.Warn("peer broke the protocol", "node", sc.from, "error", cause)
		} else if !errors.Is(cause, io.EOF) && !errors.Is(cause, ErrClosed) {
			sc.server.log.Debug("peer connection ended", "node", sc.from, "error", cause)
		}
		// Close the outbox before the contexts end. A handler whose context ends may
		// reject the request, and that rejection must not be sent as the response.
		sc.out.close()
		_ = sc.conn.Close()
		sc.cancel()
	})
}
