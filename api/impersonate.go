package api

import (
	"encoding/json"
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

// impersonate answers POST /api/sessions/impersonate/: a member of the staff gets a session as another user. The token is
// in the body only, because a cookie would replace the staff member's own session.
func (s *Server) impersonate(c *call) error {
	request, _, err := c.impersonation()
	if err != nil {
		return err
	}
	created, err := s.sessions.Impersonate(c.ctx, request)
	if err != nil {
		return err
	}
	return s.answerSession(c, http.StatusCreated, &created.View, created.Token.Reveal(), false)
}

// checkImpersonation refuses a request that impersonate would refuse. The body can be read again.
func (s *Server) checkImpersonation(c *call) error {
	request, staff, err := c.impersonation()
	if err != nil {
		return err
	}
	if err := request.Valid(); err != nil {
		return err
	}
	view, err := s.sessions.Get(c.ctx, staff, session.Client{}, false, session.Consistency{})
	if err != nil {
		return err
	}
	return request.Actor.Access(&view.Session).MayImpersonate()
}

// impersonation reads the request, and returns it with the token of the staff member. The body can be read again.
func (c *call) impersonation() (request session.Impersonate, staff session.Token, err error) {
	who, _, err := c.identifyService()
	if err != nil {
		return request, staff, err
	}
	if !who.hasToken {
		return request, staff, session.ErrInvalidRequest.With("the header Holdfast-Session is missing: it names the session of the staff member")
	}
	if !who.validToken {
		return request, staff, session.ErrSessionInvalid
	}
	body, err := c.readBody(false)
	if err != nil {
		return request, staff, err
	}
	c.unread(body)
	if request, err = parseImpersonate(body); err != nil {
		return request, staff, err
	}
	request.Lenient = c.prefersLenient()
	if request.TenantID, err = who.keyAccess().TenantOfNew(request.TenantID); err != nil {
		return request, staff, err
	}
	if request.Actor, err = c.starter(&who, len(request.Data) > 0); err != nil {
		return request, staff, err
	}
	request.Idempotency, err = c.idempotency(&who, body)
	return request, who.token, err
}

func parseImpersonate(body []byte) (session.Impersonate, error) {
	var request session.Impersonate
	err := readObject(body, members{
		"user_id": &request.UserID, "tenant_id": &request.TenantID, "reason": &request.Reason, "lifetime": &request.Lifetime,
		"data": (*json.RawMessage)(&request.Data), "writable_keys": &request.Writable,
		"app": &request.Profile.App, "email": &request.Profile.Email, "name": &request.Profile.Name, "groups": &request.Profile.Groups,
	})
	return request, err
}
