// Package figures computes the figures of the console's live charts: requests, latencies and sessions of the whole cluster.
// Each node counts its requests, and its status has these counters. History compares the statuses of all members.
//
// The package knows neither the routes of the API nor how a status is requested.
package figures

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// Durations are counted in buckets. The first one ends at 16 µs, the next ones at 1.5, 2, 3, 4, 6, 8, … times that, and
// the last one has everything from 16.8 s. Never change them, because the other nodes may run another release.
const (
	buckets     = 42
	firstBucket = 16 * time.Microsecond
)

// bucketOf returns the bucket of a duration.
func bucketOf(took time.Duration) int {
	units := uint64(max(took, 0) / firstBucket)
	if units == 0 {
		return 0
	}
	power := bits.Len64(units) // units is at least 2^(power-1)
	// The upper half of an octave is a bucket of its own. Compare in the full resolution, because units is rounded down.
	half := 0
	if took >= firstBucket<<(power-1)*3/2 {
		half = 1
	}
	return min(2*power-1+half, buckets-1)
}

// bounds returns where a bucket begins and ends. The last one has no end; bounds returns twice its beginning.
func bounds(bucket int) (from, to time.Duration) {
	if bucket == 0 {
		return 0, firstBucket
	}
	begin := func(bucket int) time.Duration {
		octave := firstBucket << ((bucket - 1) / 2)
		if bucket%2 == 0 {
			octave += octave / 2
		}
		return octave
	}
	if bucket == buckets-1 {
		return begin(bucket), 2 * begin(bucket)
	}
	return begin(bucket), begin(bucket + 1)
}

// quantile returns the duration below which the given share of all requests lies. It assumes that the requests of a bucket
// are evenly distributed. ok is false if there are none.
func quantile(counts []uint64, share float64) (d time.Duration, ok bool) {
	total := uint64(0)
	for _, n := range counts {
		total += n
	}
	if total == 0 {
		return 0, false
	}
	rank := share * float64(total)
	for bucket, n := range counts {
		if rank <= float64(n) && n > 0 {
			from, to := bounds(bucket)
			return from + time.Duration(rank/float64(n)*float64(to-from)), true
		}
		rank -= float64(n)
	}
	return 0, false // impossible: the share is at most 1
}

// Requests counts the requests that one node has served. Counting takes no lock.
type Requests struct {
	reads, writes [buckets]atomic.Uint64
	errors        atomic.Uint64
	failedWrites  atomic.Uint64
}

// Outcome says how a request ended.
type Outcome int

// The outcomes.
const (
	Succeeded Outcome = iota
	Rejected          // the client made a mistake, reached a limit, or gave up
	Failed            // the node could not serve the request as it should
)

// Observe counts a completed request.
func (r *Requests) Observe(writes bool, took time.Duration, outcome Outcome) {
	counts := &r.reads
	if writes {
		counts = &r.writes
	}
	counts[bucketOf(took)].Add(1)
	if outcome == Failed {
		r.errors.Add(1)
	}
	if writes && outcome != Succeeded {
		r.failedWrites.Add(1)
	}
}

// Counters returns the present counts.
func (r *Requests) Counters() clusterstatus.Counters {
	return clusterstatus.Counters{Reads: load(&r.reads), Writes: load(&r.writes), Errors: r.errors.Load(), FailedWrites: r.failedWrites.Load()}
}

// load copies the counts up to the last one that is not 0.
func load(counts *[buckets]atomic.Uint64) []uint64 {
	all, used := make([]uint64, buckets), 0
	for i := range counts {
		if all[i] = counts[i].Load(); all[i] > 0 {
			used = i + 1
		}
	}
	return all[:used]
}
