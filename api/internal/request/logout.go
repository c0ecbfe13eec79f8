package request

import (
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/session"
)

// EndOwnSession ends the caller's session if it's still live, and deletes the browser's cookies.
func (c *Call) EndOwnSession(idem *session.Idempotency) error {
	// Keep going if the user closes the page. Unlike other writes, a logout of these tokens does no harm if it's late.
	ctx, cancel := context.WithDeadline(context.WithoutCancel(c.Ctx), c.deadline.at)
	defer cancel()
	if c.Caller.ValidToken {
		outcome, err := c.node.services.Sessions.Revoke(ctx, session.Revoke{Actor: c.Actor(), Idempotency: idem})
		if err != nil && session.CodeOf(err) != session.CodeSessionInvalid {
			return err
		}
		// If the session had already ended, there is no outcome, and the index for the response is in the error.
		c.Index = cmp.Or(outcome.Index, session.IndexOf(err))
	}
	if err := c.RevokeOtherTokens(ctx); err != nil {
		return err
	}
	c.ClearToken()
	c.clearIndexCookie()
	return nil
}

// RevokeOtherTokens ends the sessions of the browser's other token cookies. The response cannot delete cookies that were
// set for another domain or path. With such a cookie, the browser would otherwise stay logged in.
func (c *Call) RevokeOtherTokens(ctx context.Context) error {
	if !c.Caller.fromCookie || !c.staleCookies {
		return nil
	}
	for _, token := range c.otherTokens(c.Caller.Token.ID) {
		other := c.actorOf(&caller{Credential: CredentialSession, Key: noKey, Token: token, ValidToken: true})
		outcome, err := c.node.services.Sessions.Revoke(ctx, session.Revoke{Actor: other})
		if err != nil && session.CodeOf(err) != session.CodeSessionInvalid {
			return err
		}
		c.Index = cmp.Or(outcome.Index, session.IndexOf(err), c.Index)
	}
	return nil
}

// AwaitNodes calls AppliedEverywhere, and returns the JSON fields that name the nodes.
func (c *Call) AwaitNodes(index session.Index, listAll bool) (fields []byte) {
	on, missing, err := c.AppliedEverywhere(index)
	if listAll {
		fields = AppendTexts([]byte(`,"applied_on":`), on)
	}
	if listAll || err != nil {
		fields = AppendTexts(append(fields, `,"missing":`...), missing)
	}
	return fields
}

// AppliedEverywhere waits until no node accepts the sessions that ended at this log index. It may wait longer than
// RequestTimeout, because a timeout error would suggest that the sessions have not ended. If it returns an error, the
// nodes in "missing" may still accept the sessions for a while.
func (c *Call) AppliedEverywhere(index session.Index) (on, missing []string, err error) {
	ctx, cancel := context.WithDeadline(c.Request.Context(), c.LastMoment())
	defer cancel()
	on, missing, err = c.node.services.Applied(ctx, index.Index)
	if err != nil {
		c.Log().Warn("some nodes may still accept the sessions ended by a log out everywhere",
			"missing", missing, "error", err, "request_id", c.ID)
	}
	return on, missing, err
}
