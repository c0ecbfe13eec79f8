package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cli/devcluster"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
)

// verb declares a command that can be run, such as `holdfast cluster status`, not a group such as `holdfast cluster`.
type verb struct {
	use, short, long string
	// flags declares the verb's flags. Each can also be set by a HOLDFAST_ variable.
	flags func(*settings.Flags)
	// environ returns the variables from which the flags are set. If it is nil, they are the program's.
	environ func(args []string) []string
	// args is the number of arguments that the verb requires.
	args int
	more bool // the verb also accepts further arguments
	// argsReplaced reports whether flags have taken the place of the arguments. It may be nil.
	argsReplaced func() bool
	// review runs before the flags are checked. It receives the warnings about settings, and decides whether to print
	// them. If review is nil, they are printed on stderr.
	review func(*settings.Reading)
	// check returns all errors in the flags' values, joined. It may be nil.
	check func() error
	run   func(ctx context.Context, args []string) error
	// interruptible ends the context of run at the first SIGINT or SIGTERM. Otherwise the signal ends the process at once.
	interruptible bool
	// misused replaces the usual report of a wrong command line. It may be nil.
	misused func(faults []error) error
}

// command creates the cobra command of a verb. It parses the flags itself, because cobra stops at the first mistake,
// and an operator should see all mistakes at once.
func (p *program) command(v verb) *cobra.Command {
	cmd := &cobra.Command{Use: v.use, Short: v.short, Long: v.long, DisableFlagParsing: true, Args: cobra.ArbitraryArgs}
	cmd.Flags().SortFlags = false
	flags := settings.Of(cmd.Flags())
	if v.flags != nil {
		v.flags(flags)
	}
	cmd.ValidArgsFunction = v.completeValue(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		environ := p.environ
		if v.environ != nil {
			environ = v.environ(args)
		}
		read := flags.Parse(args, environ, knownVariables(cmd.Root()))
		if help, err := cmd.Flags().GetBool("help"); err == nil && help {
			return cmd.Help()
		}
		notice := ""
		if cmd.Flags().Lookup("addr") != nil {
			notice = p.useOwnNode(cmd)
		}
		if v.review != nil {
			v.review(read)
		} else {
			for _, name := range flags.Names() {
				read.WarnIfEmpty(name, "it has no effect")
			}
			for _, warning := range read.Warnings {
				fmt.Fprintf(p.stderr, "%s: %s; to do: %s\n", cmd.CommandPath(), warning.Text, warning.Remedy)
			}
		}
		complaints := v.complaints()
		lacksKey := errors.Is(complaints, remote.ErrNoKey) || errors.Is(complaints, checks.ErrNothingToCheck) && !cmd.Flags().Changed("key")
		if lacksKey && p.useDevCluster(cmd) {
			complaints = v.complaints()
		}
		if faults := v.faults(cmd, read, complaints); len(faults) > 0 {
			if v.misused != nil {
				return v.misused(faults)
			}
			return &usageError{faults: faults}
		}
		ctx := cmd.Context()
		if v.interruptible {
			var stop func()
			ctx, stop = lifecycle.Interruptible(ctx)
			defer stop()
		}
		reads := slices.Contains(readingVerbs, cmd.Name())
		if notice != "" && !reads {
			fmt.Fprintln(p.stderr, notice)
		}
		err := v.run(ctx, read.Args)
		if notice != "" && reads && err != nil {
			fmt.Fprintln(p.stderr, notice)
		}
		return err
	}
	return cmd
}

// readingVerbs change nothing on a node. They name their node only if they fail, because cron mails whatever is on stderr.
var readingVerbs = []string{"audit", "check", "download", "get", "history", "list", "save", "stats", "status"}

// complaints validates the flags' values, and returns all errors joined into one.
func (v verb) complaints() error {
	if v.check == nil {
		return nil
	}
	return v.check()
}

// useOwnNode points a command at the node in whose container it runs, or else at the one that `holdfast init` set up. It sets
// --addr and --cluster-key-file, unless the user did. A development cluster in the current directory takes precedence over the latter.
// If the address comes from a settings file, useOwnNode returns a notice that names both.
func (p *program) useOwnNode(cmd *cobra.Command) (notice string) {
	url, keyFile := checks.UseSetUpNode(p.environ)
	if url != "" {
		if _, runs := devcluster.Running(devcluster.DefaultDir); runs {
			url, keyFile = "", ""
		}
	}
	inContainer := checks.UseOwnNode(p.environ)
	p.ownNode = cmp.Or(inContainer, url)
	if cmd.Name() == "doctor" { // with --addr, it would skip the checks of this machine
		return ""
	}
	if url != "" && inContainer == "" && !cmd.Flags().Changed("addr") && !cmd.Flags().Changed("keys-file") {
		file, _ := config.OwnFiles(p.environ)
		notice = fmt.Sprintf("%s: using the node at %s, from %s", cmd.CommandPath(), url, file)
	}
	for name, value := range map[string]string{"addr": p.ownNode, "cluster-key-file": keyFile} {
		if flag := cmd.Flags().Lookup(name); flag != nil && !flag.Changed && value != "" {
			flag.Changed = flag.Value.Set(value) == nil
		}
	}
	return notice
}

// useDevCluster points a command at the development cluster that runs in the current directory, by setting --addr and --key. It
// reports whether it did. It does nothing if the user passed --cluster-key-file, or an address outside that cluster.
func (p *program) useDevCluster(cmd *cobra.Command) bool {
	dev, runs := devcluster.Running(devcluster.DefaultDir)
	addr := cmd.Flags().Lookup("addr")
	if !runs || cmd.Flags().Changed("cluster-key-file") {
		return false
	}
	if !addr.Changed {
		_ = addr.Value.Set(strings.Join(dev.Nodes, ",")) // a list accepts any addresses
	} else if !dev.Has(strings.Split(strings.Trim(addr.Value.String(), "[]"), ",")) {
		return false
	}
	fmt.Fprintf(p.stderr, "%s: no key is set, so this uses the development cluster in %s\n", cmd.CommandPath(), devcluster.DefaultDir)
	return cmd.Flags().Set("key", dev.Key) == nil
}

// faults returns all mistakes in the command line.
func (v verb) faults(cmd *cobra.Command, read *settings.Reading, complaints error) []error {
	faults := read.Faults(complaints)
	if v.argsReplaced != nil && v.argsReplaced() {
		v.args = 0
	}
	if read.UnknownFlag != "" && (v.args > 0 || v.more) {
		faults = append(faults, fmt.Errorf(`if %s is an ID, put "--" before it: %s -- %[1]s`, output.ShellQuote(read.UnknownFlag), cmd.CommandPath()))
	}
	if len(read.Args) < v.args {
		faults = append(faults, fmt.Errorf("usage: %s %s", cmd.Parent().CommandPath(), v.use))
	}
	for i := v.args; i < len(read.Args) && !v.more; i++ {
		faults = append(faults, read.Unexpected(i))
	}
	return faults
}

// foreignVariables are HOLDFAST_ variables of other programs that may share the environment: load balancers (deploy/lb)
// and tests. The list has their names in the form of flags: n1 stands for HOLDFAST_N1.
var foreignVariables = []string{"bind", "stats", "n1", "n2", "n3", "bin", "tools", "test-log", "test-seeds", "crash-at", "clock-file", "redis-cases"}

// knownVariables returns foreignVariables and the names of all settings of a command and of the verbs below it.
func knownVariables(cmd *cobra.Command) []string {
	known := slices.Clone(foreignVariables)
	known = append(known, settings.Of(cmd.Flags()).Names()...)
	for _, sub := range cmd.Commands() {
		known = append(known, knownVariables(sub)...)
	}
	return known
}

// group creates a command that only contains other commands, such as `holdfast cluster`.
func (p *program) group(use, short string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cmd.SetOut(p.stderr)
			return errors.Join(cmd.Help(), exitError(exitUsage))
		},
	}
}

// flagWithoutVerb returns the error for a command line that has a flag before the verb, or flags and no verb.
func flagWithoutVerb(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && slices.Contains(knownVariables(cmd.Root()), unknown.GetSpecifiedName()) {
		err = fmt.Errorf(`%w: flags follow the command, as in "holdfast server --node-id n1"`, err)
	}
	return &usageError{faults: []error{err}}
}
