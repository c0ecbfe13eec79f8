package fsm

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/scripts/harness/must"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

func TestTouchesAreBounded(t *testing.T) {
	ts := newTouches()
	for i := range maxTouchesHeld + 10 {
		if room := ts.add(format.Touch{ID: session.ID{byte(i >> 16), byte(i >> 8), byte(i)}}, i%2 == 0); room != (i < maxTouchesHeld) {
			t.Fatalf("room for touch %d: %v", i, room)
		}
	}
	last := ts.take()
	firstOrdinary := slices.IndexFunc(last, func(one format.Touch) bool { return one.ID[2]%2 != 0 })
	if len(last) != maxTouchesHeld || firstOrdinary != maxTouchesHeld/2 {
		t.Errorf("%d touches were held, and %d urgent ones came first", len(last), firstOrdinary)
	}
	// A touch is ignored if the last call of "take" has returned a touch of the same
	// session.
	ts.add(format.Touch{ID: session.ID{0xff}}, false)
	ts.add(format.Touch{ID: ts.take()[0].ID}, false)
	if got := len(ts.take()); got != 0 {
		t.Errorf("%d touches were sent twice", got)
	}
	ts.add(last[0], false)
	if got := len(ts.take()); got != 1 {
		t.Errorf("%d touches were taken: what was lost must be marked again", got)
	}
}

func TestALongWaitMovesTheOthersToAnotherIncarnation(t *testing.T) {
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
