package diskwatch

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

// scrubPause is the pause between two parts of the log. Without pauses, a scrub would slow down requests.
const scrubPause = 20 * time.Millisecond

// Scrubber looks for bits that have flipped on the disk, which neither bbolt nor the disk detects by itself.
type Scrubber struct {
	log   *slog.Logger
	asked chan struct{}

	mu      sync.Mutex
	figures ScrubFigures
}

// ScrubFigures describe the scrubs of this process. Times are zero before the first scrub.
type ScrubFigures struct {
	Began, Succeeded    time.Time
	Took                time.Duration // the last successful scrub
	Successes, Failures uint64
}

// ScrubFunc rereads all stored data, and calls rest between two parts. It returns the number of log entries that it has read.
type ScrubFunc func(ctx context.Context, rest func()) (entries int, err error)

// NewScrubber returns a Scrubber that does nothing until Run is called.
func NewScrubber(log *slog.Logger) *Scrubber {
	return &Scrubber{log: log, asked: make(chan struct{}, 1)}
}

// Run scrubs at each interval, and at once after Now. It returns the damage that it finds, or nil when ctx ends.
func (s *Scrubber) Run(ctx context.Context, interval time.Duration, scrub ScrubFunc) error {
	due := time.NewTicker(interval)
	defer due.Stop()
	for {
		rest := scrubPause
		select {
		case <-ctx.Done():
			return nil
		case <-due.C:
		case <-s.asked:
			rest = 0 // do not pause, because an operator waits for the result
		}
		began := time.Now()
		s.record(func(f *ScrubFigures) { f.Began = began })
		entries, err := scrub(ctx, func() { lifecycle.Pause(ctx, rest) })
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			s.record(func(f *ScrubFigures) { f.Failures++ })
			return err
		}
		took := time.Since(began)
		s.record(func(f *ScrubFigures) { f.Succeeded, f.Took, f.Successes = began.Add(took), took, f.Successes+1 })
		s.log.Info("checked all stored data: no damage found", "entries", entries, "took", took.String())
	}
}

// Now starts a scrub at once, or after the one that is running. Call it for each of ScrubSignals.
func (s *Scrubber) Now() {
	s.log.Info("received SIGUSR1: checking all stored data")
	select {
	case s.asked <- struct{}{}:
	default:
	}
}

// Figures returns the metrics.
func (s *Scrubber) Figures() ScrubFigures {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.figures
}

func (s *Scrubber) record(change func(*ScrubFigures)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.figures)
}
