package must

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// testVariable matches the variables that configure the tests themselves.
var testVariable = regexp.MustCompile(`^HOLDFAST_(BIN|TOOLS|REDIS_CASES|TEST_.*)$`)

// machineVariable matches the proxy and locale settings that break tests. A proxy can't reach loopback, and bash prints a
// warning if a locale isn't installed. HTTPS_PROXY stays, because Go needs it to download modules.
var machineVariable = regexp.MustCompile(`^((?i:http|all)_(?i:proxy)|LC_.*)$`)

// init removes the developer's own settings from the environment of the tests, which all import this package. A client
// would otherwise default to the developer's key and cluster.
//
// It also drops the flag that makes a test binary log its inputs, so `go test` stores no result. Its cache wouldn't notice a
// change in the server, the manual, or anything else outside this module.
func init() {
	os.Args = slices.DeleteFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile=") })
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, "HOLDFAST_") && !testVariable.MatchString(name) || machineVariable.MatchString(name) {
			os.Unsetenv(name)
		}
	}
}
