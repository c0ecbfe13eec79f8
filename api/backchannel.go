package api

import (
	"cmp"
	"errors"
	"mime"
	"net/url"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// backchannelLogout serves POST /api/backchannel-logout/ (OpenID Connect Back-Channel Logout 1.0, section 2.5). An
// identity provider sends this request when a user has logged out. The signed logout token is its only credential.
//
// No limit for requests applies to a valid token: a provider may log out thousands of users at once, and send each logout only once.
func (s *Server) backchannelLogout(c *request.Call) error {
	c.Client.IP = s.ClientIP(c.Request)
	logout, err := s.verifyLogout(c)
	if err != nil {
		noteRejectedLogout(c, logout.Issuer, err)
		return err
	}
	outcome, err := s.sessions.RevokeLogin(c.Ctx, session.RevokeLogin{
		Issuer: logout.Issuer, SID: logout.SID, Subject: logout.Subject, UserID: logout.UserID, TokenID: logout.ID,
		IssuedAt: session.FromStd(logout.IssuedAt), WithoutSID: s.cfg.LogoutWithoutSID,
	})
	if errors.Is(err, session.ErrIdempotencyConflict) {
		err = session.ErrInvalidRequest.With("the jti of the logout token was already used for another logout")
	}
	if err != nil && err != error(session.ErrLogoutSaved) { // errors.Is would compare only the code
		noteRejectedLogout(c, logout.Issuer, err)
	}
	if err != nil {
		return err
	}
	return c.RespondCount("revoked", outcome, nil)
}

// verifyLogout reads and checks the logout token. After an error, the result has the issuer if it has signed the token.
func (s *Server) verifyLogout(c *request.Call) (auth.Logout, error) {
	if s.cfg.Logins == nil {
		return auth.Logout{}, session.ErrNotFound.With("this node has no JWT issuer configured, so it accepts no logout tokens")
	}
	text, err := logoutToken(c)
	var logout auth.Logout
	if err == nil {
		logout, err = s.cfg.Logins.VerifyLogout(c.Ctx, text)
	}
	if err != nil {
		return logout, cmp.Or(c.CountInvalid(), logoutRejection(err))
	}
	return logout, nil
}

// noteRejectedLogout says in the node's log why a logout had no effect, at most once a minute for each issuer and reason. Providers
// rarely show the response to their operators. Anybody can send a token without a valid signature, so these have one line a minute.
func noteRejectedLogout(c *request.Call, issuer string, err error) {
	reason := err.Error()
	if rejected, ok := errors.AsType[*session.Error](err); ok {
		reason = cmp.Or(rejected.Detail, reason)
	}
	kind := "logout"
	if issuer != "" {
		kind += " " + issuer + " " + reason
	}
	if c.MayNote(kind) {
		c.Log().Warn("a back-channel logout was refused, so its sessions stay alive", "issuer", issuer, "reason", reason, "request_id", c.ID)
	}
}

// logoutRejection turns an error about the request into status 400, which the specification requires for every invalid
// logout request (section 2.8). Errors of this node keep their status, so that the provider tries again.
func logoutRejection(err error) error {
	rejected, ok := errors.AsType[*session.Error](err)
	if !ok {
		return err
	}
	switch rejected.Code {
	case session.CodeLoginInvalid, session.CodeUnsupportedMediaType, session.CodePayloadTooLarge:
		return session.ErrInvalidRequest.With("%s", rejected.Detail)
	}
	return err
}

// logoutToken reads the logout token from the form in the body.
func logoutToken(c *request.Call) (string, error) {
	text, _, err := c.HeaderValue(request.HeaderContentType)
	if err != nil {
		return "", err
	}
	if media, _, err := mime.ParseMediaType(text); err != nil || media != "application/x-www-form-urlencoded" || c.Request.Header[request.HeaderContentCode] != nil {
		return "", session.ErrUnsupportedMediaType.With("the Content-Type must be application/x-www-form-urlencoded")
	}
	body, err := c.ReadAll()
	if err != nil {
		return "", err
	}
	form, err := url.ParseQuery(string(body))
	if err != nil || len(form["logout_token"]) != 1 || form["logout_token"][0] == "" {
		return "", session.ErrInvalidRequest.With("the form must have exactly one field logout_token")
	}
	return form["logout_token"][0], nil
}
