package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// introspect serves POST /api/introspect/: for each token, whether its session is live, and the session.
func (s *Server) introspect(c *request.Call) error {
	at, err := c.ForAllUsers("introspection accepts the tokens of all users")
	if err != nil {
		return err
	}
	req := session.Introspect{TenantID: c.Caller.Key.Tenant, Consistency: at}
	var texts []*string
	if err := c.ReadMembers(request.Members{"tokens": &texts, "touch": &req.Touch}); err != nil {
		return err
	}
	if req.Tokens, err = parseTokens(texts); err != nil {
		return err
	}
	results, err := s.sessions.Introspect(c.Ctx, req)
	if err != nil {
		return err
	}
	c.Index = results.Index
	out := []byte(`{"results":[`)
	for i := range results.Results {
		if i > 0 {
			out = append(out, ',')
		}
		one := &results.Results[i]
		if !one.Active {
			out = append(out, `{"active":false}`...)
			continue
		}
		out = appendSession(c, append(out, `{"active":true,"session":`...), &one.Session, results.Now, false)
		out = append(out, '}')
	}
	return c.Respond(http.StatusOK, append(out, "]}\n"...))
}

// parseTokens parses the member "tokens". A malformed token, or null, becomes nil and is reported as not active.
func parseTokens(texts []*string) ([]*session.Token, error) {
	if texts == nil {
		return nil, session.ErrInvalidRequest.With("the field \"tokens\" is missing: send an array of at most %d session tokens", session.MaxIntrospect)
	}
	if len(texts) > session.MaxIntrospect {
		return nil, session.ErrInvalidRequest.With("the field \"tokens\" has %d tokens, but the limit is %d", len(texts), session.MaxIntrospect)
	}
	tokens := make([]*session.Token, len(texts))
	for i, text := range texts {
		if text == nil {
			continue
		}
		if token, err := session.ParseToken(*text); err == nil {
			tokens[i] = &token
		}
	}
	return tokens, nil
}
