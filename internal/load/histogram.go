package load

import (
	"math"
	"math/bits"
)

const (
	subBits  = 6                                        // there are 2^subBits buckets from one power of two to the next
	valueMax = 1<<42 - 1                                // 73 minutes in nanoseconds, which is longer than any run
	buckets  = (42-subBits-1)<<subBits + 1<<(subBits+1) // bucketOf(valueMax) + 1
	exact    = 1 << (subBits + 1)                       // below this value, each bucket holds one value only
)

// histogram counts durations in nanoseconds. As in HdrHistogram, the width of the buckets grows with the value, so that
// each quantile is within 1/2^(subBits+1) = 0.8 % of a recorded value. The zero value is ready to use. Only one goroutine
// may use a histogram.
type histogram struct {
	counts [buckets]uint64
	n      uint64
	sum    float64
	top    uint64 // the greatest recorded value
}

func bucketOf(v uint64) int {
	v = min(v, valueMax)
	if v < exact {
		return int(v)
	}
	shift := bits.Len64(v) - (subBits + 1)
	return shift<<subBits + int(v>>shift)
}

// middleOf returns the value in the middle of a bucket.
func middleOf(bucket int) uint64 {
	if bucket < exact {
		return uint64(bucket)
	}
	shift := bucket>>subBits - 1
	return uint64(bucket-shift<<subBits)<<shift + 1<<shift/2
}

func (h *histogram) record(v uint64) {
	h.counts[bucketOf(v)]++
	h.top = max(h.top, v)
	h.n++
	h.sum += float64(v)
}

func (h *histogram) merge(o *histogram) {
	for i, c := range o.counts {
		h.counts[i] += c
	}
	h.top = max(h.top, o.top)
	h.n += o.n
	h.sum += o.sum
}

// quantile returns the q-quantile of all values, such as the median for 0.5. It returns 0 if there are no values.
func (h *histogram) quantile(q float64) uint64 {
	if h.n == 0 {
		return 0
	}
	rank := min(max(uint64(math.Ceil(q*float64(h.n))), 1), h.n)
	var seen uint64
	for i, c := range h.counts {
		if seen += c; seen >= rank {
			return min(middleOf(i), h.top)
		}
	}
	return h.top
}

// latency summarizes the histogram for a Result.
func (h *histogram) latency() Latency {
	us := func(ns uint64) float64 { return float64(ns) / 1e3 }
	l := Latency{P50: us(h.quantile(.5)), P99: us(h.quantile(.99)), P999: us(h.quantile(.999)), Max: us(h.top)}
	if h.n > 0 {
		l.Mean = h.sum / float64(h.n) / 1e3
	}
	return l
}
