package redis

import (
	"net"
	"sync"
	"syscall"
)

// input holds the bytes that a client has sent and that were not parsed yet. It has a buffer only while there are any, so
// that idle connections use little memory.
type input struct {
	conn     net.Conn
	buffer   []byte
	from, to int  // the position of the bytes in the buffer
	ahead    bool // readAhead has received bytes since the last fill
	expected int  // how many bytes are known to come for the incomplete command, with those in the buffer

	// socket is set if conn is a plain TCP connection. Then no buffer is needed to wait for the first bytes: readSocket
	// takes one when they have arrived.
	socket  syscall.RawConn
	attempt func(fd uintptr) bool // readSocket, stored so that it is allocated only once
	err     error                 // of the last attempt

	first []byte // for the first bytes of any other connection
}

// firstBytes is the size of input.first. Most commands are smaller.
const firstBytes = 256

// buffers holds buffers for input and for replies.
var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

func takeBuffer() []byte { return buffers.Get().(*[bufferBytes]byte)[:] }

// returnBuffer returns a buffer to the pool, unless it has grown.
func returnBuffer(b []byte) {
	if cap(b) == bufferBytes {
		buffers.Put((*[bufferBytes]byte)(b[:bufferBytes]))
	}
}

func (in *input) init(conn net.Conn) {
	in.conn = conn
	if plain, ok := conn.(syscall.Conn); ok && canTryRead {
		if raw, err := plain.SyscallConn(); err == nil {
			in.socket, in.attempt = raw, in.readSocket
			return
		}
	}
	in.first = make([]byte, firstBytes)
}

// bytes returns what was received and not discarded.
func (in *input) bytes() []byte { return in.buffer[in.from:in.to] }

func (in *input) discard(n int) { in.from += n }

// fill waits for more bytes. It moves those that are left to the beginning of the buffer, so they must not be in use.
func (in *input) fill() error {
	switch {
	case in.ahead:
		in.ahead = false
		return nil
	case in.from == in.to:
		in.release()
		return in.fillEmpty()
	case in.from > 0:
		in.to = copy(in.buffer, in.bytes())
		in.from = 0
	}
	if in.to == len(in.buffer) {
		larger := make([]byte, max(2*len(in.buffer), in.expected+firstBytes)) // limited by the size of a command
		copy(larger, in.buffer)
		returnBuffer(in.buffer)
		in.buffer = larger
	}
	n, err := in.conn.Read(in.buffer[in.to:])
	if in.to += n; n > 0 {
		return nil
	}
	return err
}

// readAhead receives bytes for the next fill. It moves none, so it may be called while a command is executed.
func (in *input) readAhead() error {
	n, err := in.conn.Read(in.buffer[in.to:])
	in.to, in.ahead = in.to+n, in.ahead || n > 0
	return err
}

func (in *input) fillEmpty() error {
	if in.socket != nil {
		if err := in.socket.Read(in.attempt); err != nil {
			return err
		}
		return in.err
	}
	n, err := in.conn.Read(in.first)
	if n == 0 {
		return err
	}
	in.buffer = takeBuffer()
	in.to = copy(in.buffer, in.first[:n])
	return nil
}

// readSocket reads once. It reports false if no bytes have arrived yet.
func (in *input) readSocket(fd uintptr) (ready bool) {
	in.buffer = takeBuffer()
	if in.to, ready, in.err = tryRead(fd, in.buffer); in.to == 0 {
		in.release()
	}
	return ready
}

// shrink moves the bytes, which must fit and not be in use, to a buffer of the usual size.
func (in *input) shrink() {
	if in.expected = 0; len(in.buffer) > bufferBytes {
		smaller := takeBuffer()
		in.buffer, in.from, in.to = smaller, 0, copy(smaller, in.bytes())
	}
}

func (in *input) release() {
	returnBuffer(in.buffer)
	in.buffer, in.from, in.to = nil, 0, 0
}
