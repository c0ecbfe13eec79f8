package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// archiveMountFile is the name of the file in the data directory that ArchiveMount writes.
const archiveMountFile = "archives-mount"

// ArchiveMount remembers at which folder the disk for archives is mounted. While such a disk is not mounted, its folder still
// exists, and archives would fill the disk that holds the folder.
type ArchiveMount struct{ DataDir string }

// Check returns an error if earlier archives in dir went to another disk that is not mounted now.
func (m ArchiveMount) Check(dir string) error {
	file := filepath.Join(m.DataDir, archiveMountFile)
	raw, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	before, dir := strings.TrimSpace(string(raw)), realPath(dir)
	if !strings.HasPrefix(dir+"/", before+"/") {
		return nil // --snapshot-dir has changed
	}
	now, apart, err := mountOf(dir, m.DataDir)
	if err != nil || apart && len(now) >= len(before) {
		return err
	}
	return fmt.Errorf("the disk for backups is not mounted at %s: mount it, or delete %s if backups should go to the disk that is there now", before, file)
}

// Remember stores where the disk is mounted to which an archive in dir was written. It stores nothing if this is the disk of
// the data directory or the root disk, which are always mounted.
func (m ArchiveMount) Remember(dir string) error {
	now, apart, err := mountOf(realPath(dir), m.DataDir)
	if err != nil || !apart || now == "/" {
		return err
	}
	file, content := filepath.Join(m.DataDir, archiveMountFile), now+"\n"
	if raw, err := os.ReadFile(file); err == nil && string(raw) == content {
		return nil
	}
	return durable.Replace(file, []byte(content))
}

// realPath resolves the symbolic links in a path whose last elements may not exist.
func realPath(path string) string {
	real, err := filepath.EvalSymlinks(path)
	if parent := filepath.Dir(path); err != nil && parent != path {
		return filepath.Join(realPath(parent), filepath.Base(path))
	}
	return real
}
