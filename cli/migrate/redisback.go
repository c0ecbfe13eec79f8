package migrate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"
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
	var written []writtenKey
	write := func(entries []redisEntry) error {
		if !r.DryRun {
			if err := create(ctx, target, entries); err != nil {
				return err
			}
		}
		for _, entry := range entries {
			counter := source.result.copiedCounter(&entry)
			*counter++
			written = append(written, writtenKey{entry.key, entry.expires, counter})
		}
		return nil
	}
	if err := copyAll(ctx, source, write, stderr); err != nil || r.DryRun {
		return source.result, err
	}
	return source.result, requireNoEviction(ctx, target, written)
}

// writtenKey is a key that Redis has accepted.
type writtenKey struct {
	name    string
	expires time.Time // zero if the key never expires
	counter *int      // the field of the result that counts the key
}

// requireNoEviction fails if keys are gone before their expiry, and subtracts them from the result. It looks up every key, because
// hosted servers forbid CONFIG, and INFO also counts the evictions of other applications.
func requireNoEviction(ctx context.Context, target *redisServer, written []writtenKey) error {
	evicted := 0
	for keys := range slices.Chunk(written, readKeys) {
		var commands [][]string
		for _, key := range keys {
			commands = append(commands, []string{"EXISTS", key.name})
		}
		replies, err := target.doAll(ctx, commands)
		if err != nil {
			return err
		}
		for i, key := range keys {
			if replies[i].Int() == 0 && !mayHaveExpired(key.expires) {
				*key.counter--
				evicted++
			}
		}
	}
	if evicted > 0 {
		return fmt.Errorf("%s has evicted or deleted %d of the %d keys that it accepted: give it more memory (maxmemory)", target.address.Host, evicted, len(written))
	}
	return nil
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
		`  redis-cli -u %[1]s --scan --pattern '%[2]s' | tr '\n' '\0' | xargs -0 -r redis-cli -u %[1]s UNLINK`,
		&address, strings.ReplaceAll(r.Match, "'", `'\''`))
}

// create writes each entry in a transaction, so that an interruption leaves no hash or set without its expiry. A sharded server
// would reject a transaction with several keys.
func create(ctx context.Context, target *redisServer, entries []redisEntry) error {
	var commands [][]string
	for i := range entries {
		commands = append(commands, []string{"MULTI"})
		commands = append(commands, entries[i].writeCommands(nil)...)
		commands = append(commands, []string{"EXEC"})
	}
	_, err := target.doAll(ctx, commands)
	return err
}
