package cluster

import (
	"context"
	"time"
)

// pause waits for the given duration, or until the context sameLeader ends because the
// leader has changed. It returns an error if ctx ends.
func pause(ctx, sameLeader context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-sameLeader.Done():
		return nil
	case <-timer.C:
		return nil
	}
}

// every returns a sequence for a loop that runs once in each interval, until ctx ends.
func every(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if !yield() {
				return
			}
		}
	}
}
