package request

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// deadlineContext works like context.WithDeadline, but starts its timer only when a caller waits on it. Most requests are
// reads that never block, and a timer would add about 5% to their CPU time.
type deadlineContext struct {
	parent context.Context
	at     time.Time
	meter  session.Meter

	queuesLists bool // see session.QueueListsKey

	once    sync.Once
	started atomic.Bool // the next two fields are set
	timed   context.Context
	cancel  context.CancelFunc
}

func (d *deadlineContext) start() context.Context {
	d.once.Do(func() {
		d.timed, d.cancel = context.WithDeadline(d.parent, d.at)
		d.started.Store(true)
	})
	return d.timed
}

// stop releases the timer, if there is one.
func (d *deadlineContext) stop() {
	if d.started.Load() {
		d.cancel()
	}
}

func (d *deadlineContext) Deadline() (time.Time, bool) {
	if earlier, ok := d.parent.Deadline(); ok && earlier.Before(d.at) {
		return earlier, true
	}
	return d.at, true
}

func (d *deadlineContext) Done() <-chan struct{} { return d.start().Done() }

func (d *deadlineContext) Err() error {
	if !d.started.Load() && d.parent.Err() == nil && time.Until(d.at) > 0 {
		return nil
	}
	return d.start().Err()
}

func (d *deadlineContext) Value(key any) any {
	switch key {
	case session.MeterKey{}:
		return d.meter
	case session.QueueListsKey{}:
		return d.queuesLists
	}
	if d.started.Load() {
		return d.timed.Value(key)
	}
	return d.parent.Value(key)
}

// ContextUntilDrain returns a context for work that may exceed the request's deadline. The context ends when the client
// disconnects, when this node drains, or when the caller's key is revoked.
func (c *Call) ContextUntilDrain() (context.Context, context.CancelFunc) {
	ctx, cancel := c.contextUntilRevoked(c.Request.Context())
	stop := context.AfterFunc(c.node.streams, cancel)
	return ctx, func() { stop(); cancel() }
}

// contextUntilRevoked returns a context that has the request's credential, and ends when the caller's key is revoked. The
// console ends the requests of its logins itself.
func (c *Call) contextUntilRevoked(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(session.WithCredential(parent, session.CredentialOf(c.Ctx)))
	if !c.hasAPIKey {
		return ctx, cancel
	}
	stop := c.node.cfg.Keys.WhenEnded(*c.SentKey, cancel)
	return ctx, func() { stop(); cancel() }
}

// recordTimeout limits how long a failed call waits for the entry about its failure.
const recordTimeout = time.Second

// ContextForRecord returns the context in which this node records why a request has failed. It outlasts the request, and lacks
// its credential, which may be the reason.
func (c *Call) ContextForRecord() (context.Context, context.CancelFunc) {
	return context.WithTimeout(session.WithCredential(context.WithoutCancel(c.Request.Context()), nil), recordTimeout)
}

// DetachedContext is like ContextUntilDrain, but outlasts the client's connection.
func (c *Call) DetachedContext() (context.Context, context.CancelFunc) {
	return c.contextUntilRevoked(c.node.streams)
}

// LastMoment returns when a wait that may exceed the request's deadline must end, to leave a second for the response.
func (c *Call) LastMoment() time.Time { return c.Started.Add(c.node.cfg.WriteTimeout - time.Second) }
