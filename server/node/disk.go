package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/diskwatch"
	"github.com/holdfastdb/holdfast/storage"
)

// diskWatchers returns the tasks that watch the data directory. Each returns nil when its context ends, or the error that stops
// this node.
func (s *Server) diskWatchers() []func(context.Context) error {
	return []func(context.Context) error{
		func(ctx context.Context) error { s.disk.Watch(ctx, s.giveWay, s.node.MostDisksLow); return nil },
		func(ctx context.Context) error { return s.storage.Watch(ctx, s.checkStorage, s.leave) },
		func(ctx context.Context) error { return diskwatch.Flushes(ctx, s.table.Committing, s.cfg.DiskTimeout) },
		func(ctx context.Context) error { return s.scrubber.Run(ctx, s.cfg.ScrubInterval, s.scrub) },
	}
}

func (s *Server) readDisk() (datadir.Disk, error) { return datadir.DiskOf(s.dir) }

// diskSpace implements room.Room.Disk.
func (s *Server) diskSpace() (free, size int64) {
	disk, err := s.readDisk()
	if err != nil && !errors.Is(err, datadir.ErrNoDiskFigure) {
		s.log.Warn("could not read the free disk space", "error", err)
	}
	return disk.Free, disk.Size
}

// checkStorage returns an error if the next start of this node would not find the files that it has open now, or could
// not write to them.
func (s *Server) checkStorage() error {
	disk, _ := s.readDisk() // zeros if the system does not report them
	return cmp.Or(s.table.CheckFile(), s.storage.CheckWritable(disk), s.node.CheckFiles())
}

func (s *Server) flushFailed(err error) {
	if s.storage.FlushFailed(err) {
		s.fail(err)
	}
}

// scrub checks the log first, because it is shorter, and then the table.
func (s *Server) scrub(ctx context.Context, rest func()) (entries int, err error) {
	if entries, err = s.node.ScrubLog(ctx, rest); err != nil {
		return entries, fmt.Errorf("scrub the log: %w", err)
	}
	return entries, s.machine.Scrub(ctx, storage.Gentle)
}

// leave hands leadership to a node that has its storage, and asks the leader whether this node may leave.
func (s *Server) leave(ctx context.Context) error {
	s.giveWay(ctx)
	return s.node.Leave(ctx)
}

// giveWay transfers leadership to a node that has enough disk space, if this node leads. It reports whether this node still
// leads afterwards: if no other node has space, it continues, so that logouts still work.
func (s *Server) giveWay(ctx context.Context) (stillLeads bool) {
	if !s.node.Leading() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.RequestTimeout)
	defer cancel()
	err := s.node.GiveWay(ctx, s.room.Measure().Floor())
	if err != nil {
		s.log.Warn("could not transfer leadership", "error", err)
	}
	return err != nil
}
