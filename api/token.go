package api

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// publicKeysCached lets caches keep the public keys for 5 minutes. A new key is published for longer than that before it
// signs.
var publicKeysCached = []string{"public, max-age=300"}

var errNoTokens = session.ErrNotFound.With("this node signs no JWTs")

// tokenRequest is the body of POST /api/tokens/.
type tokenRequest struct {
	audience string
	lifetime time.Duration
	claims   []string // names of protected keys
}

// createToken serves POST /api/tokens/ with a short-lived JWT for the session of the request.
func (s *Server) createToken(c *request.Call) error {
	if s.cfg.Tokens == nil {
		return errNoTokens
	}
	req, err := s.tokenRequest(c)
	if err != nil {
		return err
	}
	_, view, err := s.sessionAccess(c)
	if err != nil {
		return err
	}
	of, now := c.InTrueTime(&view.Session, view.Now)
	claims := tokens.ClaimsOf(of, req.audience, req.lifetime, now)
	if req.claims != nil {
		if claims.Data, err = pick(view.Session.Data, req.claims); err != nil {
			return err
		}
	}
	text, err := s.cfg.Tokens.Sign(c.Ctx, claims)
	if err = cmp.Or(session.CredentialOf(c.Ctx).Recheck(), err); err != nil { // Sign may have waited for a key
		return err
	}
	c.Index = view.Index
	return c.RespondJSON(http.StatusOK, struct {
		Token     string       `json:"token"`
		ExpiresAt session.Time `json:"expires_at"`
		ExpiresIn int64        `json:"expires_in"`
	}{text, session.FromStd(claims.ExpiresAt.Time), claims.ExpiresAt.Unix() - claims.IssuedAt.Unix()})
}

// tokenRequest reads the body. The claims are names of data keys that the JWT should contain. Only protected keys are allowed,
// because users can change the others themselves, and services believe what a JWT says.
func (s *Server) tokenRequest(c *request.Call) (tokenRequest, error) {
	req := tokenRequest{lifetime: tokens.DefaultLifetime}
	err := c.ReadMembers(request.Members{"audience": &req.audience, "lifetime": &req.lifetime, "claims": &req.claims})
	switch {
	case err != nil:
		return req, err
	case req.audience == "" || len(req.audience) > tokens.MaxAudienceBytes:
		return req, session.ErrInvalidRequest.With("the field \"audience\" must name the service that the JWT is for, in 1 to %d bytes", tokens.MaxAudienceBytes)
	case req.lifetime < tokens.MinLifetime || req.lifetime > tokens.MaxLifetime:
		return req, session.ErrInvalidRequest.With("the field \"lifetime\" must be between %s and %s", duration.Format(tokens.MinLifetime), duration.Format(tokens.MaxLifetime))
	}
	if _, isApp := s.cfg.ForwardAuth.App(req.audience); isApp { // not every application will look for the claim app
		return req, session.ErrForbidden.With("the audience is an application in --auth-apps, and only /auth/check issues JWTs for it")
	}
	for _, name := range req.claims {
		if !s.cfg.Policy.Protects(name) {
			return req, session.ErrInvalidRequest.With("the claim %q is not a protected key: users could change it, so the operator must first add it to --protected-keys", request.Truncate(name))
		}
	}
	return req, nil
}

// pick returns the members of a session's data that have one of these names.
func pick(data []byte, names []string) (members map[string]json.RawMessage, err error) {
	err = json.Unmarshal(data, &members)
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return !slices.Contains(names, name) })
	return members, err
}

// publicKeys serves GET /.well-known/jwks.json with the keys that verify the JWTs. Everybody may read them, also pages of
// other origins.
func (s *Server) publicKeys(c *request.Call) error {
	if s.cfg.Tokens == nil {
		return errNoTokens
	}
	h := c.Header()
	if _, there := h["Access-Control-Allow-Origin"]; !there { // withCORS sets it for --cors-origins
		h["Access-Control-Allow-Origin"] = []string{"*"}
	}
	keys, err := s.cfg.Tokens.PublicKeys(c.Ctx)
	if err != nil {
		return err
	}
	h[request.HeaderCacheControl] = publicKeysCached
	return c.RespondJSON(http.StatusOK, map[string][]tokens.PublicKey{"keys": keys})
}
