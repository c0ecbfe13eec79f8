package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// A refresh token outlives "log out everywhere". It gives its holder new JWTs, but no new auth_time.
func TestARefreshTokenDoesNotUndoALogout(t *testing.T) {
	const day = 24 * time.Hour
	n := newNode(t, nil)
	password := map[string]any{"auth_time": n.now().Unix()}
	this := n.do("POST", "/api/sessions/create/", `{}`, bearer(n.jwt("u1", password))).want(201)
	kept := this.text("token")
	other, _ := n.login(`{"user_id":"u1"}`)
	n.sessions.pass(time.Minute)
	n.do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, token(kept)).want(200).wantMember("revoked", 1.0)
	n.do("GET", "/api/sessions/current/", "", token(other)).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/current/", "", token(kept)).want(200)

	calls := []string{"POST /api/sessions/create/", "GET /api/sessions/", "POST /api/sessions/invalidate-all/", "POST /api/sessions/step-up/"}
	for _, later := range []time.Duration{time.Second, 2 * day, session.MaxAbsolute - 3*day} {
		n.sessions.pass(later)
		must(n.sessions.Sweep(t.Context()))
		live, _ := n.login(`{"user_id":"u1"}`) // for the step-up
		for _, call := range calls {
			method, path, _ := strings.Cut(call, " ")
			refused := n.do(method, path, "", bearer(n.jwt("u1", password)), asCookie(live)).wantCode(401, "login_invalid")
			if !strings.Contains(refused.text("detail"), "max_age=0") {
				t.Errorf("%s does not say what to do: %s", call, refused.text("detail"))
			}
		}
		n.do("POST", "/api/sessions/create/", `{}`, bearer(n.jwt("u1", map[string]any{"auth_time": n.now().Unix()}))).want(201)
		n.do("POST", "/api/sessions/create/", `{}`, bearer(n.jwt("u1", nil))).want(201) // of a provider that does not say the time
	}
	n.sessions.pass(3 * day)
	must(n.sessions.Sweep(t.Context()))
	n.do("POST", "/api/sessions/create/", `{}`, bearer(n.jwt("u1", password))).want(201) // the logout is forgotten
}

func TestListsArePagedAndMarkTheCurrent(t *testing.T) {
	n := newNode(t, nil)
	var tok, id string
	for range 3 {
		tok, id = n.login(`{"user_id":"u1","tenant_id":"t1"}`)
		n.sessions.pass(time.Millisecond)
	}
	first := n.do("GET", "/api/sessions/?limit=2", "", token(tok)).want(200)
	if strings.Count(first.body, `"is_current":true`) != 1 || !strings.Contains(first.body, id) || strings.Count(first.body, `"id":`) != 2 {
		t.Errorf("the first page is %s", first.body)
	}
	second := n.do("GET", "/api/sessions/?limit=2&cursor="+first.text("next"), "", token(tok)).want(200)
	if strings.Count(second.body, `"id":`) != 1 || second.get("next") != nil {
		t.Errorf("the second page is %s", second.body)
	}
	if a := n.do("GET", "/api/sessions?tenant_id=t1", "", bearer(n.service)).want(200); strings.Count(a.body, `"id":`) != 3 || strings.Contains(a.body, `"is_current":true`) {
		t.Errorf("the tenant's list is %s", a.body)
	}
	for _, limit := range []string{"0", "-1", "201", "x", "", "1&limit=2"} {
		n.do("GET", "/api/sessions/?limit="+limit, "", token(tok)).wantCode(400, "invalid_request")
	}
	anonymous, anonymousID := n.login(`{}`)
	if a := n.do("GET", "/api/sessions/", "", token(anonymous)).want(200); strings.Count(a.body, `"id":`) != 1 || !strings.Contains(a.body, anonymousID) {
		t.Errorf("an anonymous list is %s", a.body)
	}
	if a := n.do("GET", "/api/sessions/?user_id=nobody", "", bearer(n.service)).want(200); a.body != `{"sessions":[]}`+"\n" {
		t.Errorf("an empty list is %s", a.body)
	}
}

func TestLogOutEverywhere(t *testing.T) {
	n := newNode(t, nil)
	one, _ := n.login(`{"user_id":"u1"}`)
	two, _ := n.login(`{"user_id":"u1"}`)
	n.do("POST", "/api/sessions/invalidate-all/?wait=some", "", token(one)).wantCode(400, "invalid_request")
	n.do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true,"user_id":"u1"}`, token(one)).want(200).wantMember("revoked", 1.0)
	n.do("GET", "/api/sessions/current/", "", token(two)).wantCode(401, "session_invalid")
	a := n.do("POST", "/api/sessions/invalidate-all/", "", asCookie(one)).want(200).wantMember("revoked", 1.0)
	if got := a.header["Set-Cookie"]; len(got) != 2 || !strings.HasPrefix(got[0], "__Host-holdfast=; Max-Age=0;") {
		t.Errorf("the cookies are %q", got)
	}
	if a.get("index") != float64(n.sessions.Index().Index) || a.header.Get("Holdfast-Index") != n.sessions.Index().String() {
		t.Errorf("the index is %s, %s", a.body, a.header.Get("Holdfast-Index"))
	}
	n.login(`{"user_id":"u1"}`)
	n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, bearer(n.service)).want(200).wantMember("revoked", 1.0)
}

func TestLogOutEverywhereNamesWhoHasAppliedIt(t *testing.T) {
	n := newNode(t, nil)
	n.login(`{"user_id":"u1"}`)
	n.cluster.on, n.cluster.missing = []string{"n1", "n2"}, []string{"n3"}
	a := n.do("POST", "/api/sessions/invalidate-all/?wait=all", `{"user_id":"u1"}`, bearer(n.service)).want(200).wantMember("revoked", 1.0)
	if fmt.Sprint(a.get("applied_on"), a.get("missing")) != "[n1 n2] [n3]" || n.cluster.asked != n.sessions.index {
		t.Errorf("the answer is %s, asked for %d", a.body, n.cluster.asked)
	}
	// Without ?wait=all the call waits too, but the answer does not list the members.
	a = n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, bearer(n.service)).want(200)
	if strings.Contains(a.body, "missing") || strings.Contains(a.body, "applied_on") || n.cluster.asked != n.sessions.index {
		t.Errorf("the answer is %s, waited for %d of %d", a.body, n.cluster.asked, n.sessions.index)
	}
	// If the wait fails, the sessions have still ended, so the call succeeds. The answer then lists the nodes that may
	// still accept them.
	n.cluster.err = errors.New("the time is up")
	a = n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, bearer(n.service)).want(200)
	if fmt.Sprint(a.get("missing")) != "[n3]" || strings.Contains(a.body, "applied_on") {
		t.Errorf("the answer is %s", a.body)
	}
	n.cluster.on, n.cluster.missing, n.cluster.err = nil, nil, errors.New("no network")
	a = n.do("POST", "/api/sessions/invalidate-all/?wait=all", `{"user_id":"u1"}`, bearer(n.service)).want(200)
	if fmt.Sprint(a.get("applied_on"), a.get("missing")) != "[] []" {
		t.Errorf("the answer is %s", a.body)
	}
}

func TestOwnedItems_WhoSeesTheNamespaces(t *testing.T) {
	n := newTenantNode(t)
	for _, namespace := range []string{"acme", "globex"} {
		n.do("PUT", "/api/items/"+namespace+"/login/", "v", bearer(n.service), "Holdfast-TTL: 60", "Holdfast-Owner: u1")
	}
	const list = "/api/sessions/?user_id=u1"
	same(t, []any{"acme", "globex"}, n.do("GET", list, "", bearer(n.service)).get("item_namespaces"))
	same(t, []any{"acme"}, n.do("GET", list, "", bearer(n.key)).get("item_namespaces"))
	same(t, nil, n.do("GET", list, "", token(n.own.token)).want(200).get("item_namespaces"))
	same(t, nil, n.do("GET", list, "", bearer(n.service), beside(n.own.token)).want(200).get("item_namespaces"))
	same(t, []any{"acme"}, n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u1"}`, bearer(n.key)).get("item_namespaces"))
}

func TestDeleteItems_WaitsForAllNodes(t *testing.T) {
	n := newNode(t, nil)
	n.cluster.missing, n.cluster.err = []string{"n3"}, context.DeadlineExceeded
	a := n.do("DELETE", "/api/items/shop/?owner=ada", "", bearer(n.service)).want(200)
	same(t, float64(n.cluster.asked), a.get("index"))
	same(t, []any{"n3"}, a.get("missing"))
}
