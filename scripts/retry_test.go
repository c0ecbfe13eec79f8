package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// sampleTests begins a test file. Its function once reports whether it's the first call with that test.
const sampleTests = `package figures
import ("os"; "testing")
func once(t *testing.T) bool { return os.Mkdir(t.Name(), 0o700) == nil }
func flaky(t *testing.T) { if once(t) { t.Error("bad luck") } }
`

func TestMakeTest_RetriesOnlyFlakyTests(t *testing.T) {
	needed.Time(t)
	gotestsum := must.Get(filepath.Abs("../bin/gotestsum"))(t)
	must.Get(exec.CommandContext(t.Context(), "make", "-C", "..", "bin/gotestsum").Output())(t)
	const flaky = "func TestA(t *testing.T) { flaky(t) }\n"
	const threeFlaky = flaky + "func TestB(t *testing.T) { flaky(t) }\nfunc TestC(t *testing.T) { flaky(t) }\n"
	const passed = `.*\nmake test: passed.*\n$`
	for _, c := range []struct {
		name, target, tests, says string
		passes                    bool
	}{
		{"flaky", "test", flaky, `bad luck\n--- FAIL: TestA.*\nFLAKY: TestA .*Please report` + passed, true},
		{"three flaky", "test", threeFlaky, `FLAKY: TestC` + passed, true},
		{"skipped", "test", `func TestA(t *testing.T) { t.Skip("NOT CHECKED: IPv6") }`, `\nNOT CHECKED: IPv6` + passed, true},
		{"four flaky", "test", threeFlaky + "func TestD(t *testing.T) { flaky(t) }", "exceeds maximum", false},
		{"always fails", "test", "func TestA(t *testing.T) { t.Fail() }", `re-run 1`, false},
		{"panic", "test", "func TestA(t *testing.T) { if once(t) { panic(1) } }", "panic: 1", false},
		{"crash", "test", "func TestA(t *testing.T) { if once(t) { os.Exit(1) } }", "crashed", false},
		{"leak", "test", flaky + "func TestMain(m *testing.M) { os.Exit(1) }", "FAIL", false},
		{"check after the tests", "test", `func TestA(t *testing.T) { once(t) }
			func TestMain(m *testing.M) { m.Run(); if os.Remove("TestA") == nil { os.Exit(1) } }`, "outside of its tests", false},
		{"compiler error", "test", "var _ = missing", "undefined: missing", false},
		{"make check", "check", flaky, "bad luck", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := checkoutWith(t, "scripts/summary/main.go")
			write(t, filepath.Join(dir, "go.mod"), "module sample\ngo 1.26")
			write(t, filepath.Join(dir, "doc.go"), "package sample")
			write(t, filepath.Join(dir, "scripts/figures/sample_test.go"), sampleTests+c.tests)
			must.Do(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
			must.Do(t, os.Symlink(gotestsum, filepath.Join(dir, "bin/gotestsum")))
			// MAKE=true leaves out the clients.
			run := exec.CommandContext(t.Context(), "make", "-o", "build", "-o", "bin/gotestsum", "MAKE=true", c.target)
			run.Dir, run.Env = dir, append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "ALL=")
			out, err := run.CombinedOutput()
			if c.passes != (err == nil) || !regexp.MustCompile(c.says).Match(out) {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
