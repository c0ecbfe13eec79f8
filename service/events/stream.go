package events

import (
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/session"
)

// subscriber is one event stream.
type subscriber struct {
	s    *Events
	want session.Follow
	// filter has the filters of "want" in the form that lists of events use.
	filter session.ListEvents
	last   session.Event // that forHolder has returned

	// These fields are for the stored events from before the stream began. They need no
	// lock, because only the goroutine that calls Next uses them.
	resume  session.ListEvents
	until   session.EventID // later events come through the queue
	backlog []session.Event
	resumed bool // all stored events for this stream were read

	wake  chan struct{} // receives a value when an event is queued or the stream ends with an error
	queue []*session.Event
	err   error
}

// Next waits for the next event of the stream. It ends the stream instead if the credentials with which
// it began are no longer good.
func (f *subscriber) Next(ctx context.Context) (session.Event, error) {
	e, err := f.next(ctx)
	if err := session.CredentialOf(ctx).Recheck(); err != nil {
		return session.Event{}, err
	}
	if f.want.Token != nil {
		return f.forHolder(e, err)
	}
	return e, err
}

// forHolder passes on the result of "next", unless the stream's token was replaced and has stopped working. The
// end of the session is passed on, too.
//
// An open stream doesn't count as a use of the old token. Clients
// don't reconnect after a rotation, so a stream that began too late for that event gets one before it ends.
func (f *subscriber) forHolder(e session.Event, err error) (session.Event, error) {
	table := f.s.core.Background().Table()
	now := f.s.core.Background().Now()
	rec, there, failed := table.Session(f.want.Token.ID)
	switch {
	case failed != nil:
		return session.Event{}, failed
	case !there || !rec.LiveAt(now) || rec.Accepts(f.want.Token.Hash, now):
	case f.last.Type == session.EventRotated:
		return session.Event{}, session.ErrSessionInvalid
	default:
		e, err = session.Event{
			ID: cmp.Or(f.last.ID, f.want.After), Type: session.EventRotated, Time: now, SessionID: rec.ID, UserID: rec.UserID, TenantID: rec.TenantID, Version: rec.Version,
		}, nil
	}
	if err == nil {
		f.last = e
	}
	return e, err
}

func (f *subscriber) next(ctx context.Context) (session.Event, error) {
	for {
		if e, ok, err := f.earlier(ctx); ok || err != nil {
			return e, err
		}
		if e, ok, err := f.queued(); ok || err != nil {
			return e, err
		}
		select {
		case <-ctx.Done():
			return session.Event{}, ctx.Err()
		case <-f.wake:
		}
	}
}

// earlier returns the next event from before the stream began.
func (f *subscriber) earlier(ctx context.Context) (session.Event, bool, error) {
	for !f.resumed && len(f.backlog) == 0 {
		page, err := readEvents(ctx, f.s.core.Background().Table().ViewQueued, &f.resume)
		if err != nil {
			return session.Event{}, false, err
		}
		f.backlog, f.resume.After = page.Events, page.Next
		f.resumed = !page.More || page.Next.Compare(f.until) >= 0
		for n := len(f.backlog); n > 0 && f.backlog[n-1].ID.Compare(f.until) > 0; n-- {
			f.backlog = f.backlog[:n-1] // this event is in the queue as well
		}
	}
	if len(f.backlog) == 0 {
		return session.Event{}, false, nil
	}
	e := f.backlog[0]
	f.backlog = f.backlog[1:]
	return e, true, nil
}

func (f *subscriber) queued() (session.Event, bool, error) {
	f.s.feed.mu.Lock()
	defer f.s.feed.mu.Unlock()
	switch {
	case f.err != nil:
		return session.Event{}, false, f.err
	case len(f.queue) == 0:
		return session.Event{}, false, nil
	}
	e := *f.queue[0]
	if f.queue = f.queue[1:]; len(f.queue) == 0 {
		f.queue = nil // frees the memory, because most streams are idle
	}
	return e, true, nil
}

func (f *subscriber) Close() {
	f.s.feed.mu.Lock()
	defer f.s.feed.mu.Unlock()
	f.s.feed.drop(f, context.Canceled)
}
