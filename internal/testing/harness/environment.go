package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// testVariable matches the variables that configure the tests themselves.
var testVariable = regexp.MustCompile(`^HOLDFAST_(BIN|TOOLS|REDIS_CASES|TEST_.*)$`)

// machineVariable matches the shell's settings that break tests. A proxy can't reach loopback. HTTPS_PROXY stays, because Go
// needs it to download modules. CDPATH and a missing locale make bash print extra lines. Git sets the GIT_
// variables for hooks. With them, a test's `git init` would change the developer's repository.
var machineVariable = regexp.MustCompile(`^((?i:http|all)_(?i:proxy)|LC_.*|CDPATH|GIT_(DIR|WORK_TREE|INDEX_FILE))$`)

// init removes the developer's own settings from the environment of every test and script that starts nodes. They would
// configure those nodes, and send commands to the developer's cluster.
func init() {
	if filepath.Base(os.Args[0]) == "holdfast" {
		return // a test runs its own binary as the command, and has chosen these variables
	}
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, "HOLDFAST_") && !testVariable.MatchString(name) || machineVariable.MatchString(name) {
			os.Unsetenv(name)
		}
	}
}
