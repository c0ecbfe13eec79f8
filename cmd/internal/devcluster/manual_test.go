package devcluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/scripts/harness"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/scripts/harness/needed"
)

var (
	shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")
	// runnable matches the commands that need only a cluster, and no systemd, SSH, Kubernetes, or root.
	runnable = regexp.MustCompile(`(?m)^(?:holdfast|curl|install -D) .*$`)
	// needsMachines matches the exceptions. Tests in cmd/holdfast and scripts/release run such commands.
	needsMachines = regexp.MustCompile(`^holdfast (?:cluster restart|cluster-key create|heal|recover) `)
	webhookID     = regexp.MustCompile(`wh_[0-9a-f]{16}`)
)

// Types the commands of the pages for operators, in their order, with the addresses and keys of a development cluster.
func TestTheCommandsForOperatorsSucceed(t *testing.T) {
	needed.Time(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("NOT CHECKED: the commands for operators: ", err)
	}
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	must.Get(harness.Build(t.Context(), filepath.Join(dir, "bin")))(t)
	port := freeDevPort(t, 3)
	startDev(t, dir, "--port", fmt.Sprint(port), "--", "--webhook-allow", "127.0.0.1")
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	drillPort := freeDevPort(t, 3)
	local := strings.NewReplacer(
		"n1:8080", loopback(port+1), "9080", fmt.Sprint(drillPort), "9081", fmt.Sprint(drillPort+1),
		"/etc/holdfast", ".holdfast-dev", "https://gateway.example", receiver.URL,
		"restore holdfast.archive", "restore --yes holdfast.archive", // on a terminal, the command asks
		"revoke-all ", "revoke-all --yes ", "erase-user ", "erase-user --yes ",
		"curl ", "curl --fail ",
	)
	prelude := fmt.Sprintf(`export PATH="$PWD/bin:$PATH" HOLDFAST_ADDR=%s HOLDFAST_KEY=$(cat .holdfast-dev/operator.key)
		JWT=$(holdfast dev login)
	`, loopback(port+1))
	run := func(page, command string) string {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
			shell := exec.CommandContext(t.Context(), "sh", "-c", prelude+command)
			shell.Dir = dir
			said, err := shell.CombinedOutput()
			warned := strings.HasPrefix(command, "holdfast check ") && shell.ProcessState.ExitCode() == 1 // of a small disk, for example
			if err == nil || warned {
				return string(said)
			}
			// On a busy machine, the cluster may be unhealthy for a moment.
			if time.Now().After(deadline) {
				t.Fatalf("%s: $ %s\n%s%v", page, command, said, err)
			}
		}
	}

	run("the key that security.md revokes", "holdfast keys create --role service --name shop")
	hook := ""
	for _, page := range []string{"install", "trouble", "runbooks/README", "security", "console", "webhooks", "operations"} {
		text := string(must.Get(os.ReadFile("../../../docs/" + page + ".md"))(t))
		commands := runnable.FindAllString(strings.Join(shellBlock.FindAllString(text, -1), "\n"), -1)
		if len(commands) == 0 {
			t.Errorf("%s has no commands", page)
		}
		for _, command := range commands {
			command = webhookID.ReplaceAllString(local.Replace(command), hook)
			if args, starts := strings.CutPrefix(command, "holdfast dev "); starts {
				startDev(t, dir, strings.Fields(args)...)
			} else if !needsMachines.MatchString(command) {
				said := run(page, command)
				if id := webhookID.FindString(said); id != "" {
					hook = id
				}
			}
		}
	}
}
