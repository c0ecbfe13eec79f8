package figures

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// Step is the time between two points.
	Step = 2 * time.Second
	// Kept is for how long points are kept.
	Kept = 15 * time.Minute
	// maxGap is the longest time between two statuses of a member that are compared. After a longer one, the figures of
	// that time would appear in a single point.
	maxGap = 3 * Step
)

// Point has the figures of the whole cluster at one moment. Rates are per second since the point before. A figure that is
// unknown is nil.
type Point struct {
	At       int64    `json:"at"` // milliseconds since 1970, by the clock of the node that was asked
	Requests *float64 `json:"requests"`
	Writes   *float64 `json:"writes"` // only those that succeeded
	Errors   *float64 `json:"errors"`
	ReadP50  *float64 `json:"read_p50_ms"`
	ReadP99  *float64 `json:"read_p99_ms"`
	WriteP50 *float64 `json:"write_p50_ms"`
	WriteP99 *float64 `json:"write_p99_ms"`
	Sessions *uint64  `json:"sessions"`
	Created  *float64 `json:"created"`
	Ended    *float64 `json:"ended"`
	Expired  *float64 `json:"expired"`
	Leader   string   `json:"leader"` // empty if there is none
	Nodes    int      `json:"nodes"`  // members that have responded
}

// History keeps the points of the last 15 minutes.
type History struct {
	mu      sync.Mutex
	points  []Point
	members map[string]sample
	state   sample // of the member that had applied the most entries
}

// sample is a status of one member, and when it was received.
type sample struct {
	at      time.Time
	started string // when the member's process started
	applied uint64
	clusterstatus.Counters
}

// Add adds a point for a status that was requested at the given time.
func (h *History) Add(at time.Time, status clusterstatus.Status) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := Point{At: at.Round(Step).UnixMilli(), Leader: status.Leader}
	var rates rates
	var state sample
	for _, m := range status.Members {
		if m.State != clusterstatus.StateDown {
			p.Nodes++
		}
		if m.Counters == nil {
			continue
		}
		now := sample{at: at, started: m.Started, applied: m.AppliedIndex, Counters: *m.Counters}
		rates.add(h.members[m.ID], now)
		if h.members == nil {
			h.members = make(map[string]sample)
		}
		h.members[m.ID] = now
		if now.applied >= state.applied {
			state = now
		}
	}
	maps.DeleteFunc(h.members, func(_ string, last sample) bool { return at.Sub(last.at) > maxGap }) // they were removed, or are down
	rates.set(&p)
	h.setSessions(&p, state)
	for n := len(h.points); n > 0 && h.points[n-1].At >= p.At; n-- {
		h.points = h.points[:n-1] // the clock was set back, or the previous status came late
	}
	h.points = append(h.points, p)
	first, _ := slices.BinarySearchFunc(h.points, p.At-Kept.Milliseconds()+1, func(p Point, at int64) int { return cmp.Compare(p.At, at) })
	h.points = slices.Delete(h.points, 0, first)
}

// Extend adds the points of another node from before the first own point, so that a node that has just started shows what
// happened before. They must be in order. It does nothing before the first call of Add.
func (h *History) Extend(earlier []Point) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.points) == 0 {
		return
	}
	own := h.points[0].At
	first, _ := slices.BinarySearchFunc(earlier, own, func(p Point, at int64) int { return cmp.Compare(p.At, at) })
	h.points = slices.Concat(earlier[:first], h.points)
}

// setSessions sets the figures of the replicated state.
func (h *History) setSessions(p *Point, now sample) {
	if now.at.IsZero() {
		return // no member has reported any
	}
	p.Sessions = &now.Sessions
	before := h.state
	h.state = now
	seconds := now.at.Sub(before.at).Seconds()
	if before.at.IsZero() || seconds <= 0 || seconds > maxGap.Seconds() {
		return
	}
	rate := func(now, before uint64) *float64 {
		if now < before {
			return nil // an archive was restored, or the members that had applied more do not respond
		}
		return rounded(float64(now-before) / seconds)
	}
	p.Created, p.Ended, p.Expired = rate(now.Created, before.Created), rate(now.Ended, before.Ended), rate(now.Expired, before.Expired)
}

// Since returns the points after the given time, in milliseconds since 1970, the oldest first.
func (h *History) Since(ms int64) []Point {
	h.mu.Lock()
	defer h.mu.Unlock()
	first, _ := slices.BinarySearchFunc(h.points, ms, func(p Point, ms int64) int {
		if p.At <= ms {
			return -1
		}
		return 1
	})
	return slices.Clone(h.points[first:])
}

// rates adds up what the members have done since their previous statuses.
type rates struct {
	known                    bool // at least one member has two statuses
	requests, writes, errors float64
	readTimes, writeTimes    [buckets]uint64
}

func (r *rates) add(before, now sample) {
	if before.at.IsZero() {
		return
	}
	seconds := now.at.Sub(before.at).Seconds()
	if seconds <= 0 || seconds > maxGap.Seconds() {
		return
	}
	if now.started != before.started {
		before.Counters = clusterstatus.Counters{} // the counters begin at 0 with each process
	}
	r.known = true
	reads := addTo(&r.readTimes, before.Reads, now.Reads)
	writes := addTo(&r.writeTimes, before.Writes, now.Writes)
	r.requests += float64(reads+writes) / seconds
	r.writes += float64(writes-min(writes, increase(before.FailedWrites, now.FailedWrites))) / seconds
	r.errors += float64(increase(before.Errors, now.Errors)) / seconds
}

// addTo adds the increase of each count to a sum, and returns the increase of all.
func addTo(sum *[buckets]uint64, before, now []uint64) (total uint64) {
	for i := range min(len(now), buckets) {
		was := uint64(0)
		if i < len(before) {
			was = before[i]
		}
		n := increase(was, now[i])
		sum[i] += n
		total += n
	}
	return total
}

func increase(before, now uint64) uint64 { return max(now, before) - before }

func (r *rates) set(p *Point) {
	if !r.known {
		return
	}
	p.Requests, p.Writes, p.Errors = rounded(r.requests), rounded(r.writes), rounded(r.errors)
	for _, q := range []struct {
		times *[buckets]uint64
		share float64
		to    **float64
	}{{&r.readTimes, .5, &p.ReadP50}, {&r.readTimes, .99, &p.ReadP99}, {&r.writeTimes, .5, &p.WriteP50}, {&r.writeTimes, .99, &p.WriteP99}} {
		if d, ok := quantile(q.times[:], q.share); ok {
			*q.to = rounded(float64(d) / float64(time.Millisecond))
		}
	}
}

// rounded returns a figure with two decimals, which is more than a chart can show.
func rounded(v float64) *float64 {
	v = math.Round(v*100) / 100
	return &v
}
