// Package diskwatch notices when a node's disk fails it: the disk fills up (Space), files disappear or become read-only (Files),
// a flush hangs (Flushes), or bits flip (Scrubber).
//
// A watcher never stops the node itself. It returns an error, and the caller decides how to stop.
package diskwatch

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/session/duration"
)

// A flush of the table may take flushTimeouts times as long as --disk-timeout, because it writes many pages and lets
// requests use the processor first.
const flushTimeouts = 4

// Flushes returns an error if the disk of the table hangs, or nil when ctx ends. The function committing returns how long the current
// flush has taken. Package cluster watches the disk of the log. If only the table's disk hangs, the node would serve from memory
// for a long time, and nobody would notice.
//
// It adds up the pauses between its checks instead of comparing times. Otherwise it would count the time during which the
// process was suspended.
func Flushes(ctx context.Context, committing func() time.Duration, diskTimeout time.Duration) error {
	limit := flushTimeouts * diskTimeout
	between := min(time.Second, limit/10)
	for hung := time.Duration(0); lifecycle.Pause(ctx, between); {
		if committing() < between {
			hung = 0
			continue
		}
		if hung += between; hung > limit {
			return fmt.Errorf("%w: a flush of the table has not finished within %s", cluster.ErrDisk, duration.Format(limit))
		}
	}
	return nil
}
