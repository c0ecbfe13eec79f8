package main

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// watching runs `holdfast cluster watch` in the background. The returned function interrupts it and returns its exit
// code.
func watching(t *testing.T, out *nodetest.Buffer, args ...string) (interrupt func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan int, 1)
	p := &program{environ: []string{"HOLDFAST_KEY=hfo_secret"}, stdout: out, stderr: out}
	go func() { ended <- p.main(ctx, append([]string{"cluster", "watch", "--interval", "10ms"}, args...)) }()
	t.Cleanup(cancel)
	return func() int {
		cancel()
		return <-ended
	}
}

func await(t *testing.T, l *nodetest.Buffer, what string) {
	t.Helper()
	testkit.Eventually(t, "it prints "+what, func() bool { return strings.Contains(l.String(), what) })
}

func TestClusterWatch_FailsOverToAnotherNode(t *testing.T) {
	first, second := &testkit.StatusPage{}, &testkit.StatusPage{}
	one, two := httptest.NewServer(first), httptest.NewServer(second)
	defer one.Close()
	defer two.Close()
	n1, n2 := testkit.MemberIn("n1", "leader"), testkit.MemberIn("n2", "follower")
	n2.HTTPAddr = two.Listener.Addr().String() // not in --addr: holdfast learns this address from the status of n1
	first.Set(testkit.ClusterOf("n1", n1, n2))
	out := &nodetest.Buffer{}
	interrupt := watching(t, out, "--addr", one.URL)
	await(t, out, "  healthy: survives the loss of 1 more node\n")
	n2.State = "leader"
	second.Set(testkit.ClusterOf("n2", testkit.MemberIn("n1", clusterstatus.StateDown), n2))
	first.Break()
	await(t, out, "  leader n2 (was n1), term 7\n")
	await(t, out, "  n1 is down (was leader): does not respond\n")
	second.Break()
	await(t, out, "  no node responds: ")
	first.Set(testkit.ClusterOf("n1", n1, n2))
	await(t, out, one.URL+" responds\n")
	if code := interrupt(); code != exitDone {
		t.Errorf("exit code %d", code)
	}
	if strings.Contains(out.String(), "\x1b") {
		t.Error("the cursor is moved where there is no screen")
	}
}

func TestClusterWatch_PrintsJSONLines(t *testing.T) {
	node := &testkit.StatusPage{}
	server := httptest.NewServer(node)
	defer server.Close()
	node.Set(testkit.ClusterOf("n1", testkit.MemberIn("n1", "leader")))
	out := &nodetest.Buffer{}
	interrupt := watching(t, out, "--addr", server.URL, "-o", "json")
	await(t, out, "\n")
	node.Set(testkit.ClusterOf("", testkit.MemberIn("n1", "candidate")))
	await(t, out, "(was n1)")
	interrupt()
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	for _, line := range lines {
		var object struct {
			Time    time.Time
			Changes []string
			Status  *clusterstatus.Status
		}
		if err := json.Unmarshal([]byte(line), &object); err != nil || object.Time.IsZero() || len(object.Changes) == 0 || object.Status == nil {
			t.Errorf("%v: %s", err, line)
		}
	}
	if len(lines) != 2 {
		t.Errorf("%d lines for two states", len(lines))
	}
}
