package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
)

func (p *program) recoverVerb() *cobra.Command {
	var dir, confirm string
	return p.command(verb{
		use: "recover", short: "start a new cluster from one surviving node, after the majority was lost permanently",
		long: "Run this on a stopped node. Without --confirm, it changes nothing, and prints what data the node has and what may be\n" +
			"lost. Run holdfast rescue first: it compares the survivors, and prints the steps before and after this one.",
		flags: func(f *settings.Flags) {
			f.PathVar(&dir, "data-dir", "", "data directory of the surviving node, which must be stopped")
			f.StringVar(&confirm, "confirm", "", "the NODE:TERM:INDEX that the command printed without this flag")
		},
		check: func() error { return settings.Required("data-dir", dir) },
		run:   func(context.Context, []string) error { return p.recoverNode(dir, confirm) },
	})
}

func (p *program) recoverNode(dir, confirm string) error {
	var words cluster.RecoverySummary
	err := datadir.WithRecovery(dir, confirm, func(r *cluster.Recovery) (err error) {
		words = r.Summary()
		if words.RecoveredBy(confirm) {
			fmt.Fprintln(p.stdout, "An earlier run has already recovered this node's data.")
			return nil
		}
		p.printRecovery(words)
		if confirm == "" {
			return nil
		}
		if err := words.Confirms(confirm); err != nil {
			return err
		}
		if words.Cluster, err = r.Recover(); err != nil {
			return fmt.Errorf("recover: %w; fix that, and then run the same command to continue", err)
		}
		return nil
	})
	if err != nil { // closing the files can fail too, so nothing is announced before
		return err
	}
	if confirm == "" {
		fmt.Fprintf(p.stdout, "\nnothing was changed. To recover the cluster from this node, run:\n  %s\n", datadir.RecoverCommand(dir, words.Confirmation()))
		return output.ErrReported
	}
	fmt.Fprintf(p.stdout, "\nrecovered: %s is the only member of the new cluster %016x.\n", words.NodeID, words.Cluster)
	fmt.Fprintln(p.stdout, "Start it. Once it is the leader, run holdfast heal --force --yes --keep on each other node, and start it: it joins as a new member.")
	fmt.Fprintf(p.stdout, "\n%s\n", health.DecideAgain(lastWrite(words)))
	return nil
}

func lastWrite(w cluster.RecoverySummary) string {
	if w.Time.IsZero() {
		return "never"
	}
	return w.Time.UTC().Format(time.RFC3339)
}

func (p *program) printRecovery(w cluster.RecoverySummary) {
	rows := [][]any{
		{"node", w.NodeID},
		{"cluster", fmt.Sprintf("%016x", w.Cluster)},
		{"last entry", fmt.Sprintf("index %d of term %d, written %s", w.Index, w.Term, lastWrite(w))},
		{"voters were", output.Listed(w.Voters)},
		{"non-voters were", output.Listed(w.Others)},
	}
	output.WriteTable(p.stdout, []any{"", ""}, rows)
	fmt.Fprint(p.stdout, strings.Join([]string{
		"",
		"What may be lost: all writes that were acknowledged after this entry, logouts included. Only the lost nodes have them.",
		"Run this on each survivor, and choose the one with the highest term, then the highest index; holdfast rescue compares them.",
		"If a majority of the voters can still be started, start them instead. Otherwise two clusters may serve the same users.",
		"",
	}, "\n"))
}
