package migrate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
)

// copyBack copies from a node to Redis. It never merges, because a key that only Redis has may be a session that has logged out.
func (r *Redis) copyBack(ctx context.Context, source *redisSource, stderr io.Writer) (*Result, error) {
	target, err := openRedis(ctx, r.to)
	if err != nil {
		return nil, err
	}
	defer target.Close()
	if err := requireNodeAndRedis(ctx, source.server, target); err != nil {
		return nil, err
	}
	if err := r.requireNoMatch(ctx, target); err != nil {
		return nil, err
	}
	source.copiesSets = true
	write := func(entries []redisEntry) error {
		if !r.DryRun {
			if err := create(ctx, target, entries); err != nil {
				return err
			}
		}
		for i := range entries {
			source.result.add(&entries[i], &change{outcome: copied})
		}
		return nil
	}
	return source.result, copyAll(ctx, source, write, stderr)
}

func requireNodeAndRedis(ctx context.Context, from, to *redisServer) error {
	const usage = "with --to-redis, --from is the Redis port of a node, and --to a single Redis or Valkey server"
	fromKind, err := from.kind(ctx)
	if err != nil {
		return err
	}
	toKind, err := to.kind(ctx)
	switch {
	case err != nil:
		return err
	case fromKind != holdfastNode:
		return fmt.Errorf("%s is not a node of Holdfast: %s", from.address.Host, usage)
	case toKind == holdfastNode:
		return fmt.Errorf("%s is a node of Holdfast: %s", to.address.Host, usage)
	case toKind == redisCluster:
		return fmt.Errorf("%s is part of a Redis Cluster: %s", to.address.Host, usage)
	}
	return nil
}

func (r *Redis) requireNoMatch(ctx context.Context, target *redisServer) error {
	existing := &redisSource{server: target, match: r.Match}
	for cursor := "0"; ; {
		keys, next, err := existing.scan(ctx, cursor)
		if err != nil {
			return err
		}
		if len(keys) > 0 {
			return fmt.Errorf("nothing was copied: %s already has matching keys, and old sessions could undo logouts. To go on, %s", r.to.Host, r.howToMakeRoom())
		}
		if cursor = next; cursor == "0" {
			return nil
		}
	}
}

// howToMakeRoom says how to get a Redis without matching keys. It never suggests deleting a whole database, which may hold queues.
func (r *Redis) howToMakeRoom() string {
	if strings.Trim(r.Match, "*") == "" {
		return "name an empty database in --to, or select only the sessions with --match"
	}
	address := *r.to
	if address.User != nil { // redis-cli needs a user name
		address.User = url.UserPassword(cmp.Or(address.User.Username(), "default"), "PASSWORD")
	}
	return fmt.Sprintf("name an empty database in --to. Or, if no application uses the matching keys, delete them:\n"+
		`  redis-cli -u %[1]s --scan --pattern '%[2]s' | xargs -r -d '\n' redis-cli -u %[1]s UNLINK`,
		&address, strings.ReplaceAll(r.Match, "'", `'\''`))
}

// create writes entries in one transaction, so that an interruption leaves no hash or set without its expiry.
func create(ctx context.Context, target *redisServer, entries []redisEntry) error {
	commands := [][]string{{"MULTI"}}
	for i := range entries {
		commands = append(commands, entries[i].writeCommands(nil)...)
	}
	commands = append(commands, []string{"EXEC"})
	replies, err := target.pipeline(ctx, commands)
	if err != nil {
		return err
	}
	if failed := slices.IndexFunc(replies, isError); failed >= 0 {
		return target.rejected(commands[failed][0], replies[failed])
	}
	results := replies[len(replies)-1].List
	if failed := slices.IndexFunc(results, isError); failed >= 0 {
		return target.rejected("EXEC", results[failed])
	}
	return nil
}
