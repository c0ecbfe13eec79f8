package backup

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/room"
)

// maxArchives limits how many archives a node makes or sends at the same time: each needs a processor and disk space.
const maxArchives = 2

// makeRoom is the remedy if an archive doesn't fit.
const makeRoom = "free up space on this node's disk, grow it, or use another node"

// Transfers makes and restores backups for the HTTP API. It writes an archive to a temporary file before it
// sends it: making an archive holds a read transaction of bbolt open, and the table's file grows until that transaction
// ends. If the archive were sent directly, a slow client would keep the transaction open for long.
type Transfers struct {
	cfg      Config
	restore  RestoreFunc
	slots    chan struct{} // holds one value for each archive that is being made or sent
	restores chan struct{} // holds one value while a restore runs
}

// RestoreFunc restores an archive, as admin.Admin.Restore does.
type RestoreFunc func(ctx context.Context, archive io.ReadSeeker, want session.Restore) (session.RestoreOutcome, error)

// NewTransfers returns the implementation of operator.Archives.
func NewTransfers(cfg Config, restore RestoreFunc) *Transfers {
	return &Transfers{cfg: cfg, restore: restore, slots: make(chan struct{}, maxArchives), restores: make(chan struct{}, 1)}
}

// Save implements operator.Archives.
func (a *Transfers) Save(ctx context.Context) (operator.Archive, error) {
	select {
	case a.slots <- struct{}{}:
	default:
		return operator.Archive{}, session.ErrOverloaded.With("this node is already writing or sending %d backups: try again later, or use another node", maxArchives)
	}
	file, err := a.cfg.Room.TempFile(a.spool())
	if err != nil {
		<-a.slots
		return operator.Archive{}, err
	}
	kept := archiveFile{file, a.slots}
	at, size, err := writeArchive(ctx, file, file, a.cfg.Save)
	if stopped, ok := errors.AsType[*room.Error](err); ok {
		err = session.ErrDiskLow.With("%v. A backup may be as large as the table, which has %d MiB: %s",
			stopped, a.cfg.Room.Measure().TableUsed>>20+1, makeRoom)
	}
	if err != nil {
		return operator.Archive{}, errors.Join(err, kept.Close())
	}
	return operator.Archive{ReadCloser: kept, Size: size, Name: archiveName(at), Index: at}, nil
}

// Restore implements operator.Archives.
func (a *Transfers) Restore(ctx context.Context, archive io.Reader, want session.Restore) (session.RestoreOutcome, error) {
	select {
	case a.restores <- struct{}{}:
		defer func() { <-a.restores }()
	default:
		return session.RestoreOutcome{}, session.ErrOverloaded.With("a restore is in progress on this node: wait until it has ended")
	}
	file, err := a.cfg.Room.TempFile(a.spool())
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	defer file.Close()
	size, err := io.Copy(file, archive)
	if stopped, ok := errors.AsType[*room.Error](err); ok {
		err = session.ErrDiskLow.With("nothing was changed: %v. The whole backup must fit: %s", stopped, makeRoom)
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	a.cfg.Logger.Info("restore started", "archive_bytes", size, "sessions", want.Sessions, "keys", want.Keys)
	done, err := a.restore(ctx, file, want)
	if known, _ := errors.AsType[*session.Error](err); known == session.ErrDiskLow { // a read-only disk has the same code
		err = session.ErrDiskLow.With("the restore isn't finished, because this node's disk is nearly full: free up space or grow " +
			"the disk on every node, and then restore the same backup with the same options, which continues where it stopped")
	}
	switch {
	case err != nil && ctx.Err() != nil:
		err = session.ErrOutcomeUnknown.With("this node is stopping before the restore has ended: send the same backup to another node, which continues the restore")
	case err != nil:
		a.cfg.Logger.Warn("restore failed", "error", err)
	default:
		a.cfg.Logger.Info("restore ended", "repeated", done.Repeated, "restored", done.Restored, "skipped_dead", done.Dead, "unchanged", done.Unchanged, "index", done.Index.String())
	}
	return done, err
}

func (a *Transfers) spool() string { return filepath.Join(a.cfg.DataDir, "spool") }

// archiveFile is an archive in a temporary file that has no name. Close frees its slot in Transfers.slots.
type archiveFile struct {
	*room.File
	slots chan struct{}
}

// Read implements io.Reader.
func (f archiveFile) Read(p []byte) (int, error) { return f.Send(p) }

// Close must be called exactly once.
func (f archiveFile) Close() error {
	defer func() { <-f.slots }()
	return f.File.Close()
}
