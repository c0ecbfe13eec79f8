package webhooks

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// maxBuffered limits the events of one person that are kept in memory. Further ones are read from the event log again.
const maxBuffered = 64

// queue holds what must be delivered in order: the events of one person, or of one session without a user. A notice about
// missed events and a repeated delivery of a failed event have queues of their own.
type queue struct {
	key     string
	user    string
	session session.ID // set if there is no user
	events  []session.Event
	last    session.EventID // the last event of the person that was read
	more    bool            // the event log may have further events of the person, from "last" to the worker's position

	missed     *gap
	redelivery bool // the event was given up earlier, and an operator wants it to be delivered

	attempts int
	since    time.Time // first failure
	next     time.Time // next attempt
	probes   int       // failed requests while the receiver was failing as a whole
}

// The keys of other queues than those of users.
const (
	missedKey = "missed"
	againKey  = "again "
)

func (w *worker) newQueue(e *session.Event) *queue {
	if e.UserID != "" {
		return &queue{key: w.grouping.keyOf(e), user: e.UserID}
	}
	return &queue{key: w.grouping.keyOf(e), session: e.SessionID}
}

// tried reports whether an attempt to deliver the first event of the queue has failed.
func (q *queue) tried() bool { return q.attempts > 0 || q.probes > 0 }

func (q *queue) message() message {
	if q.missed != nil {
		return q.missed.message()
	}
	return eventMessage(&q.events[0])
}

// time returns when the first event of the queue happened.
func (q *queue) time() time.Time {
	if q.missed != nil {
		return q.missed.At
	}
	return q.events[0].Time.Std()
}

func (q *queue) add(e *session.Event) {
	if q.more || len(q.events) >= maxBuffered {
		q.more = true
		return
	}
	q.events, q.last = append(q.events, *e), e.ID
}

// readMore reads further events of the queue from the event log, up to the worker's position.
func (w *worker) readMore(ctx context.Context, q *queue) error {
	for q.more && len(q.events) < 2 {
		query := session.ListEvents{After: q.last, UserID: q.user, Session: q.session, Limit: maxBuffered / 2}
		events, last, err := w.readAgain(ctx, query)
		if err != nil {
			return err
		}
		isOtherTenants := func(e session.Event) bool { return w.grouping.keyOf(&e) != q.key }
		q.events = append(q.events, slices.DeleteFunc(events, isOtherTenants)...)
		q.last, q.more = last, last.Compare(w.position) < 0
	}
	return nil
}

// readAgain returns a page of the webhook's events up to the worker's position, and where the next page starts.
func (w *worker) readAgain(ctx context.Context, query session.ListEvents) ([]session.Event, session.EventID, error) {
	page, err := w.events.ListEvents(ctx, query)
	if err != nil {
		return nil, query.After, err
	}
	if page.Deleted != (session.EventID{}) {
		w.miss(query.After, page.Deleted)
	}
	events := slices.DeleteFunc(page.Events, func(e session.Event) bool { return e.ID.Compare(w.position) > 0 || !w.hook.wants(&e) })
	if !page.More {
		return events, w.position, nil
	}
	return events, page.Next, nil
}

// skipErased reloads the first event of a queue, which an erasure may have changed in the meantime. If the event was deleted,
// skipErased drops it from the queue and returns true.
func (w *worker) skipErased(ctx context.Context, q *queue) (bool, error) {
	if q.missed != nil || q.events[0].UserID == "" {
		return false, nil
	}
	id := q.events[0].ID
	stored, err := w.events.Event(id)
	if err != nil {
		return false, err
	}
	if stored != nil {
		q.events[0] = *stored
		return false, nil
	}
	w.miss(preceding(id), id)
	return true, w.advance(ctx, q, id.String())
}

// preceding returns the greatest id below the given one.
func preceding(id session.EventID) session.EventID {
	switch {
	case id.Ordinal > 0:
		return session.EventID{Index: id.Index, Ordinal: id.Ordinal - 1}
	case id.Index > 0:
		return session.EventID{Index: id.Index - 1, Ordinal: math.MaxUint32}
	}
	return id
}
