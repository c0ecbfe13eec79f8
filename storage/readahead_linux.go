package storage

import (
	"os"

	"golang.org/x/sys/unix"
)

// openForAdvice opens a file, and returns a function that makes the system read a part of it in the background. The file is nil if
// that isn't possible.
func openForAdvice(path string) (_ *os.File, willNeed func(offset, length int64)) {
	file, err := os.Open(path)
	if err != nil {
		return nil, nil
	}
	fd := int(file.Fd())
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) // advice that fails costs only time
	return file, func(offset, length int64) { _ = unix.Fadvise(fd, offset, length, unix.FADV_WILLNEED) }
}
