package load

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"time"
)

// deadlineSlack is the time by which a request may exceed its timeout. Setting the deadline of a connection takes about
// as long as parsing a response, so a client does not do it for every request. It sets a deadline that is later than the
// timeout by deadlineSlack, and keeps it until the remaining time is shorter than the timeout.
const deadlineSlack = 250 * time.Millisecond

type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// connection is the keep-alive connection of one client. It carries one request at a time and can be opened again after
// it was lost.
type connection struct {
	timeout  time.Duration
	dial     dialFunc
	conn     net.Conn    // nil if not connected
	release  func() bool // keeps the end of the context from closing conn
	in       *bufio.Reader
	last     response      // the last one
	deadline time.Duration // deadline of conn, counted from the start of the run
}

// open connects to addr. When ctx ends, the connection is closed, so that a request in progress fails.
func (l *connection) open(ctx context.Context, addr string) error {
	dialing, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	conn, err := l.dial(dialing, "tcp", addr)
	if err != nil {
		return err
	}
	l.conn, l.deadline, l.in = conn, 0, bufio.NewReader(conn)
	l.release = context.AfterFunc(ctx, func() { conn.Close() })
	return nil
}

// exchange sends one request and reads the response. The caller passes the current time, counted from the start of the
// run, and must close the connection after an error.
func (l *connection) exchange(request []byte, now time.Duration) (*response, error) {
	if l.deadline < now+l.timeout {
		l.deadline = now + l.timeout + deadlineSlack
		if err := l.conn.SetDeadline(time.Now().Add(l.timeout + deadlineSlack)); err != nil {
			return nil, err
		}
	}
	if _, err := l.conn.Write(request); err != nil {
		return nil, err
	}
	err := l.last.read(l.in)
	if err == nil && l.in.Buffered() > 0 {
		err = fmt.Errorf("%w: more than one response", errMalformed)
	}
	return &l.last, err
}

// close closes the connection if it is open.
func (l *connection) close() {
	if l.conn != nil {
		l.release()
		l.conn.Close()
		l.conn = nil
	}
}
