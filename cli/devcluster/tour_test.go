package devcluster

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

var (
	transcript   = regexp.MustCompile("(?s)```console\n\\$ (.*?)```")
	sessionToken = regexp.MustCompile(`hfs_[\w.-]+`)
)

const logIn = `curl 127.0.0.1:8080/api/sessions/create/ -H "Authorization: Bearer $KEY" -H 'Content-Type: application/json' -d '{"user_id":"ada"}'`

// Types the commands of the pages for new users, on other ports than those of the pages.
func TestManual_FirstPagesMatchCommandOutput(t *testing.T) {
	needed.NoInstallation(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("NOT CHECKED: the tour: ", err)
	}
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	must.Get(harness.Build(t.Context(), filepath.Join(dir, "bin")))(t)
	port := freeDevPort(t, 3)
	for port%10 != 0 { // the tour has 127.0.0.1:808[1-3]
		port = freeDevPort(t, 3)
	}
	startDev(t, dir, "--port", fmt.Sprint(port))
	ports := strings.NewReplacer("127.0.0.1:808", fmt.Sprintf("127.0.0.1:%d", port/10), "127.0.0.1:7610", loopback(devConsolePort+port-DefaultPort))
	key := strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(dir, ".holdfast-dev", "service.key")))(t)))

	for _, name := range []string{
		"README.md", "docs/tour.md", "docs/http.md", "docs/mobile.md",
		"docs/protected-keys.md", "docs/rotation.md", "docs/step-up.md", "docs/impersonation.md", "docs/short-lived-jwts.md",
	} {
		waitForAll(t, port)
		blocks := transcript.FindAllStringSubmatch(string(must.Get(os.ReadFile("../../"+name))(t)), -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no commands", name)
		}
		token := ""
		for _, block := range blocks {
			for step := range strings.SplitSeq(block[1], "\n$ ") {
				command, shown, _ := strings.Cut(step, "\n")
				if strings.Contains(command, "[1-3]") {
					waitForAll(t, port)
				}
				if token == "" && strings.Contains(command, "$TOKEN") { // the page continues with a session from docs/http.md
					token = sessionToken.FindString(typeCommand(t, dir, ports.Replace(logIn), `{"token":…`, "KEY="+key))
				}
				got := typeCommand(t, dir, ports.Replace(command), shown, "KEY="+key, "TOKEN="+token)
				token = cmp.Or(sessionToken.FindString(got), token)
			}
		}
		if name == "docs/tour.md" {
			checkNoWarning(t, dir)
			// The status suggests doctor. On a busy machine, any of its checks may fail.
			typeCommand(t, dir, "env -i bin/holdfast doctor | tail -1", "… ok, … warn, … FAIL")
		}
	}
	checkStatusOfInstall(t, dir, port)
}

// checkNoWarning checks that the first pages leave no node with a warning about their own requests. The command has no key and
// no address.
func checkNoWarning(t *testing.T, dir string) {
	t.Helper()
	status := exec.CommandContext(t.Context(), "bin/holdfast", "cluster", "status", "-o", "json")
	status.Dir, status.Env = dir, []string{}
	got, _ := status.CombinedOutput() // a busy machine may be unhealthy for a moment
	if text := string(got); !strings.Contains(text, "uses the development cluster") || !strings.Contains(text, `"n3"`) || strings.Contains(text, "writable-keys") {
		t.Errorf("after the tour, the status is:\n%s", got)
	}
}

// typeCommand runs a command, and checks that it prints what a page shows. There, … stands for any text.
func typeCommand(t *testing.T, dir, command, shown string, env ...string) string {
	t.Helper()
	want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(shown)), "…", ".*") + "\n?$")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		shell := exec.CommandContext(t.Context(), "sh", "-c", command)
		shell.Dir, shell.Env = dir, append(os.Environ(), env...)
		got, err := shell.Output()
		if err == nil && want.Match(got) {
			return string(got)
		}
		// A busy machine may lose its leader at any time. Then the response is 503, and the reader tries again.
		if !strings.Contains(string(got), `"status":503`) || time.Now().After(deadline) {
			t.Fatalf("$ %s\n%s%v\nwant %s", command, got, err, shown)
		}
	}
}

// variable matches what differs between the states of two healthy clusters: numbers, ids, the place of the leader, and the
// widths of the columns.
var variable = regexp.MustCompile(`[0-9a-f]{16}|[\d.]+(?:m?s\b)?|leader\b|follower| +`)

// Compares the output of `holdfast cluster status` in docs/install.md with that of a healthy cluster.
func checkStatusOfInstall(t *testing.T, dir string, port int) {
	t.Helper()
	page := must.Get(os.ReadFile("../../docs/install.md"))(t)
	_, after, _ := strings.Cut(string(page), "holdfast cluster status\n```\n\n```text\n")
	want, _, _ := strings.Cut(after, "```")
	status := exec.CommandContext(t.Context(), "sh", "-c", "HOLDFAST_KEY=$(cat .holdfast-dev/operator.key) bin/holdfast cluster status --addr "+loopback(port))
	status.Dir = dir
	got, err := status.Output()
	plain := func(text string) string {
		return strings.ReplaceAll(variable.ReplaceAllString(text, " "), " \n", "\n")
	}
	if err != nil || plain(string(got)) != plain(want) {
		t.Errorf("%v\n%s\nwant as in docs/install.md:\n%s", err, got, want)
	}
}

// startDev starts `holdfast dev` as `make run` does, and waits until it has printed the link to the console.
func startDev(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.Command("bin/holdfast", append([]string{"dev"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out := must.Get(cmd.StdoutPipe())(t)
	dev := must.Get(child.Start(cmd))(t)
	t.Cleanup(func() {
		_ = dev.Signal(os.Interrupt) // fails only if the process has ended
		if <-dev.Done(); !dev.State().Success() {
			t.Error(dev.State())
		}
	})
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), "Web console: http://") {
			go func() { _, _ = io.Copy(io.Discard, out) }() // otherwise the nodes' messages would fill the pipe
			return
		}
	}
	t.Fatal("there is no link to the console")
}

// waitForAll waits until all nodes are ready, also the one that was killed.
func waitForAll(t *testing.T, port int) {
	t.Helper()
	for i := range 3 {
		testkit.Eventually(t, "each node is ready", func() bool { return RespondsOK(t.Context(), loopback(port+1+i), "/readyz") })
	}
}
