package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/devcluster"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) devVerb() *cobra.Command {
	d := &devcluster.Options{}
	cmd := p.command(verb{
		use: "dev [flags]", more: true, short: "run a development cluster on this machine, and print commands to try",
		long: "Starts real nodes on loopback, from 127.0.0.1:8081 up, and a load balancer on 127.0.0.1:8080. Redis clients use\n" +
			"127.0.0.1:7390, and the web console is on 127.0.0.1:7610. The first run creates keys and a login issuer in\n" +
			"the data directory. Not for production: everything runs on one machine.\n\n" +
			"Flags after -- are passed to each node, with {node} replaced by its ID, n1 to n9:\n\n" +
			"  holdfast dev -- --max-sessions-per-user 3 --log-level debug\n\n" +
			"Users may write the fields cart, coupon, and theme, unless you pass your own --writable-keys there.\n" +
			"With --forward-auth or your own --jwt-issuer, the nodes accept that provider's logins instead of those from holdfast dev login.",
		flags: func(f *settings.Flags) {
			f.IntVar(&d.Nodes, "nodes", 3, "number of nodes")
			f.PathVar(&d.DataDir, "data-dir", devcluster.DefaultDir, "directory for keys, logs and data")
			f.IntVar(&d.Port, "port", devcluster.DefaultPort, "port of the load balancer; the nodes use the next ports, and all other ports shift by the same amount")
			f.NamesVar(&d.ProtectedKeys, "protected-keys", nil, "fields in session data that only a service or operator key may set")
			f.BoolVar(&d.ForwardAuth, "forward-auth", false, "also run an example application behind forward authentication on 127.0.0.1:8100, with an identity provider")
			f.BoolVar(&d.Chaos, "chaos", false, "kill the leader repeatedly with SIGKILL while clients send requests; exit code 1 if a request fails")
			f.DurationVar(&d.ChaosFor, "chaos-for", 0, "stop chaos after this time; 0 to run until interrupted")
			f.DurationVar(&d.ChaosEvery, "chaos-every", devcluster.ChaosEvery, "time between kills; longer if a node isn't ready again by then")
			f.IntVar(&d.ChaosRate, "chaos-rate", devcluster.ChaosRate, "requests per second during chaos")
		},
		check: d.Check, interruptible: true,
		run: func(ctx context.Context, args []string) error {
			if err := devcluster.CheckServerFlags(args); err != nil {
				return &usageError{faults: []error{err}}
			}
			d.ServerFlags = args
			return devcluster.Run(ctx, d, p.stdout)
		},
	})
	cmd.AddCommand(p.devLoginVerb())
	return cmd
}
