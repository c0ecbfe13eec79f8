package session

import (
	"context"
	"time"
)

// MaxQueueTime is how long a write waits for admission, in all of a node's queues together. Rejecting it at once would be worse:
// clients come right back, and the rejections take the CPU time that the writes need.
const MaxQueueTime = 2 * time.Second

// ErrQueueTooLong rejects a write that wasn't admitted in time.
var ErrQueueTooLong = ErrOverloaded.With("more writes are waiting than this node can commit in time: try again later")

type queueTimeKey struct{}

// WithQueueTime returns a context for a request that has already waited for admission this long.
func WithQueueTime(ctx context.Context, waited time.Duration) context.Context {
	return context.WithValue(ctx, queueTimeKey{}, waited)
}

// QueueTime returns how long the context's request has waited for admission.
func QueueTime(ctx context.Context) time.Duration {
	waited, _ := ctx.Value(queueTimeKey{}).(time.Duration)
	return waited
}

// Errors about the memory of requests. Compare them with ==, because errors.Is compares only codes.
var (
	// ErrNoMemory rejects a large request that wasn't admitted in time.
	ErrNoMemory = ErrOverloaded.With("more large requests are waiting than fit into this node's memory: try again later")
	// ErrMustWait tells a read to drop its results, call AwaitMemory, and begin again.
	ErrMustWait = ErrOverloaded.With("this read needs more memory than is free: try again later")
)

// A Meter limits the memory for the results of one request. A context has it under MeterKey.
type Meter interface {
	// Hold returns an error unless the request may hold this many bytes in total. It never waits, so the table may be locked.
	Hold(bytes int) error
	// Await waits until the Hold that has returned ErrMustWait would succeed.
	Await(context.Context) error
}

// MeterKey is the key of a context's Meter.
type MeterKey struct{}

// QueueListsKey is the key under which a context has true if its lists may wait for the CPU. Those of logouts and upkeep may not.
type QueueListsKey struct{}

// Hold calls the context's Meter, if it has one. A read calls it before it copies more out of the table.
func Hold(ctx context.Context, bytes int) error {
	if meter, ok := ctx.Value(MeterKey{}).(Meter); ok {
		return meter.Hold(bytes)
	}
	return nil
}

// AwaitMemory calls the Meter of a context for which Hold has returned ErrMustWait.
func AwaitMemory(ctx context.Context) error { return ctx.Value(MeterKey{}).(Meter).Await(ctx) }
