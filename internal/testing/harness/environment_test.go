package harness

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

func TestEnvironment_KeepsOnlyTheTestsOwnVariables(t *testing.T) {
	kept := []string{"HOLDFAST_BIN=a", "HOLDFAST_TOOLS=b", "HOLDFAST_REDIS_CASES=c", "HOLDFAST_TEST_LOG=d", "https_proxy=j", "CHILD=yes"}
	if os.Getenv("CHILD") != "" {
		fmt.Println(os.Environ())
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+t.Name())
	const dropped = "HOLDFAST_KEY=e HOLDFAST_BIND=f http_proxy=g ALL_PROXY=h LC_ALL=i CDPATH=k GIT_DIR=l GIT_WORK_TREE=m GIT_INDEX_FILE=n"
	child.Env = append(strings.Fields(dropped), kept...)
	if out, err := child.Output(); err != nil || !strings.HasPrefix(string(out), "["+strings.Join(kept, " ")) {
		t.Errorf("got %s, %v, want %v", out, err, kept)
	}
}
