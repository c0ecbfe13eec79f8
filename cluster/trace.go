package cluster

import (
	"context"
	"time"
)

// Tracer receives a span for each step that a node takes for a traced request. The context
// carries the request's own span. That span is not sent to the leader: a batch contains
// the commands of many requests. The span "forward" shows how long the leader took.
type Tracer interface {
	// Traced reports whether the request of ctx is traced. It is called several times for each
	// proposal, and once for each read that waits.
	Traced(ctx context.Context) bool
	// Begin starts a child span of the span in ctx. The function that it returns ends the
	// child span.
	Begin(ctx context.Context, name string) (_ context.Context, end func(error))
	// Record adds a finished child span.
	Record(ctx context.Context, s Span)
}

// Span is a finished span.
type Span struct {
	Name         string
	Began, Ended time.Time
	// Commands is the number of commands in the batch, or 0 if the span belongs to no batch.
	Commands int
	// Node is the node to which the batch was sent, or empty if it was committed here.
	Node string
	Err  error
}

const (
	// The span of a write is "propose". For each attempt it contains the span "queue",
	// followed by "commit" on the leader or by "forward" on any other node. A read that
	// waits has the span "read barrier" or "read index".
	spanPropose = "propose"
	spanQueue   = "queue"
	spanCommit  = "commit"
	spanForward = "forward"
	spanBarrier = "read barrier"
	spanIndex   = "read index"
)

// readSpan returns the name of the span of a read.
func readSpan(strong bool, atLeast uint64) string {
	if strong || atLeast == 0 {
		return spanBarrier
	}
	return spanIndex
}

// traced begins a span if ctx belongs to a request that is traced. Otherwise it does
// nothing.
func (c *core) traced(ctx context.Context, name string) (context.Context, func(error)) {
	if c.cfg.Tracer == nil || !c.cfg.Tracer.Traced(ctx) {
		return ctx, func(error) {}
	}
	return c.cfg.Tracer.Begin(ctx, name)
}

// traceAttempt records two spans for a traced request: the wait for a leader and a batch, and the commit
// or the forwarding. Of several commands, it describes the last.
func (n *Node) traceAttempt(ctx context.Context, began time.Time, leader string, results []commandResult) {
	if n.cfg.Tracer == nil || !n.cfg.Tracer.Traced(ctx) {
		return
	}
	last := results[len(results)-1]
	if last.sent.IsZero() {
		return
	}
	sending := Span{Name: spanCommit, Began: last.sent, Ended: time.Now(), Commands: last.batchSize, Err: last.err}
	if leader != n.cfg.NodeID {
		sending.Name, sending.Node = spanForward, leader
	}
	n.cfg.Tracer.Record(ctx, Span{Name: spanQueue, Began: began, Ended: last.sent})
	n.cfg.Tracer.Record(ctx, sending)
}
