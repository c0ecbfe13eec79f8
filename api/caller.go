package api

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
)

// credential is the kind of credential that authorises a request.
type credential uint8

const (
	credentialNone    credential = iota
	credentialSession            // a session token, from a cookie or from Authorization
	credentialLogin              // a login JWT
	credentialKey                // a key, optionally with Holdfast-Session, or a login to the console
)

// caller is the authenticated client of a request. Keys and login JWTs are verified. A session token is only parsed:
// package fsm checks whether its session is live.
type caller struct {
	credential credential
	key        auth.Key
	login      auth.Login

	token      session.Token // token of the session that the request acts for
	hasToken   bool          // a session token was sent
	validToken bool          // the token was well-formed, and is stored in "token"
	fromCookie bool          // the token was sent in a cookie
}

func (w *caller) operator() bool {
	return w.credential == credentialKey && w.key.Role == auth.RoleOperator
}

// identify finds and verifies the request's credential.
//
// The header Authorization takes precedence over the cookie. A scheme other than Bearer and Session, for example Basic,
// is ignored, because it is meant for a proxy in front of this node. If a login JWT creates a session, the new session
// replaces the one in the cookie.
//
// Every request without a valid service key counts against the rate limits, even if it is refused. So the limits also
// apply to guessed keys and forged JWTs.
//
// For a request of ServeStaff it returns the member of the staff, and reads no header.
func (c *call) identify() (caller, error) {
	if c.staff != nil {
		return caller{credential: credentialKey, key: c.staff.Credential()}, nil
	}
	c.client = session.Client{IP: c.s.ClientIP(c.r), UserAgent: userAgent(c.r.Header)}
	authorization, there, err := c.header(headerAuth)
	scheme, text, _ := strings.Cut(authorization, " ")
	text = strings.Trim(text, " ")
	bearer, signed := there && strings.EqualFold(scheme, "Bearer"), there && strings.EqualFold(scheme, auth.ClusterScheme)
	own := there && strings.EqualFold(scheme, "Session")
	c.scripted = bearer || signed || own
	if err == nil && (bearer || signed) {
		if key, ok := c.findKey(scheme, text); ok {
			who := caller{credential: credentialKey, key: key}
			if c.support {
				return who, c.limitSupport()
			}
			if err := c.readUserHeaders(&who); err != nil {
				return who, err
			}
			return who, c.limitToTenant(&who)
		}
	}
	if limited := c.s.limits.checkRequests(c); limited != nil {
		return caller{}, limited
	}
	if err != nil {
		return caller{}, err
	}
	cookie, hasCookie, err := c.tokenCookie()
	if err != nil {
		return caller{}, err
	}
	var who caller
	switch {
	case bearer:
		if who, err = c.bearer(text); err == nil {
			err = c.sessionWithLogin(&who, cookie, hasCookie)
		}
	case signed:
		_, err = c.signer(text)
	case own:
		who.credential = credentialSession
		who.parseToken(text)
	case hasCookie:
		who.credential = credentialSession
		err = c.useCookie(&who, cookie)
	}
	unknown := who.credential == credentialLogin && errors.Is(err, session.ErrStaleNode) // a random key id also gets this answer
	if refused := session.CodeOf(err); unknown || refused == session.CodeLoginInvalid || refused == session.CodeKeyInvalid || who.hasToken && !who.validToken {
		if limited := c.countInvalid(&who); limited != nil {
			return caller{}, limited
		}
	}
	if err != nil {
		return caller{}, err
	}
	return who, c.refuseUserHeaders()
}

// findKey returns the service, operator or support key with this text, or that of a request which is signed with the cluster
// key. The call then has the rights of the key's role, and its context has the credential.
func (c *call) findKey(scheme, text string) (key auth.Key, ok bool) {
	var credential *session.Credential
	switch {
	case strings.EqualFold(scheme, auth.ClusterScheme):
		if credential, _ = c.signer(text); credential != nil {
			key, ok = auth.ClusterCredential(), true
		}
	case strings.EqualFold(scheme, "Bearer") && c.s.cfg.Keys != nil && auth.IsKeyText(text):
		if key, ok = c.s.cfg.Keys.Find(text); !ok && c.route.WhileStale {
			key, ok = c.s.cfg.Keys.FindLastKnown(text)
		}
		if ok && c.key == nil {
			c.key, credential = &key, c.s.cfg.Keys.Credential(key)
		}
	}
	c.setRole(key.Name, key.Role)
	if credential != nil {
		c.ctx = session.WithCredential(c.ctx, credential)
	}
	return key, ok
}

// signer verifies the signature of a request that was made with the cluster key. The credential ends when a rotation removes
// that key. The handler can read the body again.
func (c *call) signer(text string) (*session.Credential, error) {
	secrets := c.s.cfg.RequestSecrets
	if secrets == nil {
		secrets = func() [][]byte { return nil }
	}
	body, err := c.readAll()
	if session.CodeOf(err) == session.CodePayloadTooLarge {
		err = session.ErrPayloadTooLarge.With("A request of this size cannot be signed with the cluster key: use an operator key.")
	}
	if err != nil {
		return nil, err
	}
	c.unread(body)
	secret, err := auth.CheckRequest(secrets(), c.started, c.r.Method, c.r.URL.RequestURI(), body, text)
	if err != nil {
		return nil, session.ErrKeyInvalid.With("%v", err)
	}
	return &session.Credential{Key: session.KeyRef{Name: auth.ClusterKeyName}, Check: func() error {
		if !slices.ContainsFunc(secrets(), func(valid []byte) bool { return bytes.Equal(valid, secret) }) {
			return session.ErrKeyRevoked
		}
		return nil
	}}, nil
}

// refuseUserHeaders refuses the headers that only a backend with a service key may send.
func (c *call) refuseUserHeaders() error {
	for _, name := range [...]string{headerSession, headerClientIP, headerClientUA} {
		if c.r.Header[name] != nil && !(name == headerSession && c.route.withLogin) {
			return session.ErrInvalidRequest.With("the header %s requires a service key", name)
		}
	}
	return nil
}

func (w *caller) parseToken(text string) {
	token, err := session.ParseToken(text)
	w.token, w.hasToken, w.validToken = token, true, err == nil
}

// bearer verifies a bearer credential that is not a known key.
func (c *call) bearer(text string) (caller, error) {
	switch {
	case auth.IsKeyText(text) && c.s.cfg.Keys != nil && c.s.cfg.Keys.Outdated():
		return caller{}, auth.ErrOutdated
	case auth.IsKeyText(text):
		return caller{}, session.ErrKeyInvalid.With("This key was revoked or never created. holdfast keys list shows the valid keys.")
	case auth.IsRedisKeyText(text):
		return caller{}, session.ErrKeyInvalid.With("A key that begins with hfr_ is the password of the Redis port. This call needs a service key, hfk_….")
	case strings.HasPrefix(text, "hfs_"):
		return caller{}, session.ErrLoginInvalid.With("A session token is not a bearer token: send `Authorization: Session hfs_…`.")
	case tokens.IsToken(text):
		return caller{}, session.ErrLoginInvalid.With("A short-lived JWT from `POST /api/tokens/` is for other services. Send the session token: `Authorization: Session hfs_…`.")
	case c.s.cfg.Logins == nil:
		return caller{}, session.ErrLoginInvalid.With("This node accepts no login JWTs, because it has no JWT issuer configured.")
	}
	login, err := c.s.cfg.Logins.Verify(c.ctx, text)
	c.login = &login
	return caller{credential: credentialLogin, login: login}, err
}

// sessionWithLogin reads the session token that a call uses together with a login JWT: from Holdfast-Session if the route
// permits that, or from the cookie.
func (c *call) sessionWithLogin(who *caller, cookie string, hasCookie bool) error {
	if c.route.withLogin {
		text, there, err := c.header(headerSession)
		if err != nil {
			return err
		}
		if there {
			who.parseToken(text)
			return nil
		}
	}
	if hasCookie && (c.route.endsSession || c.route.withLogin) {
		return c.useCookie(who, cookie)
	}
	return nil
}

// useCookie takes the session token from a cookie. It refuses a write that a browser sent from another origin.
func (c *call) useCookie(who *caller, text string) error {
	if c.route.Writes {
		if err := c.s.origins.Check(c.r); err != nil {
			return session.ErrCrossOrigin.With("A browser sent this write with a cookie from another origin.")
		}
	}
	who.parseToken(text)
	who.fromCookie = true
	return nil
}

// readUserHeaders reads the headers in which a backend describes its user: the session token, the IP address and the
// user agent. The backend's own address and user agent are never used instead, because they must not be stored in the
// user's session.
func (c *call) readUserHeaders(who *caller) error {
	c.client = session.Client{}
	text, there, err := c.header(headerSession)
	if err != nil {
		return err
	}
	if there {
		who.parseToken(text)
	}
	address, there, err := c.header(headerClientIP)
	if err != nil {
		return err
	}
	if there {
		if c.client.IP, err = parseClientIP(address); err != nil {
			return err
		}
	}
	agent, _, err := c.header(headerClientUA)
	c.client.UserAgent = clip(agent)
	return err
}

func userAgent(h http.Header) string {
	if values := h["User-Agent"]; len(values) > 0 {
		return clip(values[0])
	}
	return ""
}

// clip limits a user agent to what a session can store. The first check is a fast path for the usual case.
func clip(text string) string {
	if len(text) <= session.MaxUserAgentBytes && (text == "" || printableASCII(text)) {
		return text
	}
	return session.Client{UserAgent: text}.Trimmed().UserAgent
}

// needSession returns the token of the session that the request acts for, or an error if there is none.
func (w *caller) needSession() (session.Token, error) {
	switch {
	case w.credential == credentialLogin:
		return session.Token{}, session.ErrForbidden.With("This call needs a session token: a login JWT can only create, list and invalidate sessions.")
	case !w.validToken:
		return session.Token{}, session.ErrSessionInvalid
	}
	return w.token, nil
}

// needService returns an error unless the caller has a service key or an operator key.
func (w *caller) needService() error {
	switch w.credential {
	case credentialKey:
		return nil
	case credentialNone:
		return session.ErrKeyInvalid.With("This call needs a service key: `Authorization: Bearer hfk_…`.")
	}
	return session.ErrForbidden.With("This call needs a service key.")
}

func (w *caller) needOperator() error {
	switch {
	case w.operator():
		return nil
	case w.credential == credentialNone:
		return session.ErrKeyInvalid.With("This call needs an operator key: `Authorization: Bearer hfo_…`.")
	}
	return session.ErrForbidden.With("This call needs an operator key.")
}

// actor describes the caller for a command. Package fsm uses it to check what the caller may do.
func (c *call) actor(who *caller) session.Actor {
	actor := session.Actor{Service: who.credential == credentialKey, TenantID: who.key.Tenant, Client: c.client, InvalidTokens: c.invalidTokens(who)}
	if who.validToken {
		proof := who.token.Proof()
		touch, invalid := c.touch() // writes have always accepted any value
		actor.Session, actor.Active = &proof, c.route.Writes && (touch || invalid != nil)
	}
	if who.credential == credentialLogin {
		login := sessionLogin(who)
		actor.Login = &login
	}
	return actor
}

func sessionLogin(who *caller) session.Login {
	l := &who.login
	return session.Login{UserID: l.UserID, IssuedAt: session.FromStd(l.Since), Issuer: l.Issuer, Subject: l.Subject, SID: l.SID, TenantID: l.TenantID}
}

// identifyService returns the caller and the requested consistency of a call that requires a service key.
func (c *call) identifyService() (who caller, at session.Consistency, err error) {
	if who, err = c.identify(); err != nil {
		return who, at, err
	}
	if err := who.needService(); err != nil {
		return who, at, err
	}
	at, err = c.consistency(&who)
	return who, at, err
}

// identifyForAll is identifyService for a call that concerns all users. It refuses the header Holdfast-Session with an error
// that begins with the given reason.
func (c *call) identifyForAll(reason string) (who caller, at session.Consistency, err error) {
	if who, at, err = c.identifyService(); err == nil && who.hasToken {
		err = session.ErrForbidden.With("%s: repeat the request without Holdfast-Session", reason)
	}
	return who, at, err
}
