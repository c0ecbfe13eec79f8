package redis

import (
	"context"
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

// keepsWaiting reports whether a command that wasn't admitted goes back into the queue. Redis clients don't retry, so it does that for them.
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
	c.input.Kind = inputKind(c.srv.find(name))
	if c.reserve(&c.input, c.keptBytes()+bytes+args*argumentBytes) {
		c.in.expected = c.parser.Expected()
	} else {
		c.parser.Skip(session.ErrNoMemory)
	}
}

// inputKind returns the queues for a command's input. Reads and deletions of keys don't wait for saves.
func inputKind(cmd *command) budget.Kind {
	if cmd != nil && (cmd.flags&inParts != 0 || cmd.change == nil && cmd.transact == nil) {
		return budget.Others
	}
	return budget.Saves
}

// awaitInput waits until the connection may hold this much for a command that has arrived, and reports whether it may. The
// commands of the pipeline go first.
func (c *conn) awaitInput(cmd *command, bytes int) bool {
	if c.input.Kind = inputKind(cmd); c.input.Fits(bytes) {
		return true
	}
	c.flush()
	return c.reserve(&c.input, bytes)
}

// pipelineFits reports whether the connection may hold its pipeline's steps. It doesn't wait, because a shorter pipeline works too.
func (c *conn) pipelineFits() bool {
	if c.input.Kind = budget.Others; c.pending.grows {
		c.input.Kind = budget.Saves
	}
	return c.input.Fits(len(c.pending.steps) * stepBytes)
}

// keptBytes returns the memory of the connection's transaction and its watched keys.
func (c *conn) keptBytes() (bytes int) {
	if c.queue != nil {
		bytes = c.queue.bytes + len(c.queue.commands)*argumentBytes
	}
	for name := range c.watched {
		bytes += len(name.key)
	}
	return bytes
}

// ifFull says what a read does if its results need a slot, and none is free.
type ifFull uint8

const (
	waitForSlot    ifFull = iota
	failAsTooLarge        // the caller splits the read, so that a pipeline's small reads don't wait
	readAnyway            // the read is part of a logout, and its caller drops the results at once
)

// resultMeter is the session.Meter of a connection.
type resultMeter conn

func (m *resultMeter) Hold(bytes int) error {
	if m.ifFull == readAnyway {
		return nil
	}
	return m.results.Hold(bytes)
}

func (m *resultMeter) Await(ctx context.Context) error {
	if m.ifFull == failAsTooLarge {
		return session.ErrReadTooLarge
	}
	return m.results.Await(ctx)
}

// readOr is like read, but lets the caller choose what happens if no slot is free.
func (c *conn) readOr(instead ifFull, r session.ReadValues) (session.ValuesRead, error) {
	c.ifFull = instead
	defer func() { c.ifFull = waitForSlot }()
	return c.read(r)
}

// releaseResults ends the share of a command whose reply was written, along with the buffer that a large reply has grown.
func (c *conn) releaseResults() {
	if c.results.Held() && cap(c.out.Bytes) > 2*outputBytes {
		c.out.Bytes = append(takeBuffer()[:0], c.out.Bytes...)
	}
	c.results.Release()
}

func (c *conn) holdsMemory() bool { return c.input.Held() || c.results.Held() }

// transmit sends replies, and times the client if the connection has a share.
func (c *conn) transmit(replies []byte) error {
	if c.holdsMemory() {
		return budget.Write(c.net, replies, c.timeClient)
	}
	_, err := c.net.Write(replies)
	return err
}

// timeClient is the connection's budget.Timer. It closes the connection if the client stalls with shares that others need.
func (c *conn) timeClient() (stop func(bytes int)) {
	if !c.holdsMemory() {
		return func(int) {}
	}
	abort := func() {
		c.srv.cfg.Logger.Warn("closed a redis connection whose stalled client kept other large commands waiting", "client", c.socket.RemoteAddr())
		c.abort()
	}
	stopInput, stopResults := c.input.TimeClient(abort), c.results.TimeClient(abort)
	return func(bytes int) { stopInput(bytes); stopResults(bytes) }
}
