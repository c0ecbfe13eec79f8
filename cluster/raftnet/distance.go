package raftnet

import (
	"sync"
	"time"
)

// distances measures how far away other nodes are: the time from a heartbeat to its response.
type distances struct {
	mu      sync.Mutex
	samples map[string]*sample // by node id
}

// sample is the shortest time that a node took for one of its recent responses. A lost packet or a
// busy machine delays some responses, but seldom all of them. The recent responses are those in the
// current window of windowResponses responses and in the previous window.
type sample struct {
	before, now time.Duration // the shortest time in the previous window, and in the current one
	responses   int
	fastest     time.Duration // of all responses
	last        time.Time     // when the last response arrived
}

// windowResponses is the number of responses that are grouped into one window; see sample.
const windowResponses = 4

// add records how long a node took to respond.
func (d *distances) add(id string, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.samples[id]
	if s == nil {
		s = &sample{before: took, now: took, fastest: took}
		d.samples[id] = s
	}
	s.now, s.fastest, s.last = min(s.now, took), min(s.fastest, took), time.Now()
	if s.responses++; s.responses == windowResponses {
		s.before, s.now, s.responses = s.now, took, 0
	}
}

// Distance returns the shortest time in which a node has ever responded to this node's heartbeats, which queues on a full link
// don't raise. It also reports whether the node has responded within the timeout of a call.
func (g *Transport) Distance(id string) (fastest time.Duration, responds bool) {
	g.distances.mu.Lock()
	defer g.distances.mu.Unlock()
	s := g.distances.samples[id]
	if s == nil {
		return 0, false
	}
	return s.fastest, time.Since(s.last) < g.timeout
}

// to returns the time of the node's fastest recent response, or 0 before the first one.
func (d *distances) to(id string) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.samples[id]; s != nil {
		return min(s.before, s.now)
	}
	return 0
}
