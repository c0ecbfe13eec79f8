// Command summary prints the last lines of `make test`: the flaky tests, and what wasn't checked. Its arguments are the files
// of steps that have passed, in the format of `go test -json`.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
)

// shownLines limits a flaky test's output, which may end with the logs of all nodes.
const shownLines = 30

type event struct{ Action, Package, Test, Output string }

// firstTry is what a package's tests did before any of them ran again.
type firstTry struct {
	output  map[string][]string // by top-level test
	running int
	failed  []string
	ended   bool
}

func main() {
	log.SetFlags(0)
	var lastLines []string
	for _, path := range os.Args[1:] {
		lines, err := summarize(path)
		if err != nil {
			log.Fatal("make test: ", err)
		}
		lastLines = append(lastLines, lines...)
	}
	slices.Sort(lastLines)
	for _, line := range slices.Compact(lastLines) {
		fmt.Println(line)
	}
}

// summarize prints the first output of each flaky test in a file, and returns the file's share of the last lines.
func summarize(path string) (lines []string, err error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	tries := make(map[string]*firstTry)
	for line := range bytes.Lines(raw) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		if _, what, found := strings.Cut(e.Output, "NOT CHECKED: "); found {
			lines = append(lines, "NOT CHECKED: "+strings.TrimSpace(what))
		}
		if tries[e.Package] == nil {
			tries[e.Package] = &firstTry{output: make(map[string][]string)}
		}
		try := tries[e.Package]
		if try.ended {
			continue
		}
		try.record(e)
		if e.Test != "" || e.Action != "fail" {
			continue
		}
		// gotestsum passes these too, although it repeats neither a check in TestMain nor the tests that a crash cut off.
		if len(try.failed) == 0 || try.running > 0 {
			return nil, fmt.Errorf("FAILED: %s crashed, or failed outside of its tests: see above", e.Package)
		}
		for _, test := range try.failed {
			output := try.output[test]
			fmt.Print(strings.Join(output[:min(len(output), shownLines)], ""))
			lines = append(lines, fmt.Sprintf("FLAKY: %s in %s failed as shown above, but not on its second try. "+
				"Please report it at https://github.com/holdfastdb/holdfast/issues, with %s.", test, e.Package, path))
		}
	}
	return lines, nil
}

func (t *firstTry) record(e event) {
	test, _, isSubtest := strings.Cut(e.Test, "/")
	switch {
	case e.Action == "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			t.output[test] = append(t.output[test], e.Output)
		}
	case isSubtest:
	case e.Action == "run":
		t.running++
	case e.Action != "pass" && e.Action != "fail" && e.Action != "skip":
	case test == "":
		t.ended = true
	default:
		t.running--
		if e.Action == "fail" {
			t.failed = append(t.failed, test)
		}
	}
}
