package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) clusterWatchVerb() *cobra.Command {
	w := &clusterops.Watch{}
	return p.command(verb{
		use: "watch", short: "watch the state of the cluster (operator key)",
		long: "Shows the state of the cluster until you interrupt it. On a terminal, it refreshes the table of cluster status.\n" +
			"Otherwise, or with -o json, it prints one line for each change. If its node becomes unreachable, it switches to the next\n" +
			"node in --addr, or to another member.",
		flags: func(f *settings.Flags) {
			w.Flags(f)
			f.DurationVar(&w.Interval, "interval", time.Second, "time between requests")
		},
		check: w.Check, interruptible: true,
		run: func(ctx context.Context, _ []string) error { return w.Run(ctx, p.stdout) },
	})
}
