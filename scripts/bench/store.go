package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// The sessions of the large store live as long as a node allows.
const (
	storeIdleTimeout     = 90 * 24 * time.Hour
	storeAbsoluteTimeout = 400 * 24 * time.Hour
)

// storeBatch is the number of sessions after which their tokens are saved. An interrupted run loses at most so many.
const storeBatch = 50_000

// openLargeStore starts the nodes of the large store, and creates the sessions that are still missing. The store is kept for
// later runs, in a directory with the nodes' data, the cluster key and the file "tokens" with one token a line.
func (b *bench) openLargeStore(ctx context.Context) (*cluster, error) {
	dir := filepath.Join(b.dir, "large-store")
	if b.quick {
		dir = filepath.Join(b.work, "large-store")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	b.say("large store: reading %s", dir)
	if err := readFiles(ctx, dir); err != nil {
		return nil, err
	}
	key := filepath.Join(dir, "cluster.key")
	if _, err := os.Stat(key); errors.Is(err, fs.ErrNotExist) {
		if out, err := exec.CommandContext(ctx, b.bin, "cluster-key", "create", "--out", key).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("cluster-key create: %w: %s", err, out)
		}
	}
	sites, err := harness.OnLoopback(dir, nodeCount)
	if err != nil {
		return nil, err
	}
	c, err := b.startCluster(ctx, 0, harness.ClusterConfig{Sites: sites, Args: []string{"--cluster-key-file", key}})
	if err != nil {
		return nil, err
	}
	if err := b.fillStore(ctx, c, filepath.Join(dir, "tokens")); err != nil {
		return nil, err
	}
	if _, _, err := readSession(ctx, c.Nodes[0], c.tokens.At(c.tokens.Len()/2)); err != nil {
		return nil, fmt.Errorf("the sessions have probably expired; delete %s, and the next run creates new ones: %w", dir, err)
	}
	return c, c.awaitIdle(ctx)
}

// fillStore reads the tokens in the file, creates the missing sessions and appends their tokens.
func (b *bench) fillStore(ctx context.Context, c *cluster, path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		_ = c.tokens.Add(lines.Text()) // fails for a line that was cut off when the machine failed
	}
	if err := lines.Err(); err != nil {
		return err
	}
	for c.tokens.Len() < b.large {
		before := c.tokens.Len()
		b.say("large store: %d of %d sessions; an interrupted run is continued by the next one, and -small does without", before, b.large)
		options := c.options()
		options.IdleTimeout, options.AbsoluteTimeout = storeIdleTimeout, storeAbsoluteTimeout
		if _, _, err := load.Preload(ctx, options, min(storeBatch, b.large-before)); err != nil {
			return err
		}
		var created []byte
		for i := before; i < c.tokens.Len(); i++ {
			created = append(append(created, c.tokens.At(i)...), '\n')
		}
		if _, err := file.Write(created); err != nil {
			return err
		}
	}
	return nil
}

// readFiles reads all files in the directories, so that the system has them in memory. Otherwise the first request that needs a
// page would take longer.
func readFiles(ctx context.Context, dirs ...string) error {
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				err = readFile(path)
			}
			if errors.Is(err, fs.ErrNotExist) { // a running node has removed it
				err = nil
			}
			return errors.Join(err, ctx.Err())
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func readFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(io.Discard, file)
	return err
}
