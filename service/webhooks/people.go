package webhooks

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/session"
)

// Each person has a queue, and the tenants' keys decide who is who. A stored queue is only its first event, so the progress
// also records which keys have grouped the events. With any other keys, a worker starts with one queue per user ID, from the
// ID's oldest event, and splits it. That may repeat the events of another user with that ID, but it loses none.

// errKeyRemoved makes a worker start again, because it can split queues but can't merge them.
var errKeyRemoved = errors.New("a tenant's key is no longer in the keys file")

// grouping assigns events to queues. The zero value takes each user ID for one person, as release 0.21.0 does.
type grouping struct {
	keys   session.KeyLimits
	digest string // of the tenants with keys
}

func groupBy(keys session.KeyLimits) grouping {
	hash := sha256.Sum256(encode(slices.Sorted(maps.Keys(keys.Namespaces))))
	return grouping{keys, hex.EncodeToString(hash[:16])}
}

// keyOf returns the key of an event's queue.
func (g grouping) keyOf(e *session.Event) string {
	if e.UserID == "" {
		return "session " + e.SessionID.String()
	}
	people := session.People{Keys: g.keys}
	return "user " + strconv.Quote(people.SeeEvent(e.TenantID)) + e.UserID
}

// regroup splits the queues if a tenant has got its first key. After an error, the queues are unchanged.
func (w *worker) regroup(ctx context.Context) error {
	keys := w.keys()
	for tenant := range w.grouping.keys.Namespaces {
		if !keys.Has(tenant) {
			return errKeyRemoved
		}
	}
	if len(keys.Namespaces) == len(w.grouping.keys.Namespaces) {
		return nil
	}
	next := groupBy(keys)
	unread, err := w.firstUnread(ctx, next)
	if err != nil {
		return err
	}

	// Each queue keeps its first event, which may have an open request. The other events are added again.
	var later []session.Event
	queues := make(map[string]*queue, len(w.queues))
	for _, q := range w.queues {
		if q.user != "" {
			later = append(later, q.events[1:]...)
			q.key, q.events, q.last, q.more = next.keyOf(&q.events[0]), q.events[:1], q.events[0].ID, false
		}
		queues[q.key] = q
	}
	w.queues, w.grouping, w.changed = queues, next, true
	for i := range later {
		w.add(&later[i])
	}
	for key, e := range unread {
		w.add(e)
		w.queues[key].more = true
	}
	return nil
}

// firstUnread searches the events that wait but aren't in memory. It returns the first one for each queue of a new grouping.
func (w *worker) firstUnread(ctx context.Context, next grouping) (map[string]*session.Event, error) {
	after := w.position
	for _, q := range w.queues {
		if q.user != "" && q.more && q.last.Compare(after) < 0 {
			after = q.last
		}
	}
	first := map[string]*session.Event{}
	for after.Compare(w.position) < 0 {
		events, last, err := w.readAgain(ctx, session.ListEvents{After: after, Limit: readLimit})
		if err != nil {
			return nil, err
		}
		for _, e := range events {
			q, key := w.queues[w.grouping.keyOf(&e)], next.keyOf(&e)
			if q != nil && q.user != "" && q.more && e.ID.Compare(q.last) > 0 && first[key] == nil {
				first[key] = new(e)
			}
		}
		after = last
	}
	return first, nil
}
