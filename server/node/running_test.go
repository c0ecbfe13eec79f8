package node_test

import (
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

func TestDrain_FailsReadinessButKeepsServing(t *testing.T) {
	c := nodetest.NewCluster(t, 1, "--drain-wait", "3s")
	n := c.Nodes[0]
	if got := n.Ask("GET", "/readyz", "", ""); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	session := n.Login()
	testkit.Eventually(t, "the node logs that it is ready", func() bool { return strings.Contains(n.Logs.String(), `"msg":"ready"`) })
	n.Interrupt()
	testkit.Eventually(t, "the draining node is not ready", func() bool { return n.Ask("GET", "/readyz", "", "").Status == http.StatusServiceUnavailable })
	if got := n.Ask("GET", "/api/sessions/current/", session, ""); got.Status != http.StatusOK {
		t.Errorf("a draining node answers %v", got)
	}
	n.Stop()
	ready := 0
	for line := range strings.Lines(n.Logs.String()) {
		var entry struct {
			Msg      string `json:"msg"`
			HTTPAddr string `json:"http_addr"`
		}
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			t.Fatalf("a line of the log is no JSON: %s", line)
		}
		if entry.Msg == "ready" {
			ready++
			if "http://"+entry.HTTPAddr != n.URL {
				t.Errorf("ready at %s", entry.HTTPAddr)
			}
		}
	}
	if ready != 1 {
		t.Errorf("ready is logged %d times", ready)
	}
}

// Without a quorum, a node is not ready. But its process works, and systemd must not restart it.
func TestSystemd_WatchdogIsFedWithoutQuorum(t *testing.T) {
	c := nodetest.NewCluster(t, 3)
	address := testkit.SocketPath(t)
	socket := must.Get(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"}))(t)
	defer socket.Close()
	must.Do(t, socket.SetReadDeadline(time.Now().Add(time.Minute)))
	await := func(want string) {
		t.Helper()
		for said := make([]byte, 4096); ; {
			if n := must.Get(socket.Read(said))(t); strings.Contains(string(said[:n]), want) {
				return
			}
		}
	}
	n := c.Nodes[0]
	n.Stop()
	t.Setenv("NOTIFY_SOCKET", address)
	t.Setenv("WATCHDOG_USEC", "300000")
	n.Start()
	await("READY=1")
	for _, other := range c.Nodes[1:] {
		other.Stop()
	}
	testkit.Eventually(t, "the node is not ready any more", func() bool { return n.Ask("GET", "/readyz", "", "").Status != http.StatusOK })
	for range 20 { // 20, because the first messages may have been sent before the others stopped
		await("WATCHDOG=1")
	}
	n.Interrupt()
	await("STOPPING=1")
}

func TestDrain_KeepsTheActivityOfSaves(t *testing.T) {
	n := nodetest.NewCluster(t, 1, "--touch-interval", "1s").Nodes[0]
	sessions := map[string]string{"yes": n.Login(), "no": n.Login()}
	<-time.After(1100 * time.Millisecond) // at least one touch interval
	for touch, session := range sessions {
		n.Ask("PATCH", "/api/sessions/current/", session, `{"a":1}`, "Holdfast-Touch", touch)
	}
	n.Stop()
	n.Start()
	n.AwaitReady()
	for touch, session := range sessions {
		got := n.Ask("GET", "/api/sessions/current/", session, "")
		if active := got.Member(t, "session", "last_active_at") != got.Member(t, "session", "created_at"); active != (touch == "yes") {
			t.Errorf("after a save with Holdfast-Touch: %s: %s", touch, got.Body)
		}
	}
}
