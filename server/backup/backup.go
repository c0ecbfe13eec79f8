// Package backup writes archives of the table: into a folder on a schedule (Schedule), and to and from clients of the HTTP API
// (Transfers). Stored lists the archives of all members.
//
// An archive never fills the disk or stops logins, and a folder that hangs never blocks the node.
package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
	"github.com/holdfastdb/holdfast/storage/room"
)

// Config is the configuration of a node's backups.
type Config struct {
	NodeID, DataDir string
	Dir             string                // the folder for archives; empty if there is none
	Every           time.Duration         // 0: only when an operator asks
	Keep            int                   // how many archives to keep in Dir
	KeepFree        int64                 // bytes that an archive must leave free if Dir is on a separate disk
	Room            *room.Room            // of the data directory's disk; may be nil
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
func writeArchive(ctx context.Context, file io.Seeker, to io.Writer, save SaveFunc) (at session.Index, size int64, err error) {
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

// spaceLimitedWriter fails with session.ErrDiskLow before an archive takes the space that must stay free.
// It's used only if the backup folder has its own disk. Otherwise, dataDisk sets the limit.
type spaceLimitedWriter struct {
	to               io.Writer
	dir              string
	keepFree         int64
	written, allowed int64
}

// Write implements io.Writer.
func (m *spaceLimitedWriter) Write(p []byte) (int, error) {
	if m.written+int64(len(p)) > m.allowed {
		more, keep := max(int64(len(p)), room.Step), cmp.Or(m.keepFree, room.DefaultFloor)
		if free, err := datadir.FreeBytes(m.dir); err == nil && free-more < keep {
			return 0, session.ErrDiskLow.With("%v", &room.Error{Written: m.written, Free: free, Floor: keep})
		}
		m.allowed = m.written + more
	}
	m.written += int64(len(p))
	return m.to.Write(p)
}
