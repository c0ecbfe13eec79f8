package events

import (
	"bytes"
	"cmp"
	"context"
	"math"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// eventBatch is how many events are read at a time. Writers wait meanwhile.
	eventBatch = 256
	// maxEventsRead limits the events that are read for one page, including those that do
	// not match the query. At the limit, the page is returned even if it is not full. It
	// says where to continue.
	maxEventsRead = 200_000
	// eventBytes is about how much memory an event takes on a page. A page of the default length counts as small.
	eventBytes = 640
)

// ListEvents returns the stored events that match q, the oldest first.
func (s *Events) ListEvents(ctx context.Context, q session.ListEvents) (session.EventPage, error) {
	return service.Metered(ctx, func() (session.EventPage, error) { return s.listEvents(ctx, q) })
}

func (s *Events) listEvents(ctx context.Context, q session.ListEvents) (session.EventPage, error) {
	switch {
	case q.Limit < 0:
		return session.EventPage{}, session.ErrInvalidRequest.With("the limit must not be negative, and it is %d", q.Limit)
	case q.Limit == 0:
		q.Limit = session.DefaultEventLimit
	}
	q.Limit = min(q.Limit, session.MaxEventLimit)
	table, err := s.core.Read(ctx, q.Consistency)
	if err != nil {
		return session.EventPage{}, err
	}
	return readEvents(ctx, table.ViewQueued, &q)
}

// Event reads an event from the current state of this node. It returns nil if the event was deleted.
func (s *Events) Event(id session.EventID) (*session.Event, error) {
	raw, there, _, err := s.core.Background().Table().Get(format.EventKey(id))
	if err != nil || !there {
		return nil, err
	}
	e, err := format.DecodeEvent(id, raw)
	return &e, err
}

// readEvents reads a page of events from the current state of this node.
func readEvents(ctx context.Context, view func(context.Context, func(*fsm.View) error) error, q *session.ListEvents) (session.EventPage, error) {
	page := session.EventPage{Next: q.After, More: true}
	for read := 0; page.More && len(page.Events) < q.Limit && read < maxEventsRead; read += eventBatch {
		err := view(ctx, func(v *fsm.View) error { return readEventBatch(ctx, v, q, &page) })
		if err != nil {
			return session.EventPage{}, err
		}
		if page.More && ctx.Err() != nil {
			return session.EventPage{}, session.ErrOverloaded.With("the events took too long to read: ask for a smaller page")
		}
	}
	return page, nil
}

// readEventBatch adds matching events to the page. It sets page.More if there may be further
// ones.
func readEventBatch(ctx context.Context, v *fsm.View, q *session.ListEvents, page *session.EventPage) error {
	if page.Index.IsZero() {
		page.Index = v.Index // index of the first batch, because later batches may be newer
	}
	from := following(page.Next)
	if floor := v.Meta.EventFloor; from.Compare(floor) < 0 {
		page.Deleted = floor
		from = floor // skip the deleted events, which a scan would otherwise pass one by one
	}
	owner := []byte(q.UserID)
	if !q.Session.IsZero() {
		owner = q.Session[:]
	}
	read := 0
	page.More = false
	var fault error
	err := v.Scan(format.EventKey(from), format.PrefixEnd([]byte{format.PrefixEvent}), func(key, value []byte) bool {
		if read == eventBatch || len(page.Events) == q.Limit {
			page.More = true
			return false
		}
		read++
		page.Next = format.ParseEventKey(key)
		if !bytes.Contains(value, owner) {
			return true // a search is six times as fast if it decodes only events that contain the user or the session
		}
		var e session.Event
		if e, fault = format.DecodeEvent(page.Next, value); fault != nil {
			return false
		}
		if q.Matches(&e) {
			page.Events = append(page.Events, e)
			fault = session.Hold(ctx, len(page.Events)*eventBytes)
		}
		return fault == nil
	})
	return cmp.Or(err, fault)
}

// following returns the next possible event id.
func following(id session.EventID) session.EventID {
	if id.Ordinal == math.MaxUint32 {
		if id.Index == math.MaxUint64 {
			return id // there is no greater id
		}
		return session.EventID{Index: id.Index + 1}
	}
	return session.EventID{Index: id.Index, Ordinal: id.Ordinal + 1}
}
