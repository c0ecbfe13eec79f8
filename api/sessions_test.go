package api_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

const firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"

func TestSession_CreateReadUpdateDelete(t *testing.T) {
	n := NewNode(t, nil)
	created := n.Do("POST", "/api/sessions/create", `{"data":{"b":1,"a":12345678901234567890}}`, Bearer(n.JWT("auth0|1", map[string]any{"org_id": "org_1", "sid": "s"})), "User-Agent: "+firefox).Want(201)
	tok := created.Text("token")
	created.WantMember("session.user_id", "auth0|1").WantMember("session.tenant_id", "org_1").WantMember("session.auth.issuer", Issuer).
		WantMember("session.auth.subject", "auth0|1").WantMember("session.auth.method", "jwt").WantMember("session.device.ip", "127.0.0.1").
		WantMember("session.device.name", "Firefox on Linux").WantMember("session.is_current", true).WantMember("session.version", 1.0)
	created.Has(`"data":{"a":12345678901234567890,"b":1}`)
	n.Do("GET", "/api/sessions/current/", "", Token(tok)).Want(200).WantMember("session.id", created.Text("session.id"))
	n.Do("PATCH", "/api/sessions/current/", `{"onboarded":true,"b":null}`, Token(tok)).Want(200).WantHeader("ETag", `"2"`).
		WantMember("session.data.onboarded", true).WantMember("session.version", 2.0)
	n.Sessions.Pass(30 * time.Minute)
	n.Do("POST", "/api/sessions/refresh/", "", Token(tok)).Want(200).WantMember("session.expires_in", 3600.0)
	n.Do("GET", "/api/sessions/", "", Token(tok)).Want(200)
	n.Do("DELETE", "/api/sessions/current/", "", Token(tok)).Want(204)
	n.Do("DELETE", "/api/sessions/current/", "", Token(tok)).Want(204)
	n.Do("GET", "/api/sessions/current/", "", Token(tok)).WantCode(401, "session_invalid")
}

func TestByID_HidesOtherUsersSessions(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"u1"}`)
	other, _ := n.Login(`{"user_id":"u2"}`)
	for _, method := range []string{"GET", "DELETE"} {
		n.Do(method, "/api/sessions/by-id/"+id+"/", "", Token(other)).WantCode(404, "not_found")
		n.Do(method, "/api/sessions/by-id/"+id+"/", "").WantCode(401, "session_invalid")
	}
	n.Do("PATCH", "/api/sessions/by-id/"+id+"/", `{"label":"mine"}`, Token(other)).WantCode(404, "not_found")
	n.Do("GET", "/api/sessions/by-id/nonsense/", "", Token(other)).WantCode(404, "not_found")
}

func TestByID_AcceptsPastedIDsAndTokens(t *testing.T) {
	n := NewNode(t, nil)
	for name, pasted := range map[string]func(text, id string) string{
		"the id":                    func(_, id string) string { return id },
		"with a carriage return":    func(_, id string) string { return id + "\r" },
		"in upper case":             func(_, id string) string { return strings.ToUpper(id) },
		"with a mark before it":     func(_, id string) string { return "\uFEFF" + id },
		"a token":                   func(text, _ string) string { return text },
		"a token from a CRLF file":  func(text, _ string) string { return text + "\r\n" },
		"a token that was cut off":  func(text, _ string) string { return text[:60] },
		"a token with white space ": func(text, _ string) string { return " " + text + " " },
	} {
		text, id := n.Login(`{"user_id":"u1"}`)
		path := "/api/sessions/by-id/" + url.PathEscape(pasted(text, id)) + "/"
		if got := n.Do("GET", path, "", Bearer(n.Service)).Want(200).Text("session.id"); got != id {
			t.Errorf("%s: reads %s", name, got)
		}
		n.Do("PATCH", path, `{"plan":"x"}`, Bearer(n.Service)).Want(200).WantMember("session.data.plan", "x")
		n.Do("GET", "/api/events/?session_id="+url.QueryEscape(pasted(text, id)), "", Bearer(n.Service)).Want(200)
		n.Do("DELETE", path, "", Bearer(n.Service)).Want(204)
		n.Do("GET", "/api/sessions/current/", "", Token(text)).WantCode(401, "session_invalid")
	}
}

func TestCreate_PreventsSessionFixation(t *testing.T) {
	n := NewNode(t, nil)
	anonymous, id := n.Login(`{"data":{"cart":[1],"other":2}}`)
	jwt := n.JWT("u1", nil)
	a := n.Do("POST", "/api/sessions/create/", `{"carry":["cart"]}`, Bearer(jwt), AsCookie(anonymous)).Want(201)
	fresh := a.Text("token")
	if a.Text("session.id") == id || !strings.Contains(a.Body, `"data":{"cart":[1]}`) {
		t.Errorf("got %s", a.Body)
	}
	n.Do("GET", "/api/sessions/current/", "", Token(anonymous)).WantCode(401, "session_invalid")
	// An invalid cookie must not prevent a login, and a token that the client has chosen must never become valid.
	for _, cookie := range []string{anonymous, "chosen", strings.Repeat("x", 90)} {
		b := n.Do("POST", "/api/sessions/create/", "{}", Bearer(n.JWT("u1", nil)), AsCookie(cookie)).Want(201)
		if b.Text("token") == cookie {
			t.Error("a chosen token was adopted")
		}
	}
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u2"}`, Bearer(n.Service), Beside(fresh)).WantCode(403, "forbidden")
	n.Do("GET", "/api/sessions/current/", "", Token(fresh)).Want(200)
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u1"}`, Bearer(n.Service), Beside(fresh)).Want(201)
	n.Do("GET", "/api/sessions/current/", "", Token(fresh)).WantCode(401, "session_invalid")
}

func TestRoutes_RejectInvalidUserAndTenantIDs(t *testing.T) {
	n := NewNode(t, nil)
	for _, name := range []string{"a%00b", "a%0ab", "%ff", strings.Repeat("a", 257)} {
		n.Do("GET", "/api/sessions/?user_id="+name, "", Bearer(n.Service)).WantCode(400, "invalid_request")
		n.Do("GET", "/api/sessions/?tenant_id="+name, "", Bearer(n.Service)).WantCode(400, "invalid_request")
		n.Do("PATCH", "/api/sessions/?user_id="+name, `{"a":1}`, Bearer(n.Service)).WantCode(400, "invalid_request")
	}
	for _, name := range []string{`a\u0000b`, `a\nb`, "\xff", `\ud800`, strings.Repeat("a", 257)} {
		n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"`+name+`"}`, Bearer(n.Service)).WantCode(400, "invalid_request")
		n.Do("POST", "/api/sessions/create/", `{"user_id":"`+name+`"}`, Bearer(n.Service)).WantCode(400, "invalid_request")
	}
}

func TestLabel_SetClearAndValidate(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	path := "/api/sessions/by-id/" + id + "/"
	n.Do("PATCH", path, `{"label":"my phone"}`, Token(tok)).Want(200).WantMember("session.device.label", "my phone").WantMember("session.version", 1.0)
	n.Do("PATCH", path, `{"label":null}`, Token(tok)).Want(200).WantMember("session.device.label", nil)
	for _, body := range []string{`{}`, `{"label":1}`, `{"label":"a","data":{}}`, `{"label":"a\n"}`, `{"label":"` + strings.Repeat("a", 129) + `"}`, ""} {
		n.Do("PATCH", path, body, Token(tok)).WantCode(400, "invalid_request")
	}
}

func TestIdempotencyKey_ReplaysOnlySameRequest(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	other, _ := n.Login(`{"user_id":"u1"}`)
	patch := func(body, tok string, headers ...string) Response {
		return n.Do("PATCH", "/api/sessions/current/", body, append(headers, Token(tok), "Idempotency-Key: k1")...)
	}
	patch(`{"a":1}`, tok).Want(200).WantMember("session.version", 2.0)
	patch(`{"a":1}`, tok).Want(200).WantMember("session.version", 2.0)
	n.Do("PATCH", "/api/sessions/current", `{"a":1}`, Token(tok), "Idempotency-Key: k1").Want(200)
	patch(`{"a":2}`, tok).WantCode(409, "idempotency_conflict")
	patch(`{"a":2}`, other).Want(200)
	n.Do("POST", "/api/sessions/refresh/", "", Token(tok), "Idempotency-Key: k1").Want(200)
	n.Do("PATCH", "/api/sessions/current/?x=1", `{"a":3}`, Token(tok), "Idempotency-Key: k1").Want(200)
	n.Do("PATCH", "/api/sessions/current/", `{"a":4}`, Bearer(n.Service), Beside(tok), "Idempotency-Key: k1").Want(200)
	for _, key := range []string{"", strings.Repeat("k", 256), "ü"} {
		n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token(tok), "Idempotency-Key: "+key).WantCode(400, "invalid_request")
	}
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token(tok), "Idempotency-Key: a", "Idempotency-Key: b").WantCode(400, "invalid_request")
	// The first create ends the session of the cookie. A client must be able to repeat the create without that cookie.
	jwt := Bearer(n.JWT("u2", nil))
	first := n.Do("POST", "/api/sessions/create/", "{}", jwt, AsCookie(tok), "Idempotency-Key: c").Want(201)
	second := n.Do("POST", "/api/sessions/create/", "{}", jwt, "Idempotency-Key: c").Want(201)
	if first.Text("session.id") != second.Text("session.id") {
		t.Error("the repeated create made a second session")
	}
	n.Do("DELETE", "/api/sessions/current/", "", Token(second.Text("token")), "Idempotency-Key: d").Want(204)
}

func TestResponse_RejectedWriteCarriesLogIndex(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	at := session.Index{Cluster: TestCluster, Index: 4711}
	n.Sessions.Fail = session.AsOf(session.ErrSessionInvalid, at)
	n.Do("DELETE", "/api/sessions/current/", "", Token(tok)).Want(204).WantHeader("Holdfast-Index", at.String())
	n.Do("PATCH", "/api/sessions/current/", `{"n":1}`, Token(tok)).Want(401).WantHeader("Holdfast-Index", at.String())
}

func TestConsistency_ReadFromHeaderQueryAndCookie(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	index := n.Sessions.Index().String()
	for _, path := range []string{"/api/sessions/current/", "/api/sessions/by-id/" + id + "/"} {
		n.Do("GET", path, "", Token(tok), "Holdfast-Consistency: strong").Want(200)
		if _, _, at := n.Sessions.Last(); !at.Strong {
			t.Errorf("%s is not strong by header", path)
		}
		n.Do("GET", path+"?consistency=strong", "", Token(tok), "Holdfast-Index: "+index).Want(200)
		if _, _, at := n.Sessions.Last(); !at.Strong || at.AtLeast.String() != index {
			t.Errorf("%s is read at %+v", path, at)
		}
		n.Do("GET", path+"?consistency=local", "", Token(tok), "Holdfast-Consistency: local").Want(200)
	}
	for _, path := range []string{"sessions/?user_id=u1", "users/", "stats/", "events/", "items/sess/", "introspect/"} {
		method, body := "GET", ""
		if path == "introspect/" {
			method, body = "POST", `{"tokens":["`+tok+`"]}`
		}
		n.Do(method, "/api/"+path, body, Bearer(n.Service), "Holdfast-Consistency: strong").Want(200)
		if _, _, at := n.Sessions.Last(); !at.Strong {
			t.Errorf("%s is not strong", path)
		}
		n.Do("GET", "/api/stats/", "", Bearer(n.Service)).Want(200) // a read that is not strong
	}
	for _, bad := range []string{"Strong", "weak", ""} {
		n.Do("GET", "/api/sessions/current/", "", Token(tok), "Holdfast-Consistency: "+bad).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/sessions/current/?consistency=local", "", Token(tok), "Holdfast-Consistency: strong").WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/?consistency=strong&consistency=strong", "", Token(tok)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/?consistency=%zz", "", Token(tok)).WantCode(400, "invalid_request")
	for _, bad := range []string{"", "1", "-1", "1122334455667788.-1", "1122334455667788.99999999999999999999", "112233445566778Z.1", "1122334455667788.1.", "1122334455667788.01"} {
		n.Do("GET", "/api/sessions/current/", "", Token(tok), "Holdfast-Index: "+bad).WantCode(400, "invalid_request")
		n.Do("PATCH", "/api/sessions/current/", `{}`, Token(tok), "Holdfast-Index: "+bad).WantCode(400, "invalid_request")
	}
	a := n.Do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast="+tok+"; __Host-holdfast-index=x").WantCode(400, "invalid_request")
	if got := a.Header["Set-Cookie"]; len(got) != 1 || !strings.HasPrefix(got[0], "__Host-holdfast-index=; Max-Age=0") {
		t.Errorf("the broken cookie is not cleared: %q", got)
	}
	// If the header and the cookie have an index of the same cluster, the later one is used.
	n.Do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast="+tok+"; __Host-holdfast-index=1122334455667788.9", "Holdfast-Index: 1122334455667788.5").Want(200)
	if _, _, at := n.Sessions.Last(); at.AtLeast.Index != 9 {
		t.Errorf("read at %+v", at)
	}
	n.Do("GET", "/api/sessions/current/", "", "Cookie: __Host-holdfast="+tok+"; __Host-holdfast-index=2222334455667788.9", "Holdfast-Index: 1122334455667788.5").Want(200)
	if _, _, at := n.Sessions.Last(); at.AtLeast.Index != 5 {
		t.Errorf("read at %+v", at)
	}
}

func TestTouch_HeaderOptsOut(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	for header, want := range map[string]bool{"X: no": true, "Holdfast-Touch: no": false} {
		n.Do("GET", "/api/sessions/current/", "", Token(tok), header).Want(200)
		if _, touched, _ := n.Sessions.Last(); touched != want {
			t.Errorf("%s: touched %t", header, touched)
		}
	}
	n.Do("GET", "/api/sessions/current/", "", Token(tok), "Holdfast-Touch: maybe").WantCode(400, "invalid_request")
}

func TestRefresh_RotatesOnRequest(t *testing.T) {
	n := NewNode(t, nil)
	old, id := n.Login(`{"user_id":"u1"}`)
	young := n.Do("POST", "/api/sessions/refresh/", `{"rotate":true}`, Token(old)).Want(200)
	if young.Get("token") != nil || len(young.Header["Set-Cookie"]) != 1 {
		t.Errorf("a young token was rotated: %s, %q", young.Body, young.Header["Set-Cookie"])
	}
	n.Sessions.Pass(session.RotationGrace)
	a := n.Do("POST", "/api/sessions/refresh/", `{"rotate":true}`, AsCookie(old)).Want(200).WantMember("session.id", id)
	rotated := tokenInCookieOnly(t, a)
	if rotated == old || !strings.HasPrefix(rotated, "hfs_"+id+".") {
		t.Fatalf("the new token is %q", a.Body)
	}
	// The cookie lasts for the rest of the session's absolute lifetime, which is now less than a day.
	if want := fmt.Sprintf("__Host-holdfast=%s; Max-Age=%d; Path=/; HttpOnly; Secure; SameSite=Lax", rotated, 24*60*60-31); a.Header["Set-Cookie"][0] != want {
		t.Errorf("the cookie is %q, want %q", a.Header["Set-Cookie"][0], want)
	}
	n.Do("GET", "/api/sessions/current/", "", Token(rotated)).Want(200)
	n.Sessions.Pass(session.RotationGrace + session.MaxGracePause) // without ticks, this is an outage
	beside := n.Do("POST", "/api/sessions/refresh/", `{"rotate":true}`, Bearer(n.Service), Beside(rotated)).Want(200)
	n.Do("POST", "/api/sessions/refresh/", `{"rotate":false}`, Token(beside.Text("token"))).Want(200)
	n.Do("POST", "/api/sessions/refresh/", `{"rotate":1}`, Token(beside.Text("token"))).WantCode(400, "invalid_request")
	n.Do("POST", "/api/sessions/refresh/", `{"other":1}`, Token(beside.Text("token"))).WantCode(400, "invalid_request")
}
