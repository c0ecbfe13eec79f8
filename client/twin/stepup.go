package twin

import (
	"net/http"
	"slices"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// auth returns how the user logged in at the identity provider.
func (l *jwtClaims) auth() holdfast.Auth {
	auth := holdfast.Auth{Issuer: l.Issuer, Subject: l.Subject, SID: l.SID, Method: "jwt", Level: l.Level, Methods: l.Methods}
	if l.AuthTime != 0 {
		auth.Time = time.Unix(l.AuthTime, 0).UTC()
	}
	return auth
}

// stepUp replaces the login of a session by a newer one of the same user.
func (c *call) stepUp() (reply, error) {
	if c.login == nil && !c.service {
		return reply{}, refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "a step-up needs a login JWT or a service key")
	}
	if c.login != nil {
		c.token, c.hasToken = c.Header.Get("Holdfast-Session"), true
	}
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if err := c.refuseImpersonator(found); err != nil {
		return reply{}, err
	}
	var want struct{ Auth holdfast.Auth }
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	if l := c.login; l != nil {
		if err := c.twin.sessions.check(l); err != nil {
			return reply{}, err
		}
		if l.Subject != found.UserID {
			return reply{}, refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "the login JWT is for another user than the session")
		}
		want.Auth = l.auth()
	} else if want.Auth.Time.IsZero() {
		return reply{}, invalid(`the member "auth.time" is missing: it says when the user has logged in again`)
	}
	if !want.Auth.Time.After(found.Auth.Time) {
		return reply{}, refuse(http.StatusUnauthorized, holdfast.CodeLoginInvalid, "the user has not authenticated since the session's last login")
	}
	former := found.Auth
	found.tokens[len(found.tokens)-1].former = &former
	found.Auth = want.Auth
	found.addToken(c.twin.log.now())
	c.twin.log.write()
	c.twin.log.record(holdfast.EventRotated, found, "")
	c.token = found.newest().text
	return reply{body: map[string]any{"token": c.token, "session": c.twin.sessions.show(found, found)}}, nil
}

// former returns the login that a token still shows, or nil. After a step-up, this is the previous login for tokens from
// before it.
func (s *session) former(text string) *holdfast.Auth {
	place := slices.IndexFunc(s.tokens, func(t token) bool { return t.text == text })
	if place < 0 {
		return nil
	}
	for _, each := range s.tokens[place:] {
		if each.former != nil {
			return each.former
		}
	}
	return nil
}

const longestImpersonation = time.Hour

// impersonate creates a session in which a staff member acts for another user.
func (c *call) impersonate() (reply, error) {
	if !c.service {
		return reply{}, refuse(http.StatusUnauthorized, holdfast.CodeKeyInvalid, "This call needs a service key: `Authorization: Bearer hfk_…`.")
	}
	staff, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if err := c.refuseImpersonator(staff); err != nil {
		return reply{}, err
	}
	want := struct {
		UserID       string `json:"user_id"`
		Reason       string
		TenantID     string `json:"tenant_id"`
		Data         map[string]any
		Lifetime     string
		WritableKeys []string `json:"writable_keys"`
	}{Data: map[string]any{}}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	switch {
	case want.Reason == "" || len(want.Reason) > 256:
		return reply{}, invalid(`the member "reason" must have 1 to 256 bytes`)
	case want.UserID == "":
		return reply{}, invalid(`the member "user_id" is missing`)
	case staff.UserID == "" || staff.UserID == want.UserID:
		return reply{}, refuse(http.StatusForbidden, holdfast.CodeForbidden, "a session can only be used for another user, by a session that has a user")
	}
	lifetime := longestImpersonation
	if want.Lifetime != "" {
		if lifetime, err = parseDuration(want.Lifetime); err != nil || lifetime <= 0 || lifetime > longestImpersonation {
			return reply{}, invalid(`the member "lifetime" must be a duration of at most 1h`)
		}
	}
	created := c.twin.sessions.create(&newSession{
		UserID: want.UserID, TenantID: want.TenantID, Data: want.Data, idle: lifetime, absolute: lifetime, WritableKeys: want.WritableKeys,
		impersonator: &holdfast.Impersonator{UserID: staff.UserID, SessionID: staff.ID, Reason: want.Reason},
	}, c.client, nil)
	return reply{status: http.StatusCreated, body: map[string]any{
		"token": created.newest().text, "session": c.twin.sessions.show(created, nil),
	}}, nil
}

// refuseImpersonator returns an error if a staff member uses the session in the name of its user.
func (c *call) refuseImpersonator(s *session) error {
	if s == nil || s.Impersonator == nil {
		return nil
	}
	return refuse(http.StatusForbidden, holdfast.CodeImpersonated, "a session in which staff acts for the user does not permit this request")
}
