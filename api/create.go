package api

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// create answers POST /api/sessions/create/.
func (s *Server) create(c *call) error {
	who, err := c.identifyWriter()
	if err != nil {
		return err
	}
	switch who.credential {
	case credentialNone:
		return session.ErrLoginInvalid.With("Creating a session needs a login JWT (`Authorization: Bearer <jwt>`) or a service key.")
	case credentialSession:
		return session.ErrForbidden.With("A session token cannot create a session: that needs a login JWT or a service key.")
	}
	body, err := c.readBody(false)
	if err != nil {
		return err
	}
	request, err := parseCreate(body)
	if err != nil {
		return err
	}
	request.Lenient = c.prefersLenient()
	created, err := s.createFor(c, &who, &request, body)
	if err != nil {
		if who.credential == credentialKey { // so that noteRefusedLogin knows the user
			c.login = &auth.Login{UserID: request.UserID, TenantID: session.TenantOf(cmp.Or(who.key.Tenant, request.TenantID))}
		}
		return err
	}
	c.warnOfRejectedCookie()
	text := created.Token.Reveal()
	c.setToken(text, created.Session.AbsoluteExpiresAt.Sub(created.Session.CreatedAt), request.Remember)
	c.reportWrite(created.Index)
	return s.answerSession(c, http.StatusCreated, &created.View, text, true)
}

// createFor creates the session after the checks for the caller's credential.
func (s *Server) createFor(c *call, who *caller, request *session.Create, body []byte) (created session.Created, err error) {
	if who.credential == credentialLogin {
		if err = takeFromLimit(c, s.limits.creates, limitLogins); err == nil {
			err = s.createForLogin(request, who)
		}
	} else {
		err = s.createForService(c, request, who)
	}
	if err != nil {
		return created, err
	}
	if request.Actor, err = c.starter(who, len(request.Data.Bytes()) > 0 || len(request.Carry) > 0 && who.hasToken); err != nil {
		return created, err
	}
	if request.Idempotency, err = c.idempotency(who, body); err != nil {
		return created, err
	}
	return s.sessions.Create(c.ctx, *request)
}

// createForLogin fills in the user, the tenant and the authentication from the login JWT. The body must not contradict
// them. The body may shorten the operator's timeouts but not extend them.
func (s *Server) createForLogin(request *session.Create, who *caller) error {
	login := &who.login
	switch {
	case request.UserID != "" && request.UserID != login.UserID:
		return session.ErrForbidden.With("the field \"user_id\" differs from the user of the login JWT")
	case request.TenantID != "" && request.TenantID != login.TenantID:
		return session.ErrForbidden.With("the field \"tenant_id\" differs from the tenant of the login JWT")
	case request.Auth != (session.Auth{}):
		return session.ErrForbidden.With("the field \"auth\" needs a service key, because a login JWT already contains its values")
	case !request.Profile.IsZero():
		return session.ErrForbidden.With("the fields \"app\", \"email\", \"name\", and \"groups\" need a service key, because applications trust them")
	case request.Writable != nil:
		return session.ErrForbidden.With("the field \"writable_keys\" needs a service key: for login JWTs, the operator sets --jwt-writable-keys")
	case longer(request.IdleTimeout, s.cfg.Policy.IdleTimeout), longer(request.AbsoluteTimeout, s.cfg.Policy.AbsoluteTimeout):
		return session.ErrForbidden.With("timeouts longer than the operator's defaults need a service key")
	}
	request.UserID, request.TenantID = login.UserID, login.TenantID
	request.Auth = loginAuth(login)
	return nil
}

func longer(asked, allowed time.Duration) bool { return allowed > 0 && asked > allowed }

// createForService checks a create by a backend. If Holdfast-Session names a user's session, the new session must
// belong to the same user. If it names an anonymous session, or one that has ended, the new session may belong to
// anybody.
func (s *Server) createForService(c *call, request *session.Create, who *caller) (err error) {
	if request.TenantID, err = who.keyAccess().TenantOfNew(request.TenantID); err != nil {
		return err
	}
	if !who.validToken {
		return nil
	}
	view, err := s.sessions.Get(c.ctx, who.token, c.client, false, session.Consistency{})
	switch {
	case session.CodeOf(err) == session.CodeSessionInvalid:
		return nil
	case err != nil:
		return err
	case view.Session.UserID != "" && request.UserID != view.Session.UserID:
		return session.ErrForbidden.With("with Holdfast-Session, the new session must belong to the user of that session")
	}
	return nil
}

func parseCreate(body []byte) (session.Create, error) {
	var request session.Create
	var remember *bool
	err := session.EachCanonical(body, func(name string, value session.Canonical) error {
		var into any // a map of members would cost more than parsing the body
		switch name {
		case "user_id":
			into = &request.UserID
		case "tenant_id":
			into = &request.TenantID
		case "data":
			if !isNull(value.Bytes()) {
				request.Data = value
			}
			return nil
		case "idle_timeout":
			into = &request.IdleTimeout
		case "absolute_timeout":
			into = &request.AbsoluteTimeout
		case "auth":
			into = authReader(&request.Auth)
		case "carry":
			into = &request.Carry
		case "writable_keys":
			into = &request.Writable
		case "remember":
			into = &remember
		case "app":
			into = &request.Profile.App
		case "email":
			into = &request.Profile.Email
		case "name":
			into = &request.Profile.Name
		case "groups":
			into = &request.Profile.Groups
		}
		return readMember(name, value.Bytes(), into)
	})
	switch {
	case remember == nil:
	case *remember:
		request.Remember = session.RememberYes
	default:
		request.Remember = session.RememberNo
	}
	return request, err
}

// prefersLenient reports whether the request has "Prefer: handling=lenient" (RFC 7240). The caller then prefers a session
// without writable_keys to an error while the cluster is being upgraded.
func (c *call) prefersLenient() bool {
	for _, line := range c.r.Header["Prefer"] {
		for preference := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(preference), "handling=lenient") {
				return true
			}
		}
	}
	return false
}

// authReader returns a function that reads the member "auth".
func authReader(auth *session.Auth) func(string, json.RawMessage) error {
	return func(_ string, value json.RawMessage) error {
		if isNull(value) {
			return nil
		}
		if value[0] != '{' {
			return session.ErrInvalidRequest.With("the field \"auth\" must be an object")
		}
		var methods []string
		var at time.Time
		known := members{
			"auth.issuer": &auth.Issuer, "auth.subject": &auth.Subject, "auth.sid": &auth.SID, "auth.method": &auth.Method,
			"auth.acr": &auth.Level, "auth.amr": &methods, "auth.time": &at,
		}
		err := session.EachMember(value, func(name string, value json.RawMessage) error { return known.read("auth."+name, value) })
		if err != nil {
			return err
		}
		if !at.IsZero() {
			auth.Time = session.FromStd(at)
		}
		auth.Methods, err = session.JoinMethods(methods)
		return err
	}
}
