//go:build !(linux || darwin || freebsd)

package datadir

import (
	"io/fs"
	"os"
)

func FreeBytes(string) (int64, error) { return 0, ErrNoDiskFigure }

func DiskSpace(string) (free, size int64, err error) { return 0, 0, ErrNoDiskFigure }

func DiskOf(*os.File) (Disk, error) { return Disk{}, ErrNoDiskFigure }

// allocated returns the size of a file, because this system does not tell how many bytes it takes up.
func allocated(file fs.FileInfo) int64 { return file.Size() }
