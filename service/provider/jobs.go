package provider

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// maxJobs limits how many refreshes a node runs at once. Confirmations have a separate limit of the same size.
const maxJobs = 512

// jobs runs at most one job for each session. Jobs outlive the requests that start them, because an abandoned refresh would lose a
// single-use token.
type jobs struct {
	ctx   context.Context
	abort context.CancelFunc
	done  sync.WaitGroup

	mu      sync.Mutex
	running map[session.ID]chan struct{}
	closed  bool
}

func newJobs() *jobs {
	r := &jobs{running: make(map[session.ID]chan struct{})}
	r.ctx, r.abort = context.WithCancel(context.Background())
	return r
}

// start runs a job unless one is running for the session. The channel is closed when that job has ended.
func (r *jobs) start(id session.ID, job func(context.Context)) (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch done := r.running[id]; {
	case done != nil:
		return done, nil
	case r.closed:
		return nil, session.ErrDraining
	case len(r.running) >= maxJobs:
		return nil, session.ErrProviderFailed.With("this node already waits for %d refreshes at the identity provider: try again", maxJobs)
	}
	done := make(chan struct{})
	r.running[id] = done
	r.done.Go(func() {
		job(r.ctx)
		r.mu.Lock()
		delete(r.running, id)
		r.mu.Unlock()
		close(done)
	})
	return done, nil
}

func (r *jobs) isRunning(id session.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running[id] != nil
}

// close cancels the jobs that are still running after the given time, and waits for them.
func (r *jobs) close(timeout time.Duration) {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	late := time.AfterFunc(timeout, r.abort)
	r.done.Wait()
	late.Stop()
	r.abort()
}
