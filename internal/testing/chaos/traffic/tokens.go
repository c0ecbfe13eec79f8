package traffic

import "github.com/holdfastdb/holdfast/internal/testing/chaos/history"

// useTokens gets JWTs for a session and verifies each with the keys of all other nodes. After the logout, it asks every node
// for another JWT.
func (c *client) useTokens() {
	s := c.createWith(c.users.Add(1), Request{Proxied: true})
	if s == nil {
		return
	}
	for range 1 + c.random.IntN(3) {
		signer := c.node()
		a := c.issue(signer, s, c.randomConsistency())
		if a.Outcome != history.OK {
			continue
		}
		for _, node := range c.random.Perm(c.transport.Nodes()) {
			if node != signer {
				c.verify(node, s.user, a.Token)
			}
		}
	}
	if c.chance(30) {
		c.revokeAll(s.user)
	} else {
		c.revoke(s)
	}
	h := c.randomConsistency()
	for _, node := range c.random.Perm(c.transport.Nodes()) {
		c.issue(node, s, h)
	}
	c.rememberEnded(s)
	c.useEnded()
}

func (c *client) issue(node int, s *session, h consistency) Response {
	r := c.asked(history.Issue, h)
	r.Token, r.Proxied = s.token, h != strong && c.chance(60) // a proxy can't ask for a strong read
	return c.do(node, s, r)
}

// verify records no session, because a JWT remains valid after its session has ended.
func (c *client) verify(node int, user uint32, jwt string) {
	r := Request{Kind: history.Verify, Token: jwt, User: name(user)}
	c.ask(node, history.Op{User: user}, r, func(*history.Op, *Response) {})
}
