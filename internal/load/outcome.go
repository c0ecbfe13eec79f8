package load

import (
	"context"
	"errors"
	"net"
	"time"
)

// Outcome describes a request that has ended, with or without a response.
type Outcome struct {
	Kind  string // "read", "patch", "create", "logout" or "read after logout"
	Write bool
	// Sent is the time at which the request was sent. If Options.RatePerSecond is set and the client was late, it is the
	// time at which the request was due. With profile Checked, it is always the time of sending.
	Sent, Received time.Time
	OK             bool
	Code, Detail   string // error code, such as "timeout" or "no_leader", and message; empty if OK is true
}

// recordResponse is called for each request that got a response, whatever the status. It records the result.
func (c *client) recordResponse(k kind, start time.Duration, counted bool, resp *response) {
	now := c.run.now()
	if ok, code, detail := c.accept(k, resp); !ok {
		c.failed(k, start, now, counted, resp.status, code, detail)
		return
	}
	c.succeeded(k, start, now, counted)
}

func (c *client) succeeded(k kind, start, now time.Duration, counted bool) {
	c.run.tally.success(k, start, now, counted)
	if c.run.options.Responded != nil {
		c.report(k, start, now, true, "", "")
	}
}

// accept reports whether a response is the expected one. If it is not, accept also returns what is wrong.
func (c *client) accept(k kind, resp *response) (ok bool, code, detail string) {
	switch {
	case c.run.options.Profile == Checked:
		code, detail = c.writer.verify(k, resp)
		return detail == "", code, detail
	case resp.status < 200 || resp.status >= 300:
		return false, string(resp.member("code")), string(resp.member("detail"))
	case c.run.options.Profile == Create && c.run.options.Tokens != nil:
		if err := c.run.options.Tokens.add(resp.member("token")); err != nil {
			return false, "malformed_response", err.Error()
		}
	}
	return true, "", ""
}

// failed is called for each request that failed. It records the error. The status is 0 if there was no response.
func (c *client) failed(k kind, start, now time.Duration, counted bool, status int, code, detail string) {
	c.writer.forgetChecked()
	c.run.tally.failure(k, start, now, counted, status, code, detail)
	if c.run.options.Responded != nil {
		c.report(k, start, now, false, code, detail)
	}
}

// broken is called for each request that got no response. It records the error, closes the connection and moves the
// client to the next node. It returns false if the run was interrupted.
func (c *client) broken(ctx context.Context, k kind, start time.Duration, counted bool, err error, code string) bool {
	c.connection.close()
	if ctx.Err() != nil { // the interruption probably caused the error
		if counted {
			c.run.tally.abandoned.Add(1)
		}
		return false
	}
	var netErr net.Error
	switch {
	case errors.Is(err, errMalformed):
		code = "malformed_response"
	case errors.As(err, &netErr) && netErr.Timeout():
		code = "timeout"
	}
	c.failed(k, start, c.run.now(), counted, 0, code, err.Error())
	c.lost = true
	c.number++
	if code == "connect_failed" {
		return c.run.wait(ctx, connectPause)
	}
	return true
}

// report calls Options.Responded.
func (c *client) report(k kind, start, end time.Duration, ok bool, code, detail string) {
	c.run.options.Responded(Outcome{
		Kind: k.String(), Write: k.writes(), Sent: c.run.start.Add(start), Received: c.run.start.Add(end),
		OK: ok, Code: code, Detail: detail,
	})
}
