package service

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// maxTouchesHeld limits the touches in one queue.
const maxTouchesHeld = 1 << 17

// touchQueue keeps touches until they are committed, at most one for each session.
type touchQueue struct {
	mu      sync.Mutex
	waiting map[session.ID]heldTouch
	sent    map[session.ID]heldTouch // committed recently, so this node may not have applied them yet
}

type heldTouch struct {
	format.Touch
	expires session.Time // of the session, without this touch
}

func newTouchQueue() *touchQueue {
	return &touchQueue{waiting: make(map[session.ID]heldTouch), sent: make(map[session.ID]heldTouch)}
}

// add queues a touch, unless the session has one that is less than "interval" older. It returns false if the queue is full.
func (q *touchQueue) add(t heldTouch, interval time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	sent, wasSent := q.sent[t.ID]
	held, waits := q.waiting[t.ID]
	switch {
	case wasSent && t.Active.Sub(sent.Active) < interval, waits && t.Active.Sub(held.Active) < interval:
		return true
	case !waits && len(q.waiting) >= maxTouchesHeld:
		return false
	case held.IP != "" || held.UserAgent != "": // that client may be suspicious
		t.IP, t.UserAgent = held.IP, held.UserAgent
	}
	q.waiting[t.ID] = t
	return true
}

// pending returns the waiting touches in the order of the table, in which neighbors share a page.
func (q *touchQueue) pending() []heldTouch {
	q.mu.Lock()
	all := slices.Collect(maps.Values(q.waiting))
	q.mu.Unlock()
	slices.SortFunc(all, func(a, b heldTouch) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return all
}

// committed removes touches from the queue, unless newer ones have replaced them.
func (q *touchQueue) committed(some []heldTouch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, t := range some {
		q.sent[t.ID] = t
		if q.waiting[t.ID] == t {
			delete(q.waiting, t.ID)
		}
	}
}

func (q *touchQueue) forgetSent() {
	q.mu.Lock()
	defer q.mu.Unlock()
	clear(q.sent)
}

func (q *touchQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}
