package storage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFlush_NodesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := &Table{o: Options{FlushInterval: time.Second}}
		time.Sleep(300 * time.Millisecond) // the clock of a synctest begins with a whole second
		if got := table.untilTurn(); got != time.Second {
			t.Errorf("a table without a turn waits for %v", got)
		}
		for turn, want := range map[float64]time.Duration{ // at least half an interval after the last flush
			0:    700 * time.Millisecond,
			0.25: 950 * time.Millisecond,
			0.75: 1450 * time.Millisecond,
			0.8:  500 * time.Millisecond,
		} {
			table.FlushInTurn(func() float64 { return turn })
			if got := table.untilTurn(); got != want {
				t.Errorf("turn %v: waits for %v, want %v", turn, got, want)
			}
		}
	})
}
