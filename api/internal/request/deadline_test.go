package request

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeadline_EndsLikeATimer(t *testing.T) {
	type key struct{}
	for name, c := range map[string]struct {
		end  func(cancelParent func())
		want error
	}{
		"deadline":  {func(func()) { time.Sleep(time.Second) }, context.DeadlineExceeded},
		"cancelled": {func(cancel func()) { cancel() }, context.Canceled},
	} {
		for _, waits := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				parent, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, name))
				defer cancel()
				d := &deadlineContext{parent: parent, at: time.Now().Add(time.Second)}
				defer d.stop()
				var ctx context.Context = d
				if waits {
					child, cancel := context.WithCancel(d)
					defer cancel()
					ctx = child
				}
				if at, _ := ctx.Deadline(); ctx.Err() != nil || ctx.Value(key{}) != name || !at.Equal(d.at) || d.started.Load() != waits {
					t.Errorf("%s, waiting %v: at first %v, %v, %v, timer %v", name, waits, ctx.Err(), ctx.Value(key{}), at, d.started.Load())
				}
				c.end(cancel)
				synctest.Wait()
				if err := ctx.Err(); err != c.want {
					t.Errorf("%s, waiting %v: %v", name, waits, err)
				}
				<-ctx.Done()
			})
		}
	}
}
