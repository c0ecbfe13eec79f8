package session

import (
	"context"
	"time"
)

// MaxQueueTime is how long a write waits for its turn, in all of a node's queues together. Rejecting it at once would be worse:
// clients come right back, and the rejections take the CPU time that the writes need.
const MaxQueueTime = 2 * time.Second

// ErrQueueTooLong rejects a write that hasn't got its turn.
var ErrQueueTooLong = ErrOverloaded.With("more writes are waiting than this node can commit in time: try again later")

type queueTimeKey struct{}

// WithQueueTime returns a context for a request that has already waited for its turn this long.
func WithQueueTime(ctx context.Context, waited time.Duration) context.Context {
	return context.WithValue(ctx, queueTimeKey{}, waited)
}

// QueueTime returns how long the context's request has waited for its turn, and whether it has passed a queue.
func QueueTime(ctx context.Context) (waited time.Duration, queued bool) {
	waited, queued = ctx.Value(queueTimeKey{}).(time.Duration)
	return waited, queued
}
