// Package budget bounds the memory of a node's requests in progress, on all of its ports. A request that needs more than a little
// takes a slot in the queue for its kind and size, so it waits only for requests like itself. A slow client gives up its slot,
// and continues in an overflow pool.
//
// It knows no protocol. Requests can't deadlock, because each one waits only for a larger slot than it holds, and never for its
// input once it holds a slot for results.
package budget

import (
	"context"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/session"
)

// Kind says what a request needs memory for. Each kind has its own queues.
type Kind uint8

const (
	// Saves are the values that an app sends. They keep their slot until they are committed.
	Saves Kind = iota
	// Public is what callers without an API key send. Anybody can do that slowly, which must not delay an app.
	Public
	// Others is the input of reads, logouts, and operators' calls, such as a long list of keys. It doesn't wait for saves.
	Others
	// Results are what a request reads from the table, until the client has received it.
	Results
	kinds
)

// Any request may hold this much input, and this much of results, without a slot. The data of any one session is within FreeResults.
const (
	FreeInput   = 16 << 10
	FreeResults = session.MaxDataBytes
)

// class describes the queue for requests of up to some size.
type class struct {
	bytes, slots int
	stallTimeout time.Duration // how long a slow client may hold a slot without progress, if other requests need it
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

// overflowBytes is what the slow clients of one kind may hold without a slot.
const overflowBytes = 16 << 20

// Budget has the slots of one node.
type Budget struct{ queues [kinds][len(classes)]queue }

type queue struct {
	class
	taken    chan struct{}
	waiting  atomic.Int64
	overflow *semaphore.Weighted // counts bytes; shared by the queues of one kind
}

// New returns a budget with all slots free.
func New() *Budget {
	b := new(Budget)
	for kind := range kinds {
		overflow := semaphore.NewWeighted(overflowBytes)
		for i, class := range classes {
			if kind == Results && class.bytes < math.MaxInt { // results need fewer copies than saves
				class.slots *= 2
			}
			b.queues[kind][i] = queue{class: class, taken: make(chan struct{}, class.slots), overflow: overflow}
		}
	}
	return b
}

// Share is the slot of one request, if it has one. It isn't safe for concurrent use. It implements session.Meter.
type Share struct {
	Budget *Budget
	Kind   Kind // of the next slot that it takes

	slot        *queue
	bytes       int  // the most that the request has asked for, with the current slot
	overflowing bool // the bytes count toward slot.overflow, and the slot is free again
	wanted      int  // the bytes that Hold has last rejected
	client      clientTime
}

// Held reports whether the share has a slot.
func (s *Share) Held() bool { return s.slot != nil }

// Fits reports whether the request may hold this many bytes in total. It takes a slot if it needs one and one is free, but never waits.
func (s *Share) Fits(bytes int) bool {
	if bytes <= FreeInput || s.Kind == Results && bytes <= FreeResults || bytes <= s.bytes {
		return true
	}
	if s.Held() && !s.overflowing && bytes <= s.slot.bytes {
		s.bytes = bytes
		return true
	}
	q := s.queueFor(bytes)
	select {
	case q.taken <- struct{}{}:
		s.moveTo(q, bytes)
		return true
	default:
		return false
	}
}

// Reserve is like Fits, but waits up to the limit, and then returns session.ErrNoMemory. The share keeps its old slot meanwhile.
func (s *Share) Reserve(ctx context.Context, bytes int, limit time.Duration) error {
	if s.Fits(bytes) {
		return nil
	}
	q := s.queueFor(bytes)
	q.waiting.Add(1)
	defer q.waiting.Add(-1)
	select {
	case q.taken <- struct{}{}:
		s.moveTo(q, bytes)
		// Go runs a woken goroutine ahead of those that the network has woken. With slots changing hands all the time, Raft and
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

func (s *Share) moveTo(q *queue, bytes int) {
	s.Release()
	s.slot, s.bytes = q, bytes
}

// Release gives up the share's slot, if it has one.
func (s *Share) Release() {
	switch {
	case s.overflowing:
		s.slot.overflow.Release(int64(s.bytes))
	case s.Held():
		<-s.slot.taken
	}
	s.slot, s.bytes, s.overflowing, s.client = nil, 0, false, clientTime{}
}

// Hold implements session.Meter.
func (s *Share) Hold(bytes int) error {
	if s.Fits(bytes) {
		return nil
	}
	s.wanted = bytes
	return session.ErrMustWait
}

// Await implements session.Meter. The read has dropped its results, so smaller reads get its old slot.
func (s *Share) Await(ctx context.Context) error {
	s.Release()
	return s.Reserve(ctx, s.wanted, session.MaxQueueTime)
}
