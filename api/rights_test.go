package api

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

func TestWhoMayCreate(t *testing.T) {
	n := newNode(t, nil)
	own, _ := n.login(`{"user_id":"u1"}`)
	jwt := n.jwt("u1", nil)
	create := func(body string, headers ...string) answer {
		return n.do("POST", "/api/sessions/create/", body, headers...)
	}
	create("{}").wantCode(401, "login_invalid")
	create("{}", token(own)).wantCode(403, "forbidden")
	create("{}", asCookie(own)).wantCode(403, "forbidden")
	create("{}", bearer("hfk_"+strings.Repeat("A", 43))).wantCode(401, "key_invalid")
	create("{}", bearer(jwt+"x")).wantCode(401, "login_invalid")
	create("{}", bearer(own)).wantCode(401, "login_invalid")
	create("{}", bearer("")).wantCode(401, "login_invalid")
	create(`{"user_id":"u1"}`, bearer(jwt)).want(201)
	create(`{"user_id":"u2"}`, bearer(jwt)).wantCode(403, "forbidden")
	create(`{"tenant_id":"t"}`, bearer(jwt)).wantCode(403, "forbidden")
	create(`{"auth":{"method":"x"}}`, bearer(jwt)).wantCode(403, "forbidden")
	create(`{"data":{"plan":"pro"}}`, bearer(jwt)).wantCode(403, "protected_key")
	create(`{"absolute_timeout":"48h"}`, bearer(jwt)).wantCode(403, "forbidden")
	create(`{"idle_timeout":"2h"}`, bearer(jwt)).wantCode(403, "forbidden")
	create(`{"idle_timeout":"10m"}`, bearer(jwt)).want(201).wantMember("session.expires_in", 600.0)
	create("", bearer(jwt)).want(201)
	all := `{"user_id":"u9","tenant_id":"t","data":{"plan":"pro"},"idle_timeout":"2h","absolute_timeout":"48h","auth":{"issuer":"i","subject":"s","sid":"d","method":"saml","time":"2026-03-01T10:00:00Z"}}`
	create(all, bearer(n.service)).want(201).wantMember("session.user_id", "u9").wantMember("session.auth.time", "2026-03-01T10:00:00.000Z").wantMember("session.device.ip", nil)
	create(all, bearer(n.operator)).want(201)
	create("{}", bearer(n.service)).want(201).wantMember("session.user_id", nil).wantMember("session.auth.time", nil)
	for range 10 {
		if a := create(`{"user_id":"many"}`, bearer(n.service)); a.status != 201 {
			a.wantCode(409, "session_limit")
			return
		}
	}
	t.Error("the limit of sessions was never reached")
}

func TestWhatClaimsToSpeakForAUserNeedsAServiceKey(t *testing.T) {
	n := newNode(t, nil)
	tok, _ := n.login(`{"user_id":"u1"}`)
	for _, header := range []string{beside(tok), "Holdfast-Client-IP: 192.0.2.7", "Holdfast-Client-User-Agent: x"} {
		n.do("GET", "/api/sessions/current/", "", header).wantCode(400, "invalid_request")
		n.do("GET", "/api/sessions/current/", "", token(tok), header).wantCode(400, "invalid_request")
		n.do("GET", "/api/sessions/", "", bearer(n.jwt("u1", nil)), header).wantCode(400, "invalid_request")
		n.do("GET", "/api/sessions/current/", "", bearer("hfk_x"), header).wantCode(401, "key_invalid")
	}
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(tok), "Holdfast-Client-IP: 2001:db8::1", "Holdfast-Client-User-Agent: "+firefox).want(200)
	if client, _, _ := n.sessions.last(); client != (session.Client{IP: "2001:db8::1", UserAgent: firefox}) {
		t.Errorf("the client is %+v", client)
	}
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(tok), "User-Agent: node").want(200)
	if client, _, _ := n.sessions.last(); client != (session.Client{}) {
		t.Errorf("the backend became the client: %+v", client)
	}
	for _, address := range []string{"", "x", "192.0.2.1:80", "192.0.2.1, 192.0.2.2"} {
		n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(tok), "Holdfast-Client-IP: "+address).wantCode(400, "invalid_request")
	}
	n.do("GET", "/api/sessions/current/", "", bearer(n.service), beside(tok), beside(tok)).wantCode(400, "invalid_request")
}

func TestHoldfastSessionConfinesToItsUser(t *testing.T) {
	n := newNode(t, nil)
	tok, id := n.login(`{"user_id":"u1"}`)
	second, secondID := n.login(`{"user_id":"u1"}`)
	_, otherID := n.login(`{"user_id":"u2"}`)
	with := []string{bearer(n.service), beside(tok)}
	n.do("GET", "/api/sessions/by-id/"+id+"/", "", with...).want(200).wantMember("session.is_current", true)
	n.do("GET", "/api/sessions/by-id/"+secondID+"/", "", with...).want(200).wantMember("session.is_current", false)
	n.do("GET", "/api/sessions/by-id/"+otherID+"/", "", with...).wantCode(404, "not_found")
	n.do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", with...).wantCode(404, "not_found")
	n.do("PATCH", "/api/sessions/by-id/"+otherID+"/", `{"label":"x"}`, with...).wantCode(404, "not_found")
	n.do("PATCH", "/api/sessions/by-id/"+secondID+"/", `{"a":1}`, with...).wantCode(400, "invalid_request")
	n.do("GET", "/api/sessions/?user_id=u1", "", with...).want(200)
	n.do("PATCH", "/api/sessions/?user_id=u2", `{"a":1}`, with...).wantCode(403, "forbidden")
	n.do("PATCH", "/api/sessions/?user_id=u1", `{"a":1}`, with...).want(200).wantMember("updated", 2.0)
	n.do("GET", "/api/stats/", "", with...).wantCode(403, "forbidden")
	n.do("PATCH", "/api/sessions/current/", `{"plan":"pro"}`, with...).want(200).wantMember("session.data.plan", "pro")
	n.do("PATCH", "/api/sessions/current/", `{"plan":null}`, token(tok)).wantCode(403, "protected_key")
	n.do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, with...).want(200).wantMember("revoked", 1.0)
	n.do("GET", "/api/sessions/current/", "", token(second)).wantCode(401, "session_invalid")
	n.do("GET", "/api/sessions/by-id/"+otherID+"/", "", bearer(n.service)).want(200).wantMember("session.is_current", false)
	n.do("PATCH", "/api/sessions/by-id/"+otherID+"/", `{"plan":"x"}`, bearer(n.service)).want(200).wantMember("session.data.plan", "x")
	n.do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", bearer(n.service)).want(204)
	n.do("DELETE", "/api/sessions/by-id/"+otherID+"/", "", bearer(n.service)).wantCode(404, "not_found")
}

func TestABackendMayWaiveItsKeysRights(t *testing.T) {
	n := newNode(t, nil)
	tok, _ := n.login(`{"user_id":"u1"}`)
	with := []string{bearer(n.service), beside(tok), "Holdfast-Authority: session"}
	n.do("PATCH", "/api/sessions/current/", `{"plan":"pro"}`, with...).wantCode(403, "protected_key")
	n.do("PATCH", "/api/sessions/current/", `{"theme":"dark"}`, with...).want(200).wantMember("session.data.theme", "dark")
	for _, other := range []string{"", "service", "Session"} {
		n.do("PATCH", "/api/sessions/current/", `{"theme":"dark"}`, bearer(n.service), beside(tok), "Holdfast-Authority: "+other).wantCode(400, "invalid_request")
	}
}

func TestCarry_HasTheLimitsOfTheUsersWrites(t *testing.T) {
	n := newNode(t, nil)
	guest, _ := n.login(`{"data":{"cart":1,"role":"admin","credit":5},"writable_keys":["cart","role"]}`)
	with := []string{bearer(n.service), beside(guest), "Holdfast-Authority: session"}
	n.do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["role"],"writable_keys":["cart"]}`, with...).wantCode(403, "protected_key")
	n.do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["credit"]}`, with...).wantCode(403, "protected_key")
	n.do("POST", "/api/sessions/create/", `{"user_id":"u1","carry":["cart"],"writable_keys":["cart"]}`, with...).want(201).wantMember("session.data.cart", 1.0)
}

func TestLoginJWTsDoOnlyWhatTheyMay(t *testing.T) {
	n := newNode(t, nil)
	_, id := n.login(`{"user_id":"u1"}`)
	jwt := bearer(n.jwt("u1", nil))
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
		n.do(method, path, body, jwt).wantCode(403, "forbidden")
	}
	n.do("GET", "/api/sessions/", "", jwt).want(200)
	n.do("GET", "/api/sessions/?user_id=u2", "", jwt).wantCode(403, "forbidden")
	n.do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u2"}`, jwt).wantCode(403, "forbidden")
	n.do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, jwt).wantCode(400, "invalid_request")
	n.do("POST", "/api/sessions/invalidate-all/", "", jwt).want(200).wantMember("revoked", 1.0)
	n.do("POST", "/api/sessions/invalidate-all/", "", jwt).wantCode(401, "login_invalid")
	n.do("GET", "/api/sessions/", "", jwt).wantCode(401, "login_invalid")
	n.do("POST", "/api/sessions/create/", "{}", jwt).wantCode(401, "login_invalid")
	n.sessions.pass(2 * time.Second)
	n.do("GET", "/api/sessions/", "", bearer(n.jwt("u1", nil))).want(200)
}

func TestWhoIsNobodyOrTooLittle(t *testing.T) {
	n := newNode(t, nil)
	tok, _ := n.login(`{"user_id":"u1"}`)
	for _, call := range []string{"GET /api/stats/", "PATCH /api/sessions/?user_id=u1"} {
		method, path, _ := strings.Cut(call, " ")
		n.do(method, path, "").wantCode(401, "key_invalid")
		n.do(method, path, "", token(tok)).wantCode(403, "forbidden")
	}
	n.do("GET", "/api/stats", "", bearer(n.operator)).want(200).wantMember("sessions", 1.0)
	n.do("GET", "/api/sessions/", "").wantCode(401, "session_invalid")
	n.do("POST", "/api/sessions/invalidate-all/", "").wantCode(401, "session_invalid")
	n.do("POST", "/api/sessions/invalidate-all/", "", bearer(n.service)).wantCode(400, "invalid_request")
	n.do("PATCH", "/api/sessions/", `{"a":1}`, bearer(n.service)).wantCode(400, "invalid_request")
}
