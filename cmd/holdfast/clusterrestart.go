package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) clusterRestartVerb() *cobra.Command {
	o := &clusterops.RestartOptions{Environ: p.environ}
	return p.command(verb{
		use: "restart [NODE…]", short: "restart nodes one at a time, the leader last (operator key)", more: true,
		long: "Restarts the named nodes, or all nodes, one at a time and the leader last. It moves on once the\n" +
			"previous node is ready, caught up, and voting again. It stops at the first problem and says how to continue.\n\n" +
			"--command restarts one node. It runs on this machine, through sh, with {node} replaced by the\n" +
			"node's ID and {host} by the host of its cluster address:\n\n" +
			"  holdfast cluster restart --command 'ssh {host} sudo systemctl restart holdfast'\n" +
			"  holdfast cluster restart --command 'kubectl delete pod {node}'\n\n" +
			"Without --command, it names each node in turn and waits for you to restart it.",
		flags: func(f *settings.Flags) {
			o.Flags(f)
			f.ExactVar(&o.Command, "command", "", "command that restarts one node; run by sh, with {node} and {host} replaced")
			f.DurationVar(&o.Wait, "wait", clusterops.RestartWait, "how long to wait until a restarted node is healthy")
			f.DurationVar(&o.Pause, "pause", clusterops.RestartPause, "pause between nodes, so that load balancers notice that the previous one is ready")
			f.BoolVarP(&o.Yes, "yes", "y", false, "don't ask for confirmation")
			f.BoolVar(&o.Force, "force", false, "restart nodes even if that interrupts writes, or another node is unhealthy")
			f.BoolVar(&o.DryRun, "dry-run", false, "print what would happen, and change nothing")
		},
		check: o.Check, interruptible: true,
		run: func(ctx context.Context, nodes []string) error {
			return clusterops.Restart(ctx, p.console(), o, nodes)
		},
	})
}
