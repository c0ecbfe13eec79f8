package service

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

func TestTouchQueue_IsBounded(t *testing.T) {
	q := newTouchQueue()
	for i := range maxTouchesHeld + 10 {
		if room := q.add(heldTouch{Touch: format.Touch{ID: session.ID{byte(i >> 16), byte(i >> 8), byte(i)}}}, time.Second); room != (i < maxTouchesHeld) {
			t.Fatalf("room for touch %d: %v", i, room)
		}
	}
}

func TestTouchQueue_KeepsOneTouchPerInterval(t *testing.T) {
	q := newTouchQueue()
	add := func(at session.Time) { q.add(heldTouch{Touch: format.Touch{Active: at}}, time.Second) }
	add(1000)
	inFlight := q.pending()
	add(2000)
	add(2999)
	q.committed(inFlight)
	if left := q.pending(); len(left) != 1 || left[0].Active != 2000 {
		t.Errorf("after the first touch was committed: %+v", left)
	}
	q.committed(q.pending())
	if add(2999); q.len() != 0 {
		t.Error("a touch within the interval of a committed one was queued")
	}
}

func TestRequestNumbers_SlowRequestStartsNewIncarnation(t *testing.T) {
	n := requestNumbers{rand: rand.NewChaCha8([32]byte{1})}
	slow := must.Get(n.begin())(t)
	seen := map[uint64]uint64{}
	for range 3 * maxPendingRequests {
		id := must.Get(n.begin())(t)
		if id.Sequence-id.Lowest >= format.MaxOutstanding {
			t.Fatalf("request %+v is out of the machine's window", id)
		}
		if id.Incarnation == slow.Incarnation && id.Lowest > slow.Sequence {
			t.Fatalf("request %+v says that nobody waits for request %d", id, slow.Sequence)
		}
		seen[id.Incarnation]++
		n.end(id)
	}
	if len(seen) != 2 || seen[slow.Incarnation] != maxPendingRequests-1 {
		t.Errorf("incarnations %v", seen)
	}
	next := n.next
	n.end(slow)
	if len(n.ended) != 0 || n.next != next {
		t.Errorf("the end of the slow request has changed %+v to %+v, and %d ended ones are kept", next, n.next, len(n.ended))
	}
}
