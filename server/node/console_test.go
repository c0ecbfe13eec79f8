package node_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestTLS_AllPortsServeRenewedCertificate(t *testing.T) {
	cert, private := testkit.Certificate(t)
	newCert, newPrivate := testkit.Certificate(t)
	_, otherPrivate := testkit.Certificate(t)
	addrs := testkit.FreePorts(t, 3)
	n := nodetest.NewCluster(t, 1, "--tls-cert", cert, "--tls-key", private, "--http-addr", addrs[0], "--console-addr", addrs[1], "--redis-addr", addrs[2]).Nodes[0]
	trusting := func(file string) *tls.Config {
		config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		config.RootCAs.AppendCertsFromPEM(must.Get(os.ReadFile(file))(t))
		return config
	}
	reload := func(files map[string]string) {
		for file, by := range files {
			must.Do(t, os.WriteFile(file, must.Get(os.ReadFile(by))(t), 0o600))
		}
		n.Server.Reload()
	}
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(cert), ForceAttemptHTTP2: true}}
	defer browser.CloseIdleConnections()
	for range 2 { // the second request uses the connection from before the reload
		response := must.Get(browser.Get("https://" + addrs[1] + "/console/me/"))(t)
		response.Body.Close()
		if response.StatusCode != http.StatusOK || response.ProtoMajor != 2 {
			t.Errorf("%d by %s", response.StatusCode, response.Proto)
		}
		reload(map[string]string{cert: newCert, private: newPrivate})
	}
	reload(map[string]string{private: otherPrivate})
	if !strings.Contains(n.Logs.String(), "private key does not match") {
		t.Error("the log does not say why the certificate from before stays in use")
	}
	for _, addr := range addrs {
		conn := must.Get(tls.Dial("tcp", addr, trusting(newCert)))(t)
		defer conn.Close()
		if addr != addrs[2] {
			continue
		}
		fmt.Fprint(conn, "PING\r\n")
		if line, err := bufio.NewReader(conn).ReadString('\n'); err != nil || line != "-NOAUTH Authentication required.\r\n" {
			t.Errorf("%q, %v", line, err)
		}
	}
}
