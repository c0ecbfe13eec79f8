// Package backup writes archives of the table: into a folder on a schedule (Schedule), and to and from clients of the HTTP API
// (Transfers). Stored lists the archives of all members.
//
// An archive never fills the disk, and a folder that hangs never blocks the node.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// Config is the configuration of a node's backups.
type Config struct {
	NodeID, DataDir string
	Dir             string                // the folder for archives; empty if there is none
	Every           time.Duration         // 0: only when an operator asks
	Keep            int                   // how many archives to keep in Dir
	KeepFree        int64                 // bytes of disk space that an archive must leave free
	Recipients      encryption.Recipients // of the archives in Dir; without any, they are plaintext
	Save            SaveFunc
	// Cluster returns the id that is in the names of this cluster's archives. Archives with another id are never deleted. A
	// restore changes the id, so the archives from before a restore are kept.
	Cluster func() uint64
	Logger  *slog.Logger
}

// SaveFunc writes an archive of the table to w, and returns the index of the state that it contains.
type SaveFunc func(ctx context.Context, w io.Writer) (session.Index, error)

// writeArchive writes an archive to an empty file through the writer to, and leaves the file ready to be read from its start.
func writeArchive(ctx context.Context, file *os.File, to io.Writer, save SaveFunc) (at session.Index, size int64, err error) {
	at, err = save(ctx, to)
	if err != nil {
		return at, 0, err
	}
	size, err = file.Seek(0, io.SeekCurrent)
	if err != nil {
		return at, 0, err
	}
	_, err = file.Seek(0, io.SeekStart)
	return at, size, err
}

// archiveName returns the default file name of an archive.
func archiveName(at session.Index) string {
	return fmt.Sprintf("holdfast-%016x-%d.archive", at.Cluster, at.Index)
}

// enoughRoom returns session.ErrDiskLow if fewer than keepFree+wanted bytes are free on the disk that holds dir.
func enoughRoom(dir string, keepFree, wanted int64) error {
	free, err := datadir.FreeBytes(dir)
	if errors.Is(err, datadir.ErrNoDiskFigure) {
		return nil
	}
	if err == nil && free-keepFree < wanted {
		err = session.ErrDiskLow.With("not enough disk space on this node: a backup may need %d MiB, and %d MiB are free, of which %d MiB must stay free",
			(wanted+1<<20-1)>>20, free>>20, keepFree>>20) // an archive needs less than 1 MiB, but not 0
	}
	return err
}

// spaceCheckBytes is how many bytes spaceLimitedWriter writes between two checks of the free space.
const spaceCheckBytes = 16 << 20

// spaceLimitedWriter is a writer that fails with session.ErrDiskLow before the disk is full, so that an archive never
// causes a write of the table or the log to fail.
type spaceLimitedWriter struct {
	to       io.Writer
	dir      string
	keepFree int64
	left     int64 // bytes until the next check of the free space
}

// Write implements io.Writer.
func (m *spaceLimitedWriter) Write(p []byte) (int, error) {
	if m.left -= int64(len(p)); m.left <= 0 {
		if err := enoughRoom(m.dir, m.keepFree, spaceCheckBytes); err != nil {
			return 0, err
		}
		m.left = spaceCheckBytes
	}
	return m.to.Write(p)
}
