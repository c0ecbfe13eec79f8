package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/internal/output"
)

func (p *program) rescueVerb() *cobra.Command {
	r := &checks.Rescue{}
	return p.command(verb{
		use: "rescue", short: "print the steps to recover from a lost majority; changes nothing",
		long: "Queries running nodes (--addr) and reads the data of stopped nodes on this machine (--data-dir). It needs an operator key,\n" +
			"or the cluster key, which root on a node can read. It prints\n" +
			"whether the majority is lost, which survivor has the newest data, which writes may be missing, and the next command\n" +
			"for each node. It changes nothing itself: run that command, then run this one again.\n\n" +
			"For a stopped survivor on another machine, run this there with --data-dir, and add the --survivor flag that it\n" +
			"prints to the command here. It exits with 0 if the cluster has a leader and nothing is left to do, otherwise with 1.",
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
