package request

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// patience is how long after its start a request continues although its client has left. A healthy node finishes in that time,
	// so the metrics and the log get the real result. A node that is stuck still fails, however early its clients give up.
	patience = 500 * time.Millisecond
	// maxAbandoned limits how many such requests continue at once. Otherwise they would keep an overload going.
	maxAbandoned = 16
)

// deadlineContext works like context.WithTimeout, but starts its timer only when a caller waits on it. Most requests are
// reads that never block, and a timer would add about 5% to their CPU time. It may outlast its parent until its patience has passed.
type deadlineContext struct {
	parent            context.Context
	call              *Call
	patience, timeout time.Duration // since the call's start

	once    sync.Once
	started atomic.Bool // the next two fields are set
	timed   context.Context
	cancel  context.CancelFunc
}

func (d *deadlineContext) start() context.Context {
	d.once.Do(func() {
		defer d.started.Store(true)
		at, _ := d.Deadline()
		if time.Since(d.call.Started) >= d.patience {
			d.timed, d.cancel = context.WithDeadline(d.parent, at)
			return
		}
		timed, cancel := context.WithDeadline(context.WithoutCancel(d.parent), at)
		unwatch := context.AfterFunc(d.parent, func() { d.linger(timed); cancel() })
		d.timed, d.cancel = timed, func() { unwatch(); cancel() }
	})
	return d.timed
}

// linger waits while an abandoned request may continue.
func (d *deadlineContext) linger(work context.Context) {
	select {
	case d.call.node.abandoned <- struct{}{}:
	default:
		return
	}
	select {
	case <-work.Done():
	case <-time.After(d.patience - time.Since(d.call.Started)):
	}
	<-d.call.node.abandoned
}

// stop releases the timers, if there are any.
func (d *deadlineContext) stop() {
	if d.started.Load() {
		d.cancel()
	}
}

func (d *deadlineContext) Deadline() (time.Time, bool) { return d.call.Started.Add(d.timeout), true }

func (d *deadlineContext) Done() <-chan struct{} { return d.start().Done() }

func (d *deadlineContext) Err() error {
	if !d.started.Load() && d.parent.Err() == nil && time.Since(d.call.Started) < d.timeout {
		return nil
	}
	return d.start().Err()
}

func (d *deadlineContext) Value(key any) any {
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
