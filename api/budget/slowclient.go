package budget

import (
	"io"
	"sync"
	"time"
)

const (
	// checkInterval is how long a request waits for its client between two checks whether another request needs its slot.
	checkInterval = 100 * time.Millisecond
	// minRate is the speed, in bytes per second, below which a client counts as stalled.
	minRate = 16 << 10
	// overflowTimeout is how long a client may stall in the overflow pool. Otherwise idle connections could fill it for good.
	overflowTimeout = 10 * time.Second
	// pieceBytes is how much Write sends at once. A larger piece would hide the client's progress for longer.
	pieceBytes = 64 << 10
)

// clientTime is how long a request has waited for its client, with its current slot.
type clientTime struct {
	total   time.Duration
	stalled time.Duration // how far the client is behind minRate; earlier speed earns no credit
}

// A Timer begins a wait for the client. Its stop function ends the wait, and takes the number of bytes that were transferred.
type Timer func() (stop func(bytes int))

// TimeClient works like a Timer. If other requests need the slot during the wait, the share moves to the overflow pool. If that
// is full and the client has stalled, or if it stalls in the pool, TimeClient calls abort, which must interrupt the wait. It never
// does that after stop has returned.
func (s *Share) TimeClient(abort func()) (stop func(bytes int)) {
	if !s.Held() {
		return func(int) {}
	}
	var mu sync.Mutex
	var timer *time.Timer // nil after stop
	began := time.Now()
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(checkInterval-s.client.total%checkInterval, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case timer == nil:
		case s.keepsWaiting(s.client.stalled + time.Since(began)):
			timer.Reset(checkInterval)
		default:
			abort()
		}
	})
	return func(bytes int) {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
		waited := time.Since(began)
		s.client.total += waited
		s.client.stalled = max(0, s.client.stalled+waited-time.Duration(bytes)*time.Second/minRate)
	}
}

// keepsWaiting reports whether the request may still wait for its client. It gives up its slot if another request needs it.
func (s *Share) keepsWaiting(stalled time.Duration) bool {
	switch {
	case s.overflowing:
		return stalled < overflowTimeout
	case s.slot.waiting.Load() == 0:
		return true
	case s.slot.overflow.TryAcquire(int64(s.bytes)):
		s.overflowing = true
		<-s.slot.taken
		return true
	}
	return stalled < s.slot.stallTimeout
}

// Write sends a response in pieces, and times the client for each piece.
func Write(to io.Writer, response []byte, timeClient Timer) error {
	for len(response) > 0 {
		stop := timeClient()
		n, err := to.Write(response[:min(len(response), pieceBytes)])
		if stop(n); err != nil {
			return err
		}
		response = response[n:]
	}
	return nil
}
