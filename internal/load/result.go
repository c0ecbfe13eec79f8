package load

import (
	"fmt"
	"slices"
)

// Result holds the measurements of a run. The names of times end with their unit.
type Result struct {
	Profile    Profile `json:"profile"`
	Clients    int     `json:"clients"`
	Seconds    float64 `json:"seconds"`    // from the end of the warm-up to the last response
	Operations uint64  `json:"operations"` // requests with a 2xx response or, with profile Checked, the expected one
	Errors     uint64  `json:"errors"`     // failed requests, including those that got no response
	Abandoned  uint64  `json:"abandoned"`  // requests that were in progress when the run was interrupted
	Reconnects uint64  `json:"reconnects"` // connections that replaced a lost one
	// Skipped counts the requests of profile Checked that were not sent, because all clients were busy when they were due.
	Skipped uint64 `json:"skipped,omitempty"`

	OperationsPerSecond float64 `json:"operations_per_second"`
	Latency             Latency `json:"latency"` // of successful requests only

	Reads  *Class `json:"reads,omitempty"`  // nil if the profile has no reads
	Writes *Class `json:"writes,omitempty"` // nil if the profile has no writes

	// Kinds counts the successful requests by kind: "read", "patch", "create", "logout" and, with profile Checked, "read
	// after logout".
	Kinds map[string]uint64 `json:"kinds"`

	SlowestErrorMS float64      `json:"slowest_error_ms"` // the longest duration of a failed request
	ErrorKinds     []ErrorCount `json:"error_kinds,omitempty"`
	Timeline       []Second     `json:"timeline"` // one entry for each second after the warm-up, by the time of the response
}

func (r *run) result() Result {
	end, sum := r.now(), &r.tally
	measured := max(end-r.options.WarmUp, 0)
	all := sum.latency[0]
	all.merge(&sum.latency[1])
	result := Result{
		Profile: r.options.Profile, Clients: r.options.Clients, Seconds: measured.Seconds(),
		Operations: all.n, Errors: sum.errors[0] + sum.errors[1], Abandoned: sum.abandoned.Load(), Reconnects: sum.reconnects.Load(),
		Skipped: r.skipped,
		Latency: all.latency(), SlowestErrorMS: float64(sum.slowestError) / 1e6,
		ErrorKinds: sum.errorCounts(), Timeline: sum.seconds, Kinds: make(map[string]uint64),
	}
	for k, n := range sum.made {
		if n > 0 {
			result.Kinds[kind(k).String()] = n
		}
	}
	if measured > 0 {
		result.OperationsPerSecond = float64(all.n) / measured.Seconds()
	}
	classOf := func(i int) *Class {
		gap := sum.pulses[i].longestGap(end)
		h := &sum.latency[i]
		return &Class{Operations: h.n, Errors: sum.errors[i], Latency: h.latency(), LongestGapMS: float64(gap.Milliseconds())}
	}
	if !slices.Contains([]Profile{Create, Patch, Write}, r.options.Profile) {
		result.Reads = classOf(0)
	}
	if r.options.Profile != Get {
		result.Writes = classOf(1)
	}
	return result
}

// Latency summarizes durations in microseconds. The maximum and the mean are exact, and the percentiles accurate to 1 %.
type Latency struct {
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
	P999 float64 `json:"p999_us"`
	Max  float64 `json:"max_us"`
	Mean float64 `json:"mean_us"`
}

// Class holds the measurements of all reads, or of all writes.
type Class struct {
	Operations   uint64  `json:"operations"`
	Errors       uint64  `json:"errors"`
	Latency      Latency `json:"latency"`
	LongestGapMS float64 `json:"longest_gap_ms"` // the longest time in which no request succeeded, accurate to 1 ms
}

// ErrorCount counts one kind of error. If there was no valid response, Code is "connect_failed", "connection_lost",
// "timeout" or "malformed_response". For a read that missed an acknowledged write, Code is Stale. Otherwise Code is the
// one in the problem document, or empty. Status is 0 if no status was received.
type ErrorCount struct {
	Status   int      `json:"status"`
	Code     string   `json:"code"`
	Count    uint64   `json:"count"`
	Examples []string `json:"examples,omitempty"` // messages of the first few errors
}

// Second counts the requests that ended within one second of a run.
type Second struct {
	Operations uint64  `json:"operations"`
	Errors     uint64  `json:"errors"`
	SlowestMS  float64 `json:"slowest_ms"` // the longest latency of a successful request
}

// MostFrequentError returns the error that occurred most often, in one line. Without errors it returns "no errors".
func (r Result) MostFrequentError() string {
	if len(r.ErrorKinds) == 0 {
		return "no errors"
	}
	e := r.ErrorKinds[0]
	text := fmt.Sprintf("%d × status %d %s", e.Count, e.Status, e.Code)
	if len(e.Examples) > 0 {
		text += ": " + e.Examples[0]
	}
	return text
}
