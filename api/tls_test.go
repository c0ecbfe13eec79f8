package api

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

	"github.com/holdfastdb/holdfast/api/httpconn"
)

func overTLS(t *testing.T) func(*Config) {
	certificate := selfSigned(t)
	return func(c *Config) { c.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}} }
}

func TestTLSSpeaksBothProtocols(t *testing.T) {
	n := newNode(t, overTLS(t))
	for protocol, alpn := range map[string]string{"HTTP/2.0": "h2", "HTTP/1.1": "http/1.1"} {
		transport := &http.Transport{
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpn}},
			ForceAttemptHTTP2: alpn == "h2",
		}
		n.client = &http.Client{Transport: &contract{t: t, next: transport}}
		for path, want := range map[string]int{"/livez": 200, "/nothing": 404, "/api/sessions/current/": 401} {
			response, err := n.client.Get("https://" + n.addr + path)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.Proto != protocol || response.StatusCode != want {
				t.Errorf("%s: %s got %s %d", alpn, path, response.Proto, response.StatusCode)
			}
		}
		request := must(http.NewRequest("GET", "https://"+n.addr+"/livez", nil))
		request.Header.Set("X", strings.Repeat("a", httpconn.MaxHeadBytes))
		response, err := n.client.Do(request)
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

func TestPlainHTTPToATLSPortIsToldSo(t *testing.T) {
	n := newNode(t, overTLS(t))
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "OPTIONS", "PATCH", "DELETE"} {
		connection := must(n.connect())
		must(io.WriteString(connection, method+" /livez HTTP/1.1\r\nHost: x\r\n\r\n"))
		answers := readAnswers(t, connection)
		connection.Close()
		if len(answers) != 1 {
			t.Fatalf("%s: %d answers", method, len(answers))
		}
		if answers[0].wantCode(400, "invalid_request"); !strings.Contains(answers[0].text("detail"), "TLS") {
			t.Errorf("%s: %s", method, answers[0].body)
		}
	}
}

func TestAHandshakeThatStallsEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeInMemory(t, func(c *Config) {
			overTLS(t)(c)
			c.headerTimeout, c.MaxConns = 100*time.Millisecond, 1
		})
		silent := must(n.connect())
		defer silent.Close()
		_ = silent.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := silent.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a silent connection was kept: %v", err)
		}
		if a := n.raw("GET /livez HTTP/1.1\r\nHost: x\r\n" + closing + "\r\n"); len(a) != 1 || a[0].status != 200 {
			t.Errorf("its place was not given back: %+v", a)
		}
	})
}

func selfSigned(t *testing.T) tls.Certificate {
	t.Helper()
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"}}
	raw := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key}
}
