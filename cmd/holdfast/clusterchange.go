package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cli/sessionops"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// memberVerb describes a command such as `holdfast cluster promote`, which changes one member of the cluster.
type memberVerb struct {
	action    operator.Action
	short     string
	will, did string // messages for before and after the change; %s stands for the node's id
	endsNode  bool   // ask for confirmation, if there is a terminal
}

func memberVerbs() []memberVerb {
	return []memberVerb{
		{operator.ActionPromote, "make a member a voter (operator key)", "makes %s a voter", "%s is a voter", false},
		{operator.ActionDemote, "make a voter a non-voter, which still serves reads (operator key)", "makes %s a non-voter", "%s is a non-voter", false},
		{operator.ActionDrain, "drain a member and stop its process, as SIGTERM does; it stays a member (operator key)", "drains %s and stops its process", "%s is draining", true},
		{operator.ActionRemove, "remove a member from the cluster permanently and stop its process (operator key)", "removes %s from the cluster", "%s was removed", true},
	}
}

func (p *program) memberVerb(v memberVerb) *cobra.Command {
	r := &remote.Remote{}
	var force, dryRun, yes bool
	return p.command(verb{
		use: string(v.action) + " NODE", short: v.short, args: 1,
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.BoolVar(&force, "force", false, "make the change even if the cluster loses its quorum")
			f.BoolVar(&dryRun, "dry-run", false, "print what would happen, and change nothing")
			if v.endsNode {
				f.BoolVarP(&yes, "yes", "y", false, "don't ask for confirmation; the command never asks without a terminal")
			}
		},
		check: r.Check,
		run: func(ctx context.Context, args []string) error {
			change := clusterops.MemberChange(v.action, sessionops.CleanName(args[0]), v.will, v.did)
			change.Force, change.DryRun = force, dryRun
			if v.endsNode && !yes && p.console().Interactive() {
				change.Confirm = func(ctx context.Context) error { return p.console().Confirm(ctx, "Continue? [yes/no] ") }
			}
			return change.Run(ctx, r, p.console())
		},
	})
}

func (p *program) transferVerb() *cobra.Command {
	r := &remote.Remote{}
	var to string
	var dryRun bool
	return p.command(verb{
		use: string(operator.ActionTransfer), short: "transfer leadership to the most up-to-date healthy voter, or to a named one (operator key)",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.StringVar(&to, "to", "", "ID of the node that should become the leader")
			f.BoolVar(&dryRun, "dry-run", false, "print what would happen, and change nothing")
		},
		check: r.Check,
		run: func(ctx context.Context, _ []string) error {
			change := clusterops.TransferLeadership(to)
			change.DryRun = dryRun
			return change.Run(ctx, r, p.console())
		},
	})
}

func (p *program) moveVerb() *cobra.Command {
	o := &clusterops.MoveOptions{}
	return p.command(verb{
		use: "move-to ZONE", short: "move all voters and the leader to one zone (operator key)", args: 1,
		long: "Promotes the nodes in the zone, makes one of them the leader, and demotes all other nodes, which keep\n" +
			"serving reads. Users stay logged in, and no request fails. If the command is interrupted, the cluster keeps working; run it\n" +
			"again to continue. See docs/regions.md for clusters in two regions.",
		flags: func(f *settings.Flags) {
			o.Flags(f)
			f.BoolVarP(&o.Yes, "yes", "y", false, "don't ask for confirmation")
			f.BoolVar(&o.DryRun, "dry-run", false, "print the steps, and change nothing")
		},
		check: o.Check, interruptible: true,
		run: func(ctx context.Context, args []string) error {
			return clusterops.Move(ctx, p.console(), o, sessionops.CleanName(args[0]))
		},
	})
}
