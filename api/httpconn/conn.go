package httpconn

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// abortBytes replace the bytes that headScan has rejected. net/http reads them after the earlier requests of the
// connection. It then ends the connection with an error, because a NUL is invalid in a head.
const abortBytes = "\x00\r\n\r\n"

// conn.Write recognises net/http's own error responses by these texts: the head after the status line, and the status line of
// a response with status 417. Both contain a carriage return, which our bodies never do, so no part of a body is mistaken for
// an error response.
const (
	netHTTPErrorHead   = "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"
	netHTTPExpectation = "HTTP/1.1 417 Expectation Failed\r\n"
)

// lingerTime and lingerBytes limit how long, and how many bytes, conn.Close reads after a request was rejected.
const (
	lingerTime  = 500 * time.Millisecond
	lingerBytes = 256 << 10
)

// stream is a connection that can close its sending half.
type stream interface {
	net.Conn
	CloseWrite() error
}

// Conn is an HTTP/1 connection, plain or inside TLS. A headScan checks the bytes before net/http gets them, and finds
// the requests that must be rejected. A Conn also replaces net/http's own plain-text error responses with problem documents.
type Conn struct {
	stream
	counted *countedConn
	reject  func(Rejection) []byte // returns the complete HTTP response to a rejected request

	scan          headScan
	pending       []byte // returned by Read before further bytes of the connection
	stopped       bool   // no further bytes are read from the connection
	rejection     atomic.Uint32
	sentRejection atomic.Bool
}

// Read returns the bytes of the connection until the scan rejects a request. Then it returns abortBytes and ends the
// stream. It is not safe for concurrent calls, which net/http never makes.
func (c *Conn) Read(p []byte) (int, error) {
	if len(c.pending) > 0 {
		n := copy(p, c.pending)
		c.pending = c.pending[n:]
		return n, nil
	}
	if c.stopped {
		return 0, io.EOF
	}
	n, err := c.stream.Read(p)
	if n == 0 {
		return n, err
	}
	keep, why := c.scan.feed(p[:n])
	if why == NotRejected {
		return n, err
	}
	c.rejection.Store(uint32(why))
	c.stopped = true
	copied := copy(p[keep:], abortBytes)
	c.pending = []byte(abortBytes[copied:])
	return keep + copied, nil
}

// Write replaces net/http's own error responses with problem documents, and passes on all other data. It can recognise
// these responses by their beginning, because net/http writes each in a single call, and never during another response.
func (c *Conn) Write(p []byte) (int, error) {
	if len(p) < 16 || p[9] != '4' && p[9] != '5' || !isNetHTTPError(p) {
		return c.stream.Write(p)
	}
	why := Rejection(c.rejection.Load())
	if why == NotRejected {
		why = Malformed
		if bytes.HasPrefix(p, []byte("HTTP/1.1 431 ")) {
			why = HeadTooLarge
		}
	}
	c.sentRejection.Store(true)
	if _, err := c.stream.Write(c.reject(why)); err != nil {
		return 0, err
	}
	return len(p), nil
}

func isNetHTTPError(p []byte) bool {
	if bytes.HasPrefix(p, []byte(netHTTPExpectation)) {
		return true
	}
	line := bytes.IndexByte(p, '\r')
	return line > 0 && strings.HasPrefix(string(p[:9]), "HTTP/1.") && bytes.HasPrefix(p[line:], []byte(netHTTPErrorHead))
}

// Close first reads and discards the rest of a rejected request, for at most lingerTime. If a connection is closed with
// unread bytes, TCP resets it, and the client may lose the response with the reason.
func (c *Conn) Close() error {
	if c.sentRejection.Load() {
		_ = c.CloseWrite()
		_ = c.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.Copy(io.Discard, io.LimitReader(c.stream, lingerBytes))
	}
	return c.stream.Close()
}

// SetState stores whether the connection has a request without a response, for Finish.
func (c *Conn) SetState(state http.ConnState) { c.counted.SetState(state) }
