package cluster

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"
)

type traced struct{} // the key of a context value: the request's name

// spanRecorder is a Tracer that keeps the spans of each request that has a name.
type spanRecorder map[any][]string

func (r spanRecorder) Traced(ctx context.Context) bool { return ctx.Value(traced{}) != nil }

func (r spanRecorder) Begin(ctx context.Context, _ string) (context.Context, func(error)) {
	return ctx, func(error) {}
}

func (r spanRecorder) Record(ctx context.Context, s Span) {
	name := ctx.Value(traced{})
	r[name] = append(r[name], fmt.Sprint(s.Name, " ", s.Commands, s.Node, " ", s.Err))
}

func TestTrace_EachAttemptHasSpans(t *testing.T) {
	recorder := make(spanRecorder)
	n := &Node{core: &core{cfg: Config{NodeID: "n1", Tracer: recorder}}}
	one := context.WithValue(t.Context(), traced{}, "one")
	now := time.Now()
	n.traceAttempt(one, now, "n2", []commandResult{{err: errors.New("failed"), sent: now, batchSize: 4}})
	n.traceAttempt(one, now, "n2", []commandResult{{err: errNotExecuted}}) // never left the queue
	n.traceAttempt(one, now, "n1", []commandResult{{sent: now, batchSize: 2}, {sent: now, batchSize: 2}})
	n.traceAttempt(t.Context(), now, "n1", []commandResult{{sent: now, batchSize: 1}})
	want := spanRecorder{"one": {"queue 0 <nil>", "forward 4n2 failed", "queue 0 <nil>", "commit 2 <nil>"}}
	if !reflect.DeepEqual(recorder, want) {
		t.Errorf("%q", recorder)
	}
}
