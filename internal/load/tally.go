package load

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxExamples     = 3   // messages kept for each kind of error
	maxExampleBytes = 240 // limit for the length of a message
	maxErrorKinds   = 64  // kinds of errors that are counted separately; further kinds are counted as "other"
)

type errorKey struct {
	status int
	code   string
}

// tally counts the requests of a run. All clients share it. Times are counted from the start of the run.
type tally struct {
	abandoned, reconnects atomic.Uint64

	mu           sync.Mutex
	done, failed uint64       // successful and failed requests, including the warm-up
	latency      [2]histogram // index 0 is for reads and 1 for writes
	pulses       [2]pulse
	errors       [2]uint64
	made         [logout + 1]uint64 // successful requests by kind
	seconds      []Second           // after the warm-up
	kinds        map[errorKey]*ErrorCount
	slowestError time.Duration
	warmUp       time.Duration
}

func class(k kind) int {
	if k.writes() {
		return 1
	}
	return 0
}

// success counts a successful request. The last argument says whether the result contains the request.
func (t *tally) success(k kind, start, now time.Duration, counted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done++
	t.pulses[class(k)].mark(now)
	if !counted {
		return
	}
	t.latency[class(k)].record(uint64(max(now-start, 0)))
	second := t.second(now)
	second.Operations++
	second.SlowestMS = max(second.SlowestMS, float64(now-start)/1e6)
	t.made[k]++
}

func (t *tally) failure(k kind, start, now time.Duration, counted bool, status int, code, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed++
	if !counted {
		return
	}
	t.errors[class(k)]++
	t.second(now).Errors++
	t.slowestError = max(t.slowestError, now-start)
	e := t.kind(status, code)
	e.Count++
	if detail != "" && len(e.Examples) < maxExamples && !slices.Contains(e.Examples, detail) {
		e.Examples = append(e.Examples, detail[:min(len(detail), maxExampleBytes)])
	}
}

func (t *tally) second(now time.Duration) *Second {
	at := int((now - t.warmUp) / time.Second)
	for len(t.seconds) <= at {
		t.seconds = append(t.seconds, Second{})
	}
	return &t.seconds[at]
}

func (t *tally) kind(status int, code string) *ErrorCount {
	key := errorKey{status, code}
	if t.kinds[key] == nil && len(t.kinds) >= maxErrorKinds {
		key.code = "other"
	}
	if t.kinds[key] == nil {
		t.kinds[key] = &ErrorCount{Status: key.status, Code: key.code}
	}
	return t.kinds[key]
}

// errorCounts returns the kinds of errors, the most frequent first.
func (t *tally) errorCounts() []ErrorCount {
	var list []ErrorCount
	for _, e := range t.kinds {
		list = append(list, *e)
	}
	slices.SortFunc(list, func(a, b ErrorCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Status, b.Status), cmp.Compare(a.Code, b.Code))
	})
	return list
}
