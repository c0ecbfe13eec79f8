package scripts

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// runCI runs .ci/run in a new repository that tracks two files: "lock" is clean, and "edited" already has a change.
// The shell commands install and test stand in for scripts/ci-packages and make.
func runCI(t *testing.T, install, test string) (string, error) {
	t.Helper()
	needed.Git(t)
	dir := t.TempDir()
	write(t, filepath.Join(dir, ".ci/run"), string(must.Get(os.ReadFile("../.ci/run"))(t)))
	write(t, filepath.Join(dir, "scripts/ci-packages"), "#!/bin/sh\n"+install)
	write(t, filepath.Join(dir, "make"), "#!/bin/sh\n"+test)
	run := exec.CommandContext(t.Context(), "bash", "-ec", "git init -q; touch lock edited; git add .; echo >edited; .ci/run")
	run.Dir = dir
	run.Env = append(os.Environ(), "HOLDFAST_TOOLS=", "PATH="+dir+":"+os.Getenv("PATH"),
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1") // core.autocrlf would print warnings
	out, err := run.CombinedOutput()
	return string(out), err
}

func TestCI_FailsIfAnInstallationFails(t *testing.T) {
	for _, failing := range []string{"nothing", "", "go", "helm", "actionlint", "python", "frameworks"} {
		out, err := runCI(t, `test "$1" != '`+failing+`'`, `echo "tools are $HOLDFAST_TOOLS"`)
		if passes := failing == "nothing"; passes != (err == nil) || passes != (out == "tools are required\n") {
			t.Errorf("installing %q fails: %v, %s", failing, err, out)
		}
	}
}

func TestCI_FailsIfTheTestsChangeACommittedFile(t *testing.T) {
	for test, passes := range map[string]bool{"touch lock": true, "echo >output": true, "echo >lock": false, "rm lock": false} {
		if out, err := runCI(t, "true", test); passes != (err == nil) || passes == strings.Contains(out, "lock") {
			t.Errorf("the tests run %q: %v, %s", test, err, out)
		}
	}
}

func TestStages_StopAtFirstFailureAndEndWithSummary(t *testing.T) {
	for stages, want := range map[string]string{
		"lint tests chaos": `stage lint: \d+ s, passed\nstage tests: \d+ s, passed\nstage chaos: \d+ s, passed\nDONE 3 tests\n$`,
		"lint bad tests":   `stage lint: \d+ s, passed\nstage bad: \d+ s, FAILED; to repeat it, run .ci/run bad\n$`,
		"chaos":            `^stage chaos: \d+ s, passed\n$`,
	} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "make"), `#!/bin/sh
			[ $1 != stage-tests ] || echo DONE 3 tests >"$TEST_SUMMARY"; [ $1 != stage-bad ]`)
		run := exec.CommandContext(t.Context(), "../.ci/stages", strings.Fields(stages)...)
		run.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := run.CombinedOutput()
		if (err != nil) != strings.Contains(stages, "bad") || !regexp.MustCompile(want).Match(out) {
			t.Errorf("%s: %v, %s", stages, err, out)
		}
	}
}

func TestCIPackages_RetriesStalledGoDownloads(t *testing.T) {
	for stalls, passes := range map[string]bool{"3": true, "4": false} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "timeout"), "#!/bin/sh\necho >>\"$0.log\"; test $(wc -l <\"$0.log\") -gt "+stalls+" || exit 124")
		run := exec.CommandContext(t.Context(), "./ci-packages", "go")
		run.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := run.CombinedOutput()
		if passes != (err == nil) || passes == strings.Contains(string(out), "NOT INSTALLED: the modules in go.mod") {
			t.Errorf("%s attempts stall: %v, %s", stalls, err, out)
		}
	}
}

func TestFailuresLast_RepeatsFailedTargets(t *testing.T) {
	const enter, leave = "make[1]: Entering directory '/a'\n", "make[1]: Leaving directory '/a'\n"
	end := strings.Repeat("  a\\b *\n", 79) + "make[1]: *** [Makefile:1: lint] Error 1\n"
	input := enter + "early\n" + end + leave + enter + "passed\n" + leave + "no line break"
	run := exec.CommandContext(t.Context(), "../.ci/failures-last")
	run.Stdin = strings.NewReader(input)
	if got, want := string(must.Get(run.Output())(t)), input+"\n\n=== FAILED: the end of its output ===\n"+end; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFailuresLast_ReportsSilence(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the script lists processes only on Linux")
	}
	input, target, err := os.Pipe()
	must.Do(t, err)
	defer input.Close()
	defer target.Close()
	must.Get(target.WriteString("half a "))(t)
	run := exec.CommandContext(t.Context(), "../.ci/failures-last", "1")
	run.Stdin = input
	output := bufio.NewReader(must.Get(run.StdoutPipe())(t))
	must.Do(t, run.Start())
	first := must.Get(output.ReadString('\n'))(t)
	must.Get(target.WriteString("line\n"))(t)
	must.Do(t, target.Close())
	rest := string(must.Get(io.ReadAll(output))(t))
	must.Do(t, run.Wait())
	if !strings.HasPrefix(first, "=== No output for 1 s.") || !strings.Contains(rest, "half a line\n") {
		t.Errorf("got %s%s", first, rest)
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

func TestLintNew_FollowsMovedFiles(t *testing.T) {
	needed.Git(t)
	dir := t.TempDir()
	script := regexp.MustCompile(`exempt=\w+`).ReplaceAllString(string(must.Get(os.ReadFile("lint/run"))(t)), "exempt=release")
	write(t, filepath.Join(dir, "scripts/lint/run"), script)
	write(t, filepath.Join(dir, "scripts/with-node"), "#!/bin/sh\nshift 5; echo linted: \"$@\"")
	run := exec.CommandContext(t.Context(), "sh", "-ec", `
		commit() { git add . && git -c user.name=test -c user.email=test@example.com commit -qm test; }
		git init -q; echo old >old.js; commit; git tag release
		echo new >new.js; commit
		mkdir moved; mv *.js moved; commit
		echo rewritten >moved/old.js; touch untracked.js; scripts/lint/run`)
	run.Dir, run.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}
	if out, err := run.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "linted: moved/new.js untracked.js\n") {
		t.Errorf("%v: %s", err, out)
	}
}
