package redis

import (
	"errors"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/session"
)

// What a command needs besides the bytes that were sent. For short arguments, that is most of its memory.
const (
	argumentBytes = 64
	stepBytes     = 512
)

// reserve waits until a share covers this many bytes, and reports whether it does.
func (c *conn) reserve(share *budget.Share, bytes int) bool {
	if share.Fits(bytes) {
		return true
	}
	for began := time.Now(); share.Reserve(c.ctx, bytes, session.MaxQueueTime) != nil; {
		if !c.keepsWaiting(began) {
			return false
		}
		c.waited = true
	}
	return true
}

// keepsWaiting reports whether a command that hasn't got its turn lines up again. Redis clients don't retry, so it does that for them.
// It doesn't just stay in line, because then requests over HTTP, which give up sooner, would never reach the front.
func (c *conn) keepsWaiting(began time.Time) bool {
	return time.Since(began) < maxQueueTime && c.ctx.Err() == nil && !c.srv.cfg.Stale() && !c.clientLeft()
}

// clientLeft reports whether the client has closed the connection. Clients that time out send the command again on another
// connection, and executing every copy would keep an overload going.
func (c *conn) clientLeft() bool {
	c.limited = true // limitReceiving replaces the deadline
	_ = c.net.SetReadDeadline(time.Now().Add(time.Millisecond))
	err := c.in.readAhead()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// reserveInput leaves the rest of a large command in the socket until the connection has a share for it. If it gets none, the
// command is skipped. Between two commands, it gives the share back, so that a pipeline doesn't keep it from other connections.
func (c *conn) reserveInput() {
	if c.in.from > 0 && len(c.in.bytes()) <= bufferBytes {
		c.in.shrink()
		if c.waited = false; c.keptBytes() <= budget.FreeInput {
			c.input.Release()
		}
	}
	name, args, bytes := c.parser.Incomplete(c.in.bytes())
	if bytes == 0 || c.closing || !c.authenticated() {
		return
	}
	c.input.Kind = budget.Saves
	if c.srv.worksInParts(name) {
		c.input.Kind = budget.Others
	}
	if c.reserve(&c.input, c.keptBytes()+bytes+args*argumentBytes) {
		c.in.expected = c.parser.Expected()
	} else {
		c.parser.Skip(session.ErrNoMemory)
	}
}

// fitsInput reports whether the connection may hold this much for commands that have already arrived. It doesn't wait.
func (c *conn) fitsInput(bytes int) bool {
	c.input.Kind = budget.Others
	return c.input.Fits(bytes)
}

// awaitInput is like fitsInput, but waits. The commands of the pipeline go first.
func (c *conn) awaitInput(bytes int) bool {
	if c.fitsInput(bytes) {
		return true
	}
	c.flush()
	return c.reserve(&c.input, bytes)
}

// keptBytes returns the memory of the connection's transaction and its watched keys.
func (c *conn) keptBytes() (bytes int) {
	if c.queue != nil {
		bytes = c.queue.bytes + len(c.queue.commands)*stepBytes
	}
	for name := range c.watched {
		bytes += len(name.key)
	}
	return bytes
}

// releaseResults ends the share of a command whose reply was written, along with the buffer that a large reply has grown.
func (c *conn) releaseResults() {
	if c.results.Held() && cap(c.out.Bytes) > 2*outputBytes {
		c.out.Bytes = append(takeBuffer()[:0], c.out.Bytes...)
	}
	c.results.Release()
}

// timeClient begins a wait for the client, which the returned function ends. It closes the connection if a slow client keeps
// its shares from others for too long.
func (c *conn) timeClient() (stop func()) {
	if !c.input.Held() && !c.results.Held() {
		return func() {}
	}
	abort := func() {
		c.srv.cfg.Logger.Warn("closed a redis connection whose slow client kept other large commands waiting", "client", c.socket.RemoteAddr())
		c.abort()
	}
	stopInput, stopResults := c.input.TimeClient(abort), c.results.TimeClient(abort)
	return func() { stopInput(); stopResults() }
}
