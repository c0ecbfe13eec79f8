package fsm

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxQueued limits the events that wait for one subscriber. A subscriber above the
	// limit is dropped, so that the others need not wait for it. It may resume its stream.
	maxQueued = 1024
	// feedBatch limits how many events are queued for the subscribers at once. The
	// subscribers can empty their queues between two batches.
	feedBatch = 128
	// maxStreamsOfOne limits how many event streams one session or one user has on this
	// node.
	maxStreamsOfOne = 64
	// feedCheckInterval is how often a node with subscribers checks that it is still up
	// to date.
	feedCheckInterval = time.Second
)

// feed delivers events to all subscribers. It reads the events from the table of this
// node, so it misses none when the leader changes or when the node catches up from an
// archive.
type feed struct {
	most  int           // limit of subscribers
	begun chan struct{} // receives a value when there is a subscriber after there was none

	mu          sync.Mutex // guards the fields below and the queue of every subscriber
	subscribers map[*subscriber]struct{}
	ofSession   map[session.ID]map[*subscriber]struct{}
	ofUser      map[string]map[*subscriber]struct{}
	ofAll       map[*subscriber]struct{}
	delivered   session.EventID // the last event that was delivered; unused while there is no subscriber
	closed      bool
	slow        uint64 // streams that were ended because their readers were too slow
}

func newFeed(most int) *feed {
	return &feed{
		most: most, begun: make(chan struct{}, 1), subscribers: make(map[*subscriber]struct{}), ofSession: make(map[session.ID]map[*subscriber]struct{}),
		ofUser: make(map[string]map[*subscriber]struct{}), ofAll: make(map[*subscriber]struct{}),
	}
}

// subscriber is one event stream.
type subscriber struct {
	s    *Sessions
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
	queue []session.Event
	err   error
}

// Follow begins a stream. It starts with the stored events after want.After.
func (s *Sessions) Follow(ctx context.Context, want session.Follow) (session.Stream, error) {
	// The client's last event may come from a node that has applied more of the log than
	// this one. So wait until this node has applied the log entry of that event. An index
	// beyond the end of the log is ignored.
	at := session.Consistency{AtLeast: s.machine.IndexAt(want.After.Index)}
	if _, err := s.waitReadable(ctx, at); err != nil {
		return nil, err
	}
	if now := s.Index().Index; want.After.Index > now {
		want.After = session.EventID{Index: now, Ordinal: math.MaxUint32}
	}
	f := &subscriber{
		s: s, want: want, wake: make(chan struct{}, 1),
		filter: session.ListEvents{After: want.After, UserID: want.UserID, TenantID: want.TenantID, Session: want.Session, Type: want.Type, Key: want.Key, Limit: session.MaxEventLimit},
	}
	f.resume = f.filter
	var err error
	f.until, err = s.feed.add(f, s.machine)
	return f, err
}

// add registers a subscriber and returns an event id. All events after that one come
// through the subscriber's queue.
func (d *feed) add(f *subscriber, m *machine.Machine) (session.EventID, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.closed:
		return session.EventID{}, session.ErrDraining
	case len(d.subscribers) >= d.most:
		return session.EventID{}, session.ErrOverloaded.With("this node has reached its limit of %d event streams: try another node", d.most)
	case len(d.ofSession[f.want.Session]) >= maxStreamsOfOne || len(d.ofUser[f.want.UserID]) >= maxStreamsOfOne:
		return session.EventID{}, session.ErrOverloaded.With("this session or user has reached the limit of %d event streams on this node: close one first", maxStreamsOfOne)
	case len(d.subscribers) == 0:
		d.delivered = session.EventID{Index: m.Index().Index, Ordinal: math.MaxUint32}
		notify(d.begun)
	}
	d.subscribers[f] = struct{}{}
	switch {
	case !f.want.Session.IsZero():
		addSubscriber(d.ofSession, f.want.Session, f)
	case f.want.UserID != "":
		addSubscriber(d.ofUser, f.want.UserID, f)
	default:
		d.ofAll[f] = struct{}{}
	}
	return d.delivered, nil
}

func addSubscriber[K comparable](to map[K]map[*subscriber]struct{}, key K, f *subscriber) {
	if to[key] == nil {
		to[key] = make(map[*subscriber]struct{})
	}
	to[key][f] = struct{}{}
}

func removeSubscriber[K comparable](from map[K]map[*subscriber]struct{}, key K, f *subscriber) {
	delete(from[key], f)
	if len(from[key]) == 0 {
		delete(from, key)
	}
}

// drop ends a stream. Its reader gets the given error. The caller must hold d.mu.
func (d *feed) drop(f *subscriber, why error) {
	if f.err != nil {
		return
	}
	f.err = why
	f.queue = nil
	delete(d.subscribers, f)
	delete(d.ofAll, f)
	removeSubscriber(d.ofSession, f.want.Session, f)
	removeSubscriber(d.ofUser, f.want.UserID, f)
	notify(f.wake)
}

func (d *feed) dropAll(why error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for f := range d.subscribers {
		d.drop(f, why)
	}
}

// dropSessions ends the streams of single sessions for which "over" returns true. Their clients
// connect again, and are refused then.
func (d *feed) dropSessions(over func(session.ID) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, streams := range d.ofSession {
		if !over(id) {
			continue
		}
		for f := range streams {
			d.drop(f, session.ErrStaleNode)
		}
	}
}

func (d *feed) close() {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.dropAll(session.ErrDraining)
}

func (d *feed) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.subscribers)
}

func notify(waiting chan<- struct{}) {
	select {
	case waiting <- struct{}{}:
	default:
	}
}

// runFeed delivers events until ctx ends.
func (s *Sessions) runFeed(ctx context.Context) {
	defer s.feed.close()
	look := time.NewTicker(feedCheckInterval)
	defer look.Stop()
	var checked uint64
	for {
		added := s.machine.EventsAdded()
		if s.feed.count() == 0 {
			added = nil // do not wake up for each write
		}
		select {
		case <-ctx.Done():
			return
		case <-s.feed.begun:
		case <-added:
			if err := s.deliver(); err != nil {
				s.cfg.Logger.Warn("all event streams closed, because events could not be read", "error", err)
				s.feed.dropAll(session.ErrStaleNode)
			}
		case <-look.C:
			s.checkFeed(ctx)
			// The event about a session that a bulk change has ended may come minutes later.
			if last := s.machine.LastLogout(); last > checked {
				checked = last
				s.feed.dropSessions(s.awaitsRemoval)
			}
		}
	}
}

// awaitsRemoval reports whether a session has ended but is still in the table.
func (s *Sessions) awaitsRemoval(id session.ID) bool {
	raw, stored, seen, err := s.machine.Get(format.SessionKey(id))
	if err != nil || !stored {
		return false
	}
	_, there, err := seen.Session(id, raw)
	return err == nil && !there
}

// checkFeed ends all streams if this node can no longer tell that it is up to date.
// Otherwise the clients would not notice that they miss events.
func (s *Sessions) checkFeed(ctx context.Context) {
	if s.feed.count() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, feedCheckInterval)
	defer cancel()
	if _, err := s.log.Read(ctx, 0, false); err != nil {
		s.feed.dropAll(session.ErrStaleNode)
	}
}

// deliver sends all new events to their subscribers.
func (s *Sessions) deliver() error {
	for more := true; more; {
		var err error
		if more, err = s.feed.deliverPage(s); err != nil {
			return err
		}
		runtime.Gosched() // lets the subscribers empty their queues
	}
	return nil
}

func (d *feed) deliverPage(s *Sessions) (more bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.subscribers) == 0 {
		return false, nil
	}
	// The lock is held while events are read. New subscribers and the readers of the queues
	// wait meanwhile.
	page, err := s.readEvents(context.Background(), &session.ListEvents{After: d.delivered, Limit: feedBatch})
	if err != nil {
		return false, err
	}
	for i := range page.Events {
		e := &page.Events[i]
		d.enqueue(d.ofAll, e)
		d.enqueue(d.ofSession[e.SessionID], e)
		d.enqueue(d.ofUser[e.UserID], e)
	}
	if page.Next.Compare(d.delivered) > 0 {
		d.delivered = page.Next
	}
	return page.More, nil
}

func (d *feed) enqueue(to map[*subscriber]struct{}, e *session.Event) {
	for f := range to {
		switch {
		case !wants(&f.filter, e):
		case e.ID.Compare(f.want.After) <= 0: // the client got this event from another node
		case len(f.queue) >= maxQueued:
			d.slow++
			d.drop(f, session.ErrOverloaded.With("the reader of this event stream is too slow: resume it"))
		default:
			f.queue = append(f.queue, *e)
			notify(f.wake)
		}
	}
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
// An open stream doesn't count as a use of the old token, but reconnecting would, and that ends the session. Clients
// don't reconnect after a rotation, so a stream that began too late for that event gets one before it ends.
func (f *subscriber) forHolder(e session.Event, err error) (session.Event, error) {
	now := session.Time(f.s.log.Now())
	rec, there, failed := f.s.machine.Session(f.want.Token.ID)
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
		page, err := f.s.readEvents(ctx, &f.resume)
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
	e := f.queue[0]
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
