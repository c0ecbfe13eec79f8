package cluster

import (
	"sync"
	"sync/atomic"
	"time"
)

// writePauses measures how long this node could not reach a leader. A follower notices
// only after its election timeout that the leader is dead, so it is not enough to check
// whether a leader is known. A pause begins when the node proposes a command, or asks
// whether it is up to date, and the leader does not respond. It ends with the leader's
// next response.
//
// An idle node asks the leader only once in freshnessInterval, and not before it has
// applied the index in the previous response. So writePauses may miss short pauses.
type writePauses struct {
	over func(time.Duration) // called with the length of each pause that ends

	open atomic.Bool // whether there is a pause now; read without the lock

	mu    sync.Mutex // guards all below
	begun bool       // this node has had a leader; the time before that is no pause
	since time.Time
	// noticed is when this node found out about the pause. If the process was stopped for a
	// while, that is much later than "since".
	noticed time.Time
	ended   time.Time     // when the last pause ended
	total   time.Duration // the length of the pauses that have ended
}

// begin records that a call could not reach a leader. The call started at the given time.
func (p *writePauses) begin(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begun && p.since.IsZero() {
		if began.Before(p.ended) { // calls overlap, but no time may count twice
			began = p.ended
		}
		p.since, p.noticed = began, time.Now()
		p.open.Store(true)
	}
}

// end records that the leader has responded.
func (p *writePauses) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun = true
	if p.since.IsZero() {
		return
	}
	took := time.Since(p.since)
	p.since, p.ended = time.Time{}, time.Now()
	p.open.Store(false)
	p.total += took
	p.over(took)
}

// endIfOpen ends the current pause, if there is one. It is called for every write, so it
// takes no lock if there is no pause.
func (p *writePauses) endIfOpen() {
	if p.open.Load() {
		p.end()
	}
}

// noticedAt returns when this node noticed the current pause. It reports false if there is none.
func (p *writePauses) noticedAt() (at time.Time, paused bool) {
	if !p.open.Load() {
		return time.Time{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.noticed, !p.since.IsZero()
}

// sum returns the length of all pauses, including one that is not over.
func (p *writePauses) sum() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		return p.total
	}
	return p.total + time.Since(p.since)
}
