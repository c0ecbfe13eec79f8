package forward

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// Bearer says which of the provider's JWTs a check with bearer=allow accepts. The keys of its maps are the names of applications.
type Bearer struct {
	Audiences, Machines map[string][]string
	MaxLifetime         time.Duration
}

// bearerToken returns the credential of the scheme Bearer, or "".
func bearerToken(h http.Header) string {
	scheme, token, _ := strings.Cut(h.Get(request.HeaderAuth), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.Trim(token, " ")
}

// checkBearer lets the subject of a JWT pass, as if the token were a session that ends when the token expires.
func (s *Server) checkBearer(c *request.Call, r *checkRequest, token string) error {
	err := s.admitBearer(c, r, token)
	if rejected, ok := errors.AsType[*session.Error](err); ok && c.MayNote("bearer") { // nginx shows nobody the response
		c.Log().Info("a check has rejected a bearer token", "app", r.app.Name, "reason", rejected.Detail, "request_id", c.ID)
	}
	return err
}

func (s *Server) admitBearer(c *request.Call, r *checkRequest, token string) error {
	f, app := &s.Config, r.app.Name
	rules := auth.BearerRules{Audiences: f.Bearer.Audiences[app], Machines: f.Bearer.Machines[app], MaxLifetime: f.Bearer.MaxLifetime}
	bearer, err := f.Login.VerifyBearer(c.Ctx, token, rules)
	if errors.Is(err, session.ErrStaleNode) { // not 503, because anyone can name an unknown key, and proxies would take the node out of service
		err = session.ErrLoginInvalid.With("This node doesn't have the token's key. If the provider has just added it, try again in a few seconds.")
	}
	c.Caller.Credential, c.Caller.Login, c.Caller.ValidToken = request.CredentialLogin, &bearer.Login, false // the cookie has no session
	if err != nil {
		return cmp.Or(c.CountInvalid(), err)
	}
	err = s.Sessions.CheckLogin(c.Ctx, bearer.Login.Proof(), session.Consistency{})
	if err == nil && bearer.Alias != nil {
		err = s.Sessions.CheckLogin(c.Ctx, bearer.Alias.Proof(), session.Consistency{})
	}
	if err != nil {
		return err
	}
	now := session.FromStd(f.Login.Now())
	digest := sha256.Sum256([]byte(app + " " + token))
	view := session.View{Now: now, Session: session.Session{
		ID: session.ID(digest[:]), UserID: bearer.Login.UserID, TenantID: bearer.Login.TenantID, Auth: bearer.Login.Auth(),
		LastActiveAt: now, IdleTimeout: session.MaxIdle, AbsoluteExpiresAt: session.FromStd(bearer.Until),
		Profile: f.profileOf(r.app, &bearer.Identity).Sorted(),
	}}
	of := &view.Session
	if err := of.Profile.Valid(); err != nil {
		return session.ErrForbidden.With("The token's claims can't be passed on: %v", err)
	}
	if !bearer.Machine && !f.allows(&of.Profile) {
		return session.ErrForbidden.With("The token has no group or verified email address that --auth-allow lists.")
	}
	if err := r.need.forbids(of); err != nil {
		return err
	}
	if !r.need.hasLevel(&of.Auth) || !r.need.isRecent(&of.Auth, now) {
		return session.ErrLoginInvalid.With("This path needs a token from a stronger or more recent login.")
	}
	return s.admitUser(c, &view, "")
}
