package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdog_FedUntilCheckHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		hung, release := make(chan struct{}), make(chan struct{})
		proofs, fed := 0, 0
		began := time.Now()
		var last time.Duration
		go checkRepeatedly(ctx, 30*time.Second, func() error {
			if proofs++; proofs == 5 {
				close(hung)
				<-release
			}
			return nil
		}, func(error) { fed, last = fed+1, time.Since(began) })
		<-hung
		time.Sleep(time.Hour) // fake time of synctest
		if proofs != 5 || fed != 4 || last != 30*time.Second {
			t.Errorf("%d proofs were begun, %d passed on, the last after %s", proofs, fed, last)
		}
		cancel()
		close(release)
		synctest.Wait()
	})
}

func TestWatchdog_ReportsFailedCheck(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	bad := errors.New("broken")
	var got error
	checkRepeatedly(ctx, time.Second, func() error { return bad }, func(err error) {
		got = err
		cancel()
	})
	if !errors.Is(got, bad) {
		t.Errorf("passed on: %v", got)
	}
}
