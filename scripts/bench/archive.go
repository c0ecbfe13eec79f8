package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// measureArchive saves an archive from a follower and restores it into an empty cluster.
func (b *bench) measureArchive(ctx context.Context, c *cluster) error {
	n, err := c.follower(ctx)
	if err != nil {
		return err
	}
	file := filepath.Join(c.dir, "saved.archive")
	var saved struct {
		Sessions int     `json:"sessions"`
		Bytes    float64 `json:"bytes"`
		RawBytes float64 `json:"raw_bytes"`
	}
	began := time.Now()
	if err := b.snapshot(ctx, c, &saved, "save", file, "--addr", n.HTTPAddr); err != nil {
		return err
	}
	b.report("archive", seconds(time.Since(began))+" to save",
		fmt.Sprintf("%d sessions, %.0f MB, packed %.0f MB; with reading it back and syncing it", saved.Sessions, saved.RawBytes/1e6, saved.Bytes/1e6))
	if err := c.pause(); err != nil {
		return err
	}
	empty, err := b.startCluster(ctx, 0, harness.ClusterConfig{})
	if err != nil {
		return err
	}
	var restored struct {
		Restored int     `json:"restored"`
		TookMS   float64 `json:"took_ms"`
	}
	// The cluster allows restores only once it has reached the feature level for them.
	if err := harness.Poll(ctx, harness.StartTimeout, func() error {
		return b.snapshot(ctx, empty, &restored, "restore", file, "--addr", empty.Nodes[0].HTTPAddr, "--sessions", "all", "--yes")
	}); err != nil {
		return err
	}
	b.report("archive", fmt.Sprintf("%.2f s to restore", restored.TookMS/1e3),
		fmt.Sprintf("%d sessions into an empty cluster, %.0f a second", restored.Restored, float64(restored.Restored)/restored.TookMS*1e3))
	return errors.Join(empty.stop(), c.resume(ctx, b.election))
}

// snapshot runs `holdfast snapshot` and decodes its output.
func (b *bench) snapshot(ctx context.Context, c *cluster, output any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.bin, append([]string{"snapshot", "-o", "json"}, args...)...)
	cmd.Env = append(os.Environ(), "HOLDFAST_KEY="+c.Operator)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("snapshot %s: %w: %s", args[0], err, &stderr)
	}
	return json.Unmarshal(out, output)
}
