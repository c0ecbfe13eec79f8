// Package budget bounds the memory of a node's requests in progress, on all of its ports. A request that needs more than a little
// takes a place in the queue for its kind and size, so it waits only for requests like itself.
//
// It knows no protocol. Requests can't deadlock, because each one waits only for a larger place than it holds, and never for its
// input once it holds a place for results.
package budget

import (
	"context"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// Kind says what a request needs memory for. Each kind has its own queues.
type Kind uint8

const (
	// Saves are the values that an app sends. They keep their place until they are committed.
	Saves Kind = iota
	// Public is what callers without an API key send. Anybody can do that slowly, which must not delay an app.
	Public
	// Others is the input of reads, logouts, and operators' calls, such as a long list of keys. It doesn't wait for saves.
	Others
	// Results are what a request reads from the table, until the client has received it.
	Results
	kinds
)

// Any request may hold this much input, and this much of results, without a place. The data of any one session is within FreeResults.
const (
	FreeInput   = 16 << 10
	FreeResults = session.MaxDataBytes
)

// class describes the queue for requests of up to some size.
type class struct {
	bytes, places int
	patience      time.Duration // how long a place may wait for its client in total, if other requests need it
}

// classes gives each of the usual sizes 8 MiB, which is four times what a node commits at once. Copies and garbage multiply that. The limits of
// the ports bound the one largest request.
var classes = [...]class{
	{64 << 10, 128, time.Second},
	{256 << 10, 32, time.Second},
	{1 << 20, 8, time.Second},
	{4 << 20, 2, 4 * time.Second},
	{16 << 20, 1, 10 * time.Second},
	{math.MaxInt, 1, 10 * time.Second},
}

// Budget has the places of one node.
type Budget struct{ queues [kinds][len(classes)]queue }

type queue struct {
	class
	taken   chan struct{}
	waiting atomic.Int64
}

// New returns a budget with all places free.
func New() *Budget {
	b := new(Budget)
	for kind := range kinds {
		for i, class := range classes {
			if kind == Results && class.bytes < math.MaxInt { // results need fewer copies than saves
				class.places *= 2
			}
			b.queues[kind][i].class, b.queues[kind][i].taken = class, make(chan struct{}, class.places)
		}
	}
	return b
}

// Share is the place of one request, if it has one. It isn't safe for concurrent use. It implements session.Meter.
type Share struct {
	Budget *Budget
	Kind   Kind // of the next place that it takes

	place      *queue
	wanted     int           // the bytes that Hold has last rejected
	clientTime time.Duration // spent waiting for the client, with the current place
}

// Held reports whether the share has a place.
func (s *Share) Held() bool { return s.place != nil }

// Fits reports whether the request may hold this many bytes in total. It takes a place if it needs one and one is free, but never waits.
func (s *Share) Fits(bytes int) bool {
	if bytes <= FreeInput || s.Kind == Results && bytes <= FreeResults || s.Held() && bytes <= s.place.bytes {
		return true
	}
	q := s.queueFor(bytes)
	select {
	case q.taken <- struct{}{}:
		s.moveTo(q)
		return true
	default:
		return false
	}
}

// Reserve is like Fits, but waits up to the limit, and then returns session.ErrNoMemory. The share keeps its old place meanwhile.
func (s *Share) Reserve(ctx context.Context, bytes int, limit time.Duration) error {
	if s.Fits(bytes) {
		return nil
	}
	q := s.queueFor(bytes)
	q.waiting.Add(1)
	defer q.waiting.Add(-1)
	select {
	case q.taken <- struct{}{}:
		s.moveTo(q)
		// Go runs a woken goroutine ahead of those that the network has woken. With places changing hands all the time, Raft and
		// logins would wait for seconds.
		runtime.Gosched()
		return nil
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return session.ErrNoMemory
}

func (s *Share) queueFor(bytes int) *queue {
	i := 0
	for bytes > classes[i].bytes {
		i++
	}
	return &s.Budget.queues[s.Kind][i]
}

func (s *Share) moveTo(q *queue) {
	s.Release()
	s.place = q
}

// Release gives up the share's place, if it has one.
func (s *Share) Release() {
	if s.Held() {
		<-s.place.taken
		s.place, s.clientTime = nil, 0
	}
}

// Hold implements session.Meter.
func (s *Share) Hold(bytes int) error {
	if s.Fits(bytes) {
		return nil
	}
	s.wanted = bytes
	return session.ErrMustWait
}

// Await implements session.Meter. The read has dropped its results, so smaller reads get its old place.
func (s *Share) Await(ctx context.Context) error {
	s.Release()
	return s.Reserve(ctx, s.wanted, session.MaxQueueTime)
}

// recheckInterval is how often a place whose patience has ended checks whether another request needs it.
const recheckInterval = 100 * time.Millisecond

// TimeClient begins a wait for the client, which the returned function ends. If a slow client keeps the place from other requests
// for too long, TimeClient calls abort, which must interrupt the wait. It never does that after stop has returned.
func (s *Share) TimeClient(abort func()) (stop func()) {
	if !s.Held() {
		return func() {}
	}
	var mu sync.Mutex
	var timer *time.Timer // nil after stop
	began, place := time.Now(), s.place
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(place.patience-s.clientTime, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case timer == nil:
		case place.waiting.Load() == 0:
			timer.Reset(recheckInterval)
		default:
			abort()
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
		s.clientTime += time.Since(began)
	}
}
