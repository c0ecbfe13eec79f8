package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func TestHistory_PagedAndScopedToCaller(t *testing.T) {
	n := NewNode(t, nil)
	mine, id := n.Login(`{"user_id":"u1"}`)
	began := n.Event(100, session.EventCreated, id, "u1")
	began.Device = session.Device{IP: "192.0.2.1", UserAgent: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", FirstIP: "192.0.2.1"}
	n.Sessions.Say(began)
	n.Sessions.Say(n.Event(101, session.EventRevoked, id, "u1"))
	_, other := n.Login(`{"user_id":"u2"}`)
	n.Sessions.Say(n.Event(102, session.EventCreated, other, "u2"))

	first := n.Do("GET", "/api/history/?user_id=u1&limit=1", "", Bearer(n.Service)).Want(200)
	rest := n.Do("GET", "/api/history/?user_id=u1&cursor="+first.Text("next"), "", Bearer(n.Service)).Want(200)
	want := map[string]any{"ip": "192.0.2.1", "user_agent": began.Device.UserAgent, "name": "Firefox on Linux", "first_ip": "192.0.2.1", "label": nil}
	if diff := cmp.Diff(want, rest.Get("events").([]any)[0].(map[string]any)["device"]); diff != "" || rest.Get("next") != nil || first.Text("complete_since") != n.Sessions.Clock.String() {
		t.Errorf("%s\n%s\n%s", first.Body, rest.Body, diff)
	}
	for name, headers := range map[string][]string{"a token": {Token(mine)}, "a backend": {Bearer(n.Service), Beside(mine)}} {
		if got := n.Do("GET", "/api/history/", "", headers...).Want(200); strings.Count(got.Body, `"user_id":"u1"`) != 2 || strings.Contains(got.Body, "u2") {
			t.Errorf("%s reads %s", name, got.Body)
		}
		n.Do("GET", "/api/history/?user_id=u2", "", headers...).WantCode(403, "forbidden")
	}
	for _, query := range []string{"", "user_id=%00", "user_id=u1&session_id=1", "user_id=u1&cursor=x", "user_id=u1&limit=1001"} {
		n.Do("GET", "/api/history/?"+query, "", Bearer(n.Service)).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/history/", "").WantCode(401, "session_invalid")
	n.Do("GET", "/api/history/", "", Bearer(n.JWT("u1", nil))).WantCode(403, "forbidden")
}

// rejected returns the users and the reasons of rejected logins.
func rejected(n *Node) (all []string) {
	n.Sessions.Mu.Lock()
	defer n.Sessions.Mu.Unlock()
	for _, e := range n.Sessions.Stored {
		if e.Type == session.EventRefused {
			all = append(all, e.UserID+": "+e.Reason)
		}
	}
	return all
}

func TestRejectedLogins_RecordedOnceWithReason(t *testing.T) {
	n := NewStaffNode(t)
	create := func(token string) {
		t.Helper()
		n.Do("POST", "/api/sessions/create/", "", Bearer(token)).WantCode(401, "login_invalid")
	}
	before := n.JWT("grace", nil)
	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"grace"}`, Bearer(n.Service)).Want(200)
	for range 3 {
		create(n.JWT("ada", map[string]any{"aud": "https://other.example"}))
		create(before)
	}
	create(n.JWT("ada", map[string]any{"exp": n.Now().Add(-time.Minute).Unix()})) // does not hide the other reason
	create(n.JWT("alan", map[string]any{"iat": n.Now().Add(time.Hour).Unix()}))
	for range 3 {
		create(n.JWT("eve", nil) + "x") // nobody can use the name of another user without the signature of the issuer
		create("opaque")
	}
	for range 6 { // the limit is 5 sessions
		n.Do("POST", "/api/sessions/create/", `{"user_id":"linus","tenant_id":"acme"}`, Bearer(n.Service))
	}
	n.Do("POST", "/api/sessions/create/", `{"idle_timeout":"9000h"}`, Bearer(n.JWT("barbara", nil))).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/step-up/", `{}`, Bearer(n.JWT("barbara", nil))).WantCode(401, "session_invalid")
	n.Do("POST", "/api/sessions/create/", `{"idle_timeout":-1}`, Bearer(n.Service)).WantCode(400, "invalid_request") // for nobody
	want := []string{
		"ada: the claim aud does not contain an accepted audience",
		"grace: the user has logged out since: send the user to the login issuer with max_age=0",
		"ada: the token has expired",
		"alan: the token was issued in the future",
		"linus: the user has reached the session limit: revoke a session first",
		"barbara: timeouts longer than the operator's defaults need a service key",
		"barbara: there is no live session for this request: log in again",
	}
	Same(t, want, rejected(n.Node))
	if said := strings.Count(n.Log.String(), "a login was refused"); said != len(want)+1 || !strings.Contains(n.Log.String(), `"user_id":""`) {
		t.Errorf("the log says it %d times: %s", said, n.Log)
	}
}

func TestRejectedLogins_RecordingIsRateLimited(t *testing.T) {
	n := NewNode(t, nil)
	const rejectedLoginBurst = 60
	for i := range rejectedLoginBurst + 20 {
		token := n.JWT(fmt.Sprintf("u%d", i), map[string]any{"aud": "other"})
		n.Do("GET", "/api/sessions/", "", Bearer(token)).WantCode(401, "login_invalid")
	}
	if got := len(rejected(n)); got < rejectedLoginBurst || got > rejectedLoginBurst+15 {
		t.Errorf("%d events", got)
	}
}
