// Package events reads what has happened to sessions: as lists, as streams, and as the login history of each user.
//
// The state machine writes the events, in the same step as the change. So this package proposes only one command, which records a
// rejected login.
package events

import (
	"cmp"
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const defaultMaxStreams = 5000

// Events is the service. Any goroutine may call its methods.
type Events struct {
	core service.Core
	feed *feed
	stop func()
	done sync.WaitGroup
}

// Open returns the service, and starts the goroutine that feeds streams. If maxStreams is 0, the limit is 5,000.
func Open(core service.Core, maxStreams int) *Events {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Events{core: core, feed: newFeed(cmp.Or(maxStreams, defaultMaxStreams)), stop: cancel}
	core.Background().OnLogoutSaved(s.feed.dropSessions)
	s.done.Go(func() { s.runFeed(ctx) })
	return s
}

// Close ends all streams.
func (s *Events) Close() {
	s.stop()
	s.done.Wait()
}

// Index returns the log index up to which this node has events.
func (s *Events) Index() session.Index { return s.core.Background().Table().Index() }

// Queues describes the streams of this node.
type Queues struct {
	Streams int
	Events  int    // waiting for all readers
	Longest int    // events that wait for the slowest reader
	Dropped uint64 // streams that were ended because their readers were too slow
}

// Queues returns the current state of the streams.
func (s *Events) Queues() Queues {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	q := Queues{Streams: len(s.feed.subscribers), Dropped: s.feed.slow}
	for f := range s.feed.subscribers {
		q.Events += len(f.queue)
		q.Longest = max(q.Longest, len(f.queue))
	}
	return q
}
