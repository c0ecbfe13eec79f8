package forward

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// The headers with which a check describes the user. Except for the tenant, they have the names that oauth2-proxy uses.
const (
	identityPrefix    = "X-Auth-Request-"
	headerUser        = identityPrefix + "User"
	headerEmail       = identityPrefix + "Email"
	headerGroups      = identityPrefix + "Groups"
	headerTenant      = identityPrefix + "Tenant"
	headerAccessToken = identityPrefix + "Access-Token"
	headerName        = identityPrefix + "Preferred-Username"

	// headerProxyKey has the proxy's service key. Authorization can't, because it belongs to the visitor.
	headerProxyKey = "Holdfast-Key"
)

// claimHeaders carry Config.Claims.
var claimHeaders = [session.MaxClaims]string{identityPrefix + "Claim-1", identityPrefix + "Claim-2", identityPrefix + "Claim-3", identityPrefix + "Claim-4"}

var errNoForwardAuth = session.ErrNotFound.With("forward authentication is off: start the nodes with --auth-apps")

// Check serves GET /auth/check, with which a proxy asks whether to pass a request on. It never sets a cookie, which proxies would drop.
func (s *Server) Check(c *request.Call) error {
	if len(s.Config.Apps) == 0 {
		return errNoForwardAuth
	}
	req, err := s.readCheck(c)
	if err != nil {
		if c.MayNote("check") { // nginx shows nobody the response
			c.Log().Warn("a forward authentication check failed: correct the proxy's configuration", "reason", err, "request_id", c.ID)
		}
		return err
	}
	if err := cmp.Or(rejectForgedIdentity(c.Request.Header), rejectDotSegments(req.uri), s.rejectCrossSite(c, &req)); err != nil {
		return err
	}
	if err := c.IdentifyBrowser(); err != nil {
		return err
	}
	if req.need.preflight && isPreflight(c.Request.Header, req.method) {
		return s.sendIdentity(c, new(session.Session), "", "")
	}
	isActing := req.isWrite(c) && c.HasActingCookie()
	if !isActing {
		err = s.checkSession(c, &req)
		if !errors.Is(err, session.ErrSessionInvalid) && !errors.Is(err, session.ErrNoTokens) {
			return err
		}
	}
	if token := bearerToken(c.Request.Header); req.need.bearer && token != "" {
		return s.checkBearer(c, &req, token)
	}
	if isActing {
		return c.RejectActing()
	}
	return s.demandLogin(c, &req)
}

// checkSession responds with 200 if the session in the caller's cookie meets the requirements. It returns session.ErrSessionInvalid or
// session.ErrNoTokens if the user must log in.
func (s *Server) checkSession(c *request.Call, r *checkRequest) error {
	view, err := s.cookieSession(c, true)
	if err != nil || view == nil {
		return cmp.Or[error](err, session.ErrSessionInvalid)
	}
	f, of := &s.Config, &view.Session
	if of.Profile.App == r.app.Name && f.IntervalFor(of) > 0 {
		switch trust, err := s.ProviderTokens.Confirm(c.Ctx, of); {
		case err != nil:
			return err
		case trust == session.Lapsed, trust == session.Overdue && isNavigation(c.Request.Header, r.method):
			return session.ErrSessionInvalid
		case trust == session.Undecided:
			return session.ErrUnconfirmed
		}
	}
	if !f.opens(of, r.app.Name) {
		return session.ErrSessionInvalid
	}
	if err := r.need.forbids(of); err != nil {
		return err
	}
	shown, now := c.InTrueTime(of, view.Now)
	if !r.need.hasLevel(&of.Auth) || !r.need.isRecent(&shown.Auth, now) {
		return session.ErrSessionInvalid
	}
	access, err := s.checkedAccessToken(c, r, of)
	if err != nil {
		return err
	}
	return s.admitUser(c, &session.View{Session: *shown, Now: now, Index: view.Index}, access)
}

// rejectDotSegments rejects a path with a segment "." or "..". The proxy has chosen the requirements by its own reading of the path,
// and the application may read it differently: some decode it twice, take a backslash for a slash, or drop what follows a semicolon.
func rejectDotSegments(uri string) error {
	path, _, _ := strings.Cut(uri, "?")
	path = strings.ReplaceAll(unescapeFully(path), "\xc0\xae", ".") // overlong UTF-8
	for segment := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' || r == '\\' }) {
		if end := strings.IndexAny(segment, ";#\x00"); end >= 0 {
			segment = segment[:end]
		}
		if segment == "." || segment == ".." { // not 400, which nginx would turn into 500
			return session.ErrForbidden.With(`The address has "." or ".." as a part of its path.`)
		}
	}
	return nil
}

// unescapeFully decodes percent-escapes, including those that decoding produces. It keeps invalid ones as they are.
func unescapeFully(text string) string {
	out := make([]byte, 0, len(text))
	for i := range len(text) {
		out = append(out, text[i])
		for n := len(out); n >= 3 && out[n-3] == '%'; n = len(out) {
			var decoded [1]byte
			if _, err := hex.Decode(decoded[:], out[n-2:]); err != nil {
				break
			}
			out = append(out[:n-3], decoded[0])
		}
	}
	return string(out)
}

// isPreflight reports whether a request looks like a browser's CORS preflight, which has no body and can't stand for another method.
// Proxies hide the body from the check, so the sample files also reject one themselves.
func isPreflight(h http.Header, method string) bool {
	has := func(name string) bool { return h[name] != nil }
	return method == http.MethodOptions && has("Origin") && h.Get("Access-Control-Request-Method") != "" &&
		cmp.Or(h.Get("Content-Length"), "0") == "0" &&
		!slices.ContainsFunc([]string{"Content-Type", "X-Http-Method-Override", "X-Http-Method", "X-Method-Override"}, has)
}

// isWrite reports whether the visitor's request is a write or opens a WebSocket.
func (r *checkRequest) isWrite(c *request.Call) bool {
	return request.IsWrite(strings.ToUpper(r.method), c.Request.Header)
}

// rejectCrossSite rejects a write that a page of another origin has sent.
func (s *Server) rejectCrossSite(c *request.Call, r *checkRequest) error {
	visitor := http.Request{Method: http.MethodPost, Host: r.host, Header: c.Request.Header, URL: c.Request.URL}
	if r.isWrite(c) && c.Request.Header.Get("Origin") != r.app.Origin && c.IsCrossOrigin(&visitor) {
		return session.ErrCrossOrigin.With("A page of another site sent this request (Origin %.100q, Host %.100q). "+
			"To allow that, an operator can add the site to --trusted-origins.", c.Request.Header.Get("Origin"), r.host)
	}
	return nil
}

// checkedAccessToken returns the provider's access token if the proxy has sent a key. A session without one still passes, unless a
// silent trip to the provider can get it new tokens.
func (s *Server) checkedAccessToken(c *request.Call, r *checkRequest, of *session.Session) (string, error) {
	if r.key == nil || of.Impersonated() || !session.KeyAccess(r.key.Tenant).Reaches(of) {
		return "", nil
	}
	proxy := session.Actor{Service: true, TenantID: r.key.Tenant, Client: c.Client, Session: new(c.Caller.Token.Proof())}
	tokens, _, err := s.ProviderTokens.AccessToken(c.Ctx, proxy, session.Consistency{})
	if errors.Is(err, session.ErrNoTokens) && !(s.Config.isOwnLogin(of) && isNavigation(c.Request.Header, r.method)) {
		err = nil
	}
	return tokens.Access, err
}

// demandLogin sends a navigation to the login, and responds to anything else with 401. Each redirect would leave a cookie.
func (s *Server) demandLogin(c *request.Call, r *checkRequest) error {
	if s.Config.Login == nil || !canLogIn(c.Request.Header, r.method) {
		return session.ErrSessionInvalid
	}
	query := url.Values{}
	if len(r.uri) <= maxReturnBytes {
		query.Set("rd", r.uri)
	}
	if r.need.levels != nil {
		query.Set("acr", strings.Join(r.need.levels, " "))
	}
	if r.need.maxAge != 0 {
		query.Set("max_age", strconv.FormatInt(request.WholeSeconds(r.need.maxAge), 10))
	}
	c.SetHeader(request.HeaderLocation, r.app.Origin+s.Config.path(loginPage)+"?"+query.Encode())
	if r.need.noRedirect {
		return session.ErrSessionInvalid
	}
	return c.Send(http.StatusFound, nil)
}

// admitUser lets a session's user pass, with a JWT for the application. The view must be in true time.
func (s *Server) admitUser(c *request.Call, view *session.View, accessToken string) error {
	of := &view.Session
	for _, value := range [...]string{of.UserID, of.TenantID, of.Profile.Email} {
		if strings.TrimSpace(value) != value { // in a header, the user "ada " would become "ada"
			return session.ErrForbidden.With("Your user ID, tenant, or email address begins or ends with a space, so it can't be passed on.")
		}
	}
	jwt, err := s.Signer.ForApp(c.Ctx, of, view.Now)
	if err = cmp.Or(s.Sessions.Recheck(new(c.Actor())), err); err != nil { // ForApp may have waited for a key
		return err
	}
	c.Index = view.Index
	return s.sendIdentity(c, of, accessToken, "Bearer "+jwt)
}

// sendIdentity responds with the headers for the application. It sends each even if it's empty, so that it replaces the visitor's copy.
func (s *Server) sendIdentity(c *request.Call, of *session.Session, accessToken, authorization string) error {
	groups := make([]string, len(of.Profile.Groups))
	for i, group := range of.Profile.Groups {
		groups[i] = strings.ReplaceAll(group, ",", "%2C")
	}
	values := [...]string{of.UserID, of.Profile.Email, of.Profile.Name, strings.Join(groups, ","), of.TenantID, accessToken, authorization, s.otherCookies(c)}
	h := c.Header()
	for i, name := range [...]string{headerUser, headerEmail, headerName, headerGroups, headerTenant, headerAccessToken, request.HeaderAuth, request.HeaderCookie} {
		h[name] = values[i : i+1 : i+1]
	}
	for i, name := range s.Config.Claims {
		h[claimHeaders[i]] = []string{of.Profile.Claim(name)}
	}
	c.Scripted = true
	return c.Send(http.StatusOK, nil)
}

// otherCookies returns the header Cookie without Holdfast's own cookies. With the token, an application could act as the user.
func (s *Server) otherCookies(c *request.Call) string {
	var kept []string
	for _, line := range c.Request.Header[request.HeaderCookie] {
		for pair := range strings.SplitSeq(line, ";") {
			pair = strings.Trim(pair, " \t")
			name, _, _ := strings.Cut(pair, "=")
			ours := c.IsOwnCookie(name) || s.Config.Login != nil && s.Config.Login.IsCookie(name)
			if !ours && pair != "" {
				kept = append(kept, pair)
			}
		}
	}
	return strings.Join(kept, "; ")
}

// opens reports whether a session is a login to the application. People who are no longer in Allow lose theirs at once.
func (f *Config) opens(of *session.Session, app string) bool {
	return of.UserID != "" && of.Profile.App == app && (!f.wasOwnLogin(of) || f.allows(&of.Profile))
}

// wasOwnLogin is like isOwnLogin, but stays true after a step-up.
func (f *Config) wasOwnLogin(of *session.Session) bool {
	return f.isOwnLogin(of) || f.isProvider(of.FormerIssuer)
}

// isOwnLogin reports whether a session with an application comes from /auth/callback, and not from a backend.
func (f *Config) isOwnLogin(of *session.Session) bool {
	return of.Auth.Method == session.MethodJWT && f.isProvider(of.Auth.Issuer)
}

func (f *Config) isProvider(issuer string) bool {
	if f.Login == nil {
		return false
	}
	own, _ := f.Login.Client()
	return issuer == own
}

// IntervalFor implements provider.Confirmer.
func (f *Config) IntervalFor(of *session.Session) time.Duration {
	if f.ConfirmInterval == 0 || of.Profile.App == "" || !f.wasOwnLogin(of) {
		return 0
	}
	return f.ConfirmInterval
}

// Profile implements provider.Confirmer.
func (f *Config) Profile(ctx context.Context, of *session.Session, issued session.ProviderTokens) (profile session.Profile, complete bool, err error) {
	person, err := f.Login.Describe(ctx, of, issued)
	if err != nil {
		return profile, false, err
	}
	profile = f.profileOf(App{Name: of.Profile.App}, &person.Identity).Sorted()
	if !reflect.DeepEqual(profile, of.Profile) {
		err = person.NoUserInfo // a failed request mustn't look like a removal from all groups
	}
	return profile, person.NoUserInfo == nil, err
}

// Ping implements provider.Confirmer.
func (f *Config) Ping(ctx context.Context) error { return f.Login.Ping(ctx) }
