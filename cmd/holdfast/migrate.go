package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/migrate"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

func (p *program) migrateGroup() *cobra.Command {
	cmd := p.group("migrate", "copy sessions from another store into the cluster, or back")
	cmd.AddCommand(p.migrateRedisVerb())
	return cmd
}

func (p *program) migrateRedisVerb() *cobra.Command {
	r := &migrate.Redis{}
	return p.command(verb{
		use: "redis", short: "copy strings, hashes, and sets from a running Redis to the Redis port of a node, or back",
		long: "Copies one database, with expiration times, and never changes the source. It skips keys of other types, with\n" +
			"a warning. A set that the cluster already has gets the missing members.\n\n" +
			"You can repeat it as often as you like: it writes only keys that the cluster lacks, and values that differ and expire\n" +
			"later than the cluster's. Redis doesn't record when a key changed, but frameworks renew a session's expiration\n" +
			"whenever they save it.\n\n" +
			"To move without logging anyone out, run it while the applications still use Redis, change their REDIS_URL, and immediately run it\n" +
			"again to copy the newest sessions. A session that was deleted in the cluster in between comes back,\n" +
			"unless it matches the nodes' --redis-final-delete.\n\n" +
			"Some frameworks, such as scs, give sessions a fixed expiration, so a change doesn't show. For those, add --overwrite to the\n" +
			"last run before you switch the applications.\n\n" +
			"To leave Holdfast, stop the applications, swap the two addresses, and add --to-redis. That copy runs only once: it rejects\n" +
			"a Redis that has matching keys, because an old session there could undo a logout. It never deletes a key.",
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
				return errors.New("interrupted: " + r.Remedy())
			case err != nil:
				return fmt.Errorf("%w; %s", err, r.Remedy())
			case len(result.Refused) > 0:
				return errors.New("some strings or hashes were rejected: see the list above")
			case r.Strict && len(result.Warnings()) > 0:
				return errors.New("some keys were not copied, and --strict is set")
			}
			p.console().SayIfNone(result.Found(), "found no keys to copy: check the database number in --from, and --match")
			return nil
		},
	})
}
