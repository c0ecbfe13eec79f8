package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
)

// Exit codes of monitoring plugins (monitoring-plugins.org/doc/guidelines.html). Only `holdfast check` uses them.
const (
	pluginOK = iota
	pluginWarning
	pluginCritical
	pluginUnknown
)

var pluginWords = [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

func (p *program) checkVerb() *cobra.Command {
	c, named := &checks.Plugin{}, false
	cmd := p.command(verb{
		use: "check", short: "check nodes or the cluster for a monitoring system such as Nagios",
		long: "Works as a Nagios or Icinga plugin: prints one line with performance data, and exits with 0 (OK), 1 (WARNING), 2 (CRITICAL),\n" +
			"or 3 (UNKNOWN: a usage error, a rejected key, or nodes that it couldn't check). Without a key, it reads /livez, /readyz, and /metrics\n" +
			"of each --addr. So list every node, or set an operator key. To check only some nodes, add --warn-tolerance 0.",
		flags: c.Flags, check: c.Check, run: func(ctx context.Context, _ []string) error { return p.check(ctx, c, named) },
		misused: func(faults []error) error {
			return p.pluginLine(pluginUnknown, output.OneLine(faults).Error()+`; run "holdfast check --help" for the flags`, nil)
		},
	})
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// The variable HOLDFAST_ADDR does not count: in a container it may name all nodes, for other commands.
		named = slices.ContainsFunc(args, func(arg string) bool { return arg == "--addr" || strings.HasPrefix(arg, "--addr=") })
		return run(cmd, args)
	}
	return cmd
}

// check prints the health of the nodes. The caller says whether the command line names them.
func (p *program) check(ctx context.Context, c *checks.Plugin, named bool) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if c.Live && !named {
		c.FindOwnNode(p.environ)
	}
	if c.Live {
		return p.sayPlugin(c.Lifeless(ctx, p.environ), nil, nil)
	}
	return p.sayPlugin(c.Judge(ctx))
}

// sayPlugin prints what is wrong, the worst first, or that all is well.
func (p *program) sayPlugin(findings []health.Finding, figures []string, unknown error) error {
	var texts []string
	for l := health.Bad; l > health.OK; l-- {
		for _, f := range findings {
			if f.Level == l {
				texts = append(texts, f.Text)
			}
		}
	}
	code := int(health.Worst(findings))
	if unknown != nil {
		texts = append(texts, unknown.Error())
		if code == pluginOK {
			code = pluginUnknown
		}
	}
	if len(texts) == 0 {
		for _, f := range findings {
			texts = append(texts, f.Text)
		}
	}
	for i := range texts {
		texts[i] = strings.TrimSuffix(texts[i], ".")
	}
	return p.pluginLine(code, strings.Join(texts, "; "), figures)
}

func (p *program) pluginLine(code int, text string, figures []string) error {
	// In a plugin's output, "|" begins the performance data, and most monitoring systems show only the first line.
	text = strings.NewReplacer("|", "/", "\n", " ").Replace(text)
	line := fmt.Sprintf("HOLDFAST %s: %s", pluginWords[code], output.Printable(text))
	if len(figures) > 0 {
		line += " | " + strings.Join(figures, " ")
	}
	if _, err := fmt.Fprintln(p.stdout, line); err != nil {
		return exitError(pluginUnknown)
	}
	if code == pluginOK {
		return nil
	}
	return exitError(code)
}
