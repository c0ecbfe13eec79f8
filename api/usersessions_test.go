package api_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

// A refresh token outlives "log out everywhere". It gives its holder new JWTs, but no new auth_time.
func TestInvalidateAll_RejectsRefreshedLoginJWTs(t *testing.T) {
	const day = 24 * time.Hour
	n := NewNode(t, nil)
	password := map[string]any{"auth_time": n.Now().Unix()}
	this := n.Do("POST", "/api/sessions/create/", `{}`, Bearer(n.JWT("u1", password))).Want(201)
	kept := this.Text("token")
	other, _ := n.Login(`{"user_id":"u1"}`)
	n.Sessions.Pass(time.Minute)
	n.Do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, Token(kept)).Want(200).WantMember("revoked", 1.0)
	n.Do("GET", "/api/sessions/current/", "", Token(other)).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", Token(kept)).Want(200)

	calls := []string{"POST /api/sessions/create/", "GET /api/sessions/", "POST /api/sessions/invalidate-all/", "POST /api/sessions/step-up/"}
	for _, later := range []time.Duration{time.Second, 2 * day, session.MaxAbsolute - 3*day} {
		n.Sessions.Pass(later)
		Must(n.Sessions.Sweep(t.Context()))
		live, _ := n.Login(`{"user_id":"u1"}`) // for the step-up
		for _, call := range calls {
			method, path, _ := strings.Cut(call, " ")
			rejected := n.Do(method, path, "", Bearer(n.JWT("u1", password)), AsCookie(live)).WantCode(401, "login_invalid")
			if !strings.Contains(rejected.Text("detail"), "max_age=0") {
				t.Errorf("%s does not say what to do: %s", call, rejected.Text("detail"))
			}
		}
		n.Do("POST", "/api/sessions/create/", `{}`, Bearer(n.JWT("u1", map[string]any{"auth_time": n.Now().Unix()}))).Want(201)
		n.Do("POST", "/api/sessions/create/", `{}`, Bearer(n.JWT("u1", nil))).Want(201) // of a provider that does not say the time
	}
	n.Sessions.Pass(3 * day)
	Must(n.Sessions.Sweep(t.Context()))
	n.Do("POST", "/api/sessions/create/", `{}`, Bearer(n.JWT("u1", password))).Want(201) // the logout is forgotten
}

func TestList_PagesAndMarksCurrentSession(t *testing.T) {
	n := NewNode(t, nil)
	var tok, id string
	for range 3 {
		tok, id = n.Login(`{"user_id":"u1","tenant_id":"t1"}`)
		n.Sessions.Pass(time.Millisecond)
	}
	first := n.Do("GET", "/api/sessions/?limit=2", "", Token(tok)).Want(200)
	if strings.Count(first.Body, `"is_current":true`) != 1 || !strings.Contains(first.Body, id) || strings.Count(first.Body, `"id":`) != 2 {
		t.Errorf("the first page is %s", first.Body)
	}
	second := n.Do("GET", "/api/sessions/?limit=2&cursor="+first.Text("next"), "", Token(tok)).Want(200)
	if strings.Count(second.Body, `"id":`) != 1 || second.Get("next") != nil {
		t.Errorf("the second page is %s", second.Body)
	}
	if a := n.Do("GET", "/api/sessions?tenant_id=t1", "", Bearer(n.Service)).Want(200); strings.Count(a.Body, `"id":`) != 3 || strings.Contains(a.Body, `"is_current":true`) {
		t.Errorf("the tenant's list is %s", a.Body)
	}
	for _, limit := range []string{"0", "-1", "201", "x", "", "1&limit=2"} {
		n.Do("GET", "/api/sessions/?limit="+limit, "", Token(tok)).WantCode(400, "invalid_request")
	}
	anonymous, anonymousID := n.Login(`{}`)
	if a := n.Do("GET", "/api/sessions/", "", Token(anonymous)).Want(200); strings.Count(a.Body, `"id":`) != 1 || !strings.Contains(a.Body, anonymousID) {
		t.Errorf("an anonymous list is %s", a.Body)
	}
	if a := n.Do("GET", "/api/sessions/?user_id=nobody", "", Bearer(n.Service)).Want(200); a.Body != `{"sessions":[]}`+"\n" {
		t.Errorf("an empty list is %s", a.Body)
	}
}

func TestInvalidateAll_RevokesUserSessions(t *testing.T) {
	n := NewNode(t, nil)
	one, _ := n.Login(`{"user_id":"u1"}`)
	two, _ := n.Login(`{"user_id":"u1"}`)
	n.Do("POST", "/api/sessions/invalidate-all/?wait=some", "", Token(one)).WantCode(400, "invalid_request")
	n.Do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true,"user_id":"u1"}`, Token(one)).Want(200).WantMember("revoked", 1.0)
	n.Do("GET", "/api/sessions/current/", "", Token(two)).WantCode(401, "session_invalid")
	a := n.Do("POST", "/api/sessions/invalidate-all/", "", AsCookie(one)).Want(200).WantMember("revoked", 1.0)
	if got := a.Header["Set-Cookie"]; len(got) != 2 || !strings.HasPrefix(got[0], "__Host-holdfast=; Max-Age=0;") {
		t.Errorf("the cookies are %q", got)
	}
	if a.Get("index") != float64(n.Sessions.Index().Index) || a.Header.Get("Holdfast-Index") != n.Sessions.Index().String() {
		t.Errorf("the index is %s, %s", a.Body, a.Header.Get("Holdfast-Index"))
	}
	n.Login(`{"user_id":"u1"}`)
	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200).WantMember("revoked", 1.0)
}

func TestInvalidateAll_ReportsAppliedAndMissingNodes(t *testing.T) {
	n := NewNode(t, nil)
	n.Login(`{"user_id":"u1"}`)
	n.Cluster.On, n.Cluster.Missing = []string{"n1", "n2"}, []string{"n3"}
	a := n.Do("POST", "/api/sessions/invalidate-all/?wait=all", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200).WantMember("revoked", 1.0)
	if fmt.Sprint(a.Get("applied_on"), a.Get("missing")) != "[n1 n2] [n3]" || n.Cluster.Asked != n.Sessions.Position {
		t.Errorf("the answer is %s, asked for %d", a.Body, n.Cluster.Asked)
	}
	// Without ?wait=all the call waits too, but the response does not list the members.
	a = n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200)
	if strings.Contains(a.Body, "missing") || strings.Contains(a.Body, "applied_on") || n.Cluster.Asked != n.Sessions.Position {
		t.Errorf("the answer is %s, waited for %d of %d", a.Body, n.Cluster.Asked, n.Sessions.Position)
	}
	// If the wait fails, the sessions have still ended, so the call succeeds. The response then lists the nodes that may
	// still accept them.
	n.Cluster.Err = errors.New("the time is up")
	a = n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200)
	if fmt.Sprint(a.Get("missing")) != "[n3]" || strings.Contains(a.Body, "applied_on") {
		t.Errorf("the answer is %s", a.Body)
	}
	n.Cluster.On, n.Cluster.Missing, n.Cluster.Err = nil, nil, errors.New("no network")
	a = n.Do("POST", "/api/sessions/invalidate-all/?wait=all", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200)
	if fmt.Sprint(a.Get("applied_on"), a.Get("missing")) != "[] []" {
		t.Errorf("the answer is %s", a.Body)
	}
}

func TestOwnedItems_WhoSeesTheNamespaces(t *testing.T) {
	n := newTenantNode(t, nil)
	for _, namespace := range []string{"acme", "globex"} {
		n.Do("PUT", "/api/items/"+namespace+"/login/", "v", Bearer(n.Service), "Holdfast-TTL: 60", "Holdfast-Owner: u1")
	}
	const list = "/api/sessions/?user_id=u1"
	Same(t, []any{"acme", "globex"}, n.Do("GET", list, "", Bearer(n.Service)).Get("item_namespaces"))
	Same(t, []any{"acme"}, n.Do("GET", list, "", Bearer(n.key)).Get("item_namespaces"))
	Same(t, nil, n.Do("GET", list, "", Token(n.own.token)).Want(200).Get("item_namespaces"))
	Same(t, nil, n.Do("GET", list, "", Bearer(n.Service), Beside(n.own.token)).Want(200).Get("item_namespaces"))
	Same(t, []any{"acme"}, n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.key)).Get("item_namespaces"))
}

func TestList_TellsUnlimitedKeysTheLastLogout(t *testing.T) {
	n := newTenantNode(t, nil)
	lastLogout := func(user, key string) any {
		return n.Do("GET", "/api/sessions/?user_id="+user, "", Bearer(key)).Want(200).Get("logged_out_at")
	}
	isRecent := func(at any) bool {
		text, _ := at.(string)
		parsed, _ := time.Parse(time.RFC3339, text)
		return n.Now().Sub(parsed).Abs() < time.Second
	}

	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.key)).Want(200)
	Same(t, nil, lastLogout("u1", n.Service))
	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1","tenant_id":"acme"}`, Bearer(n.Operator)).Want(200)
	Same(t, true, isRecent(lastLogout("u1", n.Service)))

	n.Sessions.Pass(time.Minute)
	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, Bearer(n.Service)).Want(200)
	Same(t, true, isRecent(lastLogout("u1", n.Service)))
	Same(t, []any{nil, nil}, []any{lastLogout("u2", n.Service), lastLogout("u1", n.key)})

	n.Sessions.Pass(time.Minute)
	n.Do("POST", "/cluster/sessions/revoke-all/", "", Bearer(n.Operator)).Want(200)
	Same(t, []bool{true, true}, []bool{isRecent(lastLogout("u1", n.Service)), isRecent(lastLogout("u2", n.Service))})
}

func TestDeleteItems_WaitsForAllNodes(t *testing.T) {
	n := NewNode(t, nil)
	n.Cluster.Missing, n.Cluster.Err = []string{"n3"}, context.DeadlineExceeded
	a := n.Do("DELETE", "/api/items/shop/?owner=ada", "", Bearer(n.Service)).Want(200)
	Same(t, float64(n.Cluster.Asked), a.Get("index"))
	Same(t, []any{"n3"}, a.Get("missing"))
}
