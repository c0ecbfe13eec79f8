// Package uncached makes `go test` run a package's tests every time. Import it in tests that run other programs, or that read
// files outside their module: Go's cache doesn't notice when those change.
package uncached

import (
	"os"
	"slices"
	"strings"
)

// init drops the flag that makes a test binary log its inputs. Without that log, `go test` stores no result.
func init() {
	os.Args = slices.DeleteFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile=") })
}
