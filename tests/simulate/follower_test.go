package simulate

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/session"
)

// follow records the cluster's events until ctx ends. When one node's event stream ends, follow continues with the stream of
// another node.
func (r *run) follow(ctx context.Context, number uint8) {
	var last session.EventID
	for i := int(number); ctx.Err() == nil; i++ {
		l := r.nodes[i%r.size].running()
		if l == nil {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		last = r.stream(ctx, l, number, last)
	}
}

// stream records the events that one process sends, and returns the id of the last one.
func (r *run) stream(ctx context.Context, l *process, number uint8, last session.EventID) session.EventID {
	s, err := l.features.Events.Follow(ctx, session.Follow{After: last})
	if err != nil {
		time.Sleep(50 * time.Millisecond)
		return last
	}
	defer s.Close()
	for {
		e, err := s.Next(ctx)
		if err != nil {
			return last
		}
		last = e.ID
		r.record.Event(history.Event{
			Follower: number, Index: e.ID.Index, Ordinal: e.ID.Ordinal, Session: r.clients.Number(e.SessionID.String()), Type: e.Type.String(),
		})
	}
}
