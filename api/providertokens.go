package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// setProviderTokens serves PUT /api/sessions/current/provider-tokens/.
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
	if err := readTokenResponse(body, &request.Tokens, &request.Lifetime); err != nil {
		return err
	}
	outcome, err := s.services.ProviderTokens.SetTokens(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = outcome.Index
	return c.noContent()
}

// readTokenResponse reads an OAuth token response. It ignores unknown fields, as RFC 6749, section 5.1, requires.
func readTokenResponse(body []byte, tokens *session.ProviderTokens, lifetimes *session.Lifetimes) error {
	known := members{
		"issuer": &tokens.Issuer, "client_id": &tokens.ClientID, "access_token": &tokens.Access, "refresh_token": &tokens.Refresh,
		"expires_in": secondsInto(&lifetimes.Access),
	}
	for _, name := range session.RefreshLifetimeFields {
		known[name] = secondsInto(&lifetimes.Refresh)
	}
	return session.EachMember(body, func(name string, value json.RawMessage) error {
		if known[name] == nil || isNull(value) {
			return nil
		}
		return known.read(name, value)
	})
}

// secondsInto returns a function that reads a token's lifetime, which some providers send as a string.
func secondsInto(lifetime *time.Duration) func(string, json.RawMessage) error {
	return func(name string, value json.RawMessage) error {
		var ok bool
		if *lifetime, ok = session.ParseLifetime(strings.Trim(string(value), `"`)); !ok {
			return session.ErrInvalidRequest.With("the field %q must be a number of seconds, and not negative", name)
		}
		return nil
	}
}

// accessToken serves POST /api/sessions/current/access-token/.
func (s *Server) accessToken(c *call) error {
	who, at, err := c.identifyBackend()
	if err != nil {
		return err
	}
	tokens, view, err := s.services.ProviderTokens.AccessToken(c.ctx, c.actor(&who), at)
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
