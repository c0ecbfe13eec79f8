package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/migrate"
	"github.com/holdfastdb/holdfast/internal/output"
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
			"To move, stop the applications, run it once into an empty namespace, and start them with the new REDIS_URL.\n" +
			"It never deletes a key, so a session that is logged out in Redis after the copy stays logged in here.\n\n" +
			"A repeated run writes only keys that the cluster lacks, and values that expire later than the cluster's. Redis\n" +
			"doesn't record when a key changed, but most frameworks renew a session's expiration whenever they save it. For\n" +
			"those that don't, such as scs, add --overwrite. A session that was deleted in the cluster comes back, unless\n" +
			"the delete was final. See docs/redis.md#move-without-stopping.\n\n" +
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
				return r.Explain(err)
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
