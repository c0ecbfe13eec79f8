package live

import (
	"os"
	"slices"
	"strings"
)

// init does the same as internal/testing/uncached, which belongs to another module.
func init() {
	os.Args = slices.DeleteFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile=") })
}
