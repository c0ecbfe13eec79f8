package traffic

import (
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// actForUser steps up a staff member's session, and acts for a user until the user logs out everywhere or the staff member
// logs out.
func (c *client) actForUser() {
	staff := c.create(c.users.Add(1), 0)
	if staff == nil {
		return
	}
	for range 1 + c.random.IntN(2) {
		if !c.stepUp(staff) {
			return
		}
	}
	user := c.users.Add(1)
	own, acting := c.create(user, 0), c.impersonate(staff, user)
	if acting == nil {
		return
	}
	c.patch(acting)
	h := c.randomConsistency()
	c.readThroughAll(acting, h)
	if c.chance(50) {
		c.logOut(staff)
		c.readThroughAll(acting, h)
		c.rememberEnded(acting)
		return
	}
	c.revokeAll(user)
	c.readThroughAll(acting, h)
	c.rememberEnded(acting)
	if own != nil {
		c.read(c.node(), own, h)
	}
	c.list(user, strong)
	c.useEnded()
}

// oldTokenUse is how long after a step-up a client still uses the old token. It is much shorter than the 30 s for which the
// token works, because a later use would end the session.
const oldTokenUse = 10 * time.Second

// stepUp steps up a session and uses its old and its new token. If a request with the old token got no response, it returns
// false: the request may still arrive much later, and would then end the session.
func (c *client) stepUp(s *session) bool {
	old := &session{number: s.number, user: s.user, token: s.token, level: s.level}
	began := time.Now()
	a := c.do(c.node(), s, Request{Kind: history.StepUp, Token: s.token, Level: s.level + 1, AtLeast: c.index})
	if a.Outcome != history.OK {
		s.tokenLost = a.Outcome == history.Unknown
		return false
	}
	s.token = a.Token
	for range 3 {
		c.read(c.node(), s, c.randomConsistency())
		if time.Since(began) > oldTokenUse {
			break
		}
		if c.chance(30) {
			c.patch(old)
		} else {
			c.read(c.node(), old, c.randomConsistency())
		}
		if old.noResponse.Load() {
			s.tokenLost = true
			return false
		}
	}
	return !s.noResponse.Load()
}

// LoginTime returns the time of the login with which a session steps up to a level. Each login must be newer than the last.
func LoginTime(level uint64) time.Time { return time.Unix(int64(level), 0).UTC() }

// impersonate creates a session in which a staff member acts for a user, or returns nil if the client got no token.
func (c *client) impersonate(staff *session, user uint32) *session {
	s := &session{user: user}
	r := Request{Kind: history.Create, Token: staff.token, User: name(user), N: c.n.Add(1), AtLeast: c.index}
	a := c.ask(c.node(), history.Op{User: user, Staff: staff.number}, r, func(op *history.Op, a *Response) { c.learn(op, s, a) })
	if a.Outcome != history.OK || a.Token == "" {
		return nil
	}
	c.keep(s)
	return s
}
