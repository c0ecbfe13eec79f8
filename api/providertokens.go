package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// setProviderTokens serves PUT /api/sessions/current/provider-tokens/.
func (s *Server) setProviderTokens(c *request.Call) error {
	_, err := needBackend(c)
	if err != nil {
		return err
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return err
	}
	req := session.SetTokens{Actor: c.Actor()}
	if req.Idempotency, err = c.Idempotency(body); err != nil {
		return err
	}
	if err := readTokenResponse(body, &req.Tokens, &req.Lifetime); err != nil {
		return err
	}
	outcome, err := s.services.ProviderTokens.SetTokens(c.Ctx, req)
	if err != nil {
		return err
	}
	c.Index = outcome.Index
	return c.NoContent()
}

// readTokenResponse reads an OAuth token response. It ignores unknown fields, as RFC 6749, section 5.1, requires.
func readTokenResponse(body []byte, tokens *session.ProviderTokens, lifetimes *session.Lifetimes) error {
	known := request.Members{
		"issuer": &tokens.Issuer, "client_id": &tokens.ClientID, "access_token": &tokens.Access, "refresh_token": &tokens.Refresh,
		"expires_in": secondsInto(&lifetimes.Access),
	}
	for _, name := range session.RefreshLifetimeFields {
		known[name] = secondsInto(&lifetimes.Refresh)
	}
	return session.EachMember(body, func(name string, value json.RawMessage) error {
		if known[name] == nil || request.IsNull(value) {
			return nil
		}
		return known.Read(name, value)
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
func (s *Server) accessToken(c *request.Call) error {
	at, err := needBackend(c)
	if err != nil {
		return err
	}
	tokens, view, err := s.services.ProviderTokens.AccessToken(c.Ctx, c.Actor(), at)
	if err != nil {
		return err
	}
	body := request.AppendString([]byte(`{"access_token":`), tokens.Access)
	body = appendTime(append(body, `,"expires_at":`...), tokens.ExpiresAt)
	c.Index = view.Index
	return c.Respond(http.StatusOK, append(body, "}\n"...))
}

// needBackend returns the consistency of a call that needs the token of a session besides the service key.
func needBackend(c *request.Call) (session.Consistency, error) {
	at, err := c.Consistency()
	if err == nil {
		_, err = c.Caller.NeedSession()
	}
	return at, err
}
