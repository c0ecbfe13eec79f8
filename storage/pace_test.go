package storage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPacer_RestsDuringLongRead(t *testing.T) {
	for _, c := range []struct {
		pace         Pace
		bytes        int
		worked, rest time.Duration
	}{
		{Steady, paceBytes, paceWork, paceWork},
		{Gentle, paceBytes, paceWork, 2 * paceWork},
		{Gentle, paceBytes, time.Minute, 2 * paceWork},
		{Gentle, paceBytes, paceWork / 2, 0}, // too early
		{Gentle, paceBytes - 1, paceWork, 0}, // too few bytes to check the time
	} {
		synctest.Test(t, func(t *testing.T) {
			p := pacer{pace: c.pace, began: time.Now()}
			time.Sleep(c.worked)
			began := time.Now()
			p.read(c.bytes)
			if rest := time.Since(began); rest != c.rest {
				t.Errorf("pace %d after %d bytes and %v: rested %v, want %v", c.pace, c.bytes, c.worked, rest, c.rest)
			}
		})
	}
}
