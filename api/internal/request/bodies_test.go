package request_test

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
)

func TestBody_ReadStrictly(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	for _, c := range []struct {
		name, body, contentType string
		status                  int
		code                    string
	}{
		{"no type", `{"a":1}`, "", 415, "unsupported_media_type"},
		{"a form", `a=1`, "application/x-www-form-urlencoded", 415, "unsupported_media_type"},
		{"text", `{"a":1}`, "text/plain", 415, "unsupported_media_type"},
		{"another charset", `{"a":1}`, "application/json; charset=latin1", 415, "unsupported_media_type"},
		{"another parameter", `{"a":1}`, "application/json; q=1", 415, "unsupported_media_type"},
		{"a broken type", `{"a":1}`, "application/json; charset", 415, "unsupported_media_type"},
		{"a similar type", `{"a":1}`, "application/jsonx", 415, "unsupported_media_type"},
		{"two types", `{"a":1}`, "application/json, text/plain", 415, "unsupported_media_type"},
		{"utf-8", `{"a":1}`, `Application/JSON; charset="UTF-8"`, 200, ""},
		{"merge patch", `{"a":2}`, "application/merge-patch+json", 200, ""},
		{"an array", `[1]`, "application/json", 400, "invalid_request"},
		{"a number", `1`, "application/json", 400, "invalid_request"},
		{"a JSON patch", `[{"op":"add","path":"/a","value":1}]`, "application/json", 400, "invalid_request"},
		{"null", `null`, "application/json", 400, "invalid_request"},
		{"nothing", ``, "application/json", 400, "invalid_request"},
		{"cut", `{"a":`, "application/json", 400, "invalid_request"},
		{"two names", `{"a":1,"a":2}`, "application/json", 400, "invalid_request"},
		{"two names, one escaped", `{"a":1,"\u0061":2}`, "application/json", 400, "invalid_request"},
		{"two names deeper", `{"x":{"a":1,"a":2}}`, "application/json", 400, "invalid_request"},
		{"invalid UTF-8", "{\"a\":\"\xff\"}", "application/json", 400, "invalid_request"},
		{"half a surrogate", `{"a":"\ud800"}`, "application/json", 400, "invalid_request"},
		{"trailing bytes", `{"a":1}x`, "application/json", 400, "invalid_request"},
		{"two objects", `{"a":1}{"b":1}`, "application/json", 400, "invalid_request"},
		{"deep", strings.Repeat(`{"a":`, 10000) + "1" + strings.Repeat("}", 10000), "application/json", 400, "invalid_request"},
		{"NaN", `{"a":NaN}`, "application/json", 400, "invalid_request"},
		{"a byte-order mark", "\ufeff{}", "application/json", 200, ""},
		{"two byte-order marks", "\ufeff\ufeff{}", "application/json", 400, "invalid_request"},
		{"large data", `{"a":"` + strings.Repeat("x", 65<<10) + `"}`, "application/json", 413, "payload_too_large"},
		{"data that is large because of escapes", `{"a":"` + strings.Repeat(`\u0061`, 60<<10) + `"}`, "application/json", 200, ""},
		{"a large body", `{"a":"` + strings.Repeat("x", 600<<10) + `"}`, "application/json", 413, "payload_too_large"},
		{"a large number", `{"a":123456789012345678901234567890.5e10}`, "application/json", 200, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := n.Do("PATCH", "/api/sessions/current/", c.body, Token(tok), "Content-Type: "+c.contentType)
			a.T = t
			if c.code == "" {
				a.Want(c.status)
			} else {
				a.WantCode(c.status, c.code)
			}
		})
	}
	for _, body := range []string{
		`{"unknown":1}`, `{"user_id":1}`, `{"user_id":"a","user_id":"b"}`, `{"user_id":"a","user\u005fid":"b"}`, `{"data":[]}`, `{"data":"x"}`,
		`{"idle_timeout":60}`, `{"idle_timeout":"1"}`, `{"idle_timeout":"-1h"}`, `{"idle_timeout":"0s"}`, `{"idle_timeout":"1ms"}`, `{"absolute_timeout":"99999h"}`,
		`{"auth":1}`, `{"auth":{"x":1}}`, `{"auth":{"time":"yesterday"}}`, `{"auth":{"issuer":"a","issuer":"b"}}`, `{"carry":"x"}`, `{"carry":[1]}`,
		`{"user_id":"\ud800"}`, `{"user_id":"\udc00\ud800"}`, "{\"user_id\":\"\xff\"}", `{"user_id":"a\u0000"}`, `{"user_id":"` + strings.Repeat("u", 257) + `"}`,
		`{"user_id":"a"} {}`, `{"user_id":"a"`, `[]`, `"x"`, `{"token":"` + tok + `"}`, strings.Repeat("[", 20000), `{"user_id":"a",}`,
	} {
		a := n.Do("POST", "/api/sessions/create/", body, Bearer(n.Service))
		a.WantCode(400, "invalid_request")
		if len(a.Text("detail")) < 10 {
			t.Errorf("%s: the detail does not help: %s", body, a.Body)
		}
	}
	if a := n.Do("POST", "/api/sessions/create/", `{"`+strings.Repeat("x", 100<<10)+`":1}`, Bearer(n.Service)).WantCode(400, "invalid_request"); len(a.Body) > 1000 {
		t.Errorf("the answer grew to %d bytes", len(a.Body))
	}
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token(tok), "Content-Encoding: gzip").WantCode(415, "unsupported_media_type")
	n.Do("GET", "/api/sessions/current/?token="+tok, "").WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/"+tok+"/", "").WantCode(404, "not_found")
}

func TestBody_LargeOneIsRejectedEarly(t *testing.T) {
	n := NewNode(t, nil)
	head := "POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\n" + Bearer(n.Service) + "\r\nContent-Type: application/json\r\n"
	for name, request := range map[string]string{
		"by its length": head + "Expect: 100-continue\r\nContent-Length: 2000000\r\n\r\n",
		"by its chunks": head + "Transfer-Encoding: chunked\r\n\r\n" + strings.Repeat("10000\r\n"+strings.Repeat(" ", 0x10000)+"\r\n", 9) + "0\r\n\r\n",
	} {
		a := n.Raw(request)
		if len(a) != 1 || !a[0].Closes {
			t.Fatalf("%s: got %+v", name, a)
		}
		a[0].WantCode(413, "payload_too_large")
	}
	// A body of exactly MaxBodyBytes is read, and then rejected because it is not a JSON object.
	n.Do("POST", "/api/sessions/create/", strings.Repeat(" ", request.MaxBodyBytes), Bearer(n.Service)).WantCode(400, "invalid_request")
	n.Do("POST", "/api/sessions/create/", strings.Repeat(" ", request.MaxBodyBytes+1), Bearer(n.Service)).WantCode(413, "payload_too_large")
}

func TestBody_StallsOrEndsEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, func(c *api.Config) { c.ReadTimeout, c.HeaderTimeout = 200*time.Millisecond, 200*time.Millisecond })
		head := "POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + n.Service + "\r\nContent-Type: application/json\r\nContent-Length: 20\r\n\r\n"
		responses := n.Raw(head + `{"user`)
		if len(responses) != 1 {
			t.Fatalf("%d answers", len(responses))
		}
		responses[0].WantCode(400, "invalid_request")
		before := n.Sessions.Index()
		late := NewNodeInMemory(t, func(c *api.Config) { c.RequestTimeout = 50 * time.Millisecond })
		responses = slowly(late, 100*time.Millisecond, strings.Replace(head, n.Service, late.Service, 1)+`{"user`, `_id":"a"}     `)
		if len(responses) != 1 || late.Sessions.Index() != before {
			t.Fatalf("a body that came after the deadline: %+v", responses)
		}
		responses[0].WantCode(400, "invalid_request")
	})
}

// slowly sends the chunks with a pause before each except the first, and returns the responses. No response may arrive
// during a pause.
func slowly(n *Node, pause time.Duration, chunks ...string) []Response {
	n.T.Helper()
	connection := Must(n.Connect())
	defer connection.Close()
	for i, chunk := range chunks {
		if i > 0 {
			_ = connection.SetReadDeadline(time.Now().Add(pause))
			if _, err := connection.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				n.T.Errorf("after %d chunks: %v", i, err)
			}
		}
		Must(io.WriteString(connection, chunk))
	}
	return ReadResponses(n.T, connection)
}
