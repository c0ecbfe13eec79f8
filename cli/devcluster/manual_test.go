//lint:file-ignore SA1019 Backups must keep working with X25519 keys.

package devcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var (
	shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")
	// runnable matches the commands that need only a cluster, and no systemd, SSH, Kubernetes, or root.
	runnable = regexp.MustCompile(`(?m)^(?:holdfast|curl|install -D|\(umask 077; holdfast) .*$`)
	// needsMachines matches the exceptions. Tests in cmd/holdfast and scripts/release run such commands.
	needsMachines = regexp.MustCompile(`^holdfast (?:cluster restart|cluster-key create|heal|init|recover) `)
	webhookID     = regexp.MustCompile(`wh_[0-9a-f]{16}`)
)

// Types the commands of the pages for operators, in their order, with the addresses and keys of a development cluster.
func TestManual_OperatorCommandsSucceed(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	drillPort := freeDevPort(t, 3)
	local := strings.NewReplacer(
		"n1:8080", loopback(s.port+1), "n2:8080", loopback(s.port+2), "n3:8080", loopback(s.port+3),
		"9080", fmt.Sprint(drillPort), "9081", fmt.Sprint(drillPort+1),
		"/etc/holdfast", ".holdfast-dev", "0600 cluster.key", "0600 .holdfast-dev/cluster.key",
		"restore holdfast.archive", "restore --yes holdfast.archive", // on a terminal, the command asks
		"revert holdfast.archive", "revert --yes holdfast.archive",
		"revoke-all ", "revoke-all --yes ", "erase-user ", "erase-user --yes ",
		"curl ", "curl --fail ",
		"--role service ", "--role service --same-app-as dev-service ", // unlike a new cluster, this one has a service key
	)
	s.env["JWT"] = strings.TrimSpace(s.run("holdfast dev login --user grace", succeeds)) // dev|ada would fail the pages' commands for ada
	s.run("holdfast keys create --role support --name shop", succeeds)                   // keys.md revokes it
	identity := must.Get(age.GenerateX25519Identity())(t)                                // in backups.md, age-keygen writes these files
	must.Do(t, os.WriteFile(filepath.Join(s.dir, "backup.key"), []byte(identity.String()), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(s.dir, "backup.pub"), []byte(identity.Recipient().String()), 0o600))
	logIn := func(body string) {
		s.run(`curl --fail `+loopback(s.port+1)+`/api/sessions/create/ -H "Authorization: Bearer $HOLDFAST_KEY" `+
			`-H 'Content-Type: application/json' -d '`+body+`'`, succeeds)
	}
	logIn(`{"user_id":"7f3a9c1e","app":"wiki","email":"ada@example.com"}`) // revoke.md finds it
	logIn(`{"user_id":"ada"}`)                                             // otherwise, ada would seem to mean dev|ada
	hook := ""
	for _, page := range []string{"install", "trouble", "runbooks/README", "keys", "revoke", "tenants", "personal-data", "console", "webhooks", "operations", "recovery", "backups"} {
		if page == "tenants" { // revoke.md has logged everyone out
			logIn(`{"user_id":"4","tenant_id":"acme","email":"dee@example.org"}`)
		}
		text := string(must.Get(os.ReadFile("../../docs/" + page + ".md"))(t))
		commands := runnable.FindAllString(strings.Join(shellBlock.FindAllString(text, -1), "\n"), -1)
		if len(commands) == 0 {
			t.Errorf("%s has no commands", page)
		}
		for _, command := range commands {
			command = webhookID.ReplaceAllString(local.Replace(command), hook)
			if args, starts := strings.CutPrefix(command, "holdfast dev "); starts {
				startDev(t, s.dir, strings.Fields(args)...)
			} else if !needsMachines.MatchString(command) {
				said := s.run(command, func(_ string, code int) bool {
					return code == 0 || code == 1 && strings.HasPrefix(command, "holdfast check ") // a warning, of a small disk for example
				})
				if id := webhookID.FindString(said); id != "" {
					hook = id
				}
			}
		}
	}
}
