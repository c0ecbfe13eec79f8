package clusterops

import (
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// On a node with TLS, --addr 127.0.0.1:8080 means HTTPS. A rolling restart asks the other members while that node is down.
func TestStatusPoller_KeepsTLSOfOwnNodeForOtherMembers(t *testing.T) {
	eavesdropper := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("another member's address got %q without TLS", r.Header.Get("Authorization"))
	}))
	defer eavesdropper.Close()
	status := testkit.ClusterOf("n2", testkit.MemberIn("n1", "follower"), testkit.MemberIn("n2", "leader"))
	own := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(status) }))
	addr := own.Listener.Addr().String()
	status.Members[0].HTTPAddr, status.Members[1].HTTPAddr = addr, eavesdropper.Listener.Addr().String()
	certFile, keyFile := testkit.Certificate(t)
	own.TLS = &tls.Config{Certificates: []tls.Certificate{must.Get(tls.LoadX509KeyPair(certFile, keyFile))(t)}}
	own.StartTLS()
	_, port, _ := net.SplitHostPort(addr)
	must.Do(t, remote.TrustOwnNode(port, certFile))
	defer func() { must.Do(t, remote.TrustOwnNode("", certFile)) }()

	nodes := statusPoller{given: []string{addr}}
	must.Get(nodes.ask(t.Context(), "hfo_secret"))(t)
	own.Close()
	_, _ = nodes.ask(t.Context(), "hfo_secret")
}
