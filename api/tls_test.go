package api_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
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

func overTLS(t *testing.T) func(*api.Config) {
	certificate := selfSigned(t)
	return func(c *api.Config) { c.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}} }
}

func TestTLS_ServesHTTP1AndHTTP2(t *testing.T) {
	n := NewNode(t, overTLS(t))
	for protocol, alpn := range map[string]string{"HTTP/2.0": "h2", "HTTP/1.1": "http/1.1"} {
		transport := &http.Transport{
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpn}},
			ForceAttemptHTTP2: alpn == "h2",
		}
		n.Client = &http.Client{Transport: &Contract{T: t, Next: transport}}
		for path, want := range map[string]int{"/livez": 200, "/nothing": 404, "/api/sessions/current/": 401} {
			response, err := n.Client.Get("https://" + n.Addr + path)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.Proto != protocol || response.StatusCode != want {
				t.Errorf("%s: %s got %s %d", alpn, path, response.Proto, response.StatusCode)
			}
		}
		request := Must(http.NewRequest("GET", "https://"+n.Addr+"/livez", nil))
		request.Header.Set("X", strings.Repeat("a", httpconn.MaxHeadBytes))
		response, err := n.Client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != 431 {
			t.Errorf("%s: a large head got %d", alpn, response.StatusCode)
		}
		transport.CloseIdleConnections()
	}
}

func TestTLS_PlainHTTPGetsExplanation(t *testing.T) {
	n := NewNode(t, overTLS(t))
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
			overTLS(t)(c)
			c.HeaderTimeout, c.MaxConns = 100*time.Millisecond, 1
		})
		silent := Must(n.Connect())
		defer silent.Close()
		_ = silent.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := silent.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a silent connection was kept: %v", err)
		}
		if a := n.Raw("GET /livez HTTP/1.1\r\nHost: x\r\n" + Closing + "\r\n"); len(a) != 1 || a[0].Status != 200 {
			t.Errorf("its place was not given back: %+v", a)
		}
	})
}

func selfSigned(t *testing.T) tls.Certificate {
	t.Helper()
	key := Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"}}
	raw := Must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key}
}
