package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// publishTool stands in for every program that scripts/publish runs. It records uploads, and fails the one in FAIL. npm shows an
// upload only after the next sleep.
const publishTool = `#!/bin/sh
case "${0##*/} $*" in
"gh release view"*) grep -q 'gh release create' "$LOG" || exit 1; grep -q 'gh release edit' "$LOG" && echo false || echo true; exit ;;
"gh release"*) step="gh $1 $2" ;;
"npm view"*) name=${2#*/}; grep -qx "npm ${name%@*}" "$LOG.scanned" && echo 1.2.3; exit ;;
"npm publish"*) name=${6#./holdfast-}; step="npm ${name%-1.2.3.tgz}"
	if grep -qx "$step" "$LOG"; then mkdir "$NPM_CONFIG_LOGS_DIR"; echo You cannot publish over it >"$NPM_CONFIG_LOGS_DIR/log"; exit 1; fi ;;
"sleep "*) test "$FAIL" != sleep && cp "$LOG" "$LOG.scanned"; exit ;;
"crane index"* | "crane tag"* | "helm push"* | "twine upload"*) step="${0##*/} $1" ;;
*) exit 0 ;;
esac
test "$step" != "$FAIL" && echo "$step" >>"$LOG"`

func TestPublish_UploadsInOrderAndResumes(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "log")
	for _, name := range []string{"publish", "publish-packages"} {
		write(t, filepath.Join(dir, name), string(must.Get(os.ReadFile(name))(t)))
	}
	for _, name := range []string{"ci-packages", "gh", "npm", "crane", "helm", "twine", "shasum", "sleep"} {
		write(t, filepath.Join(dir, name), publishTool)
	}
	const files = "touch log holdfast-1.2.3-{image,linux,darwin}-{amd64,arm64}.tar holdfast-{chart,node,react,next,server,server-{linux,darwin}-{x64,arm64}}-1.2.3.tgz"
	must.Do(t, exec.CommandContext(t.Context(), "bash", "-c", `cd "$0" && `+files, dir).Run())

	deletable := []string{"gh release upload", "crane index", "helm push"}
	binaries := []string{"npm server-linux-x64", "npm server-linux-arm64", "npm server-darwin-x64", "npm server-darwin-arm64"}
	done := 0
	for _, run := range []struct {
		fail string
		want []string
	}{
		{"helm push", []string{"gh release create", "gh release upload", "crane index"}},
		{"sleep", slices.Concat(deletable, binaries)},
		{"twine upload", deletable},
		{"npm next", slices.Concat(deletable, []string{"twine upload", "npm node", "npm react"})},
		{"", slices.Concat(deletable, []string{"twine upload", "npm next", "npm server", "crane tag", "gh release edit"})},
		{"", nil},
	} {
		publish := exec.CommandContext(t.Context(), filepath.Join(dir, "publish"), dir, "v1.2.3", "registry.invalid")
		publish.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "LOG=" + log, "FAIL=" + run.fail, "GH_TOKEN=x", "GITHUB_ACTOR=x"}
		out, err := publish.CombinedOutput()
		steps := strings.Split(strings.TrimSpace(string(must.Get(os.ReadFile(log))(t))), "\n")
		if (err == nil) != (run.fail == "") || !slices.Equal(steps[done:], run.want) {
			t.Errorf("with %q failing: %v, %s\ngot  %q\nwant %q", run.fail, err, out, steps[done:], run.want)
		}
		done = len(steps)
	}
}
