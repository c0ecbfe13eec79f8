package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// Network drives may interrupt a sync with EINTR. The node starts again by itself, with everything that it has acknowledged.
func TestInterruptedSync_NodeRestartsWithItsData(t *testing.T) {
	strace := needed.Program(t, "strace")
	c := newProcesses(t, harness.ClusterConfig{Size: 1})
	c.startAll()
	n := c.nodes[0]
	session := n.create(`{}`)
	// Each thread gets the error once.
	tracer := exec.Command(strace, "-f", "-qq", "-o", os.DevNull, "-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EINTR:when=1",
		"-p", strconv.Itoa(n.Child().PID()))
	must.Do(t, tracer.Start())
	testkit.Eventually(t, "the node starts again", func() bool {
		_, _ = n.request("POST", "/api/sessions/create/", "Bearer "+c.Service, `{"user_id":"ada"}`) // to write something
		return n.logged("no fault of the disk")
	})
	_ = tracer.Process.Signal(syscall.SIGTERM)
	_ = tracer.Wait() // strace ends with the signal
	testkit.Eventually(t, "the session is still there", func() bool {
		got, err := n.request("GET", "/api/sessions/current/", session, "")
		return err == nil && got.Status == http.StatusOK
	})
}
