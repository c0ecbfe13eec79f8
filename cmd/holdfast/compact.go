package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session/duration"
	"github.com/holdfastdb/holdfast/storage/boltfile"
)

func (p *program) compactVerb() *cobra.Command {
	dir, trimLog := "", false
	return p.command(verb{
		use: "compact", short: "shrink the files of a stopped node",
		long: "The data files never shrink by themselves: deleted data leaves free pages, which later writes reuse. This command copies table.db and\n" +
			"raft.db without the free pages, verifies the copies, and then replaces the old files. It needs enough free disk\n" +
			"space for a second copy. If it fails, the old files are unchanged.",
		flags: func(f *settings.Flags) {
			f.PathVar(&dir, "data-dir", "", "data directory of the node, which must be stopped")
			f.BoolVar(&trimLog, "trim-log", false, "also delete the Raft log's old entries, which may hold erased data; a node that lags behind this one then gets a full copy")
		},
		check: func() error { return settings.Required("data-dir", dir) },
		run: func(context.Context, []string) error {
			return datadir.CompactFiles(dir, trimLog, func(name string, r boltfile.Result) {
				fmt.Fprintf(p.stdout, "%s: %.1f MiB before, %.1f MiB now, in %s\n", name, mebibytes(r.Before), mebibytes(r.After), duration.Format(r.Took.Round(time.Millisecond)))
			})
		},
	})
}

func mebibytes(n int64) float64 { return float64(n) / (1 << 20) }
