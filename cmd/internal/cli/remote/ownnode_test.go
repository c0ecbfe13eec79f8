package remote

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestTrustOwnNode_AcceptsOnlyThatCertificate(t *testing.T) {
	serve := func(certFile, keyFile string) (port string) {
		node := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		node.TLS = &tls.Config{Certificates: []tls.Certificate{must.Get(tls.LoadX509KeyPair(certFile, keyFile))(t)}}
		node.Config.ErrorLog = log.New(io.Discard, "", 0)
		node.StartTLS()
		t.Cleanup(node.Close)
		_, port, _ = net.SplitHostPort(node.Listener.Addr().String())
		return port
	}
	ask := func(port string) error {
		return (&Remote{Key: "hfo_k", Addrs: []string{"127.0.0.1:" + port}}).Ask(t.Context(), http.MethodGet, "/", nil)
	}
	t.Cleanup(func() { trusted.Store(nil) })
	certFile, keyFile := testkit.Certificate(t)
	own, impostor := serve(certFile, keyFile), serve(testkit.Certificate(t))

	must.Do(t, TrustOwnNode(own, certFile))
	must.Do(t, ask(own))
	must.Do(t, TrustOwnNode(impostor, certFile))
	if err := ask(impostor); err == nil || !strings.Contains(err.Error(), "x509") {
		t.Errorf("another certificate at the node's port: %v", err)
	}
}
