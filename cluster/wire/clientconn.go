package wire

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync"
	"time"
)

// call is a request that waits for its response.
type call struct {
	id   uint64
	sent bool // whether the request may have been written; protected by clientConn.mu

	// The result is set before "done" is closed, by the goroutine that has removed the call from
	// clientConn.waiting.
	response []byte
	err      error
	done     chan struct{}
}

// clientConn is the connection to another node, or a running or failed attempt to open it. One
// goroutine opens the connection and reads the responses, another one writes.
type clientConn struct {
	id  string
	log *slog.Logger

	opened   chan struct{} // closed when the attempt to connect has succeeded or failed
	previous error         // why the previous attempt has failed, or nil
	backoff  time.Duration // the pause after the failed attempt; 0 once the connection is open
	retryAt  time.Time     // the end of that pause
	conn     net.Conn      // this and "out" are set before "opened" is closed
	out      *outbox

	mu      sync.Mutex
	err     error            // why the connection has ended or was not opened
	waiting map[uint64]*call // the calls that wait for a response
	last    uint64           // the id of the last call
	owed    int              // requests without a response from the other node, even if nobody waits any more
	// silentSince is when the first call was made after the last frame from the other node. It is
	// zero if there was none.
	silentSince time.Time
}

// ended returns why the connection has ended or could not be opened, and otherwise nil.
func (cc *clientConn) ended() error {
	cc.mu.Lock()
	defer cc.mu.Unlock()
	return cc.err
}

// exchange sends a request and returns the response.
func (cc *clientConn) exchange(ctx context.Context, method uint8, body []byte) ([]byte, error) {
	if len(body) > maxBody {
		return nil, notSent(cc.id, ErrTooLarge)
	}
	deadline, ok := remaining(ctx)
	if err := ctx.Err(); err != nil || !ok {
		return nil, notSent(cc.id, cmp.Or(err, context.DeadlineExceeded))
	}
	request := &call{done: make(chan struct{})}
	idle, err := cc.register(request)
	if err != nil {
		return nil, notSent(cc.id, err)
	}
	// If the connection has failed, the frame is dropped, and cc.fail has ended the call.
	f := frame{kind: kindRequest, method: method, id: request.id, deadline: deadline, body: body}
	if idle && len(body) <= directBytes {
		cc.out.write(f)
	} else {
		cc.out.put(f)
	}
	select {
	case <-request.done:
	case <-ctx.Done():
		cc.giveUp(ctx, request)
	}
	return request.response, request.err
}

// remaining returns the time until the deadline of ctx in ms, rounded up, or 0 if ctx has
// no deadline. It returns false if the deadline has passed.
func remaining(ctx context.Context) (uint32, bool) {
	end, ok := ctx.Deadline()
	if !ok {
		return 0, true
	}
	left := time.Until(end)
	if left <= 0 {
		return 0, false
	}
	ms := (left + time.Millisecond - 1) / time.Millisecond
	return uint32(min(ms, math.MaxUint32)), true
}

// register adds a call to cc.waiting. The result "idle" reports that the other node has
// responded to everything that was sent before.
func (cc *clientConn) register(request *call) (idle bool, err error) {
	cc.mu.Lock()
	defer cc.mu.Unlock()
	switch {
	case cc.err != nil:
		return false, cc.err
	case len(cc.waiting) >= maxWaiting:
		return false, ErrBusy
	}
	if cc.silentSince.IsZero() {
		cc.silentSince = time.Now()
	}
	cc.last++
	request.id = cc.last
	cc.waiting[request.id] = request
	cc.owed++
	return cc.owed == 1, nil
}

// markSent is called immediately before a frame is written. It returns false if the frame must not be
// written because its caller has given up.
func (cc *clientConn) markSent(f frame) bool {
	if f.kind != kindRequest {
		return true
	}
	cc.mu.Lock()
	defer cc.mu.Unlock()
	request := cc.waiting[f.id]
	if request == nil {
		return false
	}
	request.sent = true
	return true
}

// giveUp ends a call whose context has ended, unless it has its result by now.
func (cc *clientConn) giveUp(ctx context.Context, request *call) {
	cc.mu.Lock()
	_, waits := cc.waiting[request.id]
	delete(cc.waiting, request.id)
	if waits && !request.sent {
		cc.owed--
	}
	silent := !cc.silentSince.IsZero() && time.Since(cc.silentSince) >= silenceAfter
	cc.mu.Unlock()
	if !waits {
		<-request.done
		return
	}
	if !request.sent {
		request.err = notSent(cc.id, ctx.Err())
		return
	}
	request.err = unknown(cc.id, ctx.Err())
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		cc.out.put(frame{kind: kindCancel, id: request.id}) // the server knows only the deadline
	} else if silent {
		// TCP needs minutes to detect a dead path. After a partition, a new connection works sooner
		// than the next retransmission on this one.
		cc.fail(errSilent)
	}
}

// read passes responses to their calls until the connection ends, and returns why it ended.
func (cc *clientConn) read() error {
	r := bufio.NewReaderSize(cc.conn, bufferBytes)
	for {
		f, err := readFrame(r)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrLost, err)
		}
		switch {
		case f.kind == kindResponse:
		case f.kind == kindFailure && f.method == codeBusy:
			err = notSent(cc.id, ErrBusy)
		case f.kind == kindFailure && f.method == codeResponseTooLarge:
			err = fmt.Errorf("call %s: %w", cc.id, ErrTooLarge)
		default:
			return fmt.Errorf("%w: %w: frame of kind %d and code %d from a server", ErrLost, errProtocol, f.kind, f.method)
		}
		cc.mu.Lock()
		request := cc.waiting[f.id]
		delete(cc.waiting, f.id)
		cc.owed--
		cc.silentSince = time.Time{}
		cc.mu.Unlock()
		if request == nil {
			continue // the caller has given up
		}
		if request.err = err; err == nil {
			request.response = f.body
		}
		close(request.done)
	}
}

// fail closes the connection and ends all waiting calls. Calls that the writer has
// not begun to send fail with ErrNotSent.
func (cc *clientConn) fail(cause error) {
	cc.mu.Lock()
	if cc.err != nil {
		cc.mu.Unlock()
		return
	}
	cc.err = cause
	waiting := cc.waiting
	cc.waiting = nil
	cc.mu.Unlock()
	cc.out.close()
	_ = cc.conn.Close()
	if len(waiting) > 0 || !errors.Is(cause, ErrClosed) {
		cc.log.Debug("peer connection ended", "node", cc.id, "waiting", len(waiting), "error", cause)
	}
	for _, request := range waiting {
		if request.sent {
			request.err = unknown(cc.id, cause)
		} else {
			request.err = notSent(cc.id, cause)
		}
		close(request.done)
	}
}
