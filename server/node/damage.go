package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// markDamaged marks the data directory as damaged if the error reports damaged data, and returns an error that says
// what to do. A node whose cluster was recovered without it (cluster.ErrSuperseded) gets no marker: its data are intact,
// and are needed if the recovery was a mistake.
func (s *Server) markDamaged(err error) error {
	if errors.Is(err, cluster.ErrSuperseded) {
		return fmt.Errorf("%w; to join it, keep this node stopped, run holdfast heal --force --yes --keep --data-dir %s and start it again; "+
			"the old files stay in a folder damaged-TIME", err, output.ShellQuote(s.cfg.DataDir))
	}
	marker := datadir.Marker{NodeID: s.cfg.NodeID, Reason: output.OneLine([]error{err}).Error(), Intact: errors.Is(err, cluster.ErrOtherHistory)}
	if !marker.Intact && !datadir.IsDamage(err) {
		return err
	}
	told := fmt.Errorf("%w; %s", err, marker.Remedy(s.cfg.DataDir))
	if !marker.Intact {
		told = fmt.Errorf("this node's data is damaged: %w", told)
	}
	if failed := datadir.WriteMarker(s.cfg.DataDir, marker); failed != nil {
		return errors.Join(told, fmt.Errorf("the damage could not be recorded: %w", failed))
	}
	return told
}

// examine reads the whole table after the state machine has failed, and adds the damage that it finds to err. If the
// table is intact, the failure is a bug of this release, and healing the node would not help.
func (s *Server) examine(err error) error {
	if !errors.Is(err, cluster.ErrMachine) || datadir.IsDamage(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), examineTimeout)
	defer cancel()
	if found := s.machine.Scrub(ctx, storage.Full); datadir.IsDamage(found) {
		return errors.Join(err, found)
	}
	return err
}

// examineTimeout limits how long examine reads the table.
const examineTimeout = 20 * time.Second

// saveState writes a backup to w. It reads the whole table, and stops the node if it finds damage.
func (s *Server) saveState(ctx context.Context, w io.Writer) (session.Index, error) {
	at, err := s.features.Admin.Save(ctx, w)
	if errors.Is(err, fsm.ErrStateHash) || errors.Is(err, storage.ErrCorrupt) {
		s.fail(err)
	}
	return at, err
}
