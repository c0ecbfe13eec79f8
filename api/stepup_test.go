package api_test

import (
	"net/http"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

// tokenInCookieOnly returns the token that a response sets as a cookie, and checks that scripts can't read it.
func tokenInCookieOnly(t *testing.T, a Response) string {
	t.Helper()
	if a.Get("token") != nil {
		t.Error("the body has a token, although the request had its own in the cookie")
	}
	return Must(http.ParseSetCookie(a.Header.Get("Set-Cookie"))).Value
}

func TestStepUp_RequiresNewerLoginOfSameUser(t *testing.T) {
	n := NewNode(t, nil)
	ago := func(d time.Duration) int64 { return n.Now().Add(-d).Unix() }
	old, id := n.Login(`{"user_id":"u1","auth":{"time":"2026-03-01T11:00:00.000Z","acr":"aal1","amr":["pwd"]}}`)
	n.Do("GET", "/api/sessions/current/", "", Token(old)).Want(200).WantMember("session.auth.acr", "aal1")

	fresh := n.JWT("u1", map[string]any{"auth_time": ago(time.Minute), "acr": "aal2", "amr": []string{"pwd", "otp"}})
	a := n.Do("POST", "/api/sessions/step-up/", "", Bearer(fresh), AsCookie(old)).Want(200)
	next := tokenInCookieOnly(t, a)
	a.WantMember("session.id", id).WantMember("session.auth.acr", "aal2").WantMember("session.auth.time", "2026-03-01T11:59:00.000Z")
	if amr := a.Get("session.auth.amr").([]any); len(amr) != 2 || amr[1] != "otp" {
		t.Errorf("amr is %v", amr)
	}
	if next == old {
		t.Error("the token hasn't changed")
	}
	n.Do("GET", "/api/sessions/current/", "", Token(next)).Want(200).WantMember("session.auth.acr", "aal2")

	for name, c := range map[string]struct {
		jwt  map[string]any
		user string
		code string
	}{
		"another user":     {map[string]any{"auth_time": ago(0)}, "u2", "login_invalid"},
		"the same login":   {map[string]any{"auth_time": ago(time.Minute)}, "u1", "login_invalid"},
		"an unknown time":  {nil, "u1", "login_invalid"},
		"not even a token": {map[string]any{"exp": 1}, "u1", "login_invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			n.Do("POST", "/api/sessions/step-up/", "", Bearer(n.JWT(c.user, c.jwt)), Beside(next)).WantCode(401, c.code)
		})
	}
	n.Do("POST", "/api/sessions/step-up/", `{"auth":{"acr":"aal3"}}`, Bearer(n.JWT("u1", map[string]any{"auth_time": ago(0)})), Beside(next)).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/step-up/", "", Bearer(fresh)).WantCode(401, "session_invalid")
	n.Do("POST", "/api/sessions/step-up/", "", Token(next)).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/step-up/", "").WantCode(401, "login_invalid")
}

func TestStepUp_BackendSuppliesAuth(t *testing.T) {
	n := NewNode(t, nil)
	old, _ := n.Login(`{"user_id":"u1","auth":{"time":"2026-03-01T11:00:00.000Z"}}`)
	step := func(body string) Response {
		return n.Do("POST", "/api/sessions/step-up/", body, Bearer(n.Service), Beside(old))
	}
	step(`{}`).WantCode(400, "invalid_request")
	step(`{"auth":{"time":"2026-03-01T10:00:00.000Z"}}`).WantCode(401, "login_invalid")
	step(`{"auth":{"time":"2026-03-01T11:30:00.000Z","amr":["two words"]}}`).WantCode(400, "invalid_request")
	step(`{"auth":{"time":"2026-03-01T11:30:00.000Z","method":"passkey","amr":["hwk"]}}`).Want(200).WantMember("session.auth.method", "passkey")
}

func TestStepUp_RejectsCrossOriginRequest(t *testing.T) {
	n := NewNode(t, nil)
	old, _ := n.Login(`{"user_id":"u1"}`)
	fresh := n.JWT("u1", map[string]any{"auth_time": n.Now().Unix()})
	n.Do("POST", "/api/sessions/step-up/", "", Bearer(fresh), AsCookie(old), "Sec-Fetch-Site: cross-site").WantCode(403, "cross_origin")
}

func TestImpersonate_GrantsOnlyUserRights(t *testing.T) {
	n := NewNode(t, nil)
	staff, staffID := n.Login(`{"user_id":"agent"}`)
	body := `{"user_id":"u1","reason":"case 7","lifetime":"15m"}`
	a := n.Do("POST", "/api/sessions/impersonate/", body, Bearer(n.Service), Beside(staff)).Want(201).
		WantMember("session.user_id", "u1").WantMember("session.expires_in", 900.0).
		WantMember("session.act.sub", "agent").WantMember("session.act.sid", staffID).WantMember("session.act.reason", "case 7")
	acting := a.Text("token")
	if a.Header["Set-Cookie"] != nil {
		t.Errorf("the answer sets the cookie %q, which would replace the session of the staff", a.Header["Set-Cookie"])
	}
	n.Do("GET", "/api/sessions/current/", "", Token(staff)).Want(200)

	for name, c := range map[string]struct {
		body    string
		headers []string
		status  int
		code    string
	}{
		"no key":             {body, []string{Token(staff)}, 403, "forbidden"},
		"no session":         {body, []string{Bearer(n.Service)}, 400, "invalid_request"},
		"no reason":          {`{"user_id":"u1"}`, []string{Bearer(n.Service), Beside(staff)}, 400, "invalid_request"},
		"a blank reason":     {`{"user_id":"u1","reason":" \u00a0 "}`, []string{Bearer(n.Service), Beside(staff)}, 400, "invalid_request"},
		"too long":           {`{"user_id":"u1","reason":"r","lifetime":"2h"}`, []string{Bearer(n.Service), Beside(staff)}, 400, "invalid_request"},
		"themselves":         {`{"user_id":"agent","reason":"r"}`, []string{Bearer(n.Service), Beside(staff)}, 400, "invalid_request"},
		"from such a one":    {body, []string{Bearer(n.Service), Beside(acting)}, 403, "impersonated"},
		"an invalid session": {body, []string{Bearer(n.Service), Beside("hfs_x")}, 401, "session_invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			n.Do("POST", "/api/sessions/impersonate/", c.body, c.headers...).WantCode(c.status, c.code)
		})
	}

	// Staff has the rights of the user and no more, although the backend sends its key.
	n.Do("PATCH", "/api/sessions/current/", `{"theme":"dark"}`, Bearer(n.Service), Beside(acting)).Want(200)
	n.Do("PATCH", "/api/sessions/current/", `{"plan":"pro"}`, Bearer(n.Service), Beside(acting)).WantCode(403, "impersonated")
	n.Do("PATCH", "/api/sessions/?user_id=u1", `{"plan":"pro"}`, Bearer(n.Service), Beside(acting)).WantCode(403, "impersonated")
	n.Do("POST", "/api/sessions/step-up/", `{"auth":{"time":"2026-03-01T12:00:00.000Z"}}`, Bearer(n.Service), Beside(acting)).WantCode(403, "impersonated")

	n.Sessions.Say(session.Event{ID: session.EventID{Index: 1}, Type: session.EventCreated, Time: n.Sessions.Clock, UserID: "u1", Version: 1, Impersonator: "agent"})
	list := n.Do("GET", "/api/events/", "", Bearer(n.Service)).Want(200).Get("events").([]any)
	if act, _ := list[0].(map[string]any)["act"].(map[string]any); act["sub"] != "agent" {
		t.Errorf("the event is %v", list[0])
	}
}
