package api

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

var (
	operatorAda  = auth.Staff{Role: auth.RoleOperator, Person: "ada@example.com"}
	supportAlice = auth.Staff{Role: auth.RoleSupport, Person: "alice@example.com"}
)

// staffNode is a node with a support key. The user u1 has two sessions, u2 has one.
type staffNode struct {
	*node
	key                  string
	phone, laptop, other struct{ token, id string }
}

func newStaffNode(t *testing.T) *staffNode {
	t.Helper()
	n := &staffNode{}
	var keys *auth.Keys
	n.node = newNode(t, func(cfg *Config) { keys, cfg.ConsoleLinks = cfg.Keys, linkForTests })
	n.key = n.secret(must(auth.AddKey(n.keysFile, auth.Key{Name: "desk", Role: auth.RoleSupport, Created: n.now()})))
	if err := keys.Reload(); err != nil {
		t.Fatal(err)
	}
	n.phone.token, n.phone.id = n.login(`{"user_id":"u1","data":{"cart":"private"}}`)
	n.laptop.token, n.laptop.id = n.login(`{"user_id":"u1","data":{"cart":"private"}}`)
	n.other.token, n.other.id = n.login(`{"user_id":"u2"}`)
	n.sessions.say(n.event(100, session.EventCreated, n.phone.id, "u1"))
	return n
}

// console returns the node at an address where every request comes from this member of the staff.
func (n *node) console(staff auth.Staff) *node {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.server.ServeStaff(w, r, staff) }))
	n.t.Cleanup(server.Close)
	return &node{t: n.t, addr: server.Listener.Addr().String(), client: n.client}
}

// supportCases has a request for every route that is open to support staff. An answer must not contain the data of a
// session, nor a token.
var supportCases = map[string]struct {
	path, body string
	status     int
}{
	"GET /api/sessions/":                 {"/api/sessions/?user_id=u1", "", 200},
	"POST /api/sessions/invalidate-all/": {"/api/sessions/invalidate-all/", `{"user_id":"u1"}`, 200},
	"GET /api/sessions/by-id/:id/":       {"/api/sessions/by-id/ID/", "", 200},
	"DELETE /api/sessions/by-id/:id/":    {"/api/sessions/by-id/ID/", "", 204},
	"GET /api/users/":                    {"/api/users/?prefix=u1", "", 200},
	"GET /api/tenants/":                  {"/api/tenants/?like=Acme", "", 200},
	"GET /api/events/":                   {"/api/events/?user_id=u1", "", 200},
	"GET /api/history/":                  {"/api/history/?user_id=u1", "", 200},
	"POST /login/links/":                 {"/login/links/", "", 201},
}

func TestSupportStaffUsesOnlyTheRoutesThatAreOpenToIt(t *testing.T) {
	left := maps.Clone(supportCases)
	closed := newStaffNode(t)
	console := closed.console(supportAlice)
	for _, rt := range routeTable() {
		name := rt.method + " " + rt.path
		if _, open := supportCases[name]; !open {
			path := strings.ReplaceAll(rt.path, ":", "")
			if a := console.plain(rt.method, path); a.status != 403 {
				t.Errorf("%s: the console answers support staff with %d %s: decide what the route opens to it (route.staff), and add it to supportCases", name, a.status, a.body)
			}
			// Routes that anybody may use answer this key, too.
			if a, anybody := closed.plain(rt.method, path, bearer(closed.key)), closed.plain(rt.method, path); a.status != 403 && a.status != anybody.status {
				t.Errorf("%s: a support key gets %d %s", name, a.status, a.body)
			}
			continue
		}
		delete(left, name)
		for by, ask := range map[string]func(n *staffNode, method, path, body string) answer{
			"console": func(n *staffNode, method, path, body string) answer {
				return n.console(supportAlice).do(method, path, body)
			},
			"key": func(n *staffNode, method, path, body string) answer { return n.do(method, path, body, bearer(n.key)) },
		} {
			t.Run(name+" by "+by, func(t *testing.T) {
				c, n := supportCases[name], newStaffNode(t)
				a := ask(n, rt.method, strings.ReplaceAll(c.path, "ID", n.phone.id), c.body).want(c.status)
				if strings.Contains(strings.ReplaceAll(a.body, `"data":{},"data_hidden":true`, ""), `"data`) || strings.Contains(a.body, "private") || strings.Contains(a.body, "hfs_") {
					t.Errorf("the answer reveals too much: %s", a.body)
				}
				if rt.method == "GET" && !strings.Contains(a.body, n.phone.id) && rt.path != "/api/users/" && rt.path != "/api/tenants/" {
					t.Errorf("the answer is %s", a.body)
				}
			})
		}
	}
	for name := range left {
		t.Errorf("%s is in supportCases, but no route is", name)
	}
}

func TestTheConsoleOffersOperatorsWhatTheRoutesOpen(t *testing.T) {
	n := newStaffNode(t)
	operator, nobody := n.console(operatorAda), n.console(auth.Staff{Role: auth.RoleService, Key: "web"})
	lastKnown := n.console(auth.Staff{Role: auth.RoleOperator, Key: "ops", LastKnown: true})
	operator.do("GET", "/api/sessions/by-id/"+n.phone.id+"/", "").want(200).wantMember("session.data.cart", "private")
	for _, rt := range routeTable() {
		path := strings.ReplaceAll(rt.path, ":", "")
		if a := lastKnown.plain(rt.method, path); (a.status == 503) == rt.whileStale {
			t.Errorf("%s %s: an operator on a stale node gets %d %s", rt.method, rt.path, a.status, a.body)
		}
		if a := operator.plain(rt.method, path); (a.status == 403) != (rt.staff == staffNothing) {
			t.Errorf("%s %s: an operator gets %d %s", rt.method, rt.path, a.status, a.body)
		}
		if a := nobody.plain(rt.method, path); a.status != 403 {
			t.Errorf("%s %s: a person without a role for the console gets %d %s", rt.method, rt.path, a.status, a.body)
		}
	}
	operator.plain("POST", "/cluster/keys/").want(403) // a new key would outlive the login
}

func TestAnEventStreamOfTheConsoleEndsWithTheLogin(t *testing.T) {
	n := newStaffNode(t)
	login, end := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.server.ServeStaff(w, r.WithContext(login), supportAlice)
	}))
	t.Cleanup(server.Close)
	l := (&node{t: t, addr: server.Listener.Addr().String()}).listen("/api/events/?after=100-1", "Accept: text/event-stream")
	for i := range uint64(2) { // after an event, the stream checks whether its caller still has the rights
		n.sessions.say(n.event(200+i, session.EventRevoked, n.phone.id, "u1"))
		l.wants(session.EventID{Index: 200 + i, Ordinal: 1}.String(), "revoked")
	}
	end()
	if frame := l.frame(); frame != "" {
		t.Errorf("after the end of the login came %q", frame)
	}
}

// The only exception is the new secret of a webhook, which an operator copies into the receiver.
func TestTheConsoleOffersNoRouteThatAnswersSecrets(t *testing.T) {
	for _, rt := range routeTable() {
		for _, secret := range []string{"create/", "refresh/", "step-up/", "impersonate/", "introspect/", "tokens/", "/current/", "/items/", "/cluster/key/"} {
			if strings.Contains(rt.path, secret) && rt.staff != staffNothing {
				t.Errorf("%s %s is open to the staff, but answers tokens or other secrets", rt.method, rt.path)
			}
		}
	}
}

func TestTheConsoleIgnoresCredentialsInHeaders(t *testing.T) {
	n := newStaffNode(t)
	console := n.console(supportAlice)
	for _, headers := range [][]string{{bearer(n.operator)}, {bearer(n.operator), beside(n.other.token)}, {token(n.other.token)}, {asCookie(n.other.token)}} {
		console.do("GET", "/cluster/status/", "", headers...).wantCode(403, "forbidden")
		console.do("GET", "/api/sessions/by-id/"+n.phone.id+"/", "", headers...).want(200).wantMember("session.data_hidden", true)
	}
}

func TestASupportKeyActsForNoUser(t *testing.T) {
	n := newStaffNode(t)
	n.do("GET", "/api/sessions/", "", bearer(n.key), beside(n.phone.token)).wantCode(403, "forbidden")
	n.do("DELETE", "/api/sessions/by-id/"+n.phone.id+"/", "", bearer(n.key), beside(n.phone.token)).wantCode(403, "forbidden")
	n.do("GET", "/api/sessions/current/", "", token(n.phone.token)).want(200)
	for _, header := range []string{"Holdfast-Client-IP: 192.0.2.7", "Holdfast-Client-User-Agent: x"} {
		n.do("GET", "/api/sessions/?user_id=u1", "", bearer(n.key), header).wantCode(400, "invalid_request")
	}
}

func TestTheAuditTrailNamesTheStaff(t *testing.T) {
	n := newStaffNode(t)
	ada, alice, desk := n.console(operatorAda), n.console(supportAlice), n.console(auth.Staff{Role: auth.RoleSupport, Key: "desk"})
	for _, c := range []struct {
		by           *node
		method, path string
		headers      []string
		status       int
		want         []string
	}{
		{ada, "POST", "/cluster/nodes/n4/drain/", nil, 200, []string{"(ada@example.com) node.drain n4"}},
		{ada, "GET", "/cluster/status/", nil, 200, nil},
		{alice, "DELETE", "/api/sessions/by-id/" + n.phone.id + "/", nil, 204, []string{"(alice@example.com) session.end " + n.phone.id}},
		{desk, "DELETE", "/api/sessions/by-id/" + n.laptop.id + "/", nil, 204, []string{"desk() session.end " + n.laptop.id}},
		{n.node, "DELETE", "/api/sessions/by-id/" + n.other.id + "/", []string{bearer(n.key)}, 204, []string{"desk() session.end " + n.other.id}},
		{alice, "POST", "/cluster/nodes/n4/drain/", nil, 403, []string{"(alice@example.com) node.drain n4  forbidden"}},
		{alice, "POST", "/cluster/nodes/n4/drain/", nil, 403, nil}, // once a minute
		{n.node, "POST", "/cluster/sweep/", []string{bearer(n.key)}, 403, []string{"desk() cluster.sweep   forbidden"}},
	} {
		c.by.do(c.method, c.path, "", c.headers...).want(c.status)
		if diff := cmp.Diff(c.want, n.entries()); diff != "" {
			t.Errorf("%s %s: %s", c.method, c.path, diff)
		}
	}
}

func TestTheLogNamesTheStaffExceptForRefreshedPages(t *testing.T) {
	for _, c := range []struct {
		method, path string
		logged       bool
	}{
		{"POST", "/cluster/nodes/n4/drain/", true},
		{"GET", "/api/sessions/?user_id=u1", true},
		{"GET", "/cluster/status/", false},
		{"GET", "/cluster/snapshot/", true},
	} {
		n := newNode(t, nil)
		n.server.ServeStaff(httptest.NewRecorder(), httptest.NewRequest(c.method, c.path, nil), operatorAda)
		logged := false
		for line := range strings.Lines(n.log.String()) {
			logged = logged || strings.Contains(line, `"msg":"audit"`) && strings.Contains(line, `"person":"ada@example.com"`)
		}
		if logged != c.logged {
			t.Errorf("%s %s: logged %t", c.method, c.path, logged)
		}
	}
}

func TestAKeyEndsAllOtherSessionsOfAUser(t *testing.T) {
	n := newStaffNode(t)
	for name, c := range map[string]struct {
		body    string
		headers []string
		status  int
		code    string
	}{
		"an empty id":               {`{"user_id":"u1","keep_id":""}`, []string{bearer(n.key)}, 400, "invalid_request"},
		"no user":                   {`{"keep_id":"` + n.phone.id + `"}`, []string{bearer(n.key)}, 400, "invalid_request"},
		"a session of another user": {`{"user_id":"u1","keep_id":"` + n.other.id + `"}`, []string{bearer(n.key)}, 404, "not_found"},
		"a session token":           {`{"keep_id":"` + n.phone.id + `"}`, []string{token(n.phone.token)}, 400, "invalid_request"},
		"a session beside a key":    {`{"keep_id":"` + n.phone.id + `"}`, []string{bearer(n.service), beside(n.phone.token)}, 400, "invalid_request"},
		"a login":                   {`{"keep_id":"` + n.phone.id + `"}`, []string{bearer(n.jwt("u1", nil))}, 400, "invalid_request"},
	} {
		t.Run(name, func(t *testing.T) {
			n.do("POST", "/api/sessions/invalidate-all/", c.body, c.headers...).wantCode(c.status, c.code)
		})
	}
	body := `{"user_id":"u1","keep_id":"` + n.phone.id + `"}`
	n.entries()
	n.do("POST", "/api/sessions/invalidate-all/", body, bearer(n.key)).want(200).wantMember("revoked", 1.0)
	same(t, []string{`desk() user.logout u1 {"keep_id":"` + n.phone.id + `"}`}, n.entries())
	n.do("GET", "/api/sessions/current/", "", token(n.laptop.token)).wantCode(401, "session_invalid")
	for _, kept := range []string{n.phone.token, n.other.token} {
		n.do("GET", "/api/sessions/current/", "", token(kept)).want(200)
	}
	n.do("GET", "/api/sessions/", "", bearer(n.jwt("u1", map[string]any{"iat": n.now().Unix() - 60}))).wantCode(401, "login_invalid")
}

func TestStaffDoesNotShareIdempotencyKeys(t *testing.T) {
	n := newStaffNode(t)
	once := "Idempotency-Key: k"
	body := `{"user_id":"u1"}`
	n.console(supportAlice).do("POST", "/api/sessions/invalidate-all/", body, once).want(200).wantMember("revoked", 2.0)
	n.console(supportAlice).do("POST", "/api/sessions/invalidate-all/", body, once).want(200).wantMember("revoked", 2.0)
	n.console(operatorAda).do("POST", "/api/sessions/invalidate-all/", body, once).want(200).wantMember("revoked", 0.0)
}
