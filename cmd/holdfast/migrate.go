package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/internal/migrate"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

func (p *program) migrateGroup() *cobra.Command {
	cmd := p.group("migrate", "copy the sessions of another store into the cluster")
	cmd.AddCommand(p.migrateRedisVerb())
	return cmd
}

func (p *program) migrateRedisVerb() *cobra.Command {
	r := &migrate.Redis{}
	return p.command(verb{
		use: "redis", short: "copy strings, hashes, and sets from a running Redis to the Redis port of a node",
		long: "Copies one database with its expiry times. The Redis server is only read. Keys of other types are left out, with\n" +
			"a warning. A set that the cluster already has gets the missing members.\n\n" +
			"Repeat it as often as you like: it writes only what the cluster does not have, and values that differ and expire\n" +
			"later than in the cluster. Redis does not tell when a key was changed, but frameworks renew the expiry of a session\n" +
			"whenever they save it.\n\n" +
			"To move without logging anybody out, run it while the applications still use Redis, change their REDIS_URL, and run it\n" +
			"again at once for the sessions of the last minutes. A session that was deleted in the cluster in between comes back,\n" +
			"unless --redis-final-delete of the nodes matches it.\n\n" +
			"Some frameworks, such as scs, give a session a fixed end. Its changes do not move the expiry, so use --overwrite in the\n" +
			"last run before the applications change.",
		flags: r.Flags, check: r.Check, interruptible: true,
		run: func(ctx context.Context, _ []string) error {
			result, err := r.Run(ctx, p.stderr)
			if result == nil {
				return err
			}
			if r.Output == output.JSON {
				err = errors.Join(err, output.WriteJSON(p.stdout, result))
			} else {
				result.Print(p.stdout)
			}
			for _, warning := range result.Warnings() {
				fmt.Fprintln(p.stderr, "warning: "+warning)
			}
			switch {
			case ctx.Err() != nil:
				return errors.New("interrupted: run the same command again to copy the rest")
			case err != nil:
				return fmt.Errorf("%w; run the same command again to copy the rest", err)
			case len(result.Refused) > 0:
				return errors.New("some strings or hashes were refused: see the list above")
			case r.Strict && len(result.Warnings()) > 0:
				return errors.New("some keys were not copied, and --strict is set")
			}
			return nil
		},
	})
}
