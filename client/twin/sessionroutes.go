package twin

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// sessionRoutes has the handlers for the API calls about sessions. docs/openapi.yaml describes these calls.
var sessionRoutes = map[string]handler{
	"GET /readyz/{$}":                       (*call).ready,
	"GET /readyz":                           (*call).ready,
	"POST /api/sessions/create/{$}":         (*call).create,
	"GET /api/sessions/current/{$}":         (*call).current,
	"PATCH /api/sessions/current/{$}":       (*call).patchCurrent,
	"DELETE /api/sessions/current/{$}":      (*call).logOut,
	"POST /api/sessions/refresh/{$}":        (*call).refresh,
	"POST /api/sessions/step-up/{$}":        (*call).stepUp,
	"POST /api/sessions/impersonate/{$}":    (*call).impersonate,
	"POST /api/sessions/invalidate-all/{$}": (*call).logOutEverywhere,
	"POST /api/users/erase/{$}":             (*call).erase,
	"GET /api/sessions/by-id/{id}/{$}":      (*call).named,
	"PATCH /api/sessions/by-id/{id}/{$}":    (*call).patchNamed,
	"DELETE /api/sessions/by-id/{id}/{$}":   (*call).revokeNamed,
	"GET /api/sessions/{$}":                 (*call).list,
	"PATCH /api/sessions/{$}":               (*call).patchUser,
	"POST /api/introspect/{$}":              (*call).introspect,
	"POST /api/backchannel-logout/{$}":      (*call).backchannelLogout,
}

func (*call) ready() (reply, error) { return reply{body: map[string]string{"status": "ok"}}, nil }

// show returns the response with a session, and with its token if that's new.
func (c *call) show(one, current *session, newToken string) reply {
	body := map[string]any{"session": c.twin.sessions.show(one, current, cmp.Or(newToken, c.token))}
	if newToken != "" {
		body["token"] = newToken
	}
	return reply{header: map[string]string{"ETag": etag(one.Version)}, body: body}
}

// showNew returns the 201 response for a new session, including its token.
func (c *call) showNew(one, current *session) reply {
	shown := c.show(one, current, one.newest().text)
	shown.status = http.StatusCreated
	return shown
}

// newSession is the body of a create request.
type newSession struct {
	UserID          string         `json:"user_id"`
	TenantID        string         `json:"tenant_id"`
	Data            map[string]any `json:"data"`
	IdleTimeout     string         `json:"idle_timeout"`
	AbsoluteTimeout string         `json:"absolute_timeout"`
	Auth            holdfast.Auth  `json:"auth"`
	Carry           []string       `json:"carry"`
	WritableKeys    []string       `json:"writable_keys"`
	Remember        *bool          `json:"remember"`
	App             string         `json:"app"`
	Email           string         `json:"email"`
	Name            string         `json:"name"`
	Groups          []string       `json:"groups"`

	idle, absolute time.Duration
	impersonator   *holdfast.Impersonator
	store          string
	why            string // the reason in the event
}

// The default timeouts.
const (
	usualIdle     = time.Hour
	usualAbsolute = day
	day           = 24 * time.Hour
)

func (n *newSession) parseTimeouts() error {
	for into, text := range map[*time.Duration]string{&n.absolute: n.AbsoluteTimeout, &n.idle: n.IdleTimeout} {
		if text != "" {
			d, err := parseDuration(text)
			if err != nil || d <= 0 {
				return invalid(`%q is not a duration such as "30m" or "24h"`, text)
			}
			*into = d
		}
	}
	n.absolute = cmp.Or(n.absolute, usualAbsolute)
	n.idle = cmp.Or(n.idle, min(usualIdle, n.absolute))
	return nil
}

// needsService reports whether the session has something that only a service may choose.
func (n *newSession) needsService() bool {
	return n.TenantID+n.App+n.Email+n.Name != "" || len(n.Groups) > 0 || n.Auth != (holdfast.Auth{}) || n.WritableKeys != nil ||
		n.idle > usualIdle || n.absolute > usualAbsolute
}

func (c *call) create() (reply, error) {
	want := newSession{Data: map[string]any{}}
	if err := cmp.Or(c.needLogin(), c.read(&want), want.parseTimeouts()); err != nil {
		return reply{}, err
	}
	shown := c.twin.sessions.byToken(c.token)
	var own *session
	switch l := c.login; {
	case l != nil && want.UserID != "" && want.UserID != l.Subject:
		return reply{}, forbidden(`the field "user_id" differs from the user of the login JWT`)
	case l != nil && want.needsService():
		return reply{}, forbidden("a tenant, auth, a profile, writable_keys, and longer timeouts need a service key")
	case l != nil:
		want.UserID, want.Auth = l.Subject, l.auth()
	case shown != nil && shown.UserID != "" && shown.UserID != want.UserID:
		return reply{}, forbidden("with Holdfast-Session, the new session must belong to the user of that session")
	case c.forUser:
		own = shown
	}
	if err := c.checkStart(own, &want); err != nil {
		return reply{}, err
	}
	if want.idle > min(want.absolute, 90*day) || want.absolute > 400*day {
		return reply{}, invalid("idle_timeout must be at most 90d and absolute_timeout, which is 24h by default, and at most 400d")
	}
	if err := cmp.Or(c.twin.sessions.check(c.login), c.refuseImpersonator(shown)); err != nil {
		return reply{}, err
	}
	created := c.twin.sessions.create(&want, c.client, shown)
	return c.showNew(created, created), nil
}

func (c *call) current() (reply, error) {
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if c.Header.Get("Holdfast-Touch") != "no" {
		c.twin.sessions.touch(found, c.client)
	}
	return c.show(found, found, ""), nil
}

func (c *call) patchCurrent() (reply, error) {
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if c.Header.Get("Holdfast-Touch") != "no" {
		defer c.twin.sessions.touch(found, c.client)
	}
	return c.patch(found, found)
}

func (c *call) checkVersion(one *session) error {
	if !c.matches(etag(one.Version), `"`+one.ID+"."+strconv.FormatUint(one.Version, 10)+`"`) {
		return conflict()
	}
	return nil
}

func (c *call) patch(one, current *session) (reply, error) {
	var patch map[string]any
	if err := c.read(&patch); err != nil {
		return reply{}, err
	}
	if err := cmp.Or(c.checkPatch(current, patch, current.writable()), c.checkVersion(one)); err != nil {
		return reply{}, err
	}
	c.twin.sessions.patch([]*session{one}, patch)
	return c.show(one, current, ""), nil
}

func (c *call) patchUser() (reply, error) {
	var patch map[string]any
	if err := cmp.Or(c.needKey(), needUser(c.FormValue("user_id")), c.read(&patch)); err != nil {
		return reply{}, err
	}
	own, err := c.own()
	_, all, _, foreign := c.selectSessions(c.FormValue("user_id"))
	if err := cmp.Or(err, c.checkPatch(own, patch, own.writable()), foreign); err != nil {
		return reply{}, err
	}
	for _, each := range all {
		if err := c.checkPatch(own, patch, each.WritableKeys); err != nil {
			return reply{}, err
		}
	}
	c.twin.sessions.patch(all, patch)
	return reply{body: map[string]any{"updated": len(all), "index": c.twin.log.index}}, nil
}

func (c *call) refresh() (reply, error) {
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	var want struct{ Rotate bool }
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	return c.show(found, found, c.twin.sessions.refresh(found, c.token, want.Rotate, c.client)), nil
}

func (c *call) logOut() (reply, error) {
	if err := c.needToken(); err != nil {
		return reply{}, err
	}
	if found := c.twin.sessions.byToken(c.token); found != nil {
		c.twin.sessions.revoke([]*session{found}, "logout")
	}
	return reply{status: http.StatusNoContent}, nil
}

func (c *call) logOutEverywhere() (reply, error) {
	var want struct {
		UserID      string `json:"user_id"`
		KeepCurrent bool   `json:"keep_current"`
	}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	if want.KeepCurrent && !c.hasToken && (c.service || c.login != nil) {
		return reply{}, invalid(`the field "keep_current" needs a session token`)
	}
	user, all, current, err := c.selectSessions(want.UserID)
	if err := cmp.Or(c.refuseImpersonator(c.twin.sessions.byToken(c.token)), err); err != nil {
		return reply{}, err
	}
	var ending []*session
	for _, each := range all {
		if each != current || !want.KeepCurrent {
			ending = append(ending, each)
		}
	}
	c.twin.sessions.revoke(ending, "everywhere")
	c.twin.sessions.logOut(user)
	body := map[string]any{"revoked": len(ending), "index": c.twin.log.index}
	if c.FormValue("wait") != "" {
		body["applied_on"], body["missing"] = []string{"twin"}, []string{}
	}
	return reply{body: body}, nil
}

func (c *call) erase() (reply, error) {
	var want struct {
		UserID string `json:"user_id"`
		Owners []string
	}
	if err := cmp.Or(c.needService(), c.read(&want)); err != nil {
		return reply{}, err
	}
	if err := needUser(want.UserID); err != nil {
		return reply{}, err
	}
	if slices.Contains(want.Owners, "") {
		return reply{}, invalid("an owner is empty")
	}
	if want.Owners == nil {
		want.Owners = []string{want.UserID}
	}
	c.twin.sessions.revoke(c.twin.sessions.of(want.UserID), "everywhere")
	c.twin.sessions.logOut(want.UserID)
	for name, each := range c.twin.items {
		if slices.Contains(want.Owners, each.owner) {
			c.removeItem(name, "everywhere")
		}
	}
	c.twin.log.erase(want.UserID)
	return reply{body: map[string]bool{"done": true}}, nil
}

// byID returns the session whose id is in the path, and the caller's own session. If the call has only a service key,
// the second result is nil. If the caller has no access to the session in the path, byID returns the same error as for
// an unknown id.
func (c *call) byID() (one, own *session, err error) {
	if own, err = c.own(); err != nil {
		return nil, nil, err
	}
	one = c.twin.sessions.find(func(each *session) bool { return each.ID == c.PathValue("id") })
	if one == nil || own != nil && one != own && (own.UserID == "" || one.UserID != own.UserID) {
		return nil, nil, notFound()
	}
	return one, own, nil
}

func (c *call) named() (reply, error) {
	one, own, err := c.byID()
	if err != nil {
		return reply{}, err
	}
	return c.show(one, own, ""), nil
}

func (c *call) patchNamed() (reply, error) {
	var want map[string]any
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	if _, there := want["label"]; c.hasToken && (!there || len(want) > 1) {
		return reply{}, invalid("with a session token, only the label can be changed")
	}
	one, own, err := c.byID()
	if err != nil {
		return reply{}, err
	}
	if own == nil {
		return c.patch(one, nil)
	}
	if err := c.checkVersion(one); err != nil {
		return reply{}, err
	}
	c.twin.log.write()
	if label, _ := want["label"].(string); label != one.Device.Label {
		one.Device.Label = label
		c.twin.log.record(holdfast.EventUpdated, one, "")
	}
	return c.show(one, own, ""), nil
}

func (c *call) revokeNamed() (reply, error) {
	one, own, err := c.byID()
	if err != nil {
		return reply{}, err
	}
	reason := "logout"
	if one != own {
		if err := c.refuseImpersonator(own); err != nil {
			return reply{}, err
		}
		reason = "revoked"
	}
	c.twin.sessions.revoke([]*session{one}, reason)
	return reply{status: http.StatusNoContent}, nil
}

func (c *call) list() (reply, error) {
	limit, err := c.limit(50, 200)
	if err != nil {
		return reply{}, err
	}
	user, all, current, err := c.selectSessions(c.FormValue("user_id"))
	if err != nil {
		return reply{}, err
	}
	part, next := page(c, all, limit, func(s *session) string { return s.ID })
	shown := make([]*holdfast.Session, len(part))
	for i, each := range part {
		shown[i] = c.twin.sessions.show(each, current, c.token)
	}
	body := struct {
		holdfast.SessionPage
		LoggedOutAt *time.Time `json:"logged_out_at,omitempty"`
	}{SessionPage: holdfast.SessionPage{Sessions: shown, Next: next}}
	if at, ok := c.twin.sessions.loggedOut[user]; ok && c.service && current == nil {
		body.LoggedOutAt = &at
	}
	return reply{body: body}, nil
}

func (c *call) introspect() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	var want struct {
		Tokens []string
		Touch  bool
	}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	results := make([]holdfast.Introspection, len(want.Tokens))
	for i, token := range want.Tokens {
		if found := c.twin.sessions.byToken(token); found != nil {
			if want.Touch {
				c.twin.sessions.touch(found, client{})
			}
			results[i] = holdfast.Introspection{Active: true, Session: c.twin.sessions.show(found, nil, token)}
		}
	}
	return reply{body: map[string]any{"results": results}}, nil
}

func (c *call) backchannelLogout() (reply, error) {
	form, err := url.ParseQuery(string(c.body))
	if err != nil || form.Get("logout_token") == "" {
		return reply{}, invalid("the form must have exactly one field logout_token")
	}
	over, err := parseClaims(form.Get("logout_token"))
	if err != nil {
		return reply{}, err
	}
	if slices.Contains(c.twin.usedLogoutTokens, form.Get("logout_token")) {
		return reply{body: map[string]any{"revoked": 0, "index": c.twin.log.index}}, nil
	}
	c.twin.usedLogoutTokens = append(c.twin.usedLogoutTokens, form.Get("logout_token"))
	var ending []*session
	for _, each := range slices.Backward(c.twin.sessions.live()) {
		named := over.Subject != "" && each.Auth.Subject == over.Subject
		if over.SID != "" && each.Auth.SID != "" {
			named = each.Auth.SID == over.SID && (named || over.Subject == "")
		}
		until := c.twin.log.now().Add(30 * time.Second) // later logins stay
		if each.Auth.Method == "jwt" {
			until = time.Unix(over.Issued, 0)
		}
		if named && each.Auth.Issuer == over.Issuer && !each.Auth.Time.After(until) {
			ending = append(ending, each)
		}
	}
	if over.SID == "" {
		c.twin.sessions.logOut(over.Subject)
	} else {
		c.twin.sessions.logOut(over.Issuer + " " + over.SID)
		c.twin.sessions.logOut(over.Issuer + " " + over.Subject)
	}
	c.twin.sessions.revoke(ending, "provider")
	return reply{body: map[string]any{"revoked": len(ending), "index": c.twin.log.index}}, nil
}
