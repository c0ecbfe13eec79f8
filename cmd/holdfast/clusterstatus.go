package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/clusterops"
	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
)

func (p *program) clusterGroup() *cobra.Command {
	cmd := p.group("cluster", "show and change a running cluster")
	cmd.AddCommand(p.clusterStatusVerb(), p.clusterWatchVerb())
	for _, v := range memberVerbs() {
		cmd.AddCommand(p.memberVerb(v))
	}
	cmd.AddCommand(p.transferVerb(), p.moveVerb(), p.clusterRestartVerb())
	return cmd
}

func (p *program) clusterStatusVerb() *cobra.Command {
	r := &remote.Remote{}
	var wide, fail bool
	return p.command(verb{
		use: "status", short: "show the leader, each node's health, and how many more nodes can fail (operator key)",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.BoolVar(&wide, "wide", false, "show all columns; by default, the table fits in 80 characters")
			f.BoolVar(&fail, "fail", false, "exit with code 1 if there is no leader")
		},
		check: r.Check,
		run: func(ctx context.Context, _ []string) error {
			status, err := clusterops.Status(ctx, r)
			if err != nil {
				return err
			}
			switch {
			case r.Output == output.JSON:
				err = output.WriteJSON(p.stdout, status)
			case wide:
				clusterops.PrintWideStatus(p.stdout, status)
			default:
				clusterops.PrintStatus(p.stdout, status)
			}
			if err == nil && fail && status.Leader == "" {
				return output.ErrReported
			}
			return err
		},
	})
}
