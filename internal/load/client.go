package load

import (
	"context"
	"time"
)

// connectPause is the pause after a failed attempt to connect.
const connectPause = 20 * time.Millisecond

// client sends one request after the other until the run is over.
type client struct {
	run        *run
	writer     writer
	connection connection
	number     int           // chooses the node, modulo the number of nodes; incremented when the connection is lost
	lost       bool          // set if the last connection was lost and is not replaced yet
	interval   float64       // average time between two requests in nanoseconds; 0 without a rate, and with profile Checked
	due        time.Duration // when the next request is due, counted from the start of the run; unused if interval is 0
	late       bool          // set if the client was still busy when this request was due
}

// loop sends requests until the run is over.
func (c *client) loop(ctx context.Context) {
	defer c.connection.close()
	for c.pace(ctx) && c.next(ctx) {
	}
}

// pair sends the next write of profile Checked, and then the read that must show it.
func (c *client) pair(ctx context.Context) {
	for c.next(ctx) && c.writer.checked.unread {
	}
}

// next sends one request. It returns false if the run is over.
func (c *client) next(ctx context.Context) bool {
	if c.run.stopped.Load() {
		return false
	}
	counted := c.run.now() >= c.run.options.WarmUp
	if counted && !c.run.claim() {
		return false
	}
	if c.run.options.Send != nil {
		return c.call(ctx, counted)
	}
	return c.once(ctx, counted)
}

// call sends one request with Options.Send and records the result. It returns false if the run was interrupted.
func (c *client) call(ctx context.Context, counted bool) bool {
	k, start := c.writer.choose(), c.begin()
	err := c.run.options.Send(ctx, c.number, k.String())
	switch {
	case err == nil:
		c.succeeded(k, start, c.run.now(), counted)
	case ctx.Err() == nil:
		c.failed(k, start, c.run.now(), counted, 0, "", err.Error())
	case counted:
		c.run.tally.abandoned.Add(1)
	}
	return ctx.Err() == nil
}

// once sends one request and records the result. It returns false if the run was interrupted. Requests of the warm-up
// are not counted in the result.
func (c *client) once(ctx context.Context, counted bool) bool {
	k, addr := c.writer.choose(), c.run.options.Addrs[c.number%len(c.run.options.Addrs)]
	if c.connection.conn == nil {
		start := c.begin()
		if err := c.connection.open(ctx, addr); err != nil {
			return c.broken(ctx, k, start, counted, err, "connect_failed")
		}
		if c.lost {
			c.lost = false
			c.run.tally.reconnects.Add(1)
		}
	}
	var lifetime time.Duration
	if k == create && !c.run.options.ExpireAt.IsZero() {
		lifetime = time.Until(c.run.options.ExpireAt)
	}
	request := c.writer.request(k, addr, c.run.sequence(k), lifetime)
	start := c.begin()
	response, err := c.connection.exchange(request, start)
	if err != nil {
		return c.broken(ctx, k, start, counted, err, "connection_lost")
	}
	c.recordResponse(k, start, counted, response)
	if response.closes {
		c.connection.close()
	}
	return true
}

// begin returns the time from which the latency of a request is measured. If the client was still busy when the request was
// due, this is the time at which it was due. Otherwise it is the current time, because the latency must not include how
// late the system wakes up an idle client.
func (c *client) begin() time.Duration {
	if c.late {
		return c.due
	}
	return c.run.now()
}

// pace waits until the next request is due. The time between two requests is random and has an exponential distribution, as
// if they came from many independent users. A client that is late sends its overdue requests without pauses. pace returns
// false if the run is over.
func (c *client) pace(ctx context.Context) bool {
	if c.interval == 0 {
		return true
	}
	c.due += time.Duration(c.writer.rng.ExpFloat64() * c.interval)
	early := c.due - c.run.now()
	c.late = early <= 0
	return c.late || c.run.wait(ctx, early)
}
