//go:build unix

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Supported reports whether TryRead works on this system.
const Supported = true

// maxCallBytes limits one system call, because the garbage collector can't stop a thread during the call.
const maxCallBytes = 256 << 10

// Direct wraps a *net.TCPConn so that Read and Write bypass the scheduler. Their results and errors stay the same. Any other kind of
// connection is returned unchanged.
func Direct(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &direct{TCPConn: tcp, raw: raw}
	c.in.attempt, c.out.attempt = c.in.read, c.out.write
	return c
}

// TryRead reads what has arrived at a non-blocking socket. If nothing has, "ready" is false. At the end of the stream, the
// error is io.EOF. The buffer must not be empty.
func TryRead(fd uintptr, into []byte) (n int, ready bool, err error) {
	n, ready, err = try(read, fd, into)
	if ready && n == 0 && err == nil {
		err = io.EOF
	}
	return n, ready, err
}

func try(call func(fd uintptr, data []byte) (int, error), fd uintptr, data []byte) (n int, ready bool, err error) {
	for {
		switch n, err = call(fd, data[:min(len(data), maxCallBytes)]); err {
		case nil:
			return n, true, nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, false, nil
		default:
			return 0, true, err
		}
	}
}

type direct struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

func (c *direct) Read(into []byte) (int, error) {
	if len(into) == 0 {
		return c.TCPConn.Read(into)
	}
	return c.run("read", &c.in, c.raw.Read, into)
}

func (c *direct) Write(data []byte) (int, error) { return c.run("write", &c.out, c.raw.Write, data) }

// run performs one Read or Write. "repeat" is a method of syscall.RawConn, which calls t.attempt until it returns true, and
// waits for the socket in between.
func (c *direct) run(op string, t *transfer, repeat func(func(fd uintptr) bool) error, data []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data, t.done, t.err = data, 0, nil
	err := repeat(t.attempt)
	t.data = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // a deadline has passed, or the connection is closed
	case t.err == nil, t.err == io.EOF:
		return t.done, t.err
	default:
		err = os.NewSyscallError(op, t.err)
	}
	return t.done, &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// transfer is the state of the current Read or Write. A closure with this state would be allocated for every call.
type transfer struct {
	mu      sync.Mutex
	attempt func(fd uintptr) (finished bool) // the method "read" or "write"
	data    []byte
	done    int
	err     error
}

func (t *transfer) read(fd uintptr) (finished bool) {
	t.done, finished, t.err = TryRead(fd, t.data)
	return finished
}

func (t *transfer) write(fd uintptr) (finished bool) {
	for t.done < len(t.data) && t.err == nil {
		n, ready, err := try(write, fd, t.data[t.done:])
		if !ready {
			return false
		}
		t.done, t.err = t.done+n, err
	}
	return true
}
