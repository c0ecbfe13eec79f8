package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/sessionops"
)

func (p *program) auditVerb() *cobra.Command {
	a := &sessionops.AuditTrail{}
	return p.command(verb{
		use: "audit", short: "show who changed the cluster, its settings, and sessions (operator key)",
		long: "Prints the audit trail, oldest first. Holdfast writes an entry before each change. If the change was\n" +
			"rejected or failed, a second entry gives the reason.",
		flags: a.Flags, check: a.Check,
		run: func(ctx context.Context, _ []string) error { return a.Print(ctx, p.console()) },
	})
}
