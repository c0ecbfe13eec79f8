package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) completionVerb() *cobra.Command {
	var cmd *cobra.Command
	scripts := map[string]func() error{
		"bash": func() error { return cmd.Root().GenBashCompletionV2(p.stdout, true) },
		"zsh":  func() error { return cmd.Root().GenZshCompletion(p.stdout) },
		"fish": func() error { return cmd.Root().GenFishCompletion(p.stdout, true) },
	}
	shells := []string{"bash", "zsh", "fish"}
	cmd = p.command(verb{
		use: "completion SHELL", short: "print a script that completes commands and flags in bash, zsh, or fish", args: 1,
		long: "Prints a completion script for bash, zsh, or fish. To use it in all new shells:\n\n" +
			"  holdfast completion bash > ~/.local/share/bash-completion/completions/holdfast\n" +
			"  holdfast completion zsh > \"${fpath[1]}/_holdfast\"\n" +
			"  holdfast completion fish > ~/.config/fish/completions/holdfast.fish",
		run: func(_ context.Context, args []string) error {
			if err := settings.OneOf("shell", args[0], shells...); err != nil {
				return &usageError{faults: []error{err}}
			}
			return scripts[args[0]]()
		},
	})
	cmd.ValidArgs, cmd.ValidArgsFunction = shells, nil
	return cmd
}

// completeValue completes arguments and the values of flags. It offers file names only where the command takes a file.
func (v verb) completeValue(flags *settings.Flags) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		setting := ""
		if len(args) > 0 {
			setting = flags.Awaiting(args[len(args)-1])
		}
		switch {
		case strings.HasPrefix(toComplete, "-"):
		case setting == "output":
			return []string{output.Table, output.JSON}, cobra.ShellCompDirectiveNoFileComp
		case flags.IsPath(setting), setting == "" && strings.HasSuffix(v.use, " FILE"):
			return nil, cobra.ShellCompDirectiveDefault
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}
