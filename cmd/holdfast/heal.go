package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func (p *program) healVerb() *cobra.Command {
	h := &datadir.Healing{}
	return p.command(verb{
		use: "heal", short: "discard a stopped node's damaged data, so that it rejoins and gets a fresh copy",
		long: "Use this on a node that stopped because its data is damaged. It deletes the node's table, log, and damage\n" +
			"marker, and keeps its identity and the other nodes' addresses. At its next start, the node joins as a\n" +
			"non-voter, receives all data, and becomes a voter again once it has caught up. Without --yes, the command only prints what\n" +
			"it would do. Heal one node at a time, while the others have a majority.",
		flags: func(f *settings.Flags) {
			f.PathVar(&h.Dir, "data-dir", "", "data directory of the node, which must be stopped")
			f.BoolVar(&h.Yes, "yes", false, "heal the node; without this flag, only print what would happen")
			f.BoolVar(&h.Keep, "keep", false, "move the damaged files to damaged-TIME in the data directory instead of deleting them")
			f.BoolVar(&h.Force, "force", false, "heal the node even if no damage is known")
			f.BoolVar(&h.LoseEverything, "lose-everything", false, "heal the node even if no other node is known to have the data")
		},
		check: func() error { return settings.Required("data-dir", h.Dir) },
		run:   func(context.Context, []string) error { return p.heal(h) },
	})
}

func (p *program) heal(h *datadir.Healing) (err error) {
	if _, err := os.Stat(h.Dir); err != nil {
		return err
	}
	lock, err := datadir.LockDir(h.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	reason, err := h.Diagnose()
	if err != nil {
		return err
	}
	if reason == "" && !h.Force {
		return errors.New("no damage is known in this directory, and nothing was changed: start the node")
	}
	if reason == "" {
		reason = "requested by the operator (--force)"
	}
	fmt.Fprintf(p.stdout, "reason: %s\n", output.Printable(reason))
	copies := datadir.CopiesOf(h.Dir)
	// After `holdfast recover`, the other nodes are healed with --force. They only know the old voters, which may be two.
	if !h.LoseEverything && !copies.Majority && (!h.Force || copies.Others == 0) {
		return errors.New("nothing was changed, because healing this node would lose every session that no other node has; " + datadir.SaveOnlyCopy(h.Dir))
	}
	if copies.Others > 0 {
		fmt.Fprintf(p.stdout, "voters: %s; this node can join again once they have a leader\n", output.Listed(copies.Voters))
	}
	if !h.Yes {
		fmt.Fprintf(p.stdout, "would %s; nothing was changed: add --yes to do it\n", h.Plan())
		return nil
	}
	if err := h.Do(reason); err != nil {
		return fmt.Errorf("%w; fix that, and then run the same command to continue", err)
	}
	if h.Keep {
		fmt.Fprintf(p.stdout, "the old files stay in a folder damaged-TIME in %s\n", h.Dir)
	}
	_, err = fmt.Fprintf(p.stdout, "done: start the node; holdfast cluster status shows when it is healthy again\n")
	return err
}
