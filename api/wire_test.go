package api_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/httpconn"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestConn_RejectsAmbiguousHeads(t *testing.T) {
	t.Run("plain", func(t *testing.T) { rejectAmbiguousHeads(t, NewNode(t, nil)) })
	t.Run("TLS", func(t *testing.T) { rejectAmbiguousHeads(t, NewNode(t, OverTLS("http/1.1"))) })
}

func rejectAmbiguousHeads(t *testing.T, n *Node) {
	smuggled := "GET /livez HTTP/1.1\r\nHost: x\r\nX: smuggled\r\n\r\n"
	for name, request := range map[string]string{
		"both lengths":                    "POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + smuggled,
		"both lengths, turned":            "POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\ntransfer-ENCODING: chunked\r\ncontent-length: 4\r\n\r\n0\r\n\r\n" + smuggled,
		"two lengths":                     "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nContent-Length: 4\r\n\r\nabcd",
		"two different lengths":           "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nContent-Length: 0\r\n\r\nabcd",
		"a length in hexadecimal":         "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 0x4\r\n\r\nabcd",
		"a list of lengths":               "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 4, 4\r\n\r\nabcd",
		"a signed length":                 "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: +4\r\n\r\nabcd",
		"a huge length":                   "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999999999\r\n\r\nabcd",
		"bare LF in the first line":       "GET /livez HTTP/1.1\nHost: x\r\n\r\n",
		"bare LF in a header":             "GET /livez HTTP/1.1\r\nHost: x\nX: y\r\n\r\n",
		"bare LF at the end":              "GET /livez HTTP/1.1\r\nHost: x\r\n\n",
		"bare CR":                         "GET /livez HTTP/1.1\r\nHost: x\r\nX: a\rb\r\n\r\n",
		"a folded header":                 "GET /livez HTTP/1.1\r\nHost: x\r\nX: a\r\n b\r\n\r\n",
		"a folded header by tab":          "GET /livez HTTP/1.1\r\nHost: x\r\nX: a\r\n\tb\r\n\r\n",
		"a space before the colon":        "GET /livez HTTP/1.1\r\nHost: x\r\nX : a\r\n\r\n",
		"a space before the first header": "GET /livez HTTP/1.1\r\n Host: x\r\n\r\n",
		"NUL in a value":                  "GET /livez HTTP/1.1\r\nHost: x\r\nX: a\x00b\r\n\r\n",
		"NUL in a name":                   "GET /livez HTTP/1.1\r\nHost: x\r\nX\x00: a\r\n\r\n",
		"no colon":                        "GET /livez HTTP/1.1\r\nHost: x\r\nrubbish\r\n\r\n",
		"no host":                         "GET /livez HTTP/1.1\r\n\r\n",
		"two hosts":                       "GET /livez HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n",
		"a host that is none":             "GET /livez HTTP/1.1\r\nHost: a b\r\n\r\n",
		"another transfer coding":         "POST /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip\r\n\r\n",
		"a coding after a vertical tab":   "POST /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: \vchunked\r\n\r\n0\r\n\r\n",
		"two transfer codings":            "POST /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
		"a coding in HTTP/1.0":            "POST /livez HTTP/1.0\r\nHost: x\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + smuggled,
		"another protocol":                "GET /livez SPDY/3\r\nHost: x\r\n\r\n",
		"HTTP/3.0":                        "GET /livez HTTP/3.0\r\nHost: x\r\n\r\n",
		"a strange expectation":           "POST /livez HTTP/1.1\r\nHost: x\r\nExpect: miracles\r\nContent-Length: 1\r\n\r\na",
		"rubbish":                         "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 rubbish\r\n\r\n",
		"a first line without end":        "GET /" + strings.Repeat("a", 20) + " \r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			responses := n.Raw(request)
			if len(responses) != 1 {
				t.Fatalf("%d answers", len(responses))
			}
			a := responses[0]
			a.T = t
			a.WantCode(400, "invalid_request")
			if a.Header.Get("Holdfast-Request-Id") != a.Text("request_id") || a.Header.Get("Holdfast-Node") != "n1" || !a.Closes {
				t.Errorf("the headers are %v", a.Header)
			}
			// The request must also be rejected if its bytes arrive one by one.
			one := n.Raw(strings.Split(request[:min(len(request), 120)], "")...)
			if len(request) <= 120 && (len(one) != 1 || one[0].Status != 400) {
				t.Errorf("byte by byte: %+v", one)
			}
		})
	}
}

func TestConn_RejectionFollowsEarlierResponses(t *testing.T) {
	n := NewNode(t, nil)
	good := "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"
	body := "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 12\r\n\r\n\n a:b\nX\n 12 "
	for _, chunks := range [][]string{
		{good + body + good + "GET /livez HTTP/1.1\nHost: x\r\n\r\n" + good},
		{good, body, good, "GET /livez HTTP/1.1\nHost: x\r\n\r\n", good},
		{good + body[:50], body[50:] + good[:3], good[3:] + "GET /live", "z HTTP/1.1\n"},
	} {
		var got []int
		for _, a := range n.Raw(chunks...) {
			got = append(got, a.Status)
		}
		if fmt.Sprint(got) != "[200 405 200 400]" {
			t.Errorf("%q: got %v", chunks, got)
		}
	}
}

func TestConn_ClosesAfterChunkedRequest(t *testing.T) {
	n := NewNode(t, nil)
	body := `{"user_id":"u1"}`
	responses := n.Raw("POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + n.Service +
		"\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n" + fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body) +
		"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
	if len(responses) != 1 || responses[0].Status != 201 || !responses[0].Closes {
		t.Fatalf("got %+v", responses)
	}
	n.Secret(responses[0].Text("token"))
}

func TestConn_BodyResemblingErrorIsUnchanged(t *testing.T) {
	n := NewNode(t, nil)
	// The session's data contains many copies of the text with which an error response of net/http begins. net/http sends a
	// long response in several writes. In some rounds of this loop one of these writes begins with that text, and must still
	// be sent unchanged.
	const rejection = "HTTP/1.1 417 Expectation Failed "
	for shift := range len(rejection) {
		text := strings.Repeat("x", shift) + strings.Repeat(rejection, 1000)
		tok, _ := n.Login(`{"data":{"a":"` + text + `"}}`)
		if a := n.Do("GET", "/api/sessions/current/", "", Token(tok)).Want(200); a.Text("session.data.a") != text {
			t.Fatalf("with %d bytes before it the answer was cut", shift)
		}
	}
}

func TestConn_RejectsOversizedHeads(t *testing.T) {
	n := NewNode(t, nil)
	fits := "GET /livez HTTP/1.1\r\nHost: x\r\n" + Closing + "X: "
	fits += strings.Repeat("a", httpconn.MaxHeadBytes-len(fits)-4) + "\r\n\r\n"
	if a := n.Raw(fits); len(a) != 1 || a[0].Status != 200 {
		t.Fatalf("a head of %d bytes: %+v", len(fits), a)
	}
	n.Raw("GET /livez HTTP/1.1\r\nHost: x\r\n" + Closing + strings.Repeat("A: b\r\n", httpconn.MaxHeaders-2) + "\r\n")[0].Want(200)
	for name, request := range map[string]string{
		"one byte more": strings.Replace(fits, "X: ", "X: a", 1),
		"many headers":  "GET /livez HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("A: b\r\n", httpconn.MaxHeaders),
		"no end":        "GET /livez HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("a", 2*httpconn.MaxHeadBytes),
		"a long target": "GET /" + strings.Repeat("a", 2*httpconn.MaxHeadBytes) + " HTTP/1.1\r\nHost: x\r\n\r\n",
		"a long cookie": "GET /livez HTTP/1.1\r\nHost: x\r\nCookie: " + strings.Repeat("a=b; ", 200<<10) + "\r\n\r\n",
	} {
		a := n.Raw(request)
		if len(a) != 1 {
			t.Fatalf("%s: %d answers", name, len(a))
		}
		a[0].WantCode(431, "headers_too_large")
	}
}

func TestHosts_ForeignAbsoluteTargetGets421(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.Hosts = []string{"Sessions.example.com", "other.example.com:8443"} })
	_, port, _ := net.SplitHostPort(n.Addr)
	for target, want := range map[string]int{
		"/livez":                                   200,
		"http://" + n.Addr + "/livez":              200,
		"http://localhost:" + port + "/livez":      200,
		"http://sessions.EXAMPLE.com/livez":        200,
		"http://sessions.example.com:123/livez":    200,
		"http://other.example.com:8443/livez":      200,
		"http://other.example.com/livez":           421,
		"http://evil.example/livez":                421,
		"http://evil.example@" + n.Addr + "/livez": 200, // evil.example is a user name here, not the host
		"http://" + n.Addr + "@evil.example/livez": 421,
		"http://127.0.0.1:1/livez":                 421,
		"http://localhost/livez":                   421,
		"https://evil.example/":                    421,
	} {
		a := n.Raw("GET " + target + " HTTP/1.1\r\nHost: " + n.Addr + "\r\n" + Closing + "\r\n")
		if len(a) != 1 || a[0].Status != want {
			t.Errorf("%s: got %+v", target, a)
		}
		if want == 421 {
			a[0].WantCode(421, "misdirected_request")
		}
	}
	for request, want := range map[string]int{"OPTIONS * HTTP/1.1": 404, "CONNECT evil.example:80 HTTP/1.1": 421, "PRI * HTTP/2.0": 404} {
		if a := n.Raw(request + "\r\nHost: x\r\n" + Closing + "\r\n"); len(a) != 1 || a[0].Status != want {
			t.Errorf("%s: got %+v", request, a)
		}
	}
}

func TestConn_WaitsAtConnectionLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, func(c *api.Config) { c.MaxConns = 2 })
		open := func() net.Conn {
			connection := Must(n.Connect())
			t.Cleanup(func() { connection.Close() })
			Must(io.WriteString(connection, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"))
			return connection
		}
		read := func(connection net.Conn, timeout time.Duration) error {
			_ = connection.SetReadDeadline(time.Now().Add(timeout))
			_, err := connection.Read(make([]byte, 1))
			return err
		}
		first, second := open(), open()
		if err := read(first, 2*time.Second); err != nil {
			t.Fatal(err)
		}
		if err := read(second, 2*time.Second); err != nil {
			t.Fatal(err)
		}
		third := open()
		if err := read(third, 100*time.Millisecond); err == nil {
			t.Fatal("a third connection was served")
		}
		first.Close()
		if err := read(third, 2*time.Second); err != nil {
			t.Fatalf("the third connection after the first went: %v", err)
		}
	})
}

func TestConn_ClosesAfterIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, func(c *api.Config) { c.IdleTimeout = 200 * time.Millisecond })
		connection := Must(n.Connect())
		defer connection.Close()
		_ = connection.SetDeadline(time.Now().Add(10 * time.Second)) // shorter than the default idle timeout
		Must(io.WriteString(connection, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"))
		reader := bufio.NewReader(connection)
		response := Must(http.ReadResponse(reader, nil))
		Must(io.Copy(io.Discard, response.Body))
		responded := time.Now()
		if _, err := reader.ReadByte(); !errors.Is(err, io.EOF) || response.Close {
			t.Errorf("after an answer (Connection: close %t): %v, want EOF", response.Close, err)
		}
		if idle := time.Since(responded); idle < 100*time.Millisecond {
			t.Errorf("the connection was closed after %s", idle)
		}
	})
}

func TestConn_ClosesDuringDrain(t *testing.T) {
	n := NewNode(t, nil)
	n.Server.Drain()
	a := n.Raw("GET /livez HTTP/1.1\r\nHost: x\r\n\r\nGET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
	if len(a) != 1 || !a[0].Closes {
		t.Errorf("got %+v", a)
	}
}

func TestClientIP_ForwardedOnlyByTrustedProxies(t *testing.T) {
	headers := []string{"X-Forwarded-For: 198.51.100.9", "Forwarded: for=198.51.100.9", "X-Real-IP: 198.51.100.9", "X-Forwarded-Host: evil.example", "True-Client-IP: 198.51.100.9", "CF-Connecting-IP: 198.51.100.9", "X-HTTP-Method-Override: DELETE"}
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	for _, c := range []struct {
		trusted []netip.Prefix
		headers []string
		want    string
	}{{nil, headers, "127.0.0.1"}, {loopback, headers, "198.51.100.9"}, {loopback, headers[2:], "127.0.0.1"}} {
		n := NewNode(t, func(config *api.Config) { config.TrustedProxies = c.trusted })
		tok, _ := n.Login(`{"user_id":"u1"}`)
		n.Do("GET", "/api/sessions/current/", "", append([]string{Token(tok)}, c.headers...)...).Want(200)
		if client, _, _ := n.Sessions.Last(); client.IP != c.want {
			t.Errorf("%q from a client of %v: the client is %s, want %s", c.headers, c.trusted, client.IP, c.want)
		}
	}
}

func TestAccessLog_OnlyFailuresByDefault(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.AccessLog = "" })
	n.Do("GET", "/livez", "")
	n.Do("GET", "/nothing", "")
	n.Server.Drain()
	n.Do("GET", "/readyz", "").Want(503)
	if text := n.Log.String(); strings.Contains(text, `"msg":"request"`) {
		t.Errorf("logged %s", text)
	}
	n.Sessions.FailWith(context.DeadlineExceeded)
	n.Do("GET", "/api/sessions/current/", "", Token("hfs_01234567-89ab-7def-8123-456789abcdef."+strings.Repeat("A", 43))).WantCode(503, "overloaded")
	n.Do("DELETE", "/api/sessions/current/", "", Token("hfs_01234567-89ab-7def-8123-456789abcdef."+strings.Repeat("A", 43))).WantCode(503, "outcome_unknown")
	if text := n.Log.String(); !strings.Contains(text, `"msg":"request"`) || !strings.Contains(text, `"status":503`) {
		t.Errorf("logged %s", text)
	}
}
