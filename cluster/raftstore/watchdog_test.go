package raftstore

import (
	"testing"
	"testing/synctest"
	"time"
)

// The watchdog does not run while the process is paused. If a disk operation began before
// the pause, it must still get its full time after the pause. An operation that begins
// after the pause must not get more time than usual.
func TestWatchdog_DiscountsProcessPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatchdog(10*time.Second, nil)
		endBefore := w.begin("append before the pause")
		if w.findHung() != "" {
			t.Fatal("an operation hangs at the first look")
		}
		time.Sleep(time.Hour)
		defer w.begin("append after the pause")()
		if name := w.findHung(); name != "" {
			t.Fatalf("%s: the process was paused, and that is taken for a disk that hangs", name)
		}
		endBefore()
		for looks := 1; w.findHung() == ""; looks++ {
			if looks > checksPerLimit {
				t.Fatal("a disk that hangs after a pause is not noticed")
			}
		}
	})
}
