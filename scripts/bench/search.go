package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// measureSearch searches all sessions of a follower, first with its files in the page cache, and then without. The steady load goes
// to the same node, because requests to the others would hide the search's effect.
func (b *bench) measureSearch(ctx context.Context, c *cluster) error {
	n, err := c.follower(ctx)
	if err != nil {
		return err
	}
	options := c.options()
	options.Tokens = b.activeTokens(c)
	options.Addrs = []string{n.HTTPAddr}
	for _, table := range []struct {
		name    string
		prepare func() error
	}{
		{"cached", func() error { return readFiles(ctx, n.Dir) }},
		{"cold", func() error { return restartCold(ctx, n) }},
	} {
		if err := table.prepare(); err != nil {
			return err
		}
		// The first request for a session reads it from the disk and records activity, which would inflate the baseline.
		if _, err := during(ctx, options, func() error { return harness.Pause(ctx, b.baseline/4) }); err != nil {
			return err
		}
		before, err := b.undisturbed(ctx, options)
		if err != nil {
			return err
		}
		var took, slowest time.Duration
		meanwhile, err := during(ctx, options, func() (err error) {
			took, slowest, err = searchAll(ctx, n, c.Operator)
			return err
		})
		if err != nil {
			return err
		}
		b.report("search", seconds(took), fmt.Sprintf("%s: %d sessions by email address, the slowest page in %s", table.name, b.many, seconds(slowest)))
		b.report("search", medianChange(before.reads.Latency.P50, meanwhile.reads.Latency.P50),
			fmt.Sprintf("%s: reads before: %s; meanwhile: %s", table.name, latencies(before.reads), latencies(meanwhile.reads)))
		b.report("search", medianChange(before.writes.Latency.P50, meanwhile.writes.Latency.P50),
			fmt.Sprintf("%s: writes before: %s; meanwhile: %s", table.name, latencies(before.writes), latencies(meanwhile.writes)))
	}
	return nil
}

func medianChange(before, meanwhile float64) string {
	return fmt.Sprintf("%s to %s (%+.0f%%)", milliseconds(before), milliseconds(meanwhile), 100*(meanwhile/before-1))
}

// searchAll searches for an address that no session has, with the requests that revoke-user sends. It returns the time for all pages,
// and for the slowest.
func searchAll(ctx context.Context, n *harness.Node, key string) (took, slowest time.Duration, err error) {
	began := time.Now()
	for cursor := ""; ; {
		asked := time.Now()
		_, body, err := get(ctx, n, "/api/sessions/?email=nobody@example.com&consistency=strong&cursor="+cursor, "Bearer "+key)
		if err != nil {
			return 0, 0, err
		}
		slowest = max(slowest, time.Since(asked))
		var page struct{ Next string }
		if err := json.Unmarshal(body, &page); err != nil || page.Next == "" {
			return time.Since(began), slowest, err
		}
		cursor = page.Next
	}
}

// restartCold drops a node's files from the page cache. It restarts the node first, because the system keeps pages that are mapped.
func restartCold(ctx context.Context, n *harness.Node) error {
	n.Kill()
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.AwaitReady(ctx); err != nil {
		return err
	}
	return filepath.WalkDir(n.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = dropFromCache(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the node has removed it
			return nil
		}
		return err
	})
}
