package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
	"github.com/holdfastdb/holdfast/storage"
)

// scrubPause is the pause between two parts of the log. Without pauses, a scrub would slow down requests.
const scrubPause = 20 * time.Millisecond

// scrub looks for bits that have flipped on the disk, which neither bbolt nor the disk detects by itself. It rereads the
// table and the log at each --scrub-interval, and at once when an operator asks for it. If it finds damage, this node
// stops, and the other nodes still have the data.
func (s *Server) scrub(ctx context.Context) {
	interval := time.NewTicker(s.cfg.ScrubInterval)
	defer interval.Stop()
	for {
		rest := scrubPause
		select {
		case <-ctx.Done():
			return
		case <-interval.C:
		case <-s.scrubAsked:
			rest = 0 // do not pause, because an operator waits for the result
		}
		began := time.Now()
		s.scrubbed.begin(began)
		entries, err := s.scrubOnce(ctx, func() { lifecycle.Pause(ctx, rest) })
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			s.scrubbed.failures.Add(1)
			s.fail(err)
			return
		}
		s.scrubbed.succeed(time.Now())
		s.log.Info("checked all stored data: no damage found", "entries", entries, "took", time.Since(began).String())
	}
}

// scrubOnce checks the log first, because it is shorter, and then the table.
func (s *Server) scrubOnce(ctx context.Context, rest func()) (entries int, err error) {
	if entries, err = s.node.ScrubLog(ctx, rest); err != nil {
		return entries, fmt.Errorf("scrub the log: %w", err)
	}
	return entries, s.machine.Scrub(ctx, storage.Gentle)
}

// scrubNow starts a scrub at once, or after the one that is running.
func (s *Server) scrubNow() {
	s.log.Info("received SIGUSR1: checking all stored data")
	select {
	case s.scrubAsked <- struct{}{}:
	default:
	}
}

// scrubRecord records the scrubs of this process, for its metrics. Times are Unix nanoseconds, and 0 before the first scrub.
type scrubRecord struct {
	began, succeeded    atomic.Int64
	took                atomic.Int64 // nanoseconds that the last successful scrub took
	successes, failures atomic.Uint64
}

func (r *scrubRecord) begin(now time.Time) { r.began.Store(now.UnixNano()) }

func (r *scrubRecord) succeed(now time.Time) {
	r.took.Store(now.UnixNano() - r.began.Load())
	r.succeeded.Store(now.UnixNano())
	r.successes.Add(1)
}
