package api

import (
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// access checks the credentials of a read that needs a key or a session token. It returns what the caller may see, and the
// consistency with which to read that.
func (s *Server) access(c *request.Call) (session.Access, session.Consistency, error) {
	if c.Caller.KeyAlone() {
		at, err := c.Consistency()
		return c.Caller.KeyAccess(), at, err
	}
	access, view, err := s.sessionAccess(c)
	return access, session.Consistency{AtLeast: view.Index}, err // the session was read with the requested consistency
}

// sessionAccess returns the session that the request acts for, and what its holder may see in further reads.
func (s *Server) sessionAccess(c *request.Call) (session.Access, *session.View, error) {
	view, err := s.ownSession(c)
	if err != nil {
		return session.Access{}, &view, err
	}
	return s.rechecked(c).Access(&view.Session), &view, nil
}

// rechecked returns the actor of a request whose token or login JWT was just accepted. Further reads may wait, so from now on they
// check those again, as they do the key.
func (s *Server) rechecked(c *request.Call) *session.Actor {
	actor := c.Actor()
	c.Ctx = session.WithCredential(c.Ctx, session.CredentialOf(c.Ctx).And(func() error { return s.sessions.Recheck(&actor) }))
	return &actor
}
