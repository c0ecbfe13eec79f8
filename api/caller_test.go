package api_test

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// eachOperation calls do with a valid request for every operation in docs/openapi.yaml. Where an operation concerns one
// session, the request names the one with the given id.
func eachOperation(id string, do func(method, path, body string)) {
	document := Must(openapi3.NewLoader().LoadFromFile("../docs/openapi.yaml"))
	for path, item := range document.Paths.Map() {
		for method, operation := range item.Operations() {
			c, ok := tenantCases[operation.OperationID]
			if !ok {
				c.path = strings.NewReplacer("{step}", "install", "{", "", "}", "").Replace(path)
			}
			do(method, strings.ReplaceAll(c.path, "ID", id), c.body)
		}
	}
}

// A client that guesses must not learn from the response whether a token was ever valid.
func TestAuth_InvalidTokensGetSameResponse(t *testing.T) {
	n := NewNode(t, nil)
	live, id := n.Login(`{"user_id":"u1"}`)
	revoked, _ := n.Login(`{"user_id":"u1"}`)
	n.Do("DELETE", "/api/sessions/current/", "", Token(revoked)).Want(204)
	expired, _ := n.Login(`{"user_id":"u1","idle_timeout":"2s"}`)
	n.Sessions.Pass(5 * time.Second)
	// These two reads write once: that the session has expired, and the first keys.
	n.Do("GET", "/api/sessions/current/", "", Token(expired)).WantCode(401, "session_invalid")
	n.Do("GET", "/.well-known/jwks.json", "").Want(200)
	before, rejected := n.Sessions.Index(), 0
	eachOperation(id, func(method, path, body string) {
		for _, carrier := range []func(string) string{Token, AsCookie} {
			want := ""
			for why, text := range map[string]string{
				"unknown": Must(session.Mint(rand.Reader, n.Sessions.Clock)).Reveal(), "wrong": live[:len(live)-43] + revoked[len(revoked)-43:],
				"expired": expired, "revoked": revoked,
			} {
				a := n.Do(method, path, body, carrier(text))
				got := fmt.Sprint(a.Status, a.Header["Www-Authenticate"], a.Header["Set-Cookie"])
				if a.Status == 401 {
					got += a.Body
					rejected++
					if a.Header["Set-Cookie"] != nil { // it would replace the cookie of a login that has just succeeded
						t.Errorf("%s %s with an invalid token sets %s", method, path, a.Header["Set-Cookie"])
					}
				}
				if want == "" {
					want = got
				}
				if got != want {
					t.Errorf("%s %s with a token that is %s: got %s, and another invalid token got %s", method, path, why, got, want)
				}
			}
		}
	})
	missing := n.Do("GET", "/api/sessions/current/", "").WantCode(401, "session_invalid").WantHeader("WWW-Authenticate", "Session").Body
	for _, text := range []string{revoked, "", live[:40], `"` + live + `"`, strings.ToUpper(live), live + strings.Repeat("a", 4000)} {
		for _, headers := range [][]string{{Token(text)}, {AsCookie(text)}, {Bearer(n.Service), Beside(text)}} {
			if a := n.Do("GET", "/api/sessions/current/", "", headers...); a.Body != missing {
				t.Errorf("%.50q is answered with %s", headers, a.Body)
			}
		}
	}
	if n.Sessions.Index() != before || rejected < 80 {
		t.Errorf("%d requests were refused, and the index went from %s to %s", rejected, before, n.Sessions.Index())
	}
	n.Do("GET", "/api/sessions/current/", "", Token(live)).Want(200)
}

func TestAuth_RejectsCrossSiteCookieWrites(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	n.Do("GET", "/.well-known/jwks.json", "").Want(200) // writes the first keys
	before := n.Sessions.Index()
	eachOperation(id, func(method, path, body string) {
		if method == "GET" {
			return
		}
		for _, from := range []string{"Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Origin: null", "Origin: http://" + n.Addr + ".evil.example"} {
			if n.Do(method, path, body, AsCookie(tok), from); n.Sessions.Index() != before {
				t.Fatalf("%s %s wrote for a request with %s", method, path, from)
			}
		}
	})
	n.Do("POST", "/api/sessions/create/", "{}", AsCookie(tok), Bearer(n.JWT("u1", nil)), "Origin: https://evil.example").WantCode(403, "cross_origin")
	n.Do("PATCH", "/api/sessions/current/", "{}", AsCookie(tok), "Origin: http://"+strings.Repeat("a", 500)).
		Has(fmt.Sprintf(`(Origin \"http://%s\", Host \"%s\")`, strings.Repeat("a", 93), n.Addr))
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), "Sec-Fetch-Site: same-origin").Want(200)
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, AsCookie(tok), "Origin: http://"+n.Addr).Want(200)
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token(tok), "Origin: https://evil.example").Want(200)
}

func TestAuth_ClusterAndItemRoutesRequireKeys(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	login := Bearer(n.JWT("u1", nil))
	eachOperation(id, func(method, path, body string) {
		withTokenToo := []string{Bearer(n.Service), Beside(tok)}
		switch {
		case strings.HasPrefix(path, "/cluster/") || path == "/api/audit/":
			n.Do(method, path, body, Bearer(n.Service)).WantCode(403, "forbidden")
		case strings.HasPrefix(path, "/api/items/"):
			n.Do(method, path, body, withTokenToo...).WantCode(403, "forbidden")
		default:
			return
		}
		n.Do(method, path, body).WantCode(401, "key_invalid")
		for _, header := range []string{Token(tok), AsCookie(tok), login} {
			n.Do(method, path, body, header).WantCode(403, "forbidden")
		}
	})
	n.Do("PUT", "/api/items/sess/a", "x", TTL(60), Bearer(n.Operator)).Want(201)
}

func TestAuth_RejectsMisplacedCredentials(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	login := n.JWT("u1", nil)
	basic := base64.StdEncoding.EncodeToString([]byte(tok + ":"))
	for name, c := range map[string]struct {
		call, body, header string
		want               session.Code
	}{
		"a token in the URL":               {"GET /api/sessions/current/?access_token=" + tok, "", "", session.CodeSessionInvalid},
		"a token in the URL, as a header":  {"GET /api/sessions/current/?Authorization=Session+" + tok, "", "", session.CodeSessionInvalid},
		"a token as an id":                 {"GET /api/sessions/by-id/" + tok + "/", "", "", session.CodeSessionInvalid},
		"a token in the body of a refresh": {"POST /api/sessions/refresh/", `{"token":"` + tok + `"}`, "", session.CodeSessionInvalid},
		"a token in the body of a patch":   {"PATCH /api/sessions/current/", `{"token":"` + tok + `"}`, "", session.CodeSessionInvalid},
		"a token in a form":                {"POST /api/sessions/refresh/", "token=" + tok, "Content-Type: application/x-www-form-urlencoded", session.CodeSessionInvalid},
		"a token as Bearer":                {"GET /api/sessions/current/", "", Bearer(tok), session.CodeLoginInvalid},
		"a token as Basic":                 {"GET /api/sessions/current/", "", "Authorization: Basic " + basic, session.CodeSessionInvalid},
		"a token without a scheme":         {"GET /api/sessions/current/", "", "Authorization: " + tok, session.CodeSessionInvalid},
		"a token in a header of its own":   {"GET /api/sessions/current/", "", "X-Session-Token: " + tok, session.CodeSessionInvalid},
		"a login JWT in the URL":           {"POST /api/sessions/create/?access_token=" + login, "{}", "", session.CodeLoginInvalid},
		"a login JWT of another scheme":    {"POST /api/sessions/create/", "{}", "Authorization: JWT " + login, session.CodeLoginInvalid},
		"a login JWT as a token":           {"GET /api/sessions/current/", "", Token(login), session.CodeSessionInvalid},
		"a login JWT in a cookie":          {"GET /api/sessions/", "", AsCookie(login), session.CodeSessionInvalid},
		"a service key in the URL":         {"GET /api/stats/?key=" + n.Service, "", "", session.CodeKeyInvalid},
		"a service key as a token":         {"GET /api/sessions/by-id/" + id + "/", "", Token(n.Service), session.CodeSessionInvalid},
		"a service key in a cookie":        {"GET /api/stats/", "", AsCookie(n.Service), session.CodeForbidden},
		"a service key as an operator's":   {"GET /cluster/status/", "", Bearer("hfo_" + n.Service[4:]), session.CodeKeyInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			method, path, _ := strings.Cut(c.call, " ")
			headers := []string{}
			if c.header != "" {
				headers = append(headers, c.header)
			}
			a := n.Do(method, path, c.body, headers...)
			a.T = t
			a.WantCode(request.ProblemTypes[c.want].Status, string(c.want))
		})
	}
	n.Do("GET", "/api/sessions/current/", "", Token(tok), Token(tok)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/", "", Token(tok)).Want(200)
}

func TestAuth_SessionCannotReachOtherUsers(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	_, otherID := n.Login(`{"user_id":"u2"}`)
	n.Sessions.Say(n.Event(100, session.EventUpdated, id, "u1"))
	n.Sessions.Say(n.Event(101, session.EventUpdated, otherID, "u2"))
	for name, caller := range map[string][]string{"token": {Token(tok)}, "cookie": {AsCookie(tok)}, "key": {Bearer(n.Service), Beside(tok)}} {
		n.Do("GET", "/api/sessions/?user_id=u2", "", caller...).WantCode(403, "forbidden")
		n.Do("GET", "/api/sessions/?tenant_id=t", "", caller...).WantCode(403, "forbidden")
		n.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"u2"}`, caller...).WantCode(403, "forbidden")
		n.Do("POST", "/api/sessions/create/", `{"user_id":"u2"}`, caller...).WantCode(403, "forbidden")
		for _, path := range []string{"/api/sessions/", "/api/sessions/events/?user_id=u2"} {
			if a := n.Do("GET", path, "", caller...).Want(200); !strings.Contains(a.Body, id) || strings.Contains(a.Body, otherID) {
				t.Errorf("%s by %s: %s", path, name, a.Body)
			}
		}
	}
	n.Do("GET", "/api/sessions/by-id/"+otherID+"/", "", Bearer(n.Service)).Want(200)
}
