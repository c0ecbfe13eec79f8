// Package scripts contains only tests: they run the scripts of this folder that other programs do not test.
package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

func TestBuild_ShowsProgressAndRequiredGo(t *testing.T) {
	const compiles = "make build: compiling Holdfast. The first time, this takes one to three minutes.\n"
	for _, c := range []struct{ name, version, toolchain, says, fails string }{
		{name: "no Go", fails: "Go 1.26 or later, but there is no Go in PATH"},
		{name: "Go that cannot read go.mod", version: "go1.19.8", fails: "Go 1.26 or later, but DIR/go is go1.19."},
		{name: "Go that may not download another", version: "go1.22.2", toolchain: "local", fails: "Go 1.26 or later, but DIR/go is go1.22."},
		{name: "Go that downloads another", version: "go1.22.2", toolchain: "auto", says: "make build: go1.22 downloads Go 1.26 first.\n" + compiles},
		{name: "Go of a distribution", version: "go1.30.1-X:nodwarf5", says: compiles},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range []string{"scripts/build", "go.mod"} {
				content := must.Get(os.ReadFile(filepath.Join("..", name)))(t)
				write(t, filepath.Join(dir, name), string(content))
			}
			if c.version != "" {
				write(t, filepath.Join(dir, "go"), `#!/bin/sh
					case "$1" in
					version) echo "go version `+c.version+` linux/amd64" ;;
					env) echo "`+c.toolchain+`" ;;
					build) for i in $(seq 45); do echo "example.com/p$i"; done; echo "p.go:1: wrong"; exit 1 ;;
					esac`)
			}
			build := exec.CommandContext(t.Context(), filepath.Join(dir, "scripts/build"), "-s")
			build.Env = append(os.Environ(), "GO="+filepath.Join(dir, "go"))
			out, err := build.CombinedOutput()
			if err == nil {
				t.Error("the build succeeded") // the fake compiler finds an error
			}
			got := strings.ReplaceAll(string(out), dir, "DIR")
			if c.fails != "" && !strings.Contains(got, c.fails) {
				t.Errorf("got %s, want %s", got, c.fails)
			}
			want := c.says + "20 packages compiled, now example.com/p20\n40 packages compiled, now example.com/p40\np.go:1: wrong\n"
			if c.says != "" && got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestBuild_IgnoresAnOuterRepository(t *testing.T) {
	dir, tools := checkoutWith(t), t.TempDir()
	write(t, filepath.Join(tools, "git"), "#!/bin/sh\necho v4.2.0") // what Git finds in a parent directory
	write(t, filepath.Join(dir, "scripts/build"), "#!/bin/sh\necho \"$1\"")
	wantFlags := func(want string) {
		t.Helper()
		build := exec.CommandContext(t.Context(), "make", "-s", "--no-print-directory", "-C", dir, "build")
		build.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH"), "GO=true"}
		if got := strings.TrimSpace(string(must.Get(build.Output())(t))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	wantFlags("-X main.version=dev -X main.commit=")
	write(t, filepath.Join(dir, ".git"), "")
	wantFlags("-X main.version=v4.2.0 -X main.commit=v4.2.0")
}

// checkoutWith returns a new directory with the makefiles, and with these other files of the repository.
func checkoutWith(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(filepath.Join(dir, "scripts/make"), os.DirFS("make")))
	for _, name := range append(names, "Makefile", ".ci/schedule.mk") {
		write(t, filepath.Join(dir, name), string(must.Get(os.ReadFile(filepath.Join("..", name)))(t)))
	}
	return dir
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must.Do(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must.Do(t, os.WriteFile(path, []byte(text), 0o755))
}

// Runs the first step of the JavaScript guides as people do: in a directory with a space in its name, which Git for Windows has
// checked out, and with NODE_ENV=production and a CDPATH. Fakes replace node and npm.
func TestInstallJS_WorksInAnyCheckout(t *testing.T) {
	needed.Git(t)
	origin := checkoutWith(t, ".gitattributes", "scripts/with-node", "client/js/package-lock.json")
	clone, tools := filepath.Join(t.TempDir(), "My Projects"), t.TempDir()
	write(t, filepath.Join(tools, "node"), "#!/bin/sh\n")
	write(t, filepath.Join(tools, "npm"), `#!/bin/sh
		mkdir node_modules
		case "$NODE_ENV $*" in *--include=dev* | " "*) touch node_modules/typescript ;; esac`)
	steps := exec.CommandContext(t.Context(), "sh", "-ec", `
		git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm test
		git clone -q -c core.autocrlf=true . "$0"
		make -C "$0" help-all | grep chaos-short
		make -C "$0" install-js`, clone)
	steps.Dir = origin
	steps.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH"), "HOME=" + tools, "GO=true", "NODE_ENV=production", "CDPATH=" + origin}
	if out, err := steps.CombinedOutput(); err != nil {
		t.Fatalf("%s%v", out, err)
	}
	if _, err := os.Stat(filepath.Join(clone, "client/js/node_modules/typescript")); err != nil {
		t.Error("npm did not install the compiler: ", err)
	}
}

// The manual's commands write several records, and the first of them changes the checkout.
func TestRecord_IsDirtyOnlyAfterChangesToCode(t *testing.T) {
	needed.Git(t)
	for changed, want := range map[string]string{"docs/results/bench.json": "v1", "README.md": "v1", "fsm/fsm.go": "v1-dirty"} {
		dir := checkoutWith(t)
		write(t, filepath.Join(dir, changed), "old")
		steps := exec.CommandContext(t.Context(), "sh", "-ec", `
			git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm test && git tag v1
			echo new > "$0"
			make -n bench RECORD=bench`, changed)
		steps.Dir = dir
		steps.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GO=true"}
		if out, err := steps.CombinedOutput(); err != nil || !strings.Contains(string(out), "-commit "+want+" ") {
			t.Errorf("after a change to %s, want version %s: %v\n%s", changed, want, err, out)
		}
	}
}

// Debian 12 has Node.js 18, so npm downloads a newer one. With npm's variables, npx would take a package's name for a command.
func TestWithNode_RunsCommandOutsideNpm(t *testing.T) {
	old, modern := t.TempDir(), t.TempDir()
	write(t, filepath.Join(old, "node"), "#!/bin/sh\nexit 1\n")
	write(t, filepath.Join(old, "npm"), `#!/bin/sh
		while [ "$1" != -- ]; do shift; done; shift
		npm_config_package=node@22 PATH="$MODERN:$PATH" exec "$@"`)
	write(t, filepath.Join(modern, "node"), `#!/bin/sh
		if [ "$1" = -p ]; then echo "$0"; else echo "modern$npm_config_package"; fi`)
	run := exec.CommandContext(t.Context(), "./with-node", "node")
	run.Env = []string{"PATH=" + old + ":" + os.Getenv("PATH"), "MODERN=" + modern}
	if out, err := run.CombinedOutput(); err != nil || string(out) != "modern\n" {
		t.Errorf("got %q, %v", out, err)
	}
}

// These scripts install what `make test` lacks. ci-packages would call sudo for an ordinary user.
func TestSetUp_UsesDebiansPackagesOnlyAsRoot(t *testing.T) {
	for _, script := range []string{"with-node", "test-django"} {
		for uid, installs := range map[string]bool{"0": true, "1000": false} {
			dir, tools := t.TempDir(), t.TempDir()
			write(t, filepath.Join(dir, "scripts", script), string(must.Get(os.ReadFile(script))(t)))
			write(t, filepath.Join(dir, "scripts/ci-packages"), "#!/bin/sh\necho 'from Debian' >&2; exit 1")
			write(t, filepath.Join(dir, "scripts/install-python"), "#!/bin/sh\nexit 1")
			write(t, filepath.Join(dir, "client/django/django.py"), "raise ImportError")
			write(t, filepath.Join(tools, "id"), "#!/bin/sh\necho "+uid)
			must.Do(t, os.Symlink(must.Get(exec.LookPath("dirname"))(t), filepath.Join(tools, "dirname")))
			run := exec.CommandContext(t.Context(), "bash", filepath.Join(dir, "scripts", script))
			run.Env = []string{"PATH=" + tools}
			out, err := run.CombinedOutput()
			if run.ProcessState.ExitCode() != 3 || strings.Contains(string(out), "from Debian") != installs {
				t.Errorf("%s as user %s: %v\n%s", script, uid, err, out)
			}
		}
	}
}
