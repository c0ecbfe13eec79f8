package request

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxHeldBytes is the size of the bodies in memory above which further large ones stay in their sockets. It's half of what
	// package fsm lets wait, so that a burst is slowed down before anything is rejected.
	maxHeldBytes = 16 << 20
	// A body is large if it exceeds smallBody. Those of logouts and rotations never do. On routes that may only read, such as
	// batches, it must exceed smallQuery, so that reads don't wait for writes.
	smallBody  = 4 << 10
	smallQuery = 64 << 10
	// headStart is the time that a woken request has to read its body before the next one is woken. Waking all at once would
	// exceed maxHeldBytes.
	headStart = 2 * time.Millisecond
)

// heldBodies counts the large bodies of unfinished requests. A body counts only once it has arrived, so slow uploads delay nobody.
type heldBodies struct {
	bytes atomic.Int64
	freed chan struct{} // wakes one request; its buffer covers one that is about to wait
}

// await waits for room for another body, and reports whether there was any before the timeout.
func (h *heldBodies) await(timeout time.Duration) bool {
	for limit := time.After(timeout); !h.hasRoom(); {
		select {
		case <-h.freed:
			if h.hasRoom() {
				time.AfterFunc(headStart, h.wake) // this body may never arrive, and then releases nothing
				return true
			}
		case <-limit:
			return h.hasRoom()
		}
	}
	return true
}

func (h *heldBodies) hasRoom() bool { return h.bytes.Load() <= maxHeldBytes }

func (h *heldBodies) release(size int64) {
	if size > 0 && h.bytes.Add(-size) <= maxHeldBytes {
		h.wake()
	}
}

func (h *heldBodies) wake() {
	select {
	case h.freed <- struct{}{}:
	default:
	}
}

// awaitRoom delays the reading of a large body while this node holds many. It reports whether the caller must count the body.
func (c *Call) awaitRoom() (counts bool, err error) {
	size := c.Request.ContentLength
	if 0 <= size && size <= smallBody {
		return false, nil
	}
	if _, queued := session.QueueTime(c.Ctx); queued { // the body is in memory: it was read before, or is part of a batch
		return false, nil
	}
	began := time.Now()
	// In HTTP/2, an unread body would block the other requests of its connection.
	waits := c.Request.ProtoMajor == 1 && (size > smallQuery || size > 0 && c.Route.Writes) && !c.Route.NeedsOperator()
	if waits && !c.node.bodies.await(min(session.MaxQueueTime, c.node.cfg.RequestTimeout/2)) && !c.mayLogOut() {
		_, _ = io.Copy(io.Discard, c.Request.Body) // otherwise the client might get a reset instead of the response
		return false, session.ErrQueueTooLong
	}
	waited := time.Since(began).Truncate(time.Millisecond)
	c.Ctx = session.WithQueueTime(c.Ctx, waited)
	c.Request = c.Request.WithContext(session.WithQueueTime(c.Request.Context(), waited))
	return true, nil
}

// mayLogOut reports whether a large body may contain a logout: it's a batch, or a conditional put without an owner. Only the session
// service can tell.
func (c *Call) mayLogOut() bool {
	return !c.Route.Writes || c.Request.Header[HeaderIfMatch] != nil && c.Request.Header.Get(HeaderOwner) == ""
}
