package twin

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// client has the address and the user agent of the client from which a request comes.
type client struct{ ip, agent string }

// jwtClaims are the claims of a login JWT or a logout token. This in-memory cluster does not verify the signature.
type jwtClaims struct {
	Issuer  string `json:"iss"`
	Subject string `json:"sub"`
	SID     string `json:"sid"`
	Issued  int64  `json:"iat"`

	AuthTime int64            `json:"auth_time"`
	Level    string           `json:"acr"`
	Methods  holdfast.Methods `json:"amr"`
}

// call is one request with its credentials.
type call struct {
	*http.Request
	twin     *Twin
	body     []byte
	service  bool       // the request has the service key
	forUser  bool       // a user has chosen the request's data: it has no service key, or the header Holdfast-Authority
	login    *jwtClaims // claims of a login JWT
	token    string     // token of the session that the request acts for
	hasToken bool       // a session token was sent, valid or not
	client   client
}

func (t *Twin) newCall(r *http.Request, body []byte) (*call, error) {
	c := &call{Request: r, twin: t, body: body, forUser: true}
	scheme, credential, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if scheme == "Bearer" && credential == Key {
		c.service, c.forUser = true, r.Header.Get("Holdfast-Authority") == "session"
		c.token, c.hasToken = r.Header.Get("Holdfast-Session"), r.Header["Holdfast-Session"] != nil
		c.client = client{r.Header.Get("Holdfast-Client-IP"), r.Header.Get("Holdfast-Client-User-Agent")}
		return c, nil
	}
	c.client = client{r.Header.Get("X-Forwarded-For"), r.Header.Get("User-Agent")}
	switch {
	case scheme == "Session":
		c.token, c.hasToken = credential, true
	case scheme == "Bearer" && strings.HasPrefix(credential, "hf"):
		return nil, refuse(http.StatusUnauthorized, holdfast.CodeKeyInvalid, "The key is not in this node's keys file.")
	case scheme == "Bearer":
		login, err := parseClaims(credential)
		if err != nil {
			return nil, err
		}
		c.login = login
	}
	return c, nil
}

func parseClaims(jwt string) (*jwtClaims, error) {
	parts := strings.Split(jwt, ".")
	var read jwtClaims
	if len(parts) == 3 {
		if payload, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && json.Unmarshal(payload, &read) == nil {
			return &read, nil
		}
	}
	return nil, refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "the login JWT is malformed: log in again")
}

// read decodes the body into v.
func (c *call) read(v any) error {
	if len(c.body) == 0 {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(c.body))
	decoder.UseNumber()
	if err := decoder.Decode(v); err != nil {
		return invalid("the body is invalid: %v", err)
	}
	return nil
}

// needToken requires a session token, which may be invalid.
func (c *call) needToken() error {
	switch {
	case c.hasToken:
		return nil
	case c.login != nil:
		return forbidden("This call needs a session token.")
	}
	return sessionInvalid()
}

// session returns the session that the request acts for.
func (c *call) session() (*session, error) {
	if found := c.twin.sessions.byToken(c.token); found != nil {
		return found, nil
	}
	return nil, cmp.Or(c.needToken(), sessionInvalid())
}

// own is like session, but returns nil for a service key without a session token.
func (c *call) own() (*session, error) {
	if c.service && !c.hasToken {
		return nil, nil
	}
	return c.session()
}

// needKey requires the service key.
func (c *call) needKey() error {
	const detail = "This call needs a service key: `Authorization: Bearer hfk_…`."
	switch {
	case c.service:
		return nil
	case c.hasToken || c.login != nil:
		return forbidden(detail)
	}
	return refuse(http.StatusUnauthorized, holdfast.CodeKeyInvalid, detail)
}

// needLogin requires a login JWT or the service key, which can prove a login.
func (c *call) needLogin() error {
	const detail = "This call needs a login JWT or a service key."
	switch {
	case c.service || c.login != nil:
		return nil
	case c.hasToken:
		return forbidden(detail)
	}
	return loginInvalid(detail)
}

// needService requires a service key without a session token.
func (c *call) needService() error {
	if c.service && c.hasToken {
		return forbidden("this call concerns all users: repeat the request without Holdfast-Session")
	}
	return c.needKey()
}

// selectSessions returns the user that a call concerns, and the user's live sessions. With a session token or a login
// JWT, this is the caller's own user. With only a service key, it is the user with the given id. An anonymous session
// has no user, so only that session is returned. The third result is the session of the call's token, or nil if the
// call has no token.
func (c *call) selectSessions(userID string) (user string, all []*session, current *session, err error) {
	switch {
	case c.login != nil:
		user, err = c.login.Subject, c.twin.sessions.check(c.login)
	case c.hasToken:
		if current, err = c.session(); err == nil {
			user = current.UserID
		}
	default:
		if _, err = c.own(); err == nil {
			user, err = userID, needUser(userID)
		}
	}
	if err == nil && userID != "" && userID != user {
		err = refuse(http.StatusForbidden, holdfast.CodeForbidden, "the sessions of other users need a service key without Holdfast-Session")
	}
	if err != nil {
		return "", nil, nil, err
	}
	if user == "" && current != nil {
		return "", []*session{current}, current, nil
	}
	return user, c.twin.sessions.of(user), current, nil
}

// needUser returns an error if a call with only a service key names no user.
func needUser(id string) error {
	if id == "" {
		return invalid("user_id is missing")
	}
	return nil
}

// of returns the live sessions of a user.
func (s *sessions) of(user string) []*session {
	var all []*session
	for _, each := range s.live() {
		if each.UserID == user {
			all = append(all, each)
		}
	}
	return all
}

// logOut makes check reject the earlier logins of a user, or those named "ISSUER SID" or, without a sid, "ISSUER SUBJECT".
func (s *sessions) logOut(whose string) {
	s.loggedOut[whose] = s.log.now()
}

// check returns an error if the user has logged out everywhere since the login. The login may be older than its JWT, which
// a refresh token can renew.
func (s *sessions) check(login *jwtClaims) error {
	if login == nil {
		return nil
	}
	since := time.Unix(min(login.Issued, cmp.Or(login.AuthTime, login.Issued)), 0)
	if !since.After(s.loggedOut[login.Subject]) || !since.After(s.loggedOut[login.Issuer+" "+cmp.Or(login.SID, login.Subject)]) {
		return refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "the user has logged out since: send the user to the login issuer with max_age=0")
	}
	return nil
}

// refuse returns an error in the form in which nodes send it.
func refuse(status int, code holdfast.Code, format string, args ...any) *holdfast.Error {
	return &holdfast.Error{Status: status, Code: code, Detail: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) *holdfast.Error {
	return refuse(http.StatusBadRequest, holdfast.CodeInvalidRequest, format, args...)
}

func forbidden(detail string) error {
	return refuse(http.StatusForbidden, holdfast.CodeForbidden, "%s", detail)
}

func loginInvalid(detail string) error {
	return refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "%s", detail)
}

func sessionInvalid() error {
	return refuse(http.StatusUnauthorized, holdfast.CodeSessionInvalid, "There is no valid session for this request.")
}

func notFound() error {
	return refuse(http.StatusNotFound, holdfast.CodeNotFound, "no resource has this path")
}

func conflict() error {
	return refuse(http.StatusPreconditionFailed, holdfast.CodeVersionConflict, "the version has changed: read it and try again")
}
