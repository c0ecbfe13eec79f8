package api

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// deadlineContext works like context.WithDeadline, but starts its timer only when a caller waits on it. Most requests are
// reads that never block, and a timer would add about 5% to their CPU time.
type deadlineContext struct {
	parent context.Context
	at     time.Time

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
	if d.started.Load() {
		return d.timed.Value(key)
	}
	return d.parent.Value(key)
}
