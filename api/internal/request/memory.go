package request

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/session"
)

// shares are what a call has taken from the node's budget. Few calls need any, so they are allocated on demand.
type shares struct{ body, results budget.Share }

func (c *Call) memory() *shares {
	if c.shares == nil {
		b := c.node.cfg.Budget
		c.shares = &shares{budget.Share{Budget: b}, budget.Share{Budget: b, Kind: budget.Results}}
	}
	return c.shares
}

// Results returns the call's share for what it reads. A batch divides it among its calls.
func (c *Call) Results() *budget.Share { return &c.memory().results }

// JoinBatch makes the call part of a batch, whose meter counts what the call reads.
func (c *Call) JoinBatch(meter session.Meter) { c.batched, c.deadline.meter = true, meter }

// MeterReads makes the call's large reads wait for memory, and its lists for the CPU. The reads must not run concurrently, and may
// get session.ErrNoMemory.
func (c *Call) MeterReads() {
	c.deadline.queuesLists = true
	if !c.batched {
		c.deadline.meter = (*resultMeter)(c)
	}
}

// resultMeter is the session.Meter of a call that isn't part of a batch.
type resultMeter Call

func (m *resultMeter) Hold(bytes int) error {
	if bytes <= budget.FreeResults {
		return nil
	}
	return (*Call)(m).Results().Hold(bytes)
}

func (m *resultMeter) Await(ctx context.Context) error { return (*Call)(m).Results().Await(ctx) }

// reserveBody waits until the call may hold this much of its body. The rest of the body stays in the socket meanwhile.
func (c *Call) reserveBody(bytes int) error {
	if bytes <= budget.FreeInput || c.batched { // a batch's own body contains those of its calls
		return nil
	}
	body := &c.memory().body
	switch {
	case c.Caller.Credential != CredentialKey:
		body.Kind = budget.Public
	case !c.Route.Writes && c.Route.SavesNothing == nil, c.Route.NeedsOperator():
		body.Kind = budget.Others
	}
	if body.Fits(bytes) {
		return nil
	}
	if body.Kind == budget.Saves && c.Route.SavesNothing != nil && c.Route.SavesNothing(c) {
		body.Kind = budget.Others
	}
	began, waited := time.Now(), session.QueueTime(c.Ctx)
	if err := body.Reserve(c.Ctx, bytes, min(session.MaxQueueTime, c.node.cfg.RequestTimeout/2)-waited); err != nil {
		body.Release()
		_, _ = io.Copy(io.Discard, io.LimitReader(c.Request.Body, c.maxBody())) // otherwise the client might get a reset instead of the response
		return err
	}
	waited += time.Since(began)
	c.Ctx = session.WithQueueTime(c.Ctx, waited)
	c.Request = c.Request.WithContext(session.WithQueueTime(c.Request.Context(), waited))
	return nil
}

// receive reads a part of the body. It returns session.ErrNoMemory if the client stalls with a slot that others need.
func (c *Call) receive(into []byte) (int, error) {
	if c.shares == nil {
		return c.Request.Body.Read(into)
	}
	aborted := false
	stop := c.shares.body.TimeClient(func() {
		aborted = true
		_ = http.NewResponseController(c.w).SetReadDeadline(time.Now())
	})
	n, err := c.Request.Body.Read(into)
	if stop(n); aborted {
		return n, session.ErrNoMemory
	}
	return n, err
}

// transmit writes the body of the response. It breaks off if the client stalls with a slot that others need.
// An error means that the client has disconnected, so there is nobody to report it to.
func (c *Call) transmit(body []byte) {
	if c.shares != nil {
		c.shares.body.Release()
	}
	if c.shares == nil || !c.shares.results.Held() {
		_, _ = c.w.Write(body)
		return
	}
	abort := func() { _ = http.NewResponseController(c.w).SetWriteDeadline(time.Now()) }
	_ = budget.Write(c.w, body, func() func(int) { return c.shares.results.TimeClient(abort) })
}
