//go:build unix

package durable

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// InheritOwner gives a new file or directory the owner and group of the directory that
// contains it, if this process runs as root. So a service that runs as another user can open
// what an operator's command has written for it.
func InheritOwner(file *os.File) error {
	if os.Geteuid() != 0 {
		return nil
	}
	dir, err := os.Stat(filepath.Dir(file.Name()))
	if err != nil {
		return err
	}
	return keepOwner(file, dir)
}

// keepOwner gives the new file the owner and group of another one, unless it already has
// them. It rejects a file with a second name: somebody who may write to the directory could
// otherwise make root give away any file of the same disk.
func keepOwner(next *os.File, other fs.FileInfo) error {
	want, ok := other.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	stat, err := next.Stat()
	if err != nil {
		return err
	}
	has, ok := stat.Sys().(*syscall.Stat_t)
	switch {
	case !ok || has.Uid == want.Uid && has.Gid == want.Gid:
		return nil
	case stat.Mode().IsRegular() && has.Nlink > 1:
		return fmt.Errorf("%s has another name (a hard link), so its owner is not changed", next.Name())
	}
	return next.Chown(int(want.Uid), int(want.Gid))
}

// openItself opens the file at path for reading, and fails if the path is a symbolic link.
func openItself(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
}
