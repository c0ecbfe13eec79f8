package api

import (
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// stepUp serves POST /api/sessions/step-up/: the caller's session gets a new login of its user, and a new token. The
// login is proved by a login JWT, or stated by a backend with a service key.
func (s *Server) stepUp(c *request.Call) error {
	if _, err := c.Consistency(); err != nil {
		return err
	}
	switch c.Caller.Credential {
	case request.CredentialNone:
		return session.ErrLoginInvalid.With("A step-up needs a new login JWT (`Authorization: Bearer <jwt>`) or a service key, and the session token.")
	case request.CredentialSession:
		return session.ErrForbidden.With("A session token cannot prove a new login: that needs a login JWT or a service key.")
	}
	if !c.Caller.ValidToken {
		return session.ErrSessionInvalid
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return err
	}
	req := session.StepUp{Actor: c.Actor(), Token: c.Caller.Token}
	if err := request.ReadObject(body, request.Members{"auth": authReader(&req.Auth)}); err != nil {
		return err
	}
	if c.Caller.Credential == request.CredentialLogin {
		if err := c.CountLogin(); err != nil {
			return err
		}
		if req.Auth, err = newLogin(c.Caller.Login, &req.Auth); err != nil {
			return err
		}
	} else if req.Auth.Time == 0 {
		return session.ErrInvalidRequest.With("the field \"auth.time\" is missing: set it to the time at which the user logged in again")
	}
	if req.Idempotency, err = c.Idempotency(body); err != nil {
		return err
	}
	refreshed, err := s.sessions.StepUp(c.Ctx, req)
	if err != nil {
		return err
	}
	return s.respondToRefresh(c, &refreshed)
}

// newLogin returns the login that a JWT proves for a step-up. The time of the login must be in the JWT: a provider also
// issues new JWTs to users who have not authenticated again.
func newLogin(login *auth.Login, named *session.Auth) (session.Auth, error) {
	switch {
	case *named != session.Auth{}:
		return session.Auth{}, session.ErrForbidden.With("the field \"auth\" needs a service key, because a login JWT already contains its values")
	case login.AuthTime.IsZero():
		return session.Auth{}, session.ErrLoginInvalid.With("The login JWT does not say when the user authenticated: ask the login issuer for the claim auth_time, usually with max_age, or name the claim that has the time in --jwt-auth-time-claim.")
	}
	return login.Auth(), nil
}
