package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// current serves GET and HEAD /api/sessions/current/. Frontends call it on every page, so it is the most frequent
// call.
func (s *Server) current(c *request.Call) error {
	view, err := s.ownSession(c)
	if err != nil {
		return err
	}
	// Accept only ETags with the session's id. A version alone is not unique: after another user has logged in, the new
	// session may have the version of the old one.
	return s.respondToRead(c, &view, request.ETagForms{Of: view.Session.ID}, true)
}

// respondToRead responds to a read of one session: with 304 if If-None-Match lists its version, else with the session.
func (s *Server) respondToRead(c *request.Call, view *session.View, form request.ETagForms, current bool) error {
	same, err := c.IfNoneMatch(form, view.Session.Version)
	if err != nil {
		return err
	}
	if same {
		c.Index = view.Index
		setSessionHeaders(c, view)
		c.WriteHeader(http.StatusNotModified)
		return nil
	}
	return s.respondWithSession(c, http.StatusOK, view, "", current)
}

// ownSession returns the session that the request acts for.
func (s *Server) ownSession(c *request.Call) (session.View, error) {
	at, err := c.Consistency()
	if err != nil {
		return session.View{}, err
	}
	touch, err := c.Touch()
	if err != nil {
		return session.View{}, err
	}
	token, err := c.Caller.NeedSession()
	if err != nil {
		return session.View{}, err
	}
	return s.sessions.Get(c.Ctx, token, c.Client, touch, at)
}

// patchCurrent serves PATCH /api/sessions/current/.
func (s *Server) patchCurrent(c *request.Call) error {
	if _, err := c.Caller.NeedSession(); err != nil {
		return err
	}
	req, versions, err := dataPatch(c, c.Caller.Token.ID)
	if err != nil {
		return err
	}
	return s.patch(c, req, versions, true)
}

// dataActor is Call.Actor for a request that writes a session's data. It reads the header "Holdfast-Authority: session", which a
// backend sends when it forwards data that a browser has written. The request then can't write fields that need a service key,
// although it has one.
func dataActor(c *request.Call) (session.Actor, error) {
	actor := c.Actor()
	text, there, err := c.HeaderValue(request.HeaderAuthority)
	switch {
	case err != nil || !there:
		return actor, err
	case text != "session":
		return actor, session.ErrInvalidRequest.With("the header Holdfast-Authority must have the value session")
	case actor.Service && !c.Caller.HasToken:
		return actor, session.ErrInvalidRequest.With("the header Holdfast-Authority limits a write to the rights of a session, but the request has none: " +
			"send its token in Holdfast-Session")
	}
	actor.ForUser = actor.Service
	return actor, nil
}

// starter is Call.Actor for a request that creates a session, with or without data of its own or carried data.
func starter(c *request.Call, hasData bool) (session.Actor, error) {
	if hasData {
		return dataActor(c)
	}
	return c.Actor(), nil
}

// dataPatch reads a merge patch for one session's data. It also returns the versions that If-Match accepts.
func dataPatch(c *request.Call, of session.ID) (req session.Patch, versions []uint64, err error) {
	if _, err := c.Consistency(); err != nil {
		return req, nil, err
	}
	if versions, err = c.IfMatch(request.ETagForms{Bare: true, Of: of}); err != nil {
		return req, nil, err
	}
	body, err := patchBody(c)
	if err != nil {
		return req, nil, err
	}
	req = session.Patch{Patch: body}
	if req.Actor, err = dataActor(c); err != nil {
		return req, nil, err
	}
	req.Idempotency, err = c.Idempotency(body)
	return req, versions, err
}

// patchBody reads a merge patch. Package session validates its contents.
func patchBody(c *request.Call) ([]byte, error) {
	body, err := c.ReadBody(true)
	if err != nil {
		return nil, err
	}
	if len(body) == 0 {
		return nil, session.ErrInvalidRequest.With("the body must be a merge patch: a JSON object with the changes to the session's data")
	}
	return body, nil
}

func (s *Server) patch(c *request.Call, req session.Patch, versions []uint64, current bool) error {
	view, err := request.TryVersions(versions, func(version uint64) (session.View, error) {
		req.IfVersion = version
		return s.sessions.Patch(c.Ctx, req)
	})
	if err != nil {
		return err
	}
	c.ReportWrite(view.Index)
	return s.respondWithSession(c, http.StatusOK, &view, "", current)
}

// refresh serves POST /api/sessions/refresh/.
func (s *Server) refresh(c *request.Call) error {
	if _, err := c.Consistency(); err != nil {
		return err
	}
	token, err := c.Caller.NeedSession()
	if err != nil {
		return err
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return err
	}
	req := session.Refresh{Actor: c.Actor(), Token: token}
	if err := request.ReadObject(body, request.Members{"rotate": &req.Rotate}); err != nil {
		return err
	}
	if req.Idempotency, err = c.Idempotency(body); err != nil {
		return err
	}
	refreshed, err := s.sessions.Refresh(c.Ctx, req)
	if err != nil {
		return err
	}
	return s.respondToRefresh(c, &refreshed)
}

// respondToRefresh sends the session, and its new token if there is one. A token that came in the HttpOnly cookie is
// replaced only there, because scripts can read the body.
func (s *Server) respondToRefresh(c *request.Call, refreshed *session.Refreshed) error {
	text := ""
	if refreshed.Token != nil {
		text = refreshed.Token.Reveal()
		// The cookie lasts for the rest of the session's absolute lifetime.
		c.SetToken(text, refreshed.Session.AbsoluteExpiresAt.Sub(refreshed.Now), refreshed.Session.Remember)
	}
	if c.Caller.FromCookie() {
		text = ""
	}
	c.ReportWrite(refreshed.Index)
	return s.respondWithSession(c, http.StatusOK, &refreshed.View, text, true)
}

// deleteCurrent serves DELETE /api/sessions/current/, the logout. An invalid token, or a token of an ended session,
// gets 204 too, because the result is what the caller wants.
func (s *Server) deleteCurrent(c *request.Call) (err error) {
	if _, err := c.Consistency(); err != nil {
		return err
	}
	if _, err := c.Caller.NeedSession(); err != nil && !c.Caller.HasToken {
		return err
	}
	var idem *session.Idempotency
	if c.Caller.ValidToken {
		if idem, err = c.Idempotency(nil); err != nil {
			return err
		}
	}
	if err := c.EndOwnSession(idem); err != nil {
		return err
	}
	return c.NoContent()
}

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
