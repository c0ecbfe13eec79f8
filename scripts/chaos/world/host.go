package world

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// watchHost records the time that this machine loses, until ctx ends. It naps, and now and then syncs a file next to the nodes' disks.
// No fault touches either, and no node is involved, so only the machine can delay them.
func (w *World) watchHost(ctx context.Context) error {
	const nap, slack, napsPerSync = 2 * time.Millisecond, time.Millisecond, 50
	file, err := os.Create(filepath.Join(w.cfg.Dir, "host-probe"))
	if err != nil {
		return err
	}
	defer file.Close()
	for i, began := 0, w.Now(); harness.Pause(ctx, nap) == nil; i++ {
		if i%napsPerSync == 0 {
			_, err := file.WriteAt([]byte{1}, 0)
			if err := errors.Join(err, file.Sync()); err != nil {
				return err
			}
		}
		due := began + nap + slack
		began = w.Now()
		if began > due {
			w.to.Stall(history.Stall{From: due, To: began})
		}
	}
	return nil
}
