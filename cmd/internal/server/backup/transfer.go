package backup

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// maxArchives limits how many archives a node makes or sends at the same time: each needs a processor and disk space.
const maxArchives = 2

// Transfers makes and restores backups for the HTTP API. It writes an archive to a temporary file before it
// sends it: making an archive holds a read transaction of bbolt open, and the table's file grows until that transaction
// ends. If the archive were sent directly, a slow client would keep the transaction open for long.
type Transfers struct {
	cfg      Config
	restore  RestoreFunc
	table    func() storage.Stats
	slots    chan struct{} // holds one value for each archive that is being made or sent
	restores chan struct{} // holds one value while a restore runs
}

// RestoreFunc restores an archive, as admin.Admin.Restore does.
type RestoreFunc func(ctx context.Context, archive io.ReadSeeker, sessions string) (session.RestoreOutcome, error)

// NewTransfers returns the implementation of operator.Archives. It estimates the size of an archive from the table's statistics.
func NewTransfers(cfg Config, restore RestoreFunc, table func() storage.Stats) *Transfers {
	return &Transfers{cfg: cfg, restore: restore, table: table, slots: make(chan struct{}, maxArchives), restores: make(chan struct{}, 1)}
}

// Save implements operator.Archives.
func (a *Transfers) Save(ctx context.Context) (operator.Archive, error) {
	select {
	case a.slots <- struct{}{}:
	default:
		return operator.Archive{}, session.ErrOverloaded.With("this node is already writing or sending %d backups: try again later, or use another node", maxArchives)
	}
	file, err := durable.TempFile(a.spool())
	if err != nil {
		<-a.slots
		return operator.Archive{}, err
	}
	kept := archiveFile{file, a.slots}
	if err := a.room(filepath.Dir(file.Name())); err != nil {
		return operator.Archive{}, errors.Join(err, kept.Close())
	}
	at, size, err := writeArchive(ctx, file, &spaceLimitedWriter{to: file, dir: filepath.Dir(file.Name()), keepFree: a.cfg.KeepFree}, a.cfg.Save)
	if err != nil {
		return operator.Archive{}, errors.Join(err, kept.Close())
	}
	return operator.Archive{ReadCloser: kept, Size: size, Name: archiveName(at), Index: at}, nil
}

// Restore implements operator.Archives.
func (a *Transfers) Restore(ctx context.Context, archive io.Reader, sessions string) (session.RestoreOutcome, error) {
	select {
	case a.restores <- struct{}{}:
		defer func() { <-a.restores }()
	default:
		return session.RestoreOutcome{}, session.ErrOverloaded.With("a restore is in progress on this node: wait until it has ended")
	}
	file, err := durable.TempFile(a.spool())
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	defer file.Close()
	size, err := io.Copy(&spaceLimitedWriter{to: file, dir: filepath.Dir(file.Name()), keepFree: a.cfg.KeepFree}, archive)
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	a.cfg.Logger.Info("restore started", "archive_bytes", size, "sessions", sessions)
	done, err := a.restore(ctx, file, sessions)
	switch {
	case err != nil && ctx.Err() != nil:
		err = session.ErrOutcomeUnknown.With("this node is stopping before the restore has ended: send the same backup to another node, which continues the restore")
	case err != nil:
		a.cfg.Logger.Warn("restore failed", "error", err)
	default:
		a.cfg.Logger.Info("restore ended", "restored", done.Restored, "skipped_dead", done.Dead, "unchanged", done.Unchanged, "index", done.Index.String())
	}
	return done, err
}

func (a *Transfers) spool() string { return filepath.Join(a.cfg.DataDir, "spool") }

// room returns session.ErrDiskLow if the disk that holds dir probably has no space for an archive.
func (a *Transfers) room(dir string) error {
	figures := a.table()
	used := figures.FileBytes - int64(figures.FreePages)*int64(os.Getpagesize())
	return enoughRoom(dir, a.cfg.KeepFree, used/2) // an archive is smaller than the table: it has no indexes and is compressed
}

// archiveFile is an archive in a temporary file that has no name. Close frees its slot in Transfers.slots.
type archiveFile struct {
	*os.File
	slots chan struct{}
}

// Close must be called exactly once.
func (f archiveFile) Close() error {
	defer func() { <-f.slots }()
	return f.File.Close()
}
