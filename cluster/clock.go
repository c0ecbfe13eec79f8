package cluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// clockInterval is how often the leader compares the log's clock, which gives log entries
// their times, with the voters' wall clocks.
const clockInterval = time.Minute

// clockTimeouts limits a comparison with the wall clocks: in total, and for the remaining voters once a majority has responded.
type clockTimeouts struct{ total, remaining time.Duration }

var (
	failoverClockTimeouts = clockTimeouts{total: 250 * time.Millisecond, remaining: 10 * time.Millisecond}
	fullClockTimeouts     = clockTimeouts{total: 2 * time.Second, remaining: 250 * time.Millisecond}
)

// logClock is this node's copy of the log's clock, from which each log entry gets its time.
// It shows the latest time to which it was set, plus the monotonic time since then. It is 0
// until it is set.
//
// When a node applies an entry or gets a proof, it advances its copy to that time. If the copy
// already shows a later time, it does not change, because the clock must never go back. Only
// limitClockLead corrects a copy that runs fast.
type logClock struct {
	mu   sync.Mutex // held while the clock is changed
	last atomic.Pointer[clockReading]
}

// clockReading is the time of the log's clock at one moment of this node's monotonic
// clock.
type clockReading struct {
	ms int64 // since the Unix epoch
	at time.Time
}

// now returns the log's clock in milliseconds, or 0 if it is not known yet. It takes no
// lock, because every read calls it.
func (c *logClock) now() int64 {
	last := c.last.Load()
	if last == nil {
		return 0
	}
	return last.ms + time.Since(last.at).Milliseconds()
}

// advance sets the clock to the given time if that is later, and reports whether it did.
func (c *logClock) advance(ms int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ms <= c.now() {
		return false
	}
	c.last.Store(&clockReading{ms: ms, at: time.Now()})
	return true
}

// maxClockLead is how far a follower's copy of the log's clock may be ahead of the leader's.
const maxClockLead = 100 * time.Millisecond

// limitClockLead takes back what a follower's monotonic clock has gained on the leader's. The gain would add up for as long as the
// process runs, and move the log's clock if this node were elected.
func (fr *freshness) limitClockLead(f *provenFresh) {
	fr.clock.mu.Lock()
	defer fr.clock.mu.Unlock()
	limit := f.now(time.Since(f.sent) + maxClockLead)
	if fr.clock.now() <= limit {
		return
	}
	leader, _ := fr.leader()
	if _, _, stamp := fr.machine.Applied(); stamp <= limit && fr.followedTerm(leader) == f.term { // or else the proof is outdated
		fr.clock.last.Store(&clockReading{ms: limit, at: time.Now()})
	}
}

// lowerMedian returns the median. For an even number of values it returns the lower one of
// the two in the middle, so that in a cluster of two nodes, a single wrong clock cannot
// move the log's clock forward.
func lowerMedian(ms []int64) int64 {
	sorted := slices.Sorted(slices.Values(ms))
	return sorted[(len(sorted)-1)/2]
}

// wallMedian asks every voter for its wall clock and returns the lower median. Once a
// majority has responded, it waits for the others no longer than the given timeout. It also
// reports whether every voter has responded. The median is 0 if no majority responded before
// ctx ended. "latest" is the time of the clock that is furthest ahead.
func (fr *freshness) wallMedian(ctx context.Context, timeout time.Duration) (ms, latest int64, all bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	voters := fr.voters()
	responses := make(chan int64, len(voters))
	asked := 0
	var walls []int64
	for _, id := range voters {
		if id == fr.cfg.NodeID {
			walls = append(walls, fr.cfg.Wall().UnixMilli())
			continue
		}
		asked++
		fr.tasks.Go(func() {
			wall, err := fr.callWall(ctx, id)
			if err != nil {
				wall = 0
			}
			responses <- wall
		})
	}
	var enough <-chan time.Time
	for ; asked > 0; asked-- {
		if enough == nil && len(walls) > len(voters)/2 {
			timer := time.NewTimer(timeout)
			defer timer.Stop()
			enough = timer.C
		}
		select {
		case wall := <-responses:
			if wall > 0 {
				walls = append(walls, wall)
			}
			continue
		case <-enough:
		case <-ctx.Done():
		}
		break
	}
	if len(walls) <= len(voters)/2 {
		return 0, 0, false
	}
	silent := make([]int64, len(voters)-len(walls)) // they count as behind, so that only a majority moves the clock
	return lowerMedian(append(silent, walls...)), slices.Max(walls), len(silent) == 0
}

// moveClock advances the log's clock to the lower median of the voters' wall clocks, and
// reports whether a majority and all voters have responded.
func (fr *freshness) moveClock(ctx context.Context, timeouts clockTimeouts) (majority, all bool) {
	ctx, cancel := context.WithTimeout(ctx, fr.cfg.scaled(timeouts.total))
	defer cancel()
	before := fr.clock.now()
	median, latest, all := fr.wallMedian(ctx, fr.cfg.scaled(timeouts.remaining))
	if latest != 0 { // if even one voter agrees with the log's clock, the other clocks may have fallen behind
		fr.clockGap.Store(max(0, before-latest))
	}
	if fr.clock.advance(median) && before != 0 && median-before > 1000 {
		fr.log.Info("the log's clock moved forward", "by_ms", median-before)
	}
	return median != 0, all
}

// runClock compares the log's clock with the voters' wall clocks a second after the
// election and then every minute. If a voter did not respond, it tries again after a second.
func (fr *freshness) runClock(ctx context.Context) {
	wait := fr.cfg.scaled(time.Second)
	for pause(ctx, context.Background(), wait) == nil {
		wait = clockInterval
		if _, all := fr.moveClock(ctx, fullClockTimeouts); !all {
			wait = fr.cfg.scaled(time.Second)
		}
	}
}
