package devcluster

import (
	_ "embed"
	"os"
	"strings"
	"text/template"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/output"
)

// guideText is the template of the text that `holdfast dev` prints, with commands to paste into a shell. The shell comments
// in it must not contain quotes: an interactive zsh does not ignore comments and would wait for the closing quote.
//
//go:embed guide.txt
var guideText string

// guide returns guideText, completed with the cluster's addresses and keys, and a link to the console.
func (c *localCluster) guide(console string) (string, error) {
	service, err := c.files.ReadKey(auth.RoleService)
	if err != nil {
		return "", err
	}
	operator, err := c.files.ReadKey(auth.RoleOperator)
	if err != nil {
		return "", err
	}
	redis, err := c.files.ReadKey(auth.RoleRedis)
	if err != nil {
		return "", err
	}
	t, err := template.New("guide").Parse(guideText)
	if err != nil {
		return "", err
	}
	node := func(i int) string { return "http://" + c.nodes[min(i, len(c.nodes)-1)].httpAddr }
	app := ""
	if c.flags.ForwardAuth {
		app = c.appURL()
	}
	var b strings.Builder
	err = t.Execute(&b, map[string]any{
		"App": app, "Console": console, "ConsoleURL": c.consoleURL(), "Service": service, "Operator": operator,
		"HasIssuer": c.flags.hasIssuer(), "RedisKey": redis, "RedisAddr": c.redisAddr(),
		"First": node(0), "Second": node(1), "Third": node(2), "Balancer": "http://" + loopback(c.flags.Port),
		"Nodes": strings.Join(c.addrs(DefaultPort), ","), "Survives": len(c.nodes) > 2,
		"Dir": output.ShellQuote(c.files.Dir), "DataDir": c.files.Dir, "Program": programName(), "Pause": devRestartPause,
	})
	return strings.TrimRight(b.String(), "\n"), err
}

// programName returns the command with which the user started this program. That's a path, a name in PATH, or a launcher's
// command such as "npx @holdfast/server".
func programName() string {
	name := os.Args[0]
	if missing(name) {
		return name
	}
	return output.ShellQuote(name)
}
