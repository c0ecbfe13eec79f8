package datadir

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// allocate reserves size bytes on the disk for the file, if the file system supports that.
func allocate(file *os.File, size int64) error {
	err := durable.Uninterrupted(func() error { return unix.Fallocate(int(file.Fd()), 0, 0, size) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
