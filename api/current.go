package api

import (
	"cmp"
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

// current answers GET and HEAD /api/sessions/current/. Frontends call it on every page, so it is the most frequent
// call.
func (s *Server) current(c *call) error {
	who, err := c.identify()
	if err != nil {
		return err
	}
	view, err := s.ownSession(c, &who)
	if err != nil {
		return err
	}
	// Accept only ETags with the session's id. A version alone is not unique: after another user has logged in, the new
	// session may have the version of the old one.
	return s.answerRead(c, &view, etagForms{of: view.Session.ID}, true)
}

// answerRead answers a read of one session: with 304 if If-None-Match lists its version, else with the session.
func (s *Server) answerRead(c *call, view *session.View, form etagForms, current bool) error {
	same, err := c.ifNoneMatch(form, view.Session.Version)
	if err != nil {
		return err
	}
	if same {
		c.index = view.Index
		c.setSessionHeaders(view)
		c.head(http.StatusNotModified)
		return nil
	}
	return s.answerSession(c, http.StatusOK, view, "", current)
}

// ownSession returns the session that the request acts for.
func (s *Server) ownSession(c *call, who *caller) (session.View, error) {
	at, err := c.consistency(who)
	if err != nil {
		return session.View{}, err
	}
	touch, err := c.touch()
	if err != nil {
		return session.View{}, err
	}
	token, err := who.needSession()
	if err != nil {
		return session.View{}, err
	}
	return s.sessions.Get(c.ctx, token, c.client, touch, at)
}

// patchCurrent answers PATCH /api/sessions/current/.
func (s *Server) patchCurrent(c *call) error {
	who, err := c.identify()
	if err != nil {
		return err
	}
	if _, err := who.needSession(); err != nil {
		return err
	}
	request, versions, err := c.dataPatch(&who, who.token.ID)
	if err != nil {
		return err
	}
	return s.patch(c, request, versions, true)
}

// dataActor is call.actor for a request that writes a session's data. It reads the header "Holdfast-Authority: session", which a
// backend sends when it forwards data that a browser has written. The request then can't write fields that need a service key,
// although it has one.
func (c *call) dataActor(who *caller) (session.Actor, error) {
	actor := c.actor(who)
	text, there, err := c.header(headerAuthority)
	switch {
	case err != nil || !there:
		return actor, err
	case text != "session":
		return actor, session.ErrInvalidRequest.With("the header Holdfast-Authority must have the value session")
	case actor.Service && !who.hasToken:
		return actor, session.ErrInvalidRequest.With("the header Holdfast-Authority limits a write to the rights of a session, but the request has none: " +
			"send its token in Holdfast-Session")
	}
	actor.ForUser = actor.Service
	return actor, nil
}

// starter is call.actor for a request that creates a session, with or without data of its own or carried data.
func (c *call) starter(who *caller, hasData bool) (session.Actor, error) {
	if hasData {
		return c.dataActor(who)
	}
	return c.actor(who), nil
}

// dataPatch reads a merge patch for one session's data. It also returns the versions that If-Match accepts.
func (c *call) dataPatch(who *caller, of session.ID) (request session.Patch, versions []uint64, err error) {
	if err := c.checkConsistencyHeaders(who); err != nil {
		return request, nil, err
	}
	if versions, err = c.ifMatch(etagForms{bare: true, of: of}); err != nil {
		return request, nil, err
	}
	body, err := c.patchBody()
	if err != nil {
		return request, nil, err
	}
	request = session.Patch{Patch: body}
	if request.Actor, err = c.dataActor(who); err != nil {
		return request, nil, err
	}
	request.Idempotency, err = c.idempotency(who, body)
	return request, versions, err
}

// patchBody reads a merge patch. Package session validates its contents.
func (c *call) patchBody() ([]byte, error) {
	body, err := c.readBody(true)
	if err != nil {
		return nil, err
	}
	if len(body) == 0 {
		return nil, session.ErrInvalidRequest.With("the body must be a merge patch: a JSON object with the changes to the session's data")
	}
	return body, nil
}

func (s *Server) patch(c *call, request session.Patch, versions []uint64, current bool) error {
	view, err := tryVersions(versions, func(version uint64) (session.View, error) {
		request.IfVersion = version
		return s.sessions.Patch(c.ctx, request)
	})
	if err != nil {
		return err
	}
	c.reportWrite(view.Index)
	return s.answerSession(c, http.StatusOK, &view, "", current)
}

// refresh answers POST /api/sessions/refresh/.
func (s *Server) refresh(c *call) error {
	who, err := c.identifyWriter()
	if err != nil {
		return err
	}
	token, err := who.needSession()
	if err != nil {
		return err
	}
	body, err := c.readBody(false)
	if err != nil {
		return err
	}
	request := session.Refresh{Actor: c.actor(&who), Token: token}
	if err := readObject(body, members{"rotate": &request.Rotate}); err != nil {
		return err
	}
	if request.Idempotency, err = c.idempotency(&who, body); err != nil {
		return err
	}
	refreshed, err := s.sessions.Refresh(c.ctx, request)
	if err != nil {
		return err
	}
	return s.answerRefreshed(c, &refreshed)
}

// answerRefreshed sends the session, and its new token if there is one.
func (s *Server) answerRefreshed(c *call, refreshed *session.Refreshed) error {
	text := ""
	if refreshed.Token != nil {
		text = refreshed.Token.Reveal()
		// The cookie lasts for the rest of the session's absolute lifetime.
		c.setToken(text, refreshed.Session.AbsoluteExpiresAt.Sub(refreshed.Now), refreshed.Session.Remember)
	}
	c.reportWrite(refreshed.Index)
	return s.answerSession(c, http.StatusOK, &refreshed.View, text, true)
}

// deleteCurrent answers DELETE /api/sessions/current/, the logout. An invalid token, or a token of an ended session,
// gets 204 too, because the result is what the caller wants.
func (s *Server) deleteCurrent(c *call) error {
	who, err := c.identifyWriter()
	if err != nil {
		return err
	}
	if _, err := who.needSession(); err != nil && !who.hasToken {
		return err
	}
	var idem *session.Idempotency
	if who.validToken {
		if idem, err = c.idempotency(&who, nil); err != nil {
			return err
		}
	}
	if err := s.endOwnSession(c, &who, idem); err != nil {
		return err
	}
	return c.noContent()
}

// endOwnSession ends the caller's session if it's still live, and deletes the browser's cookies.
func (s *Server) endOwnSession(c *call, who *caller, idem *session.Idempotency) error {
	if who.validToken {
		outcome, err := s.sessions.Revoke(c.ctx, session.Revoke{Actor: c.actor(who), Idempotency: idem})
		if err != nil && session.CodeOf(err) != session.CodeSessionInvalid {
			return err
		}
		// If the session had already ended, there is no outcome, and the index for the answer is in the error.
		c.index = cmp.Or(outcome.Index, session.IndexOf(err))
	}
	if err := s.revokeOtherTokens(c, who); err != nil {
		return err
	}
	c.clearToken()
	c.clearIndexCookie()
	return nil
}

// revokeOtherTokens ends the sessions of the browser's other token cookies. The answer cannot delete cookies that were
// set for another domain or path. With such a cookie, the browser would otherwise stay logged in.
func (s *Server) revokeOtherTokens(c *call, who *caller) error {
	if !who.fromCookie || !c.staleCookies {
		return nil
	}
	for _, token := range c.otherTokens(who.token.ID) {
		other := caller{credential: credentialSession, token: token, hasToken: true, validToken: true}
		outcome, err := s.sessions.Revoke(c.ctx, session.Revoke{Actor: c.actor(&other)})
		if err != nil && session.CodeOf(err) != session.CodeSessionInvalid {
			return err
		}
		c.index = cmp.Or(outcome.Index, session.IndexOf(err), c.index)
	}
	return nil
}
