package api_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func TestCreate_EnforcesCallerRights(t *testing.T) {
	n := NewNode(t, nil)
	own, _ := n.Login(`{"user_id":"u1"}`)
	jwt := n.JWT("u1", nil)
	create := func(body string, headers ...string) Response {
		return n.Do("POST", "/api/sessions/create/", body, headers...)
	}
	create("{}").WantCode(401, "login_invalid")
	create("{}", Token(own)).WantCode(403, "forbidden")
	create("{}", AsCookie(own)).WantCode(403, "forbidden")
	create("{}", Bearer("hfk_"+strings.Repeat("A", 43))).WantCode(401, "key_invalid")
	create("{}", Bearer(jwt+"x")).WantCode(401, "login_invalid")
	create("{}", Bearer(own)).WantCode(401, "login_invalid")
	create("{}", Bearer("")).WantCode(401, "login_invalid")
	create(`{"user_id":"u1"}`, Bearer(jwt)).Want(201)
	create(`{"user_id":"u2"}`, Bearer(jwt)).WantCode(403, "forbidden")
	create(`{"tenant_id":"t"}`, Bearer(jwt)).WantCode(403, "forbidden")
	create(`{"auth":{"method":"x"}}`, Bearer(jwt)).WantCode(403, "forbidden")
	create(`{"data":{"plan":"pro"}}`, Bearer(jwt)).WantCode(403, "protected_key")
	create(`{"absolute_timeout":"48h"}`, Bearer(jwt)).WantCode(403, "forbidden")
	create(`{"idle_timeout":"2h"}`, Bearer(jwt)).WantCode(403, "forbidden")
	create(`{"idle_timeout":"10m"}`, Bearer(jwt)).Want(201).WantMember("session.expires_in", 600.0)
	create("", Bearer(jwt)).Want(201)
	all := `{"user_id":"u9","tenant_id":"t","data":{"plan":"pro"},"idle_timeout":"2h","absolute_timeout":"48h","auth":{"issuer":"i","subject":"s","sid":"d","method":"saml","time":"2026-03-01T10:00:00Z"}}`
	create(all, Bearer(n.Service)).Want(201).WantMember("session.user_id", "u9").WantMember("session.auth.time", "2026-03-01T10:00:00.000Z").WantMember("session.device.ip", nil)
	create(all, Bearer(n.Operator)).Want(201)
	create("{}", Bearer(n.Service)).Want(201).WantMember("session.user_id", nil).WantMember("session.auth.time", nil)
	for range 10 {
		if a := create(`{"user_id":"many"}`, Bearer(n.Service)); a.Status != 201 {
			a.WantCode(409, "session_limit")
			return
		}
	}
	t.Error("the limit of sessions was never reached")
}

func TestAuth_ForwardedUserHeadersRequireServiceKey(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	for _, header := range []string{Beside(tok), "Holdfast-Client-IP: 192.0.2.7", "Holdfast-Client-User-Agent: x"} {
		n.Do("GET", "/api/sessions/current/", "", header).WantCode(400, "invalid_request")
		n.Do("GET", "/api/sessions/current/", "", Token(tok), header).WantCode(400, "invalid_request")
		n.Do("GET", "/api/sessions/", "", Bearer(n.JWT("u1", nil)), header).WantCode(400, "invalid_request")
		n.Do("GET", "/api/sessions/current/", "", Bearer("hfk_x"), header).WantCode(401, "key_invalid")
	}
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(tok), "Holdfast-Client-IP: 2001:db8::1", "Holdfast-Client-User-Agent: "+firefox).Want(200)
	if client, _, _ := n.Sessions.Last(); client != (session.Client{IP: "2001:db8::1", UserAgent: firefox}) {
		t.Errorf("the client is %+v", client)
	}
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(tok), "User-Agent: node").Want(200)
	if client, _, _ := n.Sessions.Last(); client != (session.Client{}) {
		t.Errorf("the backend became the client: %+v", client)
	}
	for _, address := range []string{"", "x", "192.0.2.1:80", "192.0.2.1, 192.0.2.2"} {
		n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(tok), "Holdfast-Client-IP: "+address).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(tok), Beside(tok)).WantCode(400, "invalid_request")
}

func TestAuth_SessionHeaderLimitsKeyToUser(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	second, secondID := n.Login(`{"user_id":"u1"}`)
	_, otherID := n.Login(`{"user_id":"u2"}`)
	with := []string{Bearer(n.Service), Beside(tok)}
	n.Do("GET", "/api/sessions/by-id/"+id+"/", "", with...).Want(200).WantMember("session.is_current", true)
	n.Do("GET", "/api/sessions/by-id/"+secondID+"/", "", with...).Want(200).WantMember("session.is_current", false)
	n.Do("GET", "/api/sessions/by-id/"+otherID+"/", "", with...).WantCode(404, "not_found")
	n.Do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", with...).WantCode(404, "not_found")
	n.Do("PATCH", "/api/sessions/by-id/"+otherID+"/", `{"label":"x"}`, with...).WantCode(404, "not_found")
	n.Do("PATCH", "/api/sessions/by-id/"+secondID+"/", `{"a":1}`, with...).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/?user_id=u1", "", with...).Want(200)
	n.Do("PATCH", "/api/sessions/?user_id=u2", `{"a":1}`, with...).WantCode(403, "forbidden")
	n.Do("PATCH", "/api/sessions/?user_id=u1", `{"a":1}`, with...).Want(200).WantMember("updated", 2.0)
	n.Do("GET", "/api/stats/", "", with...).WantCode(403, "forbidden")
	n.Do("PATCH", "/api/sessions/current/", `{"plan":"pro"}`, with...).Want(200).WantMember("session.data.plan", "pro")
	n.Do("PATCH", "/api/sessions/current/", `{"plan":null}`, Token(tok)).WantCode(403, "protected_key")
	n.Do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, with...).Want(200).WantMember("revoked", 1.0)
	n.Do("GET", "/api/sessions/current/", "", Token(second)).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/by-id/"+otherID+"/", "", Bearer(n.Service)).Want(200).WantMember("session.is_current", false)
	n.Do("PATCH", "/api/sessions/by-id/"+otherID+"/", `{"plan":"x"}`, Bearer(n.Service)).Want(200).WantMember("session.data.plan", "x")
	n.Do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", Bearer(n.Service)).Want(204)
	n.Do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", Bearer(n.Service)).WantCode(404, "not_found")
}

func TestAuth_BackendCanWaiveKeyRights(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	with := []string{Bearer(n.Service), Beside(tok), "Holdfast-Authority: session"}
	n.Do("PATCH", "/api/sessions/current/", `{"plan":"pro"}`, with...).WantCode(403, "protected_key")
	n.Do("PATCH", "/api/sessions/current/", `{"theme":"dark"}`, with...).Want(200).WantMember("session.data.theme", "dark")
	for _, other := range []string{"", "service", "Session"} {
		n.Do("PATCH", "/api/sessions/current/", `{"theme":"dark"}`, Bearer(n.Service), Beside(tok), "Holdfast-Authority: "+other).WantCode(400, "invalid_request")
	}
}

func TestCarry_HasTheLimitsOfTheUsersWrites(t *testing.T) {
	n := NewNode(t, nil)
	guest, _ := n.Login(`{"data":{"cart":1,"role":"admin","credit":5},"writable_keys":["cart","role"]}`)
	with := []string{Bearer(n.Service), Beside(guest), "Holdfast-Authority: session"}
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["role"],"writable_keys":["cart"]}`, with...).WantCode(403, "protected_key")
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["credit"]}`, with...).WantCode(403, "protected_key")
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["cart"],"writable_keys":["cart"]}`, with...).Want(201).WantMember("session.data.cart", 1.0)
}

func TestLoginJWT_HasLimitedRights(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"u1"}`)
	jwt := Bearer(n.JWT("u1", nil))
	for _, call := range []string{
		"GET /api/sessions/current/", "PATCH /api/sessions/current/", "DELETE /api/sessions/current/", "POST /api/sessions/refresh/",
		"GET /api/sessions/by-id/" + id + "/", "PATCH /api/sessions/by-id/" + id + "/", "DELETE /api/sessions/by-id/" + id + "/",
		"GET /api/stats/", "PATCH /api/sessions/?user_id=u1", "GET /cluster/status", "POST /cluster/sweep", "GET /api/events/", "POST /api/introspect/",
	} {
		method, path, _ := strings.Cut(call, " ")
		body := ""
		if method == "PATCH" {
			body = `{"label":"x"}`
		}
		n.Do(method, path, body, jwt).WantCode(403, "forbidden")
	}
	n.Do("GET", "/api/sessions/", "", jwt).Want(200)
	n.Do("GET", "/api/sessions/?user_id=u2", "", jwt).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u2"}`, jwt).WantCode(403, "forbidden")
	n.Do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, jwt).WantCode(400, "invalid_request")
	n.Do("POST", "/api/sessions/invalidate-all/", "", jwt).Want(200).WantMember("revoked", 1.0)
	n.Do("POST", "/api/sessions/invalidate-all/", "", jwt).WantCode(401, "login_invalid")
	n.Do("GET", "/api/sessions/", "", jwt).WantCode(401, "login_invalid")
	n.Do("POST", "/api/sessions/create/", "{}", jwt).WantCode(401, "login_invalid")
	n.Sessions.Pass(2 * time.Second)
	n.Do("GET", "/api/sessions/", "", Bearer(n.JWT("u1", nil))).Want(200)
}

func TestAuth_RejectsMissingCredentialsOrUser(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	for _, call := range []string{"GET /api/stats/", "PATCH /api/sessions/?user_id=u1"} {
		method, path, _ := strings.Cut(call, " ")
		n.Do(method, path, "").WantCode(401, "key_invalid")
		n.Do(method, path, "", Token(tok)).WantCode(403, "forbidden")
	}
	n.Do("GET", "/api/stats", "", Bearer(n.Operator)).Want(200).WantMember("sessions", 1.0)
	n.Do("GET", "/api/sessions/", "").WantCode(401, "session_invalid")
	n.Do("POST", "/api/sessions/invalidate-all/", "").WantCode(401, "session_invalid")
	n.Do("POST", "/api/sessions/invalidate-all/", "", Bearer(n.Service)).WantCode(400, "invalid_request")
	n.Do("PATCH", "/api/sessions/", `{"a":1}`, Bearer(n.Service)).WantCode(400, "invalid_request")
}
