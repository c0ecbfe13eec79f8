package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Types the README's commands that install the server and the clients from GitHub. Git fetches this checkout instead.
func TestInstall_FromTheRepository(t *testing.T) {
	result(t, "SHA256SUMS") // ends the test if there is no release to test
	s, err := openSource(t.Context(), "v0.0.1", true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	dir := t.TempDir()
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOBIN="+dir, "GOFLAGS="+testBuildFlags, "CGO_ENABLED=0", "GOPRIVATE=github.com/holdfastdb", "GOVCS=*:all",
			"GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_0=url.file://"+s.root+".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/holdfastdb/holdfast",
			"GIT_CONFIG_KEY_1=url.file://"+s.root+".insteadOf", "GIT_CONFIG_VALUE_1=https://github.com/holdfastdb/holdfast.git",
			"GIT_ALLOW_PROTOCOL=file")
		return cmd
	}
	// Users compile with the CPU profile, which takes minutes. So only check that the compiler can read it.
	run(t, command("go", "tool", "preprofile", "-i", filepath.Join(s.root, "cmd/holdfast/default.pgo"), "-o", filepath.Join(dir, "profile")))
	readme, err := os.ReadFile(s.path("README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "\n## Install\n")
	// The latest commit is this one.
	commands := strings.NewReplacer("sh\n", "", "@latest", "@"+s.commit, ".git#", ".git@"+s.commit+"#").Replace(strings.Split(section, "```")[1])
	run(t, command("sh", "-ec", "python3 -m venv venv; . venv/bin/activate; go mod init app\n"+commands))
	run(t, command(filepath.Join(dir, "venv/bin/python"), "-c", "import django_holdfast; from holdfast_client import Holdfast"))
	if said := run(t, command(filepath.Join(dir, "holdfast"), "version")); !strings.Contains(said, "commit "+s.commit[:12]+", feature level ") {
		t.Error(said)
	}

	const program = "package main\n\nimport holdfast \"github.com/holdfastdb/holdfast/client\"\n\nfunc main() { println(holdfast.ErrUnavailable.Error()) }\n"
	write(t, filepath.Join(dir, "main.go"), program)
	run(t, command("go", "run", "."))
}
