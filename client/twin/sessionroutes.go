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
	"GET /readyz":                           func(*call) (reply, error) { return reply{body: map[string]string{"status": "ok"}}, nil },
	"POST /api/sessions/create/{$}":         (*call).create,
	"GET /api/sessions/current/{$}":         (*call).current,
	"PATCH /api/sessions/current/{$}":       (*call).patchCurrent,
	"DELETE /api/sessions/current/{$}":      (*call).logOut,
	"POST /api/sessions/refresh/{$}":        (*call).refresh,
	"POST /api/sessions/step-up/{$}":        (*call).stepUp,
	"POST /api/sessions/impersonate/{$}":    (*call).impersonate,
	"POST /api/sessions/invalidate-all/{$}": (*call).logOutEverywhere,
	"GET /api/sessions/by-id/{id}/{$}":      (*call).named,
	"PATCH /api/sessions/by-id/{id}/{$}":    (*call).patchNamed,
	"DELETE /api/sessions/by-id/{id}/{$}":   (*call).revokeNamed,
	"GET /api/sessions/{$}":                 (*call).list,
	"PATCH /api/sessions/{$}":               (*call).patchUser,
	"POST /api/introspect/{$}":              (*call).introspect,
	"POST /api/backchannel-logout/{$}":      (*call).backchannelLogout,
}

func (c *call) show(one, current *session) reply {
	shown := c.twin.sessions.show(one, current)
	if former := one.former(c.token); former != nil && one == current {
		shown.Auth = *former
		shown.Auth.SID = ""
	}
	return reply{body: map[string]any{"session": shown}}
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
}

func (n *newSession) timeouts() error {
	n.absolute = 24 * time.Hour
	for text, into := range map[string]*time.Duration{n.AbsoluteTimeout: &n.absolute, n.IdleTimeout: &n.idle} {
		if text != "" {
			d, err := parseDuration(text)
			if err != nil || d <= 0 {
				return invalid(`%q is not a duration such as "30m" or "24h"`, text)
			}
			*into = d
		}
	}
	if n.idle == 0 {
		n.idle = min(time.Hour, n.absolute)
	}
	return nil
}

func (c *call) create() (reply, error) {
	if c.login == nil && !c.service {
		return reply{}, refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "a session is created with a login JWT or a service key")
	}
	want := newSession{Data: map[string]any{}}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	if err := want.timeouts(); err != nil {
		return reply{}, err
	}
	if l := c.login; l != nil {
		if err := c.twin.sessions.check(l); err != nil {
			return reply{}, err
		}
		if err := c.checkWritable(want.Data, nil); err != nil {
			return reply{}, err
		}
		if want.UserID != "" && want.UserID != l.Subject {
			return reply{}, refuse(http.StatusForbidden, holdfast.CodeForbidden, `the member "user_id" differs from the user of the login JWT`)
		}
		want.UserID = l.Subject
		want.Auth = l.auth()
	}
	shown := c.twin.sessions.byToken(c.token)
	if c.login == nil && shown != nil && shown.UserID != "" && shown.UserID != want.UserID {
		return reply{}, refuse(http.StatusForbidden, holdfast.CodeForbidden, "with Holdfast-Session, the new session must belong to the user of that session")
	}
	created := c.twin.sessions.create(&want, c.client, shown)
	return reply{status: http.StatusCreated, body: map[string]any{
		"token": created.newest().text, "session": c.twin.sessions.show(created, created),
	}}, nil
}

func (c *call) current() (reply, error) {
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if c.Header.Get("Holdfast-Touch") != "no" {
		c.twin.sessions.touch(found, c.client)
	}
	return c.show(found, found), nil
}

// checkWritable rejects changes of fields that are closed to users, unless a service makes them outside an impersonation.
// Config.WritableKeys never binds a service.
func (c *call) checkWritable(patch map[string]any, own *session) error {
	config := c.twin.config
	for key := range patch {
		listed := c.service || slices.Contains(config.WritableKeys, key) || slices.Contains(config.WritableKeys, "*")
		if own != nil && own.WritableKeys != nil {
			listed = slices.Contains(own.WritableKeys, key)
		}
		if listed && !slices.Contains(config.ProtectedKeys, key) {
			continue
		}
		if !c.service {
			return refuse(http.StatusForbidden, holdfast.CodeProtectedKey, "only a service key may change the field %q: users may "+
				"change only unprotected fields in the session's WritableKeys or, if it has none, in twin.Config.WritableKeys", key)
		}
		if err := c.refuseImpersonator(own); err != nil {
			return err
		}
	}
	return nil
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

func (c *call) patch(one, current *session) (reply, error) {
	var patch map[string]any
	if err := c.read(&patch); err != nil {
		return reply{}, err
	}
	if err := c.checkWritable(patch, current); err != nil {
		return reply{}, err
	}
	if !c.matches(etag(one.Version), `"`+one.ID+"."+strconv.FormatUint(one.Version, 10)+`"`) {
		return reply{}, conflict()
	}
	c.twin.sessions.patch([]*session{one}, patch)
	return c.show(one, current), nil
}

func (c *call) patchUser() (reply, error) {
	if err := cmp.Or(c.needService(), needUser(c.FormValue("user_id"))); err != nil {
		return reply{}, err
	}
	var patch map[string]any
	if err := c.read(&patch); err != nil {
		return reply{}, err
	}
	all := c.twin.sessions.of(c.FormValue("user_id"))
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
	body := map[string]any{}
	if token := c.twin.sessions.refresh(found, c.token, want.Rotate, c.client); token != "" {
		body["token"] = token
	}
	body["session"] = c.twin.sessions.show(found, found)
	return reply{body: body}, nil
}

func (c *call) logOut() (reply, error) {
	if !c.hasToken {
		_, err := c.session()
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
	user, all, current, err := c.selectSessions(want.UserID)
	if err != nil {
		return reply{}, err
	}
	if err := c.refuseImpersonator(current); err != nil {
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

// byID returns the session whose id is in the path, and the caller's own session. If the call has only a service key,
// the second result is nil. If the caller has no access to the session in the path, byID returns the same error as for
// an unknown id.
func (c *call) byID() (one, own *session, err error) {
	if c.hasToken || !c.service {
		if own, err = c.session(); err != nil {
			return nil, nil, err
		}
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
	return c.show(one, own), nil
}

func (c *call) patchNamed() (reply, error) {
	one, own, err := c.byID()
	if err != nil {
		return reply{}, err
	}
	if own == nil {
		return c.patch(one, nil)
	}
	var want struct{ Label string }
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	c.twin.log.write()
	one.Device.Label = want.Label
	return c.show(one, own), nil
}

func (c *call) revokeNamed() (reply, error) {
	one, own, err := c.byID()
	if err != nil {
		return reply{}, err
	}
	if one != own {
		if err := c.refuseImpersonator(own); err != nil {
			return reply{}, err
		}
	}
	c.twin.sessions.revoke([]*session{one}, "revoked")
	return reply{status: http.StatusNoContent}, nil
}

func (c *call) list() (reply, error) {
	_, all, current, err := c.selectSessions(c.FormValue("user_id"))
	if err != nil {
		return reply{}, err
	}
	part, next, err := page(c, all, 50, func(s *session) string { return s.ID })
	if err != nil {
		return reply{}, err
	}
	shown := make([]*holdfast.Session, len(part))
	for i, each := range part {
		shown[i] = c.twin.sessions.show(each, current)
	}
	return reply{body: holdfast.SessionPage{Sessions: shown, Next: next}}, nil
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
			results[i] = holdfast.Introspection{Active: true, Session: c.twin.sessions.show(found, nil)}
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
	var ending []*session
	for _, each := range c.twin.sessions.live() {
		named := over.Subject != "" && each.Auth.Subject == over.Subject
		if over.SID != "" && each.Auth.SID != "" {
			named = each.Auth.SID == over.SID
		}
		if named && each.Auth.Issuer == over.Issuer {
			ending = append(ending, each)
		}
	}
	if over.SID == "" {
		c.twin.sessions.logOut(over.Subject)
	}
	c.twin.sessions.revoke(ending, "provider")
	return reply{body: map[string]any{"revoked": len(ending), "index": c.twin.log.index}}, nil
}
