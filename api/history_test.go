package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

func TestAHistoryIsForTheUserAndForServices(t *testing.T) {
	n := newNode(t, nil)
	mine, id := n.login(`{"user_id":"u1"}`)
	began := n.event(100, session.EventCreated, id, "u1")
	began.Device = session.Device{IP: "192.0.2.1", UserAgent: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", FirstIP: "192.0.2.1"}
	n.sessions.say(began)
	n.sessions.say(n.event(101, session.EventRevoked, id, "u1"))
	_, other := n.login(`{"user_id":"u2"}`)
	n.sessions.say(n.event(102, session.EventCreated, other, "u2"))

	first := n.do("GET", "/api/history/?user_id=u1&limit=1", "", bearer(n.service)).want(200)
	rest := n.do("GET", "/api/history/?user_id=u1&cursor="+first.text("next"), "", bearer(n.service)).want(200)
	want := map[string]any{"ip": "192.0.2.1", "user_agent": began.Device.UserAgent, "name": "Firefox on Linux", "first_ip": "192.0.2.1", "label": nil}
	if diff := cmp.Diff(want, rest.get("events").([]any)[0].(map[string]any)["device"]); diff != "" || rest.get("next") != nil || first.text("complete_since") != n.sessions.now.String() {
		t.Errorf("%s\n%s\n%s", first.body, rest.body, diff)
	}
	for name, headers := range map[string][]string{"a token": {token(mine)}, "a backend": {bearer(n.service), beside(mine)}} {
		if got := n.do("GET", "/api/history/", "", headers...).want(200); strings.Count(got.body, `"user_id":"u1"`) != 2 || strings.Contains(got.body, "u2") {
			t.Errorf("%s reads %s", name, got.body)
		}
		n.do("GET", "/api/history/?user_id=u2", "", headers...).wantCode(403, "forbidden")
	}
	for _, query := range []string{"", "user_id=%00", "user_id=u1&session_id=1", "user_id=u1&cursor=x", "user_id=u1&limit=1001"} {
		n.do("GET", "/api/history/?"+query, "", bearer(n.service)).wantCode(400, "invalid_request")
	}
	n.do("GET", "/api/history/", "").wantCode(401, "session_invalid")
	n.do("GET", "/api/history/", "", bearer(n.jwt("u1", nil))).wantCode(403, "forbidden")
}

// refused returns the users and the reasons of refused logins.
func (n *node) refused() (all []string) {
	n.sessions.mu.Lock()
	defer n.sessions.mu.Unlock()
	for _, e := range n.sessions.events {
		if e.Type == session.EventRefused {
			all = append(all, e.UserID+": "+e.Reason)
		}
	}
	return all
}

func TestOperatorsLearnWhySomebodyCannotLogIn(t *testing.T) {
	n := newStaffNode(t)
	create := func(token string) {
		t.Helper()
		n.do("POST", "/api/sessions/create/", "", bearer(token)).wantCode(401, "login_invalid")
	}
	before := n.jwt("grace", nil)
	n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"grace"}`, bearer(n.service)).want(200)
	for range 3 {
		create(n.jwt("ada", map[string]any{"aud": "https://other.example"}))
		create(before)
	}
	create(n.jwt("ada", map[string]any{"exp": n.now().Add(-time.Minute).Unix()})) // does not hide the other reason
	create(n.jwt("alan", map[string]any{"iat": n.now().Add(time.Hour).Unix()}))
	for range 3 {
		create(n.jwt("eve", nil) + "x") // nobody can use the name of another user without the signature of the issuer
		create("opaque")
	}
	for range 6 { // the limit is 5 sessions
		n.do("POST", "/api/sessions/create/", `{"user_id":"linus","tenant_id":"acme"}`, bearer(n.service))
	}
	n.do("POST", "/api/sessions/create/", `{"idle_timeout":"9000h"}`, bearer(n.jwt("barbara", nil))).wantCode(403, "forbidden")
	n.do("POST", "/api/sessions/step-up/", `{}`, bearer(n.jwt("barbara", nil))).wantCode(401, "session_invalid")
	n.do("POST", "/api/sessions/create/", `{"idle_timeout":-1}`, bearer(n.service)).wantCode(400, "invalid_request") // for nobody
	want := []string{
		"ada: the claim aud does not contain an accepted audience",
		"grace: the user has logged out since: send the user to the login issuer with max_age=0",
		"ada: the token has expired",
		"alan: the token was issued in the future",
		"linus: the user has reached the session limit: revoke a session first",
		"barbara: timeouts longer than the operator's defaults need a service key",
		"barbara: there is no live session for this request: log in again",
	}
	same(t, want, n.refused())
	if said := strings.Count(n.log.String(), "a login was refused"); said != len(want)+1 || !strings.Contains(n.log.String(), `"user_id":""`) {
		t.Errorf("the log says it %d times: %s", said, n.log)
	}
}

func TestRefusedLoginsOfManyUsersAreRecordedAtALimitedRate(t *testing.T) {
	n := newNode(t, nil)
	for i := range refusedLoginBurst + 20 {
		token := n.jwt(fmt.Sprintf("u%d", i), map[string]any{"aud": "other"})
		n.do("GET", "/api/sessions/", "", bearer(token)).wantCode(401, "login_invalid")
	}
	if got := len(n.refused()); got < refusedLoginBurst || got > refusedLoginBurst+15 {
		t.Errorf("%d events", got)
	}
}

func TestALoginWithoutATimeHasNone(t *testing.T) {
	if got := loginAuth(&auth.Login{}); got != (session.Auth{Method: "jwt"}) {
		t.Errorf("%+v", got)
	}
}
