// Package needed decides which tests run, and with which seed.
//
// `make test` passes -short. It leaves out the tests that need much time or programs other than Go. `make test-all` runs them:
// it installs the programs with scripts/ci-packages. If that succeeds, it sets HOLDFAST_TOOLS=required, so that a test fails
// if its program is missing.
package needed

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// variable is the environment variable that makes tests fail if their program is missing.
const variable = "HOLDFAST_TOOLS"

// Time skips a test that takes long, because it starts several processes or builds a program, if the tests run with -short.
func Time(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("left out by -short")
	}
}

// Seed returns the seed for a test's random input. `make test` fixes it with the variable that package rapid reads.
func Seed() uint64 {
	if seed, err := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64); err == nil {
		return seed
	}
	return rand.Uint64()
}

// Program returns the path of a program that the test needs. It skips the test if the tests run with -short. If the program
// is missing, it skips or fails the test.
func Program(t testing.TB, name string) string {
	t.Helper()
	Time(t)
	path, err := harness.Program(name)
	skipOnError(t, err)
	return path
}

// Git skips or fails the test if git is missing. Unlike Program, it lets the test run with -short.
func Git(t testing.TB) {
	t.Helper()
	_, err := harness.Program("git")
	skipOnError(t, err)
}

// NoInstallation skips or fails the test if Holdfast is installed on this machine. The test's commands would read that node's
// settings, and could be sent to it.
func NoInstallation(t testing.TB) {
	t.Helper()
	if _, err := os.Stat("/etc/holdfast"); err == nil {
		skipOnError(t, errors.New("the command line, because it would use the node in /etc/holdfast"))
	}
}

// Sources returns the files below dir that match a pattern, and that Git tracks. It skips or fails the test if there are none,
// as in a source archive.
func Sources(t testing.TB, dir, pattern string) []string {
	t.Helper()
	listed, err := exec.Command("git", "-C", dir, "ls-files", "--error-unmatch", pattern).Output()
	if err != nil {
		skipOnError(t, fmt.Errorf("the tests that need a Git checkout: %w", err))
	}
	return slices.DeleteFunc(strings.Fields(string(listed)), func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err != nil // deleted, but not committed yet
	})
}

func skipOnError(t testing.TB, err error) {
	t.Helper()
	switch {
	case err == nil:
	case os.Getenv(variable) == "required":
		t.Fatal(err)
	default:
		t.Skip("NOT CHECKED: ", err)
	}
}
