package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// Redis holds the options of `holdfast migrate redis`.
type Redis struct {
	Strict, ToRedis   bool
	From, To          string
	Match             string
	Overwrite, DryRun bool
	Output            string

	from, to *url.URL // set by Check
}

func (r *Redis) Flags(f *settings.Flags) {
	f.StringVar(&r.From, "from", "", "the Redis server, redis://USER:PASSWORD@HOST:PORT/DATABASE, or rediss:// with TLS; prefer setting "+settings.Variable("from")+", because other users of this machine can see flags")
	f.StringVar(&r.To, "to", "", "the Redis port of a node, redis://:KEY@HOST:PORT/DATABASE; prefer setting "+settings.Variable("to"))
	f.BoolVar(&r.ToRedis, "to-redis", false, "copy back: --from is the Redis port of a node, and --to a Redis or Valkey server that has no matching key; stop the application first")
	f.StringVar(&r.Match, "match", "", "copy only keys that match this pattern, such as sess:*")
	f.MarkLimits("match")
	f.BoolVar(&r.Overwrite, "overwrite", false, "replace values in the cluster that differ, also newer ones; only while no application uses the cluster")
	f.BoolVar(&r.Strict, "strict", false, "exit with code 1 if any key was left out, or was not copied because it is finally deleted")
	f.BoolVar(&r.DryRun, "dry-run", false, "say what would be copied, and change nothing")
	f.WordVarP(&r.Output, "output", "o", output.Table, "table or json")
}

func (r *Redis) Check() error {
	faults := []error{settings.OneOf("output", r.Output, output.Table, output.JSON)}
	if r.ToRedis && r.Overwrite {
		faults = append(faults, errors.New("overwrite can't be combined with to-redis, which never replaces a key"))
	}
	for _, side := range []struct {
		flag, text string
		address    **url.URL
	}{{"from", r.From, &r.from}, {"to", r.To, &r.to}} {
		var err error
		if side.text == "" {
			err = fmt.Errorf("%s is required", side.flag)
		} else if *side.address, err = parseRedisURL(side.text); err != nil {
			err = fmt.Errorf("%s: %w", side.flag, err)
		}
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// Run copies the strings, hashes, and sets of one database. It returns the result so far also after an error, and no result if
// it has not begun. Progress appears on stderr if that is a terminal.
func (r *Redis) Run(ctx context.Context, stderr io.Writer) (*Result, error) {
	result := newResult(r.DryRun, r.ToRedis)
	server, err := openRedis(ctx, r.from)
	if err != nil {
		return nil, err
	}
	defer server.Close()
	source := &redisSource{server: server, match: r.Match, result: result}
	if r.ToRedis {
		return r.copyBack(ctx, source, stderr)
	}
	target := &redisTarget{address: r.to, overwrite: r.Overwrite, dryRun: r.DryRun, result: result}
	defer target.close()
	if err := target.connect(ctx); err != nil {
		return nil, err
	}
	if err := target.requireNode(ctx); err != nil {
		return nil, err
	}
	_, err = target.server.do(ctx, "SCARD", "holdfast:probe")
	source.copiesSets = err == nil || !strings.Contains(err.Error(), "unknown command")
	return result, copyAll(ctx, source, func(entries []redisEntry) error { return target.write(ctx, entries) }, stderr)
}

// Remedy says how to finish a copy that has stopped halfway.
func (r *Redis) Remedy() string {
	if r.ToRedis && !r.DryRun {
		return "Redis may have only some of the keys, so keep the application stopped, and copy again. First, " + r.howToMakeRoom()
	}
	return "run the same command again to copy the rest"
}

// Explain adds the Remedy to an error of Run, unless the same command would only fail in the same way.
func (r *Redis) Explain(err error) error {
	switch {
	case mayPass(err):
		return fmt.Errorf("%w; %s", err, r.Remedy())
	case r.ToRedis && !r.DryRun:
		return fmt.Errorf("%w; fix that before you continue. %s", err, r.Remedy())
	}
	return fmt.Errorf("%w; the copy can't finish until that is fixed", err)
}

// mayPass reports whether the cause of an error can go away by itself.
func mayPass(err error) bool {
	if reply, isReply := errors.AsType[resp.Error](err); isReply {
		code, _, _ := strings.Cut(string(reply), " ")
		if isLeaderless(string(reply)) || slices.Contains([]string{"BUSY", "TRYAGAIN", "MASTERDOWN"}, code) {
			return true
		}
	}
	return errors.Is(err, errNoConnection) || errors.Is(err, errConflict)
}

func copyAll(ctx context.Context, source *redisSource, write func([]redisEntry) error, stderr io.Writer) error {
	size, err := source.server.do(ctx, "DBSIZE")
	if err != nil {
		return err
	}
	bar := output.NewShareBar(stderr, "migrate")
	defer bar.Close()
	cursor, pages, seen := "0", int64(0), 0
	for {
		keys, next, err := source.scan(ctx, cursor)
		if err != nil {
			return err
		}
		if err := source.read(ctx, keys, write); err != nil {
			return err
		}
		pages++
		seen += len(keys)
		if cursor = next; cursor == "0" {
			return nil
		}
		bar.Update(fmt.Sprintf("%d keys compared", seen), float64(pages*scanCount)/float64(max(size.Int(), 1)))
	}
}
