package api

import (
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// setProviderTokens serves PUT /api/sessions/current/provider-tokens/. The members have the names of an OAuth token response.
func (s *Server) setProviderTokens(c *call) error {
	who, _, err := c.identifyBackend()
	if err != nil {
		return err
	}
	body, err := c.readBody(false)
	if err != nil {
		return err
	}
	request := session.SetTokens{Actor: c.actor(&who)}
	if request.Idempotency, err = c.idempotency(&who, body); err != nil {
		return err
	}
	tokens := &request.Tokens
	var seconds int64
	err = readObject(body, members{
		"issuer": &tokens.Issuer, "client_id": &tokens.ClientID, "access_token": &tokens.Access, "refresh_token": &tokens.Refresh, "expires_in": &seconds,
	})
	if err != nil {
		return err
	}
	if seconds < 0 {
		return session.ErrInvalidRequest.With("the field \"expires_in\" must not be negative")
	}
	request.Lifetime = time.Duration(min(seconds, wholeSeconds(session.MaxAbsolute))) * time.Second
	outcome, err := s.sessions.SetTokens(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = outcome.Index
	return c.noContent()
}

// accessToken serves POST /api/sessions/current/access-token/.
func (s *Server) accessToken(c *call) error {
	who, at, err := c.identifyBackend()
	if err != nil {
		return err
	}
	tokens, view, err := s.sessions.AccessToken(c.ctx, c.actor(&who), at)
	if err != nil {
		return err
	}
	body := appendString([]byte(`{"access_token":`), tokens.Access)
	body = appendTime(append(body, `,"expires_at":`...), tokens.ExpiresAt)
	c.index = view.Index
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// identifyBackend returns the caller of a route that needs both a service key and the token of a session.
func (c *call) identifyBackend() (caller, session.Consistency, error) {
	who, at, err := c.identifyService()
	if err == nil {
		_, err = who.needSession()
	}
	return who, at, err
}
