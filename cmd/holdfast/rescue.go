package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/internal/checks"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

func (p *program) rescueVerb() *cobra.Command {
	r := &checks.Rescue{}
	return p.command(verb{
		use: "rescue", short: "print the steps to recover from a lost majority; changes nothing",
		long: "Asks running nodes (--addr) and reads the data of stopped nodes on this machine (--data-dir). It needs an operator key,\n" +
			"or the cluster key, which root on a node can read. It prints\n" +
			"whether the majority is lost, which survivor has the newest data, since when writes may be missing, and the next command\n" +
			"for each node. It changes nothing itself: run the command, then run this again.\n\n" +
			"For a survivor that is stopped on another machine, run this there with --data-dir, and add the --survivor that it\n" +
			"prints to the command here. Exit code 0 if the cluster has a leader and nothing is left to do, otherwise 1.",
		flags: r.Flags, check: r.Check, interruptible: true,
		run: func(ctx context.Context, _ []string) error {
			done, err := r.Run(ctx, p.stdout)
			if err == nil && !done {
				return output.ErrReported
			}
			return err
		},
	})
}
