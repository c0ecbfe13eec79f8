package redis

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	minPause = 2 * time.Millisecond
	maxPause = 50 * time.Millisecond
)

// pause waits before a request to the store is repeated, longer each time. It reports false if the command has waited too
// long.
func pause(ctx context.Context, attempt int) bool {
	longest := min(minPause<<min(attempt, 10), maxPause)
	timer := time.NewTimer(minPause/2 + rand.N(longest))
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// await makes a request to the store, and repeats it while the cluster has no leader. It does not repeat a change that may
// have taken effect.
func await[T any](c *conn, request func(context.Context) (T, error)) (T, error) {
	ctx := c.context()
	answer, err := request(ctx)
	for attempt := 0; err != nil && temporary(err) && pause(ctx, attempt); attempt++ {
		answer, err = request(ctx)
	}
	return answer, err
}

func (c *conn) readOnce(r session.ReadValues) (session.ValuesRead, error) {
	return await(c, func(ctx context.Context) (session.ValuesRead, error) { return c.srv.cfg.Store.ReadValues(ctx, r) })
}

func (c *conn) changeOnce(r session.ChangeValues) ([]session.ValueResult, error) {
	return await(c, func(ctx context.Context) ([]session.ValueResult, error) { return c.srv.cfg.Store.ChangeValues(ctx, r) })
}

// changeSome executes operations that fit into one change. It does not write to the log if they change nothing.
func (c *conn) changeSome(ops []session.ValueOp) ([]session.ValueResult, error) {
	if keys := keysOf(ops); c.seemToChangeNothing(ops, keys) {
		found, err := c.readOnce(session.ReadValues{Namespace: c.client.namespace, Keys: keys, Strong: true})
		if err != nil {
			return nil, err
		}
		if results, nothing := c.try(ops, keys, found); nothing {
			return results, nil
		}
	}
	return c.changeOnce(session.ChangeValues{Namespace: c.client.namespace, Ops: ops})
}

func keysOf(ops []session.ValueOp) []string {
	keys := make([]string, len(ops))
	for i := range ops {
		keys[i] = ops[i].Key
	}
	return keys
}

// seemToChangeNothing reports whether operations are without effect on this node's copy, which may be outdated. In most
// cases, the first operation decides.
func (c *conn) seemToChangeNothing(ops []session.ValueOp, keys []string) bool {
	if !mayChangeNothing(ops) {
		return false
	}
	for _, n := range []int{1, len(ops)} {
		found, err := c.srv.cfg.Store.ReadValues(c.context(), session.ReadValues{Namespace: c.client.namespace, Keys: keys[:n], Hint: true})
		if err != nil {
			return false
		}
		if _, nothing := c.try(ops[:n], keys[:n], found); !nothing || n == len(ops) {
			return nothing
		}
	}
	return true
}

// mayChangeNothing reports whether the operations might all be without effect, so that it is worth looking.
func mayChangeNothing(ops []session.ValueOp) bool {
	for i := range ops {
		if ops[i].Kind == session.AddToValue || ops[i].Kind.Puts() {
			return false
		}
	}
	return true
}

// try executes operations on a view of the values, and reports whether they change nothing.
func (c *conn) try(ops []session.ValueOp, keys []string, found session.ValuesRead) (results []session.ValueResult, nothing bool) {
	v := newView(c.srv.slack, keys, found)
	results = make([]session.ValueResult, len(ops))
	for i := range ops {
		if results[i] = v.change(ops[i]); len(v.ops) > 0 {
			return nil, false
		}
	}
	return results, true
}

// transact executes commands that read and change values, all at once. It tries them on a view of the current values, and
// proposes the changes on the condition that no value has changed meanwhile. If one has, it starts again. It reports false
// if a watched value has changed since WATCH. Before the replies, it calls begin, which may write to c.out.
func (c *conn) transact(steps []step, watched []session.ValueGuard, begin func()) (ok bool, err error) {
	var keys []string
	for i := range steps {
		keys = steps[i].appendKeys(keys)
	}
	for _, guard := range watched {
		keys = append(keys, guard.Key)
	}
	if len(keys) > session.MaxValueReads {
		return false, session.ErrPayloadTooLarge
	}
	full, from, failed := c.out.Full, len(c.out.Bytes), c.out.Errors
	c.out.Full = nil // no reply is sent before the changes are made
	defer func() { c.out.Full = full }()
	for began, attempt := time.Now(), 0; ; attempt++ {
		found, err := c.readOnce(session.ReadValues{Namespace: c.client.namespace, Keys: keys, Strong: true})
		if err != nil {
			return false, err
		}
		v := newView(c.srv.slack, keys, found)
		for _, guard := range watched {
			if v.read[v.position[guard.Key]].Revision != guard.Revision {
				return false, nil
			}
		}
		begin()
		for i := range steps {
			if v.execute(c, &steps[i]); len(c.out.Bytes)-from > maxTransactionReply {
				c.out.Bytes, c.out.Errors = c.out.Bytes[:from], failed
				return false, session.ErrPayloadTooLarge
			}
		}
		if len(v.ops) == 0 {
			return true, nil
		}
		_, err = c.changeOnce(session.ChangeValues{Namespace: c.client.namespace, Guards: v.guards(), Ops: v.ops})
		if err == nil {
			return true, nil
		}
		c.out.Bytes, c.out.Errors = c.out.Bytes[:from], failed
		if !errors.Is(err, session.ErrVersionConflict) {
			return false, err
		}
		if time.Since(began) > c.srv.cfg.Timeout || attempt > 0 && !pause(c.srv.ctx, attempt) {
			return false, session.ErrOverloaded.With("the values change too often")
		}
	}
}
