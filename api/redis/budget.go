package redis

import (
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// budgetBytes limits the memory of all large commands on a node.
	budgetBytes = 2 * session.MaxValueReadBytes
	// A command is large if it loads more than smallReadBytes, which any one value fits into, or is sent as smallInputBytes or more.
	smallReadBytes  = 1 << 20
	smallInputBytes = 2 << 20
	// maxClientTime is how long a large command may wait for its client in total, if other commands need the budget.
	maxClientTime = 10 * time.Second
)

// budget lets large commands take turns, in the order of their arrival.
type budget struct {
	taken   *semaphore.Weighted
	waiting atomic.Int64 // connections
}

// share is what a connection has taken from the budget.
type share struct {
	bytes      int
	forInput   bool          // it lasts as long as the large input
	clientTime time.Duration // spent waiting for the client
}

// reserve waits until the connection has a share of at least this size. It reports false if the connection was closed.
func (c *conn) reserve(bytes int) bool {
	if bytes <= c.share.bytes {
		return true
	}
	// Whoever waits holds nothing, or two commands could wait for each other.
	c.release()
	c.endTurn()
	b := &c.srv.budget
	if !b.taken.TryAcquire(int64(bytes)) {
		b.waiting.Add(1)
		defer b.waiting.Add(-1)
		if b.taken.Acquire(c.ctx, int64(bytes)) != nil {
			return false
		}
	}
	c.share.bytes = bytes
	return true
}

// release gives a finished command's memory back to the node's budget.
func (c *conn) release() {
	if c.share.bytes > 0 && !c.share.forInput {
		c.srv.budget.taken.Release(int64(c.share.bytes))
		c.share = share{}
	}
}

// receivesLarge reports whether the incomplete command is large. A short argument takes far more memory than its bytes.
func (c *conn) receivesLarge() bool {
	_, args := c.parser.Incomplete(c.in.bytes())
	return len(c.in.bytes()) >= smallInputBytes || args > maxArguments
}

// receivesOversized reports whether the command that is still arriving is too large. Only commands that handle their
// keys in parts, such as MGET and DEL, may be large.
func (c *conn) receivesOversized() bool {
	if !c.receivesLarge() {
		return false
	}
	name, _ := c.parser.Incomplete(c.in.bytes())
	cmd := c.srv.find(name)
	return cmd == nil || cmd.flags&inParts == 0
}

// reserveForInput takes a share before the rest of a large command is received, and returns it afterward. It's the largest
// share, so no command in that input has to wait for another one.
func (c *conn) reserveForInput() {
	large := !c.closing && c.receivesLarge()
	// In a pipeline, give the share back between commands, so that other connections get a turn. Keep it if much of the
	// next command is already buffered, because those bytes need a share too.
	next := c.in.from > 0 && len(c.in.bytes()) < smallInputBytes
	if c.share.forInput && (!large || next) {
		c.in.shrink()
		c.share.forInput = false
		c.release()
	}
	if large {
		c.share.forInput = c.reserve(session.MaxValueReadBytes)
	}
}

// timeClient begins a wait for the client, which the returned function ends. It closes the connection if a slow client keeps
// its share from others for too long.
func (c *conn) timeClient() (stop func()) {
	if c.share.bytes == 0 {
		return func() {}
	}
	began, stopped := time.Now(), make(chan struct{})
	timer := time.AfterFunc(maxClientTime-c.share.clientTime, func() {
		for c.srv.budget.waiting.Load() == 0 {
			select {
			case <-stopped:
				return
			case <-time.After(time.Second):
			}
		}
		c.srv.cfg.Logger.Warn("closed a redis connection whose slow client kept other large commands waiting", "client", c.socket.RemoteAddr())
		c.abort()
	})
	return func() {
		timer.Stop()
		close(stopped)
		c.share.clientTime += time.Since(began)
	}
}
