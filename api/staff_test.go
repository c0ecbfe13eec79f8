package api_test

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// supportCases has a request for every route that is open to support staff. A response must not contain the data of a
// session, nor a token.
var supportCases = map[string]struct {
	path, body string
	status     int
}{
	"GET /api/sessions/":                 {"/api/sessions/?user_id=u1", "", 200},
	"POST /api/sessions/invalidate-all/": {"/api/sessions/invalidate-all/", `{"user_id":"u1"}`, 200},
	"GET /api/sessions/by-id/:id/":       {"/api/sessions/by-id/ID/", "", 200},
	"DELETE /api/sessions/by-id/:id/":    {"/api/sessions/by-id/ID/", "", 204},
	"POST /api/sessions/search/":         {"/api/sessions/search/", `{"emails":["u1@example.com"]}`, 200},
	"GET /api/users/":                    {"/api/users/?prefix=u1", "", 200},
	"GET /api/people/":                   {"/api/people/?user_id=u1", "", 200},
	"GET /api/tenants/":                  {"/api/tenants/?like=Acme", "", 200},
	"GET /api/events/":                   {"/api/events/?user_id=u1", "", 200},
	"GET /api/history/":                  {"/api/history/?user_id=u1", "", 200},
	"POST /login/links/":                 {"/login/links/", "", 201},
}

func TestStaff_SupportUsesOnlyAllowedRoutes(t *testing.T) {
	left := maps.Clone(supportCases)
	closed := NewStaffNode(t)
	console := closed.Console(SupportAlice)
	for _, rt := range api.RouteTable() {
		name := rt.Method + " " + rt.Path
		if _, open := supportCases[name]; !open {
			path := strings.ReplaceAll(rt.Path, ":", "")
			if a := console.Plain(rt.Method, path); a.Status != 403 {
				t.Errorf("%s: the console answers support staff with %d %s: decide what the route opens to it (route.staff), and add it to supportCases", name, a.Status, a.Body)
			}
			// Routes that anybody may use accept this key, too.
			if a, anybody := closed.Plain(rt.Method, path, Bearer(closed.Key)), closed.Plain(rt.Method, path); a.Status != 403 && a.Status != anybody.Status {
				t.Errorf("%s: a support key gets %d %s", name, a.Status, a.Body)
			}
			continue
		}
		delete(left, name)
		for by, ask := range map[string]func(n *StaffNode, method, path, body string) Response{
			"console": func(n *StaffNode, method, path, body string) Response {
				return n.Console(SupportAlice).Do(method, path, body)
			},
			"key": func(n *StaffNode, method, path, body string) Response { return n.Do(method, path, body, Bearer(n.Key)) },
		} {
			t.Run(name+" by "+by, func(t *testing.T) {
				c, n := supportCases[name], NewStaffNode(t)
				a := ask(n, rt.Method, strings.ReplaceAll(c.path, "ID", n.Phone.ID), c.body).Want(c.status)
				if strings.Contains(strings.ReplaceAll(a.Body, `"data":{},"data_hidden":true`, ""), `"data`) || strings.Contains(a.Body, "private") || strings.Contains(a.Body, "hfs_") {
					t.Errorf("the answer reveals too much: %s", a.Body)
				}
				if rt.Method == "GET" && !strings.Contains(a.Body, n.Phone.ID) && !slices.Contains([]string{"/api/users/", "/api/people/", "/api/tenants/"}, rt.Path) {
					t.Errorf("the answer is %s", a.Body)
				}
			})
		}
	}
	for name := range left {
		t.Errorf("%s is in supportCases, but no route is", name)
	}
}

func TestConsole_EnforcesRouteAccess(t *testing.T) {
	n := NewStaffNode(t)
	operator, nobody := n.Console(OperatorAda), n.Console(auth.Staff{Role: auth.RoleService, Key: "web"})
	lastKnown := n.Console(auth.Staff{Role: auth.RoleOperator, Key: "ops", LastKnown: true})
	operator.Do("GET", "/api/sessions/by-id/"+n.Phone.ID+"/", "").Want(200).WantMember("session.data.cart", "private")
	for _, rt := range api.RouteTable() {
		path := strings.ReplaceAll(rt.Path, ":", "")
		if a := lastKnown.Plain(rt.Method, path); (a.Status == 503) == rt.WhileStale {
			t.Errorf("%s %s: an operator on a stale node gets %d %s", rt.Method, rt.Path, a.Status, a.Body)
		}
		if a := operator.Plain(rt.Method, path); (a.Status == 403) != (rt.Staff == request.StaffNothing) {
			t.Errorf("%s %s: an operator gets %d %s", rt.Method, rt.Path, a.Status, a.Body)
		}
		if a := nobody.Plain(rt.Method, path); a.Status != 403 {
			t.Errorf("%s %s: a person without a role for the console gets %d %s", rt.Method, rt.Path, a.Status, a.Body)
		}
	}
	operator.Plain("POST", "/cluster/keys/").Want(403) // a new key would outlive the login
}

func TestConsole_StreamEndsWithLogin(t *testing.T) {
	n := NewStaffNode(t)
	login, end := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.Server.ServeStaff(w, r.WithContext(login), SupportAlice)
	}))
	t.Cleanup(server.Close)
	l := (&Node{T: t, URL: server.URL, Client: n.Client}).Listen("/api/events/?after=100-1", "Accept: text/event-stream")
	for i := range uint64(2) { // after an event, the stream checks whether its caller still has the rights
		n.Sessions.Say(n.Event(200+i, session.EventRevoked, n.Phone.ID, "u1"))
		l.Wants(session.EventID{Index: 200 + i, Ordinal: 1}.String(), "revoked")
	}
	end()
	if frame := l.Frame(); frame != "" {
		t.Errorf("after the end of the login came %q", frame)
	}
}

// The only exception is the new secret of a webhook, which an operator copies into the receiver.
func TestConsole_ExcludesRoutesThatReturnSecrets(t *testing.T) {
	for _, rt := range api.RouteTable() {
		for _, secret := range []string{"create/", "refresh/", "step-up/", "impersonate/", "introspect/", "tokens/", "/current/", "/items/", "/cluster/key/"} {
			if strings.Contains(rt.Path, secret) && rt.Staff != request.StaffNothing {
				t.Errorf("%s %s is open to the staff, but answers tokens or other secrets", rt.Method, rt.Path)
			}
		}
	}
}

func TestConsole_IgnoresCredentialHeaders(t *testing.T) {
	n := NewStaffNode(t)
	console := n.Console(SupportAlice)
	for _, headers := range [][]string{{Bearer(n.Operator)}, {Bearer(n.Operator), Beside(n.Other.Token)}, {Token(n.Other.Token)}, {AsCookie(n.Other.Token)}} {
		console.Do("GET", "/cluster/status/", "", headers...).WantCode(403, "forbidden")
		console.Do("GET", "/api/sessions/by-id/"+n.Phone.ID+"/", "", headers...).Want(200).WantMember("session.data_hidden", true)
	}
}

func TestStaff_SupportKeyCannotActForUser(t *testing.T) {
	n := NewStaffNode(t)
	n.Do("GET", "/api/sessions/", "", Bearer(n.Key), Beside(n.Phone.Token)).WantCode(403, "forbidden")
	n.Do("DELETE", "/api/sessions/by-id/"+n.Phone.ID+"/", "", Bearer(n.Key), Beside(n.Phone.Token)).WantCode(403, "forbidden")
	n.Do("GET", "/api/sessions/current/", "", Token(n.Phone.Token)).Want(200)
	for _, header := range []string{"Holdfast-Client-IP: 192.0.2.7", "Holdfast-Client-User-Agent: x"} {
		n.Do("GET", "/api/sessions/?user_id=u1", "", Bearer(n.Key), header).WantCode(400, "invalid_request")
	}
}

func TestStaff_NamedInAuditTrail(t *testing.T) {
	n := NewStaffNode(t)
	ada, alice, desk := n.Console(OperatorAda), n.Console(SupportAlice), n.Console(auth.Staff{Role: auth.RoleSupport, Key: "desk"})
	for _, c := range []struct {
		by           *Node
		method, path string
		headers      []string
		status       int
		want         []string
	}{
		{ada, "POST", "/cluster/nodes/n4/drain/", nil, 200, []string{"(ada@example.com) node.drain n4"}},
		{ada, "GET", "/cluster/status/", nil, 200, nil},
		{alice, "DELETE", "/api/sessions/by-id/" + n.Phone.ID + "/", nil, 204, []string{"(alice@example.com) session.end " + n.Phone.ID + ` {"user_id":"u1"}`}},
		{desk, "DELETE", "/api/sessions/by-id/" + n.Laptop.ID + "/", nil, 204, []string{"desk() session.end " + n.Laptop.ID + ` {"user_id":"u1"}`}},
		{n.Node, "DELETE", "/api/sessions/by-id/" + n.Other.ID + "/", []string{Bearer(n.Key)}, 204, []string{"desk() session.end " + n.Other.ID + ` {"user_id":"u2"}`}},
		{alice, "POST", "/cluster/nodes/n4/drain/", nil, 403, []string{"(alice@example.com) node.drain n4  forbidden"}},
		{alice, "POST", "/cluster/nodes/n4/drain/", nil, 403, nil}, // once a minute
		{n.Node, "POST", "/cluster/sweep/", []string{Bearer(n.Key)}, 403, []string{"desk() cluster.sweep   forbidden"}},
	} {
		c.by.Do(c.method, c.path, "", c.headers...).Want(c.status)
		if diff := cmp.Diff(c.want, n.Entries()); diff != "" {
			t.Errorf("%s %s: %s", c.method, c.path, diff)
		}
	}
}

func TestStaff_LoggedExceptForPolling(t *testing.T) {
	for _, c := range []struct {
		method, path string
		logged       bool
	}{
		{"POST", "/cluster/nodes/n4/drain/", true},
		{"GET", "/api/sessions/?user_id=u1", true},
		{"GET", "/cluster/status/", false},
		{"GET", "/cluster/snapshot/", true},
	} {
		n := NewNode(t, nil)
		n.Server.ServeStaff(httptest.NewRecorder(), httptest.NewRequest(c.method, c.path, nil), OperatorAda)
		logged := false
		for line := range strings.Lines(n.Log.String()) {
			logged = logged || strings.Contains(line, `"msg":"audit"`) && strings.Contains(line, `"person":"ada@example.com"`)
		}
		if logged != c.logged {
			t.Errorf("%s %s: logged %t", c.method, c.path, logged)
		}
	}
}

func TestInvalidateAll_KeepIDSparesOneSession(t *testing.T) {
	n := NewStaffNode(t)
	for name, c := range map[string]struct {
		body    string
		headers []string
		status  int
		code    string
	}{
		"an empty id":               {`{"user_id":"u1","keep_id":""}`, []string{Bearer(n.Key)}, 400, "invalid_request"},
		"no user":                   {`{"keep_id":"` + n.Phone.ID + `"}`, []string{Bearer(n.Key)}, 400, "invalid_request"},
		"a session of another user": {`{"user_id":"u1","keep_id":"` + n.Other.ID + `"}`, []string{Bearer(n.Key)}, 404, "not_found"},
		"a session token":           {`{"keep_id":"` + n.Phone.ID + `"}`, []string{Token(n.Phone.Token)}, 400, "invalid_request"},
		"a session beside a key":    {`{"keep_id":"` + n.Phone.ID + `"}`, []string{Bearer(n.Service), Beside(n.Phone.Token)}, 400, "invalid_request"},
		"a login":                   {`{"keep_id":"` + n.Phone.ID + `"}`, []string{Bearer(n.JWT("u1", nil))}, 400, "invalid_request"},
	} {
		t.Run(name, func(t *testing.T) {
			n.Do("POST", "/api/sessions/invalidate-all/", c.body, c.headers...).WantCode(c.status, c.code)
		})
	}
	body := `{"user_id":"u1","keep_id":"` + n.Phone.ID + `"}`
	n.Entries()
	n.Do("POST", "/api/sessions/invalidate-all/", body, Bearer(n.Key)).Want(200).WantMember("revoked", 1.0)
	Same(t, []string{`desk() user.logout u1 {"keep_id":"` + n.Phone.ID + `"}`}, n.Entries())
	n.Do("GET", "/api/sessions/current/", "", Token(n.Laptop.Token)).WantCode(401, "session_invalid")
	for _, kept := range []string{n.Phone.Token, n.Other.Token} {
		n.Do("GET", "/api/sessions/current/", "", Token(kept)).Want(200)
	}
	n.Do("GET", "/api/sessions/", "", Bearer(n.JWT("u1", map[string]any{"iat": n.Now().Unix() - 60}))).WantCode(401, "login_invalid")
}

func TestIdempotencyKey_NotSharedBetweenStaff(t *testing.T) {
	n := NewStaffNode(t)
	once := "Idempotency-Key: k"
	body := `{"user_id":"u1"}`
	n.Console(SupportAlice).Do("POST", "/api/sessions/invalidate-all/", body, once).Want(200).WantMember("revoked", 2.0)
	n.Console(SupportAlice).Do("POST", "/api/sessions/invalidate-all/", body, once).Want(200).WantMember("revoked", 2.0)
	n.Console(OperatorAda).Do("POST", "/api/sessions/invalidate-all/", body, once).Want(200).WantMember("revoked", 0.0)
}
