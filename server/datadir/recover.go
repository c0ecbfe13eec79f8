package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage"
)

// ErrSoleVoter rejects the recovery of a node that is a majority by itself.
var ErrSoleVoter = errors.New("this node is the only voter of its cluster")

// RecoverCommand returns the command that recovers the cluster from this directory.
func RecoverCommand(dir, confirmation string) string {
	return fmt.Sprintf("holdfast recover --data-dir %s --confirm %s", output.ShellQuote(dir), confirmation)
}

// WithRecovery opens the data directory of a stopped node and passes it to a callback, which may recover the node. Without
// a confirmation, the directory is read-only.
func WithRecovery(dir, confirmation string, use func(*cluster.Recovery) error) (err error) {
	readOnly := confirmation == ""
	if _, err := os.Stat(dir); err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	lock, err := LockDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := rejectRecovery(dir); err != nil {
		return err
	}
	table, err := openExisting(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	machine, err := fsm.Open(table)
	if err != nil {
		return err
	}
	r, err := cluster.OpenRecovery(dir, machine, readOnly)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := rejectSoleVoter(dir, confirmation, r.Summary()); err != nil {
		return err
	}
	if err := use(r); err != nil || readOnly {
		return err
	}
	return RemoveIfThere(filepath.Join(dir, markerFile)) // this node's history is now the cluster's
}

// rejectSoleVoter returns ErrSoleVoter if the node needs no new recovery. It accepts the confirmation of the last one,
// which may have been interrupted before it removed the marker.
func rejectSoleVoter(dir, confirmation string, node cluster.RecoverySummary) error {
	if !slices.Equal(node.Voters, []string{node.NodeID}) || node.RecoveredBy(confirmation) {
		return nil
	}
	marker, err := ReadMarker(dir)
	switch {
	case err != nil:
		return err
	case marker == nil:
		return fmt.Errorf("%w, so the majority is not lost: start it normally", ErrSoleVoter)
	case node.Recovered:
		node.Index--
		finish := RecoverCommand(dir, node.Confirmation())
		return fmt.Errorf("%w, but its recovery was interrupted: finish it with %s", ErrSoleVoter, finish)
	}
	return nil // the node has met a leader with another history, and can't start without a recovery
}

// rejectRecovery returns an error if the directory is marked as damaged: a cluster that is recovered from it would treat
// the damage as its valid state. The error does not advise the operator to heal the node, because that would delete what may
// be the last copy of the data.
func rejectRecovery(dir string) error {
	m, err := ReadMarker(dir)
	if err != nil || m == nil || m.Intact {
		return err
	}
	return fmt.Errorf("this node stopped itself: %s: use another survivor, or restore a backup; do not heal it while no "+
		"other node has the data. If there is no other copy, delete %s and run this again: the damage then remains",
		m.Reason, filepath.Join(dir, markerFile))
}

// openExisting opens the table, and fails if there is none. The table doesn't flush in the background, because a crash
// would then leave half of a recovery on disk, such as the new cluster ID with the old voters.
func openExisting(dir string) (*storage.Table, error) {
	path := filepath.Join(dir, "table.db")
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("data-dir: %s is missing: this is not a node's data directory", path)
	}
	table, err := storage.Open(path, storage.Options{FlushInterval: 365 * 24 * time.Hour, FlushBytes: 1 << 50})
	if errors.Is(err, storage.ErrLocked) {
		return nil, errors.New("a server is running on this data directory: stop it first")
	}
	return table, err
}
