package diskwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// ErrStorageLost means that this node has lost its storage, and that the leader has let it leave.
var ErrStorageLost = errors.New("this node has lost its storage: start it again, and it gets its data from the other nodes")

const (
	storageCheckPause = time.Second
	// A loss is reported when storageReportAfter checks in a row have found it, because an import replaces a file. The node
	// asks to leave only after storageLeaveAfter checks. By then, the other nodes have reported it if they have lost theirs, too.
	storageReportAfter = 2
	storageLeaveAfter  = 5
	// storageLeaveEvery is the number of checks between two requests to leave, and between two log messages.
	storageLeaveEvery = 60
)

// Files notices that the files that this node has open are no longer those in its data directory. The node still
// works, but it would lose its data at the next start. So it leaves and joins again, one node at a time, while a majority
// still has its data on disk. Otherwise it must go on serving.
type Files struct {
	Dir string // the data directory
	Log *slog.Logger

	found    atomic.Value // the text for Lost; nil before the first loss
	readOnly atomic.Bool  // a flush has failed because the file system is read-only
}

// Lost says which files have left the data directory, or that it is read-only. Otherwise it is empty.
func (w *Files) Lost() string {
	if w.readOnly.Load() {
		return clusterstatus.StorageReadOnly
	}
	found, _ := w.found.Load().(string)
	return found
}

// Watch calls check, which returns what is wrong with the files, until ctx ends. If they are lost, it calls leave, which asks the
// leader whether this node may leave, and returns the reason if it may not. If it may, Watch returns ErrStorageLost.
func (w *Files) Watch(ctx context.Context, check func() error, leave func(context.Context) error) error {
	for checks := 0; lifecycle.Pause(ctx, storageCheckPause); {
		err := check()
		if err == nil {
			if w.Lost() != "" {
				w.Log.Info("the data directory has its files again")
			}
			w.found.Store("")
			checks = 0
			continue
		}
		if checks++; checks < storageReportAfter {
			continue
		}
		w.found.Store(output.OneLine([]error{err}).Error())
		if checks%storageLeaveEvery != storageLeaveAfter {
			continue
		}
		rejection := leave(ctx)
		if rejection == nil {
			w.Log.Error("this node has lost its storage: it stops, and joins the cluster again when it is started", "lost", w.Lost())
			return fmt.Errorf("%w: %w", ErrStorageLost, err)
		}
		advice := "a restart may lose all sessions; run holdfast snapshot save now"
		if w.Lost() == clusterstatus.StorageReadOnly {
			advice = "the data on disk is intact; repair the file system and restart the node"
		}
		w.Log.Error("this node has lost its storage and must continue without it: "+advice, "lost", w.Lost(), "reason", rejection)
	}
	return nil
}

// CheckWritable returns an error if the data directory, which is on the given disk, has become read-only.
func (w *Files) CheckWritable(disk datadir.Disk) error {
	if disk.ReadOnly || w.readOnly.Load() {
		return errors.New(clusterstatus.StorageReadOnly)
	}
	return nil
}

// FlushFailed reports whether the node must stop after a failed flush of the table. If the file system is read-only, the node goes
// on: the table still works in memory, and Watch or the next write to the log decides whether the other nodes can do without this one.
func (w *Files) FlushFailed(err error) (mustStop bool) {
	now := time.Now()
	again := os.Chtimes(w.Dir, now, now) // the flush during which a file system becomes read-only may fail with another error
	if cluster.IsReadOnly(err) || cluster.IsReadOnly(again) {
		w.readOnly.Store(true)
		return false
	}
	return true
}
