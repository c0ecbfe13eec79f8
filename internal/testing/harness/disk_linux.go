package harness

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// FillDisk creates a file that leaves only the given number of bytes of its disk free. A node may write at the same time, so
// the space may run out before the file is complete. A smaller file is then created.
func FillDisk(ballast string, leave int64) error {
	file, err := os.OpenFile(ballast, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	var space unix.Statfs_t
	if err := unix.Fstatfs(int(file.Fd()), &space); err != nil {
		return err
	}
	for take := int64(space.Bavail)*space.Frsize - leave; take > 0; take -= 64 << 10 {
		if err := unix.Fallocate(int(file.Fd()), 0, 0, take); !errors.Is(err, unix.ENOSPC) {
			return err
		}
	}
	return errors.New("the disk has less free space than should be left")
}
