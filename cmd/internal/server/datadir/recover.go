package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/storage"
)

// RecoverCommand returns the command that recovers the cluster from this directory.
func RecoverCommand(dir, confirmation string) string {
	return fmt.Sprintf("holdfast recover --data-dir %s --confirm %s", output.ShellQuote(dir), confirmation)
}

// WithRecovery opens the data directory of a stopped node and passes it to a callback, which may recover the node. Without
// a confirmation, the directory is read-only. If the node is already recovered, the error is a cluster.SoleVoterError.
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
	machine, err := machine.Open(table)
	if err != nil {
		return err
	}
	r, err := cluster.OpenRecovery(dir, machine, readOnly)
	if sole, ok := errors.AsType[*cluster.SoleVoterError](err); ok {
		return cmp.Or(finishRecovery(dir, confirmation, sole), err)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := use(r); err != nil || readOnly {
		return err
	}
	return RemoveIfThere(filepath.Join(dir, markerFile)) // this node's history is now the cluster's
}

// finishRecovery removes the marker that an interrupted recovery may have left, with which the node can't start. Without
// the right confirmation, it only adds the command to the error.
func finishRecovery(dir, confirmation string, sole *cluster.SoleVoterError) error {
	if sole.RecoveredBy(confirmation) {
		return RemoveIfThere(filepath.Join(dir, markerFile))
	}
	marker, err := ReadMarker(dir)
	if marker != nil {
		before := sole.RecoverySummary
		before.Index--
		sole.Finish = RecoverCommand(dir, before.Confirmation())
	}
	return err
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

// openExisting opens the table, and fails if there is none.
func openExisting(dir string) (*storage.Table, error) {
	path := filepath.Join(dir, "table.db")
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("data-dir: %s is missing: this is not a node's data directory", path)
	}
	table, err := storage.Open(path, storage.Options{Logger: slog.New(slog.DiscardHandler)})
	if errors.Is(err, storage.ErrLocked) {
		return nil, errors.New("a server is running on this data directory: stop it first")
	}
	return table, err
}
