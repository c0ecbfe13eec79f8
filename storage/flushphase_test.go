package storage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFlush_NodesAreStaggered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := &Table{o: Options{FlushInterval: time.Second}}
		time.Sleep(300 * time.Millisecond) // the clock of a synctest begins with a whole second
		if got := table.untilFlush(); got != time.Second {
			t.Errorf("a table without a phase waits for %v", got)
		}
		for phase, want := range map[float64]time.Duration{ // at least half an interval after the last flush
			0:    700 * time.Millisecond,
			0.25: 950 * time.Millisecond,
			0.75: 1450 * time.Millisecond,
			0.8:  500 * time.Millisecond,
		} {
			table.SetFlushPhase(func() float64 { return phase })
			if got := table.untilFlush(); got != want {
				t.Errorf("phase %v: waits for %v, want %v", phase, got, want)
			}
		}
	})
}
