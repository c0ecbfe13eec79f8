package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxReturnBytes limits the URL to which a login returns, and maxLevelsBytes the levels that it asks for. Both go into a cookie.
	maxReturnBytes = 2 << 10
	maxLevelsBytes = 256
	// maxProviderLag is how far the provider's clock may be behind before a new login looks like an old one.
	maxProviderLag = 10 * time.Second
)

// browserAt returns the application on whose host a browser has opened one of the pages under /auth/, and identifies the browser.
func (s *Server) browserAt(c *request.Call, needsLogin bool) (App, error) {
	f := &s.Config
	app, ok := f.appAt(forwardedHost(c))
	switch {
	case len(f.Apps) == 0:
		return app, errNoForwardAuth
	case needsLogin && f.Login == nil:
		return app, session.ErrNotFound.With("The login is off: an operator must start the nodes with --auth-oidc-issuer.")
	case !ok:
		return app, session.ErrMisdirectedRequest.With("--auth-apps has no application at %s. If that isn't the host in your address bar, the proxy must pass the header Host on.", request.Truncate(forwardedHost(c)))
	}
	return app, c.IdentifyBrowser()
}

// beginLogin serves GET /auth/login: it sends the browser to the provider.
func (s *Server) beginLogin(c *request.Call) error {
	app, err := s.browserAt(c, true)
	if err != nil {
		return err
	}
	query := c.Request.URL.Query()
	begun := &sso.Attempt{Next: s.returnURL(app, query.Get("rd")), Choose: query.Has("choose"), Levels: strings.Fields(query.Get("acr"))}
	begun.Silent = inFrame(c.Request.Header) // providers don't let their pages appear in frames
	if len(query.Get("acr")) > maxLevelsBytes {
		return session.ErrInvalidRequest.With("the parameter acr is longer than %d bytes", maxLevelsBytes)
	}
	if query.Has("max_age") {
		if begun.MaxAge, err = parseMaxAge(query.Get("max_age")); err != nil {
			return session.ErrInvalidRequest.With("the parameter max_age %v", err)
		}
	}
	return s.sendToProvider(c, app, begun)
}

func (s *Server) sendToProvider(c *request.Call, app App, begun *sso.Attempt) error {
	begun.LoggedOut = s.Config.Login.HasLoggedOut(c.Request)
	if begun.LoggedOut && begun.Silent {
		return s.showFailure(c, begun, errLoginEnded) // a frame can't ask for the password
	}
	return s.showFailure(c, begun, s.Config.Login.Begin(c, c.Request, s.Config.CallbackURL(app), begun))
}

// returnURL returns where the browser goes after the login. Anybody can put the parameter into a link, so it must be a path, or a
// URL of a configured application.
func (s *Server) returnURL(app App, wanted string) string {
	if strings.HasPrefix(wanted, "/") {
		wanted = app.Origin + wanted
	}
	for _, known := range s.Config.Apps {
		path, ok := strings.CutPrefix(wanted, known.Origin)
		if ok && len(path) <= maxReturnBytes && (path == "" || path[0] == '/') && !strings.HasPrefix(path, s.logoutPath()) && !strings.ContainsFunc(path, unicode.IsControl) {
			return wanted
		}
	}
	return app.Origin + "/"
}

// FinishLogin serves GET /auth/callback, to which the provider sends the browser back.
func (s *Server) FinishLogin(c *request.Call) error {
	app, err := s.browserAt(c, true)
	if err != nil {
		return err
	}
	present, err := s.cookieSession(c, false)
	if err != nil {
		return err
	}
	loggedIn := present != nil && s.Config.opens(&present.Session, app.Name)
	begun := s.Config.Login.Take(c, c.Request)
	switch {
	case begun == nil && loggedIn: // a reload, or the back button
		return s.enter(c, app.Origin+"/")
	case begun == nil:
		return s.showFailure(c, &sso.Attempt{}, &sso.Failure{
			Status: http.StatusBadRequest, Problem: "This login can't be completed.",
			Remedy: "It was completed before, is more than an hour old, or began in another browser. If logging in again fails too, allow cookies for this site.",
		})
	case loggedIn && !begun.Choose && fulfills(c, present, begun):
		return s.enter(c, begun.Next) // another tab was faster, and a new session would end that tab's
	case !begun.LoggedOut && s.Config.Login.HasLoggedOut(c.Request):
		return s.sendToProvider(c, app, begun) // the tab has been at the provider since before the logout
	}
	if next := begun.Retry(c.Request.URL.Query()); next != nil {
		return s.sendToProvider(c, app, next)
	}
	if err := c.CountLogin(); err != nil {
		return err
	}
	err = s.logIn(c, app, begun)
	if begun.LoggedOut && (err == nil || cannotPrompt(c.Request.URL.Query())) {
		s.Config.Login.ForgetLogout(c)
	}
	other, _ := errors.AsType[*otherAccount](err)
	switch {
	case err == nil:
		return s.enter(c, begun.Next)
	case other != nil && other.next != nil:
		return s.sendToProvider(c, app, other.next)
	case !begun.Fresh && !begun.Silent && (errors.Is(err, session.ErrLoginInvalid) || err == error(errLoginTooOld)):
		// The provider has logged the user in silently, from a login that is too old or that the user has ended here.
		begun.Fresh = true
		return s.sendToProvider(c, app, begun)
	}
	return s.showFailure(c, begun, explainRejection(c, err))
}

// cannotPrompt reports whether a callback has an error with which providers reject prompt=login. Insisting would lock the user out.
func cannotPrompt(callback url.Values) bool {
	return callback.Get("error") == "invalid_request" || callback.Get("error") == "login_required"
}

// explainRejection returns a failure for a login from which no session can be created. It returns other errors unchanged.
func explainRejection(c *request.Call, err error) error {
	rejected, ok := errors.AsType[*session.Error](err)
	if !ok || request.ProblemTypes[rejected.Code].Status >= http.StatusInternalServerError {
		return err
	}
	c.NoteRejectedLogin(err)
	if rejected.Code == session.CodeLoginInvalid {
		return errLoginEnded
	}
	return &sso.Failure{Status: request.ProblemTypes[rejected.Code].Status, Problem: "Your login can't be accepted.", Remedy: "The reason: " + strings.TrimSuffix(rejected.Detail, ".") + "."}
}

var (
	errLoginEnded = &sso.Failure{
		Status: http.StatusUnauthorized, Problem: "You were logged out, and your identity provider didn't confirm a new login.",
		Remedy: "Log out at the provider, and try again. With some providers, you have to wait five minutes.",
	}
	errLoginTooOld = &sso.Failure{
		Status: http.StatusForbidden, Problem: "This page needs a recent login, and your identity provider didn't confirm one.",
		Remedy: "Log out at the provider, and try again. If it keeps failing, the provider doesn't send the claim auth_time.",
	}
	errLoginTooWeak = &sso.Failure{
		Status: http.StatusForbidden, Problem: "This page needs a stronger login, such as one with a second factor.",
		Remedy: "Set one up at your identity provider, and try again.",
	}
)

// fulfills reports whether a session was created after an attempt began, and meets its requirements.
func fulfills(c *request.Call, view *session.View, begun *sso.Attempt) bool {
	of, now := c.InTrueTime(&view.Session, view.Now)
	return of.CreatedAt.Std().After(begun.Began()) && unmet(begun, &of.Auth, now) == nil
}

// unmet returns an error if the check would send the browser back to the login.
func unmet(begun *sso.Attempt, login *session.Auth, now session.Time) error {
	need := requirements{maxAge: begun.MaxAge}
	if len(begun.Levels) > 0 {
		need.levels = begun.Levels
	}
	switch {
	case !need.hasLevel(login):
		return errLoginTooWeak
	case !need.isRecent(login, now):
		return errLoginTooOld
	}
	return nil
}

// skippedPassword returns an error if the provider has ignored prompt=login after a logout, and may still obey max_age=0. If it has
// ignored both, the login counts, because the user may have no other way to get in.
func skippedPassword(c *request.Call, begun *sso.Attempt, login *auth.Login) error {
	if !begun.LoggedOut || login.AuthTime.IsZero() || begun.Began().Sub(login.AuthTime) <= maxProviderLag {
		return nil
	}
	if !begun.Fresh {
		return errLoginTooOld
	}
	if c.MayNote("password") {
		c.Log().Warn("the identity provider didn't ask for the password after a logout", "remedy", "set --auth-oidc-logout, as docs/forward-auth.md describes")
	}
	return nil
}

// logIn creates a session for the person whom the provider has sent back, and sets its cookie.
func (s *Server) logIn(c *request.Call, app App, begun *sso.Attempt) error {
	f := &s.Config
	person, err := f.Login.Finish(c.Request, c.Client.IP, f.CallbackURL(app), begun)
	if err != nil {
		return err
	}
	login, err := f.Login.Login(person.Identity)
	if err != nil {
		return err
	}
	c.Caller.Credential, c.Caller.Login, c.Applicant = request.CredentialLogin, &login, &login
	req := session.Create{
		Actor: c.Actor(), UserID: login.UserID, TenantID: login.TenantID, Auth: login.Auth(), Profile: f.profileOf(app, &person.Identity),
	}
	if f.LogoutAtProvider { // people who are rejected below are logged in at the provider all the same
		hint := sso.LogoutHint{UserID: req.UserID, SID: req.Auth.SID, AuthTime: int64(req.Auth.Time), IDToken: person.Tokens.ID}
		if err := f.Login.KeepHint(c, s.logoutPath(), hint); err != nil {
			return err
		}
	}
	if !f.allows(&req.Profile) {
		return cmp.Or(person.NoUserInfo, s.notAllowed(c, begun, &person.Identity))
	}
	if err := skippedPassword(c, begun, &login); err != nil {
		return err
	}
	if err := cmp.Or(unmet(begun, &req.Auth, session.FromStd(f.Login.Now())), person.Tokens.Valid()); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(c.Request.Context(), s.RequestTimeout) // the provider may have used up the call's time
	defer cancel()
	created, err := s.Sessions.Create(ctx, req)
	if err != nil {
		return err
	}
	proof := created.Token.Proof()
	if _, err := s.ProviderTokens.SetTokens(ctx, session.SetTokens{Actor: session.Actor{Service: true, Session: &proof}, Tokens: person.Tokens, Lifetime: person.Lifetime}); err != nil {
		// Nobody gets this session's token, but it would count toward the user's limit. If this fails too, the session expires.
		ctx, cancel := c.ContextForRecord() // the usual cause of the error is that ctx has ended
		defer cancel()
		_, _ = s.Sessions.Revoke(ctx, session.Revoke{Actor: session.Actor{Service: true, Client: c.Client}, Target: created.Session.ID})
		return err
	}
	c.Index = created.Index
	c.SetToken(created.Token.Reveal(), created.Session.AbsoluteExpiresAt.Sub(created.Session.CreatedAt), session.RememberUnset)
	return nil
}

// otherAccount is a failure after which the person can only try another account at the provider.
type otherAccount struct {
	next *sso.Attempt // the login to begin instead of showing the failure, or nil
	sso.Failure
}

func (o *otherAccount) Unwrap() error { return &o.Failure }

func (s *Server) notAllowed(c *request.Call, begun *sso.Attempt, who *auth.Identity) error {
	f := &s.Config
	who.EmailVerified = who.EmailVerified || f.trusts(who.Email)
	c.NoteRejectedLogin(session.ErrForbidden.With("the user isn't listed in --auth-allow"))
	return &otherAccount{f.Login.ChooseAgain(begun, *who), sso.Failure{
		Status: http.StatusForbidden, Problem: fmt.Sprintf("You are logged in at %s as %s, but you may not use this application.", f.Login.Host(), sso.Person(*who)),
		Remedy: f.Login.Explain(*who, f.Allow) + " An operator can add a group or a verified address to --auth-allow.",
	}}
}

// enter sends a browser that has its cookie to the application.
func (s *Server) enter(c *request.Call, to string) error {
	if s.StrictCookie { // a redirect would still count as coming from the provider's site
		c.SetHeader("Refresh", "0; url="+to)
		return c.ShowPage(http.StatusOK, request.Page{Title: "You are logged in.", Link: to, Action: "Continue", InFrame: inFrame(c.Request.Header)})
	}
	c.SetHeader(request.HeaderLocation, to)
	return c.Send(http.StatusSeeOther, nil)
}

// showFailure shows why a login has failed, with a link that begins it again. It returns other errors, and nil, unchanged.
func (s *Server) showFailure(c *request.Call, begun *sso.Attempt, err error) error {
	failed, ok := errors.AsType[*sso.Failure](err)
	if !ok {
		return err
	}
	if hasLeft(c) {
		return request.ErrAbandoned // a browser that leaves must not look like a provider that fails
	}
	if failed.Status >= http.StatusInternalServerError && c.MayNote("forward login") {
		c.Log().Warn("a forward authentication login failed", "error", failed.Problem, "remedy", failed.Remedy)
	}
	shown := request.Page{
		Title: failed.Problem, Text: failed.Remedy + " For help, ask the people who run this site.",
		Link: s.Config.path(loginPage) + "?" + url.Values{"rd": {begun.Next}}.Encode(), Action: "Log in again",
	}
	if inFrame(c.Request.Header) { // if the login fails in the tab too, the tab says why
		return c.ShowPage(http.StatusUnauthorized, request.Page{
			Title: "You aren't logged in.", Text: "Log in, and then reload this page.", Link: shown.Link, Action: "Log in in a new tab", InFrame: true,
		})
	}
	_, other := errors.AsType[*otherAccount](err)
	switch {
	case begun.Fresh && s.Config.LogoutAtProvider && (other || failed == errLoginEnded): // the provider may insist on its login
		shown.Link, shown.Form, shown.Action = "", s.logoutPath(), "Log out"
	case other:
		shown.Link, shown.Action = shown.Link+"&choose", "Use another account"
	}
	return c.ShowPage(failed.Status, shown)
}

// LogOut serves GET and POST /auth/logout. Most applications can only link to a logout, so a click on the application's own pages is
// enough. Any other GET shows a button.
func (s *Server) LogOut(c *request.Call) error {
	app, err := s.browserAt(c, false)
	if err != nil {
		return err
	}
	visitor := checkRequest{app: app, method: c.Request.Method, host: forwardedHost(c)}
	if err := s.rejectCrossSite(c, &visitor); err != nil {
		return err
	}
	f := &s.Config
	var hints []sso.LogoutHint
	if f.LogoutAtProvider {
		hints = f.Login.Hints(c.Request)
	}
	clicked := isNavigation(c.Request.Header, c.Request.Method) && c.Request.Header.Get("Sec-Fetch-Site") == "same-origin"
	if (c.Caller.HasToken || hints != nil || s.mayWithholdCookie(c)) && c.Request.Method != http.MethodPost && !clicked {
		return c.ShowPage(http.StatusOK, request.Page{Title: "Do you want to log out?", Form: s.logoutPath(), Action: "Log out"})
	}
	// An error keeps the session, so that the user can try again. A client that has left won't, so its logout goes on.
	view, err := s.cookieSession(c, false)
	if err != nil && !hasLeft(c) {
		return err
	}
	// After an idle timeout, the user is still logged in at the provider, and still wants that to end.
	atProvider := f.LogoutAtProvider && (hints != nil || c.Caller.HasToken && view == nil)
	if f.LogoutAtProvider && view != nil && f.wasOwnLogin(&view.Session) {
		atProvider, hints = true, append(hints, s.loginsOf(&view.Session)...)
	}
	var idToken string
	for _, hint := range hints { // before the browser loses its cookie, so that it can try again after an error
		err := s.endOtherSessions(c, hint, c.Caller.Token.ID)
		if err != nil && !hasLeft(c) {
			return err
		}
		idToken = cmp.Or(hint.IDToken, idToken)
	}
	if c.Caller.HasToken {
		if err := c.EndOwnSession(nil); err != nil {
			return err
		}
	}
	if f.Login != nil { // even with a logout at the provider, which the user may cancel
		f.Login.RememberLogout(c)
	}
	if atProvider {
		return s.logOutAtProvider(c, app, idToken)
	}
	return c.ShowPage(http.StatusOK, loggedOutPage)
}

// mayWithholdCookie reports whether the browser may have a session's cookie that it didn't send, because another site led here.
// After a logout, that site is the provider.
func (s *Server) mayWithholdCookie(c *request.Call) bool {
	hasLoggedOut := s.Config.Login != nil && s.Config.Login.HasLoggedOut(c.Request)
	return s.StrictCookie && c.Request.Header.Get("Sec-Fetch-Site") == "cross-site" && !hasLoggedOut
}

// hasLeft reports whether the client has disconnected.
func hasLeft(c *request.Call) bool { return c.Request.Context().Err() != nil }

func (s *Server) logoutPath() string { return s.Config.path(logoutPage) }

// loggedOutPage ends a logout. The application itself would send the browser to the provider, whose page doesn't say that the logout has worked.
var loggedOutPage = request.Page{Title: "You are logged out.", Link: "/", Action: "Log in again"}

// loginsOf returns a session's first login and its latest one. A step-up replaces the time and may replace the sid, so then only
// the stored ID token still names the first login.
func (s *Server) loginsOf(of *session.Session) (logins []sso.LogoutHint) {
	tokens, _ := s.ProviderTokens.StoredTokens(of.ID) // the provider may do without the ID token
	for _, login := range []session.Auth{s.Config.Login.StoredLogin(tokens.ID), of.Auth} {
		logins = append(logins, sso.LogoutHint{UserID: of.UserID, SID: login.SID, AuthTime: int64(login.Time), IDToken: tokens.ID})
	}
	return slices.Compact(logins)
}

// endOtherSessions revokes the sessions of a login at the provider, except for the caller's own. Without a sid or an auth_time, it
// can't tell them from the sessions on the user's other devices, and revokes none.
func (s *Server) endOtherSessions(c *request.Call, login sso.LogoutHint, own session.ID) error {
	same := func(other sso.LogoutHint) bool {
		return other.SID == login.SID && (login.SID != "" || login.AuthTime != 0 && other.AuthTime == login.AuthTime)
	}
	list := session.List{UserID: login.UserID, Consistency: session.Consistency{Strong: true}}
	for {
		found, err := s.Sessions.List(c.Ctx, list)
		if err != nil {
			return err
		}
		for _, other := range found.Sessions {
			if other.ID == own || !s.Config.wasOwnLogin(&other) || !slices.ContainsFunc(s.loginsOf(&other), same) {
				continue
			}
			_, err := s.Sessions.Revoke(c.Ctx, session.Revoke{Actor: session.Actor{Service: true, Client: c.Client}, Target: other.ID})
			if err != nil && !errors.Is(err, session.ErrNotFound) {
				return err
			}
		}
		if list.Cursor = found.Next; list.Cursor == "" {
			return nil
		}
	}
}

// logOutAtProvider sends the browser to the provider's logout page, if there is one.
func (s *Server) logOutAtProvider(c *request.Call, app App, idToken string) error {
	provider := s.Config.Login
	to, err := provider.LogoutURL(c.Ctx, idToken, app.Origin+s.logoutPath())
	if err != nil && hasLeft(c) {
		return request.ErrAbandoned
	}
	if err != nil { // the browser keeps its hint for the next try
		return c.ShowPage(http.StatusBadGateway, request.Page{
			Title: fmt.Sprintf("You are logged out here, but you may still be logged in at %s, which doesn't respond.", provider.Host()), Form: s.logoutPath(), Action: "Try again",
		})
	}
	provider.DropHint(c, s.logoutPath())
	if to == "" {
		return c.ShowPage(http.StatusOK, loggedOutPage)
	}
	c.SetHeader(request.HeaderLocation, to)
	return c.Send(http.StatusSeeOther, nil)
}
