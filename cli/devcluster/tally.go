package devcluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session/duration"
)

// A tally keeps the messages of the first maxFailures failures, and the lengths of the last maxPauses write pauses.
const (
	maxFailures = 5
	maxPauses   = 4096
)

// tally counts the responses to the requests of `holdfast dev --chaos`, and measures how long writes pause after each kill of
// a leader.
type tally struct {
	mu       sync.Mutex
	began    time.Time
	requests uint64
	failed   uint64
	stale    uint64 // reads that missed a write that had been acknowledged before they were sent
	skipped  uint64 // requests that were not sent, because too many were pending
	failures []string

	kills     int
	failovers int
	lastWrite time.Time       // when the last write was acknowledged
	killed    time.Time       // when the leader was killed; zero if writes have resumed since
	before    time.Time       // value of lastWrite when the leader was killed
	pauses    []time.Duration // how long writes paused at each failover, in order
	resumed   chan struct{}   // closed when writes resume after the kill
}

// recordResponse is called after each request, and counts it.
func (t *tally) recordResponse(a load.Outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.requests++
	switch {
	case a.OK && a.Write:
		t.wrote(a.Sent, a.Received)
		return
	case a.OK:
		return
	case a.Code == load.Stale:
		t.stale++
	default:
		t.failed++
	}
	if len(t.failures) < maxFailures {
		after := a.Received.Sub(t.began).Round(time.Millisecond)
		t.failures = append(t.failures, fmt.Sprintf("after %s: %s: %s", duration.Format(after), a.Kind, output.Printable(a.Detail)))
	}
}

func (t *tally) skip(requests uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.skipped += requests
}

// wrote is called after each successful write, with the times at which it was sent and acknowledged. The first write that
// was sent after a kill ends the pause. A write that was sent before does not, because the killed leader may have carried
// it out. The caller holds t.mu.
func (t *tally) wrote(sent, at time.Time) {
	if !t.killed.IsZero() && sent.After(t.killed) {
		if len(t.pauses) == maxPauses {
			t.pauses = t.pauses[1:]
		}
		t.pauses = append(t.pauses, at.Sub(t.before))
		t.failovers++
		t.killed = time.Time{}
		close(t.resumed)
	}
	t.lastWrite = at
}

// leaderDied records that the leader was killed. The returned channel is closed when writes resume.
func (t *tally) leaderDied(at time.Time) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kills++
	t.killed, t.before, t.resumed = at, t.lastWrite, make(chan struct{})
	if t.before.IsZero() {
		t.before = at
	}
	return t.resumed
}

// lastPause returns how long writes paused at the last failover, or 0 if there was none.
func (t *tally) lastPause() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.pauses) == 0 {
		return 0
	}
	return t.pauses[len(t.pauses)-1]
}

func (t *tally) spotless() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed == 0 && t.stale == 0
}

// line returns the statistics so far in one line.
func (t *tally) line(now time.Time) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	line := fmt.Sprintf("%6s  %d requests  %d failed  %d stale  %d failovers", duration.Format(now.Sub(t.began).Round(time.Second)), t.requests, t.failed, t.stale, t.failovers)
	if len(t.pauses) > 0 {
		median, longest := t.pauseFigures()
		line += fmt.Sprintf("  write pause %s (median %s, longest %s)", seconds(t.pauses[len(t.pauses)-1]), seconds(median), seconds(longest))
	}
	return line
}

func (t *tally) pauseFigures() (median, longest time.Duration) {
	sorted := slices.Sorted(slices.Values(t.pauses))
	return sorted[len(sorted)/2], sorted[len(sorted)-1]
}

// summary returns the final statistics.
func (t *tally) summary(now time.Time, repeated uint64) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	lines := []string{fmt.Sprintf("%s of chaos: %d requests, %d failed, %d stale reads; the leader was killed %d times, writes resumed %d times",
		duration.Format(now.Sub(t.began).Round(time.Second)), t.requests, t.failed, t.stale, t.kills, t.failovers)}
	if len(t.pauses) > 0 {
		median, longest := t.pauseFigures()
		lines = append(lines, fmt.Sprintf("writes paused for %s (median), %s (longest); the balancer sent %d requests to another node when one died",
			seconds(median), seconds(longest), repeated))
	}
	if t.skipped > 0 {
		lines = append(lines, fmt.Sprintf("%d requests were not sent, because too many were waiting for responses", t.skipped))
	}
	for _, failure := range t.failures {
		lines = append(lines, "wrong, "+failure)
	}
	return lines
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
