package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/sessionops"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// eventsGroup returns a command that can be run and also has a verb.
func (p *program) eventsGroup() *cobra.Command {
	e := &sessionops.Events{}
	cmd := p.command(verb{
		use: "events", short: "list stored session events, oldest first (service or support key)",
		flags: e.Flags, check: e.Check, more: true,
		run: func(ctx context.Context, args []string) error {
			if len(args) > 0 {
				return &usageError{faults: []error{fmt.Errorf(`unexpected argument %q: "holdfast events --user-id USER" lists the events of a user`, args[0])}}
			}
			return e.List(ctx, p.console())
		},
	})
	cmd.AddCommand(p.eventsTailVerb())
	return cmd
}

func (p *program) eventsTailVerb() *cobra.Command {
	e := &sessionops.Events{}
	stored := false
	return p.command(verb{
		use: "tail", short: "print session events as they happen (service or support key)",
		long: "Prints one line per event until you interrupt it. If a node fails, it continues with the next node in --addr,\n" +
			"without missing or repeating an event.",
		flags: func(f *settings.Flags) {
			e.Flags(f)
			f.BoolVar(&stored, "no-follow", false, "list the stored events, as holdfast events does, and exit")
		},
		check: e.Check, interruptible: true,
		run: func(ctx context.Context, _ []string) error {
			if stored {
				return e.List(ctx, p.console())
			}
			return e.Follow(ctx, p.console())
		},
	})
}
