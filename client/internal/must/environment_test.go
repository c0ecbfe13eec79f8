package must

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestEnvironment_KeepsOnlyTheTestsOwnVariables(t *testing.T) {
	kept := []string{"HOLDFAST_BIN=a", "HOLDFAST_TOOLS=b", "HOLDFAST_REDIS_CASES=c", "HOLDFAST_TEST_LOG=d", "https_proxy=j", "CHILD=yes"}
	if os.Getenv("CHILD") != "" {
		fmt.Println(os.Environ())
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+t.Name())
	child.Env = append([]string{"HOLDFAST_KEY=e", "HOLDFAST_BIND=f", "http_proxy=g", "ALL_PROXY=h", "LC_ALL=i"}, kept...)
	if out, err := child.Output(); err != nil || !strings.HasPrefix(string(out), "["+strings.Join(kept, " ")) {
		t.Errorf("got %s, %v, want %v", out, err, kept)
	}
}
