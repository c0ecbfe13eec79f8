package twin

import (
	"cmp"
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
	var want struct{ Auth holdfast.Auth }
	if err := cmp.Or(c.needLogin(), c.read(&want)); err != nil {
		return reply{}, err
	}
	c.token = c.Header.Get("Holdfast-Session") // also with a login JWT
	switch {
	case c.token == "":
		return reply{}, sessionInvalid()
	case c.login != nil && c.login.AuthTime == 0:
		return reply{}, loginInvalid("the login JWT has no claim auth_time")
	case c.login != nil:
		want.Auth = c.login.auth()
	case want.Auth.Time.IsZero():
		return reply{}, invalid(`the member "auth.time" is missing: it says when the user has logged in again`)
	}
	found := c.twin.sessions.byToken(c.token)
	if found == nil {
		return reply{}, sessionInvalid()
	}
	if c.login != nil && c.login.Subject != found.UserID {
		return reply{}, loginInvalid("the login JWT is for another user than the session")
	}
	if err := cmp.Or(c.twin.sessions.check(c.login), c.refuseImpersonator(found)); err != nil {
		return reply{}, err
	}
	former, now := found.Auth, c.twin.log.now()
	auth, sameSubject := renewed(former, want.Auth)
	switch {
	case found.UserID == "":
		return reply{}, invalid("the session is anonymous, so it has no login to renew")
	case !sameSubject:
		return reply{}, loginInvalid("the login has another subject than the session")
	case auth == former && found.former(c.token) != nil && c.token == found.tokens[len(found.tokens)-2].text: // a double click
		return c.show(found, found, found.newest().text), nil
	case !auth.Time.After(former.Time):
		return reply{}, loginInvalid("the user has not authenticated since the session's last login")
	case auth.Time.After(now.Add(time.Minute)):
		return reply{}, loginInvalid("auth.time lies in the future")
	}
	found.tokens[len(found.tokens)-1].former = &former
	found.Auth, found.LastActiveAt = auth, now
	found.addToken(now)
	c.twin.log.write()
	c.twin.log.record(holdfast.EventRotated, found, "step_up")
	return c.show(found, found, found.newest().text), nil
}

// renewed returns a new login with the old one's issuer, subject, and sid, unless it has its own. It reports false if the
// issuer has named another subject.
func renewed(old, next holdfast.Auth) (holdfast.Auth, bool) {
	if next.Issuer != "" && next.Issuer != old.Issuer && (old.Issuer == "" || next.Subject != "" || next.SID != "") {
		return next, true
	}
	next.Issuer, next.Subject, next.SID = old.Issuer, cmp.Or(next.Subject, old.Subject), cmp.Or(next.SID, old.SID)
	return next, old.Subject == "" || next.Subject == old.Subject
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
	want := struct {
		newSession
		Reason, Lifetime string
	}{newSession: newSession{Data: map[string]any{}}}
	if err := cmp.Or(c.needKey(), c.read(&want)); err != nil {
		return reply{}, err
	}
	lifetime, err := parseDuration(cmp.Or(want.Lifetime, "1h"))
	switch {
	case !c.hasToken:
		return reply{}, invalid("the header Holdfast-Session is missing")
	case want.Reason == "" || len(want.Reason) > 256:
		return reply{}, invalid(`the member "reason" must have 1 to 256 bytes`)
	case want.UserID == "":
		return reply{}, invalid(`the member "user_id" is missing`)
	case err != nil || lifetime <= 0 || lifetime > longestImpersonation:
		return reply{}, invalid(`the member "lifetime" must be a duration of at most 1h`)
	}
	staff, err := c.session()
	if err := cmp.Or(err, c.refuseImpersonator(staff), c.checkStart(staff, &want.newSession)); err != nil {
		return reply{}, err
	}
	if staff.UserID == "" || staff.UserID == want.UserID {
		return reply{}, invalid("a session can only be used for another user, by a session that has a user")
	}
	want.idle, want.absolute = lifetime, lifetime
	want.impersonator = &holdfast.Impersonator{UserID: staff.UserID, SessionID: staff.ID, Reason: want.Reason}
	created := c.twin.sessions.create(&want.newSession, c.client, nil)
	if created.AbsoluteExpiresAt.After(staff.AbsoluteExpiresAt) {
		created.AbsoluteExpiresAt = staff.AbsoluteExpiresAt
	}
	return c.showNew(created, nil), nil
}

// refuseImpersonator returns an error if a staff member uses the session in the name of its user.
func (c *call) refuseImpersonator(s *session) error {
	if s == nil || s.Impersonator == nil {
		return nil
	}
	return refuse(http.StatusForbidden, holdfast.CodeImpersonated, "a session in which staff acts for the user does not permit this request")
}
