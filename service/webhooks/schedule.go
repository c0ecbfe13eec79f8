package webhooks

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// holdLimit is how long a failing event holds back later events of its user.
	holdLimit = 24 * time.Hour
	// maxProbePause limits the pause between two requests to a receiver that fails as a whole.
	maxProbePause = 10 * time.Minute
	// failuresInARow is after how many users in a row, whose events all fail, the receiver counts as failing.
	failuresInARow = 10
	// longFailure is how long a receiver must have failed as a whole, so that all events are tried again when it works.
	longFailure = 5 * time.Minute
)

var pauses = []time.Duration{
	5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour,
}

// pauseAfter returns the pause after the given number of failures, with up to 10% more or less, so that the retries of
// many events spread.
func pauseAfter(failures int) time.Duration {
	pause := pauses[min(max(failures, 1), len(pauses))-1]
	return pause - pause/10 + rand.N(pause/5)
}

// health decides whether the receiver as a whole fails. While it does, one request after another tries it, with
// growing pauses, and no event is given up.
type health struct {
	downSince time.Time // zero while the receiver works
	failures  int       // failed requests since then
	notBefore time.Time // nothing is sent before this time
	rejected  []int     // the numbers of the first attempts that failed since the last success
}

func (h *health) down() bool { return !h.downSince.IsZero() }

// failed records a failed request.
func (h *health) failed(now time.Time, r *result) {
	if r.number > 0 && !h.down() {
		h.rejected = append(h.rejected, r.number)
	}
	switch {
	case h.down() && !r.probe: // sent before the receiver began to fail
	case h.down() || !r.connected || h.rejectsAll():
		if !h.down() {
			h.downSince = now
		}
		h.failures++
		h.notBefore = now.Add(min(pauseAfter(h.failures), maxProbePause))
	}
	if at := now.Add(r.retryAfter); r.retryAfter > 0 && (r.status == 429 || r.status == 503) && at.After(h.notBefore) {
		h.notBefore = at // the receiver is overloaded, whatever the event
	}
}

// rejectsAll reports whether failuresInARow first attempts have failed that were sent one after the other. The order of the
// responses says nothing, because a receiver may reject events faster or slower than it accepts them.
func (h *health) rejectsAll() bool {
	slices.Sort(h.rejected)
	const span = failuresInARow - 1
	for i := span; i < len(h.rejected); i++ {
		if h.rejected[i]-h.rejected[i-span] == span {
			return true
		}
	}
	return false
}

// worked records a request that succeeded. It returns for how long the receiver had failed, or 0.
func (h *health) worked(now time.Time) (failed time.Duration) {
	h.rejected = nil
	if h.down() {
		failed = now.Sub(h.downSince)
		*h = health{}
	}
	return failed
}
