package redis

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// The port sends the store at most turnBytes of growing changes at a time, and each counts as at least minTurnBytes. The store's
	// own queue then stays short enough for writes over HTTP, which give up much sooner.
	turnBytes    = 2 << 20
	minTurnBytes = 1 << 10
	// maxWaitingBytes limits the changes that have their turn or wait for it.
	maxWaitingBytes = 64 << 20
)

// turns queues the changes that can grow values. Redis clients don't retry, so a change keeps its place for as long as the queue moves.
type turns struct {
	taken   *semaphore.Weighted
	waiting atomic.Int64 // bytes
	moved   atomic.Int64 // when the store last decided a growing change, as a time.Duration since Server.started
}

// congested reports whether a growing change would have to wait.
func (t *turns) congested() bool { return t.waiting.Load() > turnBytes }

// changeOnce executes a change. If it can grow values, it first waits for its turn, which lasts until endTurn.
func (c *conn) changeOnce(r session.ChangeValues) ([]session.ValueResult, error) {
	t, since, grows := &c.srv.turns, time.Now(), session.ValuesGrow(r.Ops)
	if grows && c.turn == 0 {
		if err := c.awaitTurn(int64(min(max(changeSize{}.plus(r.Ops).bytes, minTurnBytes), turnBytes))); err != nil {
			return nil, err
		}
		// The timeout starts when the queue last moved. So an overload doesn't use it up, but an outage does.
		if moved := c.srv.started.Add(time.Duration(t.moved.Load())); moved.After(since) {
			since = moved
		}
	}
	results, err := awaitSince(c, since, func(ctx context.Context) ([]session.ValueResult, error) { return c.srv.cfg.Store.ChangeValues(ctx, r) })
	if grows && (err == nil || errors.Is(err, session.ErrVersionConflict)) {
		t.moved.Store(int64(time.Since(c.srv.started)))
	}
	if errors.Is(err, session.ErrPayloadTooLarge) {
		if r.Validate() != nil {
			return nil, errLargeChange
		}
		return nil, errLargeRewrite
	}
	for i := range results {
		if results[i] != (session.ValueResult{}) { // the operation has found or created a value
			c.noteExisting(r.Ops[i].Key)
		}
	}
	return results, err
}

func (c *conn) awaitTurn(weight int64) error {
	t, began := &c.srv.turns, time.Now()
	c.busy.Store(began.UnixNano())
	if t.waiting.Add(weight) > maxWaitingBytes || t.taken.Acquire(c.ctx, weight) != nil {
		t.waiting.Add(-weight)
		return session.ErrQueueTooLong
	}
	c.turn = weight
	// Clients that time out send the command again on another connection. Executing every copy would keep the overload going.
	if time.Since(began) > session.MaxQueueTime && c.clientLeft() {
		return session.ErrQueueTooLong
	}
	return nil
}

// clientLeft reports whether the client has closed the connection.
func (c *conn) clientLeft() bool {
	c.limited = true // limitReceiving replaces the deadline
	_ = c.net.SetReadDeadline(time.Now().Add(time.Millisecond))
	err := c.in.readAhead()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// endTurn ends the connection's turn, if it has one. Call it before writing replies, which can wait for a slow client.
func (c *conn) endTurn() {
	if c.turn > 0 {
		c.srv.turns.taken.Release(c.turn)
		c.srv.turns.waiting.Add(-c.turn)
		c.turn = 0
	}
}
