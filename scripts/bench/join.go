package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// measureJoin starts a fourth node under load and measures the time until it is a voter.
func (b *bench) measureJoin(ctx context.Context, c *cluster) error {
	options := c.options()
	before, err := b.undisturbed(ctx, options)
	if err != nil {
		return err
	}
	sites, err := harness.OnLoopback(filepath.Join(c.dir, "joins"), 1)
	if err != nil {
		return err
	}
	var took time.Duration
	meanwhile, err := during(ctx, options, func() error {
		began := time.Now()
		fourth, err := c.Join("n4", sites[0])
		if err != nil {
			return err
		}
		c.Nodes = append(c.Nodes, fourth)
		err = harness.Poll(ctx, 5*time.Minute, func() error { return c.isVoter(ctx, fourth) })
		took = time.Since(began)
		return err
	})
	if err != nil {
		return err
	}
	b.report("join", seconds(took), fmt.Sprintf("until a fourth node has its vote in a cluster with %d sessions", b.many))
	b.reportEffect("join", before, meanwhile)
	return nil
}

// isVoter returns an error unless the cluster's status shows the node as a healthy voter.
func (c *cluster) isVoter(ctx context.Context, n *harness.Node) error {
	if !n.Running() {
		return harness.Permanent{Err: fmt.Errorf("%s has ended", n.ID)}
	}
	status, err := c.Status(ctx, c.Nodes[0])
	if err != nil {
		return err
	}
	for _, m := range status.Members {
		if m.ID == n.ID && m.Voter && m.Healthy {
			return nil
		}
	}
	_ = harness.Pause(ctx, 100*time.Millisecond) // limits the load that the polling causes
	return fmt.Errorf("%s is not a healthy voter yet", n.ID)
}
