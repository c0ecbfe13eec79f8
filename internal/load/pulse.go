package load

import "time"

// pulse measures the longest time in which no request succeeded. Times count from the start of the run.
type pulse struct {
	last    time.Duration // time of the last success; at first, the end of the warm-up
	longest time.Duration
}

// mark records a success at the given time.
func (p *pulse) mark(at time.Duration) {
	if at > p.last {
		p.last, p.longest = at, max(p.longest, at-p.last)
	}
}

// longestGap returns the longest time without a success until the end of the run.
func (p *pulse) longestGap(end time.Duration) time.Duration { return max(p.longest, end-p.last) }
