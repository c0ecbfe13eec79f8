package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/scripts/harness/must"
)

func TestCI_FailsIfAnInstallationFails(t *testing.T) {
	for _, failing := range []string{"nothing", "", "helm", "actionlint", "python", "frameworks"} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, ".ci/run"), string(must.Get(os.ReadFile("../.ci/run"))(t)))
		write(t, filepath.Join(dir, "scripts/ci-packages"), "#!/bin/sh\ntest \"$1\" != '"+failing+"'")
		write(t, filepath.Join(dir, "make"), "#!/bin/sh\necho \"tools are $HOLDFAST_TOOLS\"")
		run := exec.CommandContext(t.Context(), "bash", filepath.Join(dir, ".ci/run"))
		run.Env = append(os.Environ(), "HOLDFAST_TOOLS=", "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := run.CombinedOutput()
		if passes := failing == "nothing"; passes != (err == nil) || passes != (string(out) == "tools are required\n") {
			t.Errorf("installing %q fails: %v, %s", failing, err, out)
		}
	}
}

func TestRaceTests_RerunOnlyAfterDetectorCrash(t *testing.T) {
	const (
		running = "=== FAIL: cluster TestA (unknown)\n"
		check   = "ThreadSanitizer: CHECK failed: tsan_rtl.cpp:346\n"
		signal  = "SIGSEGV: segmentation violation\nPC=0x41bce9 m=5 sigcode=1 addr=0x0\n\ngoroutine 0 gp=0xc000009860 m=5 [idle]:\n"
		bubble  = "\ngoroutine 37 gp=0xc0000fcd20 m=5 [running, synctest bubble 1]:\n"
	)
	for _, c := range []struct {
		name, output string
		runs         int
	}{
		{"failed check", running + check, 2},
		{"SIGSEGV in the detector", running + signal + bubble, 2},
		{"parallel test", "=== FAIL: cluster TestB (unknown)\n" + running + check, 2},
		{"failed test", "=== FAIL: cluster TestB (0.10s)\n", 1},
		{"failed test beside a crash", running + check + "=== FAIL: cluster TestB (0.10s)\n", 1},
		{"failed subtest", running + "    --- FAIL: TestA/b (0.00s)\n" + check, 1},
		{"data race", running + "WARNING: DATA RACE\n" + check, 1},
		{"crash of another package", running + check + "=== FAIL: api TestB (unknown)\npanic: x\n", 1},
		{"build failure", running + check + "=== Errors\n", 1},
		{"SIGSEGV in Go code", running + signal + "runtime.memmove()\n" + bubble, 1},
		{"SIGSEGV without synctest", running + signal + "\ngoroutine 1 [running]:\n", 1},
		{"no summary", check, 1},
	} {
		// The command fails once, as a flaky test does.
		command := `echo run; [ -e "$1" ] || { touch "$1"; printf %s "$2"; exit 1; }`
		out, err := exec.CommandContext(t.Context(), "./race-tests", "sh", "-c", command, "sh", filepath.Join(t.TempDir(), "ran"), c.output).Output()
		if runs := strings.Count(string(out), "run\n"); runs != c.runs || (err == nil) != (c.runs == 2) {
			t.Errorf("%s: %d runs, %v", c.name, runs, err)
		}
	}
}
