package e2e

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestTLSOptional_BothPortsAcceptBothProtocols(t *testing.T) {
	t.Parallel()
	cert, key := testkit.Certificate(t)
	c := newProcesses(t, harness.ClusterConfig{Size: 1, RedisNamespace: "shop", Args: []string{"--tls-cert", cert, "--tls-key", key, "--tls-optional"}})
	c.startAll() // without TLS
	n := c.nodes[0]
	c.says(exitFailed, "doctor", "also accepts clients without TLS") // it fails because the certificate expires in an hour

	trust := &tls.Config{InsecureSkipVerify: true} // the test's address isn't in the certificate
	for _, http2 := range []bool{false, true} {
		transport := &http.Transport{TLSClientConfig: trust.Clone(), ForceAttemptHTTP2: http2}
		response := must.Get((&http.Client{Transport: transport}).Get("https://" + n.HTTPAddr + "/readyz"))(t)
		response.Body.Close()
		if transport.CloseIdleConnections(); response.StatusCode != http.StatusOK || (response.ProtoMajor == 2) != http2 {
			t.Errorf("%s over %s", response.Status, response.Proto)
		}
	}
	for _, conn := range []net.Conn{must.Get(net.Dial("tcp", n.RedisAddr))(t), must.Get(tls.Dial("tcp", n.RedisAddr, trust))(t)} {
		fmt.Fprintf(conn, "AUTH %s\r\n", c.Redis)
		if reply, err := bufio.NewReader(conn).ReadString('\n'); reply != "+OK\r\n" {
			t.Errorf("%T: %q, %v", conn, reply, err)
		}
		conn.Close()
	}
	n.stop()
}

func TestTLS_CommandsSayThatHTTPSIsRequired(t *testing.T) {
	cert, key := testkit.Certificate(t)
	addr := testkit.FreePorts(t, 1)[0]
	nodetest.NewCluster(t, 1, "--http-addr", addr, "--tls-cert", cert, "--tls-key", key)
	for _, command := range []string{"rescue --addr ", "doctor --addr ", "keys list --addr "} {
		_, out, errs := holdfast(t, nil, strings.Fields(command+addr+" --key hfo_any")...)
		if !strings.Contains(out+errs, "this port requires HTTPS") {
			t.Errorf("%s: %s%s", command, out, errs)
		}
	}
}

func TestTLS_SuggestedRescueKeepsHTTPS(t *testing.T) {
	cert, key := testkit.Certificate(t)
	c := newProcesses(t, harness.ClusterConfig{Size: 3, Args: []string{"--tls-cert", cert, "--tls-key", key, "--tls-optional"}})
	c.startAll()
	c.nodes[1].Kill()
	c.nodes[2].Kill()
	survivor := c.nodes[0]
	// Commands trust the certificate of the node in the user's settings file.
	home := t.TempDir()
	own := fmt.Sprintf("HOLDFAST_DATA_DIR=%s\nHOLDFAST_HTTP_ADDR=%s\nHOLDFAST_TLS_CERT=%s\n", survivor.Dir, survivor.HTTPAddr, cert)
	must.Do(t, os.MkdirAll(filepath.Join(home, ".config/holdfast"), 0o700))
	must.Do(t, os.WriteFile(filepath.Join(home, ".config/holdfast/holdfast.env"), []byte(own), 0o600))

	var doctor, console string
	testkit.Eventually(t, "doctor and the console suggest a rescue", func() bool {
		_, doctor, _ = holdfast(t, []string{"HOME=" + home, "HOLDFAST_KEY=" + c.Operator}, "doctor", "--addr", "https://"+survivor.HTTPAddr)
		console = survivor.ask("GET", "/cluster/findings/", "Bearer "+c.Operator, "").Body
		return strings.Contains(doctor, "rescue --addr") && strings.Contains(console, "rescue --addr")
	})
	for _, advice := range []string{doctor, console} {
		if want := "rescue --addr https://" + survivor.HTTPAddr; !strings.Contains(advice, want) {
			t.Errorf("want %q in %s", want, advice)
		}
	}
}
