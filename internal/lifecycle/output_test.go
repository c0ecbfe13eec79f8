package lifecycle

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// reader takes a line only after its function has returned nil.
type reader struct {
	await func() error
	lines []string
}

func (r *reader) Write(line []byte) (int, error) {
	if err := r.await(); err != nil {
		return 0, err
	}
	r.lines = append(r.lines, strings.TrimSpace(string(line)))
	return len(line), nil
}

func TestOutput_DeliversLastLineAndReportsGaps(t *testing.T) {
	const lineBytes, fit = 1 << 10, maxQueuedBytes >> 10
	until := func(back time.Duration) func(time.Duration) error {
		return func(now time.Duration) error { time.Sleep(back - now); return nil }
	}
	for name, c := range map[string]struct {
		await       func(now time.Duration) error
		lines       int
		drops, late bool
	}{
		"short stall":     {await: until(time.Second / 2), lines: fit - 1},
		"full queue":      {await: until(time.Second / 2), lines: 3 * fit, drops: true},
		"stall at exit":   {await: until(2 * time.Second), lines: fit, drops: true},
		"stall past exit": {await: until(time.Minute), lines: 3 * fit, drops: true, late: true},
		"slow reader":     {await: func(time.Duration) error { time.Sleep(50 * time.Millisecond); return nil }, lines: fit, drops: true},
		"replaced reader": {lines: 10, drops: true, await: func(now time.Duration) error {
			if now == 0 {
				return syscall.EPIPE
			}
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				r := &reader{await: func() error { return c.await(time.Since(began)) }}
				var reported uint64
				out := NewOutput(r, func(dropped uint64) { reported += dropped })
				for i := range c.lines {
					fmt.Fprintf(out, "%*d\n", lineBytes-1, i)
				}
				if time.Since(began) > 0 || out.Dropped()+fit+1 < uint64(c.lines) {
					t.Errorf("writing took %s and dropped %d of %d lines", time.Since(began), out.Dropped(), c.lines)
				}
				time.Sleep(time.Millisecond)
				fmt.Fprintln(out, "last")
				out.Flush()
				if took := time.Since(began); took >= flushAll+flushLast != c.late || took > flushAll+flushLast+time.Millisecond {
					t.Errorf("Flush took %s", took)
				}
				time.Sleep(time.Minute)
				synctest.Wait()
				if last := r.lines[len(r.lines)-1]; last != "last" {
					t.Errorf("the last line is %q", last)
				}
				if missing := uint64(c.lines + 1 - len(r.lines)); missing > 0 != c.drops || reported != missing || out.Dropped() != missing {
					t.Errorf("%d lines are missing, %d were reported, and %d counted", missing, reported, out.Dropped())
				}
			})
		})
	}
}
