//go:build linux || darwin || freebsd

package datadir

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// FreeBytes returns how many bytes this process may still write to the disk that holds dir.
func FreeBytes(dir string) (int64, error) {
	free, _, err := DiskSpace(dir)
	return free, err
}

// DiskSpace returns the result of FreeBytes and the size of the disk.
func DiskSpace(dir string) (free, size int64, err error) {
	file, err := os.Open(dir)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	disk, err := DiskOf(file)
	return disk.Free, disk.Size, err
}

// DiskOf describes the disk that holds an open directory, even if the directory was deleted, or if another disk was mounted
// at its path.
func DiskOf(dir *os.File) (Disk, error) {
	var stat unix.Statfs_t
	if err := durable.Uninterrupted(func() error { return unix.Fstatfs(int(dir.Fd()), &stat) }); err != nil {
		return Disk{}, err
	}
	return diskFrom(&stat)
}

// diskFrom returns ErrNoDiskFigure if the file system does not know its size, as some network drives.
func diskFrom(stat *unix.Statfs_t) (Disk, error) {
	const readOnly = 1 // ST_RDONLY on Linux, MNT_RDONLY on the other systems
	disk := Disk{
		Free: int64(stat.Bavail) * blockBytes(stat), Size: int64(stat.Blocks) * blockBytes(stat), ReadOnly: stat.Flags&readOnly != 0,
	}
	if disk.Size == 0 {
		return disk, ErrNoDiskFigure
	}
	return disk, nil
}

// allocated returns how many bytes a file takes up on its disk.
func allocated(file fs.FileInfo) int64 {
	stat, ok := file.Sys().(*syscall.Stat_t)
	if !ok {
		return file.Size()
	}
	return stat.Blocks * 512 // always in this unit
}
