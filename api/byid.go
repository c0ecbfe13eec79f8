package api

import (
	"cmp"
	"encoding/json"
	"errors"

	"github.com/holdfastdb/holdfast/session"
)

// sessionIDParam reads the session id from the path. An invalid id gets the same answer as an unknown one.
func (c *call) sessionIDParam() (session.ID, error) {
	text, err := c.param("id")
	if err != nil {
		return session.ID{}, noSuchSession()
	}
	id, err := session.FindID(text)
	if err != nil {
		return session.ID{}, noSuchSession()
	}
	return id, nil
}

func noSuchSession() error {
	return session.ErrNotFound.With("the session does not exist, or it belongs to another user")
}

// identifyForID returns the caller of a request for a session by its id, and whether the caller may access the sessions of every
// user. This needs a service key without the header Holdfast-Session. With a session token the caller may access only the sessions
// of the token's user. Any other credential is an error.
func (c *call) identifyForID() (who caller, allUsers bool, err error) {
	if who, err = c.identify(); err != nil {
		return who, false, err
	}
	if who.credential == credentialKey && !who.hasToken {
		return who, true, nil
	}
	_, err = who.needSession()
	return who, false, err
}

// byID answers GET /api/sessions/by-id/:id/.
func (s *Server) byID(c *call) error {
	who, allUsers, err := c.identifyForID()
	if err != nil {
		return err
	}
	view, own, err := s.readByID(c, &who, allUsers)
	if err != nil {
		return err
	}
	return s.answerRead(c, &view, etagForms{bare: true, of: view.Session.ID}, own)
}

func (s *Server) readByID(c *call, who *caller, allUsers bool) (view session.View, own bool, err error) {
	at, err := c.consistency(who)
	if err != nil {
		return view, false, err
	}
	access := who.keyAccess()
	id, unknown := c.sessionIDParam()
	if !allUsers {
		var mine *session.View
		if access, mine, err = s.sessionAccess(c, who); err != nil {
			return view, false, err
		}
		if id == mine.Session.ID {
			return *mine, true, nil
		}
		at = session.Consistency{AtLeast: mine.Index}
	}
	if unknown != nil {
		return view, false, unknown
	}
	view, err = s.sessions.ByID(c.ctx, id, at)
	if err == nil && !access.Reaches(&view.Session) || !allUsers && errors.Is(err, session.ErrNotFound) {
		err = session.AsOf(noSuchSession(), view.Index)
	}
	return view, false, err
}

// patchByID answers PATCH /api/sessions/by-id/:id/. A session token may change the label of its user's sessions. A service
// key without the header Holdfast-Session may change the data of any session.
func (s *Server) patchByID(c *call) error {
	who, allUsers, err := c.identifyForID()
	if err != nil {
		return err
	}
	id, unknown := c.sessionIDParam() // this error is returned below, after the rest of the request is validated
	var request session.Patch
	var versions []uint64
	if allUsers {
		request, versions, err = c.dataPatch(&who, id)
	} else {
		request, versions, err = c.labelPatch(&who, id)
	}
	if err = cmp.Or(err, unknown); err != nil {
		return err
	}
	request.Target = id
	return s.patch(c, request, versions, who.validToken && id == who.token.ID)
}

func (c *call) labelPatch(who *caller, of session.ID) (request session.Patch, versions []uint64, err error) {
	if err := c.checkConsistencyHeaders(who); err != nil {
		return request, nil, err
	}
	if versions, err = c.ifMatch(etagForms{bare: true, of: of}); err != nil {
		return request, nil, err
	}
	body, err := c.readBody(true)
	if err != nil {
		return request, nil, err
	}
	request = session.Patch{Actor: c.actor(who)}
	err = session.EachMember(body, func(name string, value json.RawMessage) error {
		if name != "label" {
			return session.ErrInvalidRequest.With("unknown field %q: with a session token only the label can be changed", truncate(name))
		}
		return clearable(&request.Label)(name, value) // null removes the label
	})
	if err != nil {
		return request, nil, err
	}
	if request.Label == nil {
		return request, nil, session.ErrInvalidRequest.With("the field \"label\" is missing")
	}
	request.Idempotency, err = c.idempotency(who, body)
	return request, versions, err
}

// deleteByID answers DELETE /api/sessions/by-id/:id/.
func (s *Server) deleteByID(c *call) error {
	who, _, err := c.identifyForID()
	if err != nil {
		return err
	}
	if err := c.checkConsistencyHeaders(&who); err != nil {
		return err
	}
	request := session.Revoke{Actor: c.actor(&who)}
	if request.Target, err = c.sessionIDParam(); err != nil {
		return err
	}
	if request.Idempotency, err = c.idempotency(&who, nil); err != nil {
		return err
	}
	outcome, err := s.sessions.Revoke(c.ctx, request)
	if err != nil {
		return err
	}
	c.reportWrite(outcome.Index)
	if who.credential == credentialSession && request.Target == who.token.ID {
		c.clearToken()
	}
	return c.noContent()
}
