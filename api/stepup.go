package api

import (
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// stepUp answers POST /api/sessions/step-up/: the caller's session gets a new login of its user, and a new token. The
// login is proved by a login JWT, or stated by a backend with a service key.
func (s *Server) stepUp(c *call) error {
	who, err := c.identifyWriter()
	if err != nil {
		return err
	}
	switch who.credential {
	case credentialNone:
		return session.ErrLoginInvalid.With("A step-up needs a new login JWT (`Authorization: Bearer <jwt>`) or a service key, and the session token.")
	case credentialSession:
		return session.ErrForbidden.With("A session token cannot prove a new login: that needs a login JWT or a service key.")
	}
	if !who.validToken {
		return session.ErrSessionInvalid
	}
	body, err := c.readBody(false)
	if err != nil {
		return err
	}
	request := session.StepUp{Actor: c.actor(&who), Token: who.token}
	if err := readObject(body, members{"auth": authReader(&request.Auth)}); err != nil {
		return err
	}
	if who.credential == credentialLogin {
		if err := takeFromLimit(c, s.limits.creates, limitLogins); err != nil {
			return err
		}
		if request.Auth, err = newLogin(&who.login, &request.Auth); err != nil {
			return err
		}
	} else if request.Auth.Time == 0 {
		return session.ErrInvalidRequest.With("the field \"auth.time\" is missing: set it to the time at which the user logged in again")
	}
	if request.Idempotency, err = c.idempotency(&who, body); err != nil {
		return err
	}
	refreshed, err := s.sessions.StepUp(c.ctx, request)
	if err != nil {
		return err
	}
	return s.answerRefreshed(c, &refreshed)
}

// newLogin returns the login that a JWT proves for a step-up. The time of the login must be in the JWT: a provider also
// issues new JWTs to users who have not authenticated again.
func newLogin(login *auth.Login, named *session.Auth) (session.Auth, error) {
	switch {
	case *named != session.Auth{}:
		return session.Auth{}, session.ErrForbidden.With("the field \"auth\" needs a service key, because a login JWT already contains its values")
	case !login.HasAuthTime:
		return session.Auth{}, session.ErrLoginInvalid.With("The login JWT does not say when the user authenticated: ask the login issuer for the claim auth_time, usually with max_age, or name the claim that has the time in --jwt-auth-time-claim.")
	}
	return loginAuth(login), nil
}

// loginAuth returns what a session stores about a login JWT.
func loginAuth(login *auth.Login) session.Auth {
	stored := session.Auth{
		Issuer: login.Issuer, Subject: login.Subject, SID: login.SID, Method: session.MethodJWT, Level: login.Level, Methods: login.Methods,
	}
	if !login.AuthTime.IsZero() {
		stored.Time = session.FromStd(login.AuthTime)
	}
	return stored
}
