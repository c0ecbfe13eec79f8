package node

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/diskwatch"
)

// prepareRejoin empties the data directory of a node that has stopped for the given reason, if the node is to join the
// cluster again at its next start. The caller must have closed the node before. The result is the given error, with a note
// about the data.
func prepareRejoin(cfg config.Config, reason error) error {
	h := &datadir.Healing{Dir: cfg.DataDir}
	note := "its old data was deleted (--when-removed rejoin), and it joins again at its next start"
	switch {
	case errors.Is(reason, diskwatch.ErrStorageLost):
		// Only some files may be missing, or somebody may have replaced them by an old copy, also by that of another node.
		h.Keep, h.Identity = true, true
		note = "the remaining files in its data directory, if any, were moved to a folder damaged-TIME"
	case errors.Is(reason, cluster.ErrRemoved) && cfg.WhenRemoved == config.WhenRemovedRejoin:
		h.Identity = true
	default:
		return reason
	}
	err := datadir.PrivateDir(cfg.DataDir)
	if err == nil {
		err = heal(h, reason)
	}
	if err != nil {
		return errors.Join(reason, fmt.Errorf("prepare the data directory for the next start: %w", err))
	}
	return fmt.Errorf("%w: %s", reason, note)
}

func heal(h *datadir.Healing, reason error) error {
	lock, err := datadir.LockDir(h.Dir)
	if err != nil {
		return err
	}
	return errors.Join(h.Do(reason.Error()), lock.Close())
}
