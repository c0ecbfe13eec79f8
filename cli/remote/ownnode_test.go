package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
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
	if err := ask(impostor); err == nil || !strings.Contains(err.Error(), "x509") || !NeedsChange(err) {
		t.Errorf("another certificate at the node's port: %v", err)
	}

	// The file may have several certificates, without a line break between them, and may be renewed while the command runs.
	otherFile, otherKey := testkit.Certificate(t)
	other := serve(otherFile, otherKey)
	must.Do(t, TrustOwnNode(other, certFile))
	joined := strings.TrimSpace(string(must.Get(os.ReadFile(certFile))(t))) + string(must.Get(os.ReadFile(otherFile))(t))
	must.Do(t, os.WriteFile(certFile, []byte(joined), 0o600))
	must.Do(t, ask(other))
	must.Do(t, TrustOwnNode(other, certFile))
	must.Do(t, ask(other))
}

func TestFixFirst_OnlyIfRetryCannotHelp(t *testing.T) {
	for err, lasting := range map[error]bool{
		&Rejection{Status: 401}: true, &Rejection{Status: 403}: true, &Rejection{Status: 409}: false, &Rejection{Status: 503}: false,
		oneLine([]error{&Rejection{Status: 401}, &Rejection{Status: 503}}):   false,
		&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}: true,
		&net.DNSError{IsNotFound: true}:                                      true, &net.DNSError{IsTimeout: true}: false, errors.New("connection reset"): false,
	} {
		if got := FixFirst(err, "retry"); (got != "retry") != lasting {
			t.Errorf("%v: %s", err, got)
		}
	}
}
