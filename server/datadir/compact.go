package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/boltfile"
)

// CompactFiles rewrites the table and the log of a stopped node without their free pages. With trimLog, it first deletes the log
// entries that the table includes. It passes the result for each file to the callback.
func CompactFiles(dir string, trimLog bool, done func(name string, r boltfile.Result)) (err error) {
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	lock, err := LockDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := RejectDamaged(dir); err != nil {
		return err
	}
	if err := RemoveUnfinishedCopies(dir); err != nil {
		return err
	}
	if trimLog {
		if err := dropApplied(dir); err != nil {
			return fmt.Errorf("trim the log: %w", err)
		}
		if err := storage.MoveBuffered(filepath.Join(dir, TableFile)); err != nil {
			return err
		}
	}
	for _, file := range []struct {
		name    string
		inspect func(path string) error
	}{{TableFile, storage.Inspect}, {cluster.LogFile, cluster.InspectLogFile}} {
		path := filepath.Join(dir, file.name)
		if err := file.inspect(path); err != nil {
			return fmt.Errorf("compact %s: %w", path, err)
		}
		r, err := boltfile.Compact(path, FreeBytes)
		if err != nil {
			return err
		}
		done(file.name, r)
	}
	return nil
}

// RemoveUnfinishedCopies frees the space that a killed compaction or import has left in use. The caller must have locked dir.
func RemoveUnfinishedCopies(dir string) (err error) {
	for _, name := range []string{TableFile + boltfile.Suffix, cluster.LogFile + boltfile.Suffix, TableFile + ".import"} {
		err = errors.Join(err, RemoveIfThere(filepath.Join(dir, name)))
	}
	return err
}

func dropApplied(dir string) error {
	path := filepath.Join(dir, TableFile)
	if err := storage.Inspect(path); err != nil { // the log may be needed to rebuild a damaged table
		return err
	}
	point, err := storage.PointOf(path)
	if err == nil {
		_, err = cluster.TrimLog(dir, point.Index)
	}
	return err
}
