//go:build unix

package needed

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// OwnProcess reports whether the test has its process to itself. If not, it runs the test again in a new process, and the
// caller must return.
func OwnProcess(t *testing.T) bool {
	t.Helper()
	const marker = "HOLDFAST_TEST_ALONE"
	if os.Getenv(marker) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), marker+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return false
}

// NoDescriptors calls f while the process can't open any file. The test needs OwnProcess.
func NoDescriptors(t *testing.T, f func()) {
	t.Helper()
	var before syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	must.Do(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 3, Max: before.Max}))
	defer func() { must.Do(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) }()
	f()
}
