package harness

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Permanent marks an error after which Poll does not try again.
type Permanent struct{ Err error }

func (p Permanent) Error() string { return p.Err.Error() }

func (p Permanent) Unwrap() error { return p.Err }

// Poll calls the given function until it succeeds or returns a Permanent error. When the time is over, Poll returns the last
// error. The pause between two calls grows with the time that has passed, because the calls may use the processors that the
// nodes need.
func Poll(ctx context.Context, atMost time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	for began := time.Now(); ; {
		err := try()
		var final Permanent
		if err == nil || errors.As(err, &final) {
			return err
		}
		if ended := Pause(ctx, min(max(time.Since(began)/50, 5*time.Millisecond), 200*time.Millisecond)); ended != nil {
			return fmt.Errorf("still failing after %v: %w", atMost, err)
		}
	}
}

// Pause waits for the given time. If ctx ends first, Pause returns its error.
func Pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
