//go:build unix

package node

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/scripts/harness/must"
)

// The limit would hit the other tests' goroutines, so the test runs itself in a new process.
func TestCountFiles_NoneLeft(t *testing.T) {
	if os.Getenv("HOLDFAST_TEST_NO_FILES") == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "HOLDFAST_TEST_NO_FILES=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	var before syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	must.Do(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 3, Max: before.Max}))
	open, limit := countFiles()
	must.Do(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before))
	if open != 3 || limit != 3 {
		t.Errorf("%d of %d files are open", open, limit)
	}
}
