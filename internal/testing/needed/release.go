package needed

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// LastRelease builds the newest release, and returns the program's path. It skips the test if the Git history lacks that release.
func LastRelease(t *testing.T) string {
	t.Helper()
	Time(t)
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatalf("find the repository: %v", err)
	}
	program := filepath.Join(t.TempDir(), "holdfast")
	build := exec.Command(filepath.Join(filepath.Dir(strings.TrimSpace(string(module))), "scripts", "build-released"), program)
	said, err := build.CombinedOutput()
	if build.ProcessState.ExitCode() == 3 {
		t.Skipf("NOT CHECKED: %s", said)
	}
	if err != nil {
		t.Fatalf("build the older release: %v\n%s", err, said)
	}
	return program
}
