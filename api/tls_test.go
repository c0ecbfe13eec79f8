package api_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/httpconn"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestTLS_ServesHTTP1AndHTTP2(t *testing.T) {
	for protocol, alpn := range map[string]string{"HTTP/2.0": "h2", "HTTP/1.1": "http/1.1"} {
		n := NewNode(t, OverTLS(alpn))
		response := Must(n.Client.Get(n.URL + "/livez"))
		response.Body.Close()
		Same(t, protocol, response.Proto)
		n.Do("GET", "/nothing", "").Want(404)
		n.Do("GET", "/livez", "", "X: "+strings.Repeat("a", httpconn.MaxHeadBytes)).Want(431)
		headers := make([]string, httpconn.MaxHeaders)
		for i := range headers {
			headers[i] = fmt.Sprintf("X-%d: a", i)
		}
		n.Do("GET", "/livez", "", headers[5:]...).Want(200)
		n.Do("GET", "/livez", "", headers...).Want(431)
	}
}

func TestTLS_PlainHTTPGetsExplanation(t *testing.T) {
	n := NewNode(t, OverTLS("h2"))
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "OPTIONS", "PATCH", "DELETE"} {
		connection := Must(n.Connect())
		Must(io.WriteString(connection, method+" /livez HTTP/1.1\r\nHost: x\r\n\r\n"))
		responses := ReadResponses(t, connection)
		connection.Close()
		if len(responses) != 1 {
			t.Fatalf("%s: %d answers", method, len(responses))
		}
		if responses[0].WantCode(400, "invalid_request"); !strings.Contains(responses[0].Text("detail"), "TLS") {
			t.Errorf("%s: %s", method, responses[0].Body)
		}
	}
}

func TestTLS_StalledHandshakeTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, func(c *api.Config) {
			OverTLS("h2")(c)
			c.HeaderTimeout, c.MaxConns = 100*time.Millisecond, 1
		})
		silent := Must(n.Connect())
		defer silent.Close()
		_ = silent.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := silent.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a silent connection was kept: %v", err)
		}
		if a := n.Raw("GET /livez HTTP/1.1\r\nHost: x\r\n" + Closing + "\r\n"); len(a) != 1 || a[0].Status != 200 {
			t.Errorf("its slot was not given back: %+v", a)
		}
	})
}

// Load balancers usually speak HTTP/1.1 to nodes.
func TestTLS_SendsHSTSWithEitherProtocol(t *testing.T) {
	n := NewNode(t, func(c *api.Config) {
		OverTLS("h2")(c)
		c.TLSOptional = true
	})
	for _, c := range []struct{ scheme, alpn string }{{"https", "h2"}, {"https", "http/1.1"}, {"http", ""}} {
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{c.alpn}}, ForceAttemptHTTP2: c.alpn == "h2"}
		response := Must((&http.Client{Transport: transport}).Get(c.scheme + "://" + n.Addr + "/livez"))
		response.Body.Close()
		transport.CloseIdleConnections()
		if got := response.Header.Get("Strict-Transport-Security"); (got != "") != (c.scheme == "https") {
			t.Errorf("%s with %s: Strict-Transport-Security is %q", c.scheme, response.Proto, got)
		}
	}
}
