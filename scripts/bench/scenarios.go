package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// scenarios lists events whose duration or effect on clients is measured. Consecutive scenarios with the same number of
// sessions share a cluster.
var scenarios = []struct {
	name    string
	many    bool // with a million sessions instead of 10,000
	measure func(*bench, context.Context, *cluster) error
}{
	{"heap", true, (*bench).measureHeap},
	{"disk", true, (*bench).measureDisk},
	{"search", true, (*bench).measureSearch},
	{"restart", true, (*bench).measureRestart},
	{"join", true, (*bench).measureJoin},
	{"archive", true, (*bench).measureArchive}, // last, because the disk is still busy afterwards
	{"timing", false, (*bench).measureTiming},
	{"expiry", false, (*bench).measureExpiry},
}

func (b *bench) measureScenarios(ctx context.Context) error {
	var c *cluster
	for _, s := range scenarios {
		if !b.selected(s.name) {
			continue
		}
		sessions := b.few
		if s.many {
			sessions = b.many
		}
		if c != nil && c.tokens.Len() != sessions {
			if err := c.stop(); err != nil {
				return err
			}
			c = nil
		}
		if c == nil {
			var err error
			if c, err = b.startCluster(ctx, sessions, harness.ClusterConfig{}); err != nil {
				return err
			}
		}
		b.say("%s", s.name)
		if err := s.measure(b, ctx, c); err != nil {
			return fmt.Errorf("%s: %w", s.name, errors.Join(err, c.LogTails()))
		}
	}
	if c == nil {
		return nil
	}
	return c.stop()
}

// measureHeap reads sessions and then reports the memory of the nodes. The value includes garbage that is not collected yet,
// because the machine must provide memory for it, too.
func (b *bench) measureHeap(ctx context.Context, c *cluster) error {
	options := c.options()
	options.Profile, options.Duration = load.Get, b.cell
	if err := errorOf(load.Run(ctx, options)); err != nil {
		return err
	}
	greatest := 0.
	for _, addr := range c.adminAddrs {
		heap, err := metrics(ctx, addr, "go_memstats_heap_inuse_bytes")
		if err != nil {
			return err
		}
		greatest = max(greatest, heap[0])
	}
	b.report("heap", fmt.Sprintf("%.0f MiB", greatest/(1<<20)), fmt.Sprintf("Go heap of a node with %d sessions", b.many))
	return nil
}

// measureDisk reports the space that the first node's files take.
func (b *bench) measureDisk(_ context.Context, c *cluster) error {
	space, err := diskSpace(c.Nodes[0].Dir)
	if err != nil {
		return err
	}
	b.report("disk", fmt.Sprintf("%.1f GB", float64(space)/1e9), fmt.Sprintf("data directory of a node with %d sessions", b.many))
	return nil
}

// measureRestart kills a follower repeatedly, and measures the time from its restart until it returns a session.
func (b *bench) measureRestart(ctx context.Context, c *cluster) error {
	var times []time.Duration
	for range b.repeats {
		n, err := c.follower(ctx)
		if err != nil {
			return err
		}
		n.Kill()
		began := time.Now()
		if err := n.Start(); err != nil {
			return err
		}
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
		if _, _, err := readSession(ctx, n, c.tokens.At(0)); err != nil {
			return err
		}
		times = append(times, time.Since(began))
	}
	b.report("restart", seconds(results.Median(times)),
		fmt.Sprintf("median of %d restarts after kill -9 with %d sessions, the longest %s", len(times), b.many, seconds(slices.Max(times))))
	return nil
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
