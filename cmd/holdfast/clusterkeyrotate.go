package main

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) rotateVerb() *cobra.Command {
	r, wait, resume := &remote.Remote{}, time.Duration(0), false
	return p.command(verb{
		use: "rotate", short: "replace the cluster key of the running cluster (operator key)",
		long: "Makes every node accept a new key, then use it, and then drop the old one. Each node updates its key file before each\n" +
			"step. If the rotation is interrupted, run the command again. It never prints a key.",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.DurationVar(&wait, "wait", clusterops.RotateWait, "how long to wait for nodes that have not completed a step; 0 tries each step once")
			f.BoolVar(&resume, "resume", false, "continue an interrupted rotation, but start no new one")
		},
		check:         func() error { return errors.Join(r.Check(), settings.Check(wait >= 0, "wait must not be negative")) },
		interruptible: true,
		run: func(ctx context.Context, _ []string) error {
			return clusterops.RotateKey(ctx, r, p.stdout, wait, resume)
		},
	})
}
