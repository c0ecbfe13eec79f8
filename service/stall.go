package service

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// The process has stalled if a goroutine that wakes once in beatInterval hasn't run for minStall.
	beatInterval = time.Second
	minStall     = 3 * time.Second
	// afterStall is how long the node then needs for the requests that have waited in its sockets.
	afterStall = 5 * time.Second
)

var errStalled = session.ErrStaleNode.With("this node was paused, so the request may be old: send it again with the current token")

// stallWatch notices that the process was frozen. A request that has waited for it may have a token that was current when the
// request was sent, so a used-up token is no evidence of theft then.
type stallWatch struct {
	mu    sync.Mutex
	beat  time.Time
	ended time.Time // of the last stall
	// lasted is the length of the last stall by the monotonic clock, so a wall clock that was set forward adds nothing.
	lasted time.Duration
}

// recent reports whether a stall has just ended. It also counts as a beat, because after a stall, requests may run before
// the goroutine in "run" does.
func (w *stallWatch) recent() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	// The monotonic clock may stop while a virtual machine is suspended, so compare the wall clock as well.
	if max(now.Sub(w.beat), now.Round(0).Sub(w.beat)) >= minStall {
		w.ended, w.lasted = now, now.Sub(w.beat)
	}
	w.beat = now
	return now.Sub(w.ended) < afterStall
}

// LastStall returns when this process last continued after it was frozen for some seconds, and for how long it was frozen.
func (s *Sessions) LastStall() (ended time.Time, lasted time.Duration, ok bool) {
	s.stalls.mu.Lock()
	defer s.stalls.mu.Unlock()
	return s.stalls.ended, s.stalls.lasted, s.stalls.lasted >= minStall
}

func (w *stallWatch) run(ctx context.Context) { every(ctx, beatInterval, func() { w.recent() }) }
