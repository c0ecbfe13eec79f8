package fsm_test

import (
	"flag"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// update is the flag that rewrites the files in testdata with the current output. Check
// every difference, because later releases must read what earlier ones have written.
var update = flag.Bool("update", false, "rewrite the files in testdata")

// TestMain limits each property test to 40 runs, unless the flag -rapid.checks is set. It
// fails if a goroutine is left at the end.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "40"); err != nil {
		panic(err)
	}
	flag.Parse()
	code := m.Run()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			os.Stderr.WriteString(err.Error() + "\n")
			code = 1
		}
	}
	os.Exit(code)
}
