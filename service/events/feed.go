package events

import (
	"context"
	"errors"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxQueued limits the events that wait for one subscriber. A subscriber above the
	// limit is dropped, so that the others need not wait for it. It may resume its stream.
	maxQueued = 1024
	// feedBatch limits how many events are queued for the subscribers at once. The
	// subscribers can empty their queues between two batches.
	feedBatch = 128
	// replayBatch limits how many stored events a stream that resumes holds at a time. Thousands can resume at once, and read slowly.
	replayBatch = 16
	// maxStreamsOfOne limits how many event streams one session or one user has on this
	// node.
	maxStreamsOfOne = 64
	// feedCheckInterval is how often a node with subscribers checks that it is still up
	// to date.
	feedCheckInterval = time.Second
	// maxFailedChecks is how many checks in a row may fail before all streams end. While the cluster only lacks a leader, no
	// events are missed, and thousands of returning streams would starve the next one. With the default staleness and a
	// library's pause of 8 seconds, a cut-off node's browsers move on within 20 seconds, well inside a rotation's grace.
	maxFailedChecks = 5
)

// feed delivers events to all subscribers. It reads the events from the table of this
// node, so it misses none when the leader changes or when the node catches up from an
// archive.
type feed struct {
	most  int           // limit of subscribers
	begun chan struct{} // receives a value when there is a subscriber after there was none

	failedChecks int // in a row; only for checkFeed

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

// Follow begins a stream. It starts with the stored events after want.After.
func (s *Events) Follow(ctx context.Context, want session.Follow) (session.Stream, error) {
	// The client's last event may come from a node that has applied more of the log than
	// this one. So wait until this node has applied the log entry of that event. An index
	// beyond the end of the log is ignored.
	at := session.Consistency{AtLeast: s.core.IndexAt(want.After.Index)}
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return nil, err
	}
	if now := table.Index().Index; want.After.Index > now {
		want.After = session.EventID{Index: now, Ordinal: math.MaxUint32}
	}
	f := &subscriber{
		s: s, want: want, wake: make(chan struct{}, 1),
		filter: session.ListEvents{After: want.After, UserID: want.UserID, TenantID: want.TenantID, Session: want.Session, Type: want.Type, Key: want.Key, Limit: replayBatch},
	}
	f.resume = f.filter
	f.until, err = s.feed.add(f, table)
	return f, err
}

// streamsOfUser counts the streams with the same user and tenant. The same user ID can be different people in different tenants.
func (d *feed) streamsOfUser(want *session.Follow) (n int) {
	for other := range d.ofUser[want.UserID] {
		if other.want.TenantID == want.TenantID {
			n++
		}
	}
	return n
}

// add registers a subscriber and returns an event id. All events after that one come
// through the subscriber's queue.
func (d *feed) add(f *subscriber, table service.Reader) (session.EventID, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.closed:
		return session.EventID{}, session.ErrDraining
	case len(d.subscribers) >= d.most:
		full := session.ErrOverloaded.With("this node has reached its limit of %d event streams: try another node", d.most)
		return session.EventID{}, errors.Join(full, session.ErrStreamLimit)
	case len(d.ofSession[f.want.Session]) >= maxStreamsOfOne || d.streamsOfUser(&f.want) >= maxStreamsOfOne:
		return session.EventID{}, session.ErrOverloaded.With("this session or user has reached the limit of %d event streams on this node: close one first", maxStreamsOfOne)
	case len(d.subscribers) == 0:
		d.delivered = session.EventID{Index: table.Index().Index, Ordinal: math.MaxUint32}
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
// connect again, and are rejected then.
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
func (s *Events) runFeed(ctx context.Context) {
	defer s.feed.close()
	look := time.NewTicker(feedCheckInterval)
	defer look.Stop()
	var checked uint64
	table := s.core.Background().Table()
	for {
		added := table.EventsAdded()
		if s.feed.count() == 0 {
			added = nil // do not wake up for each write
		}
		select {
		case <-ctx.Done():
			return
		case <-s.feed.begun:
		case <-added:
			if err := s.deliver(); err != nil {
				s.core.Logger.Warn("all event streams closed, because events could not be read", "error", err)
				s.feed.dropAll(session.ErrStaleNode)
			}
		case <-look.C:
			s.checkFeed(ctx)
			// The event about a session that a bulk change has ended may come minutes later.
			if last := table.LastLogout(); last > checked {
				checked = last
				s.feed.dropSessions(s.awaitsRemoval)
			}
		}
	}
}

// awaitsRemoval reports whether a session has ended but is still in the table.
func (s *Events) awaitsRemoval(id session.ID) bool {
	raw, stored, seen, err := s.core.Background().Table().Get(format.SessionKey(id))
	if err != nil || !stored {
		return false
	}
	_, there, err := seen.Session(id, raw)
	return err == nil && !there
}

// checkFeed ends all streams once more than maxFailedChecks checks in a row have found that this node may be stale.
// Otherwise the clients would not notice that they miss events.
func (s *Events) checkFeed(ctx context.Context) {
	if s.feed.count() == 0 {
		s.feed.failedChecks = 0
		return
	}
	ctx, cancel := context.WithTimeout(ctx, feedCheckInterval)
	defer cancel()
	if _, err := s.core.Read(ctx, session.Consistency{}); err == nil {
		s.feed.failedChecks = 0
	} else if s.feed.failedChecks++; s.feed.failedChecks > maxFailedChecks {
		s.feed.dropAll(session.ErrStaleNode)
	}
}

// deliver sends all new events to their subscribers.
func (s *Events) deliver() error {
	for more := true; more; {
		var err error
		if more, err = s.feed.deliverPage(s.core.Background().Table()); err != nil {
			return err
		}
		runtime.Gosched() // lets the subscribers empty their queues
	}
	return nil
}

func (d *feed) deliverPage(table service.Reader) (more bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.subscribers) == 0 {
		return false, nil
	}
	// The lock is held while events are read. New subscribers and the readers of the queues
	// wait meanwhile.
	atOnce := func(_ context.Context, read func(*fsm.View) error) error { return table.View(read) }
	page, err := readEvents(context.Background(), atOnce, &session.ListEvents{After: d.delivered, Limit: feedBatch})
	if err != nil {
		return false, err
	}
	for _, e := range page.Events { // the queues share one copy of each event, which doesn't keep the whole page
		d.enqueue(d.ofAll, &e)
		d.enqueue(d.ofSession[e.SessionID], &e)
		d.enqueue(d.ofUser[e.UserID], &e)
	}
	if page.Next.Compare(d.delivered) > 0 {
		d.delivered = page.Next
	}
	return page.More, nil
}

func (d *feed) enqueue(to map[*subscriber]struct{}, e *session.Event) {
	for f := range to {
		switch {
		case !f.filter.Matches(e):
		case e.ID.Compare(f.want.After) <= 0: // the client got this event from another node
		case len(f.queue) >= maxQueued:
			d.slow++
			d.drop(f, session.ErrOverloaded.With("the reader of this event stream is too slow: resume it"))
		default:
			f.queue = append(f.queue, e)
			notify(f.wake)
		}
	}
}
