package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func (p *program) clusterKeyGroup() *cobra.Command {
	cmd := p.group("cluster-key", "create and rotate the cluster key, the secret that all nodes of a cluster share")
	out := ""
	cmd.AddCommand(p.rotateVerb(), p.command(verb{
		use: "create", short: "generate a cluster key and write it to a new file, which you copy to every node",
		flags: func(f *settings.Flags) {
			f.PathVar(&out, "out", "", "file to create, with mode 0600; never overwrites a file; - for standard output")
		},
		check: func() error { return settings.Required("out", out) },
		run: func(context.Context, []string) error {
			if out == "-" {
				_, err := fmt.Fprintln(p.stdout, pki.NewKey().Reveal())
				return err
			}
			if err := datadir.CreateClusterKey(out); err != nil {
				return err
			}
			_, err := fmt.Fprintf(p.stdout, "wrote a new cluster key to %s; keep it secret: anyone who has it can join the cluster as a node\n", out)
			return err
		},
	}))
	return cmd
}
