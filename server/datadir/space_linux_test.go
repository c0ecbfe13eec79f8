package datadir

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDiskFrom_UsesFragmentSize(t *testing.T) {
	disk, err := diskFrom(&unix.Statfs_t{Blocks: 1000, Bavail: 10, Bsize: 1 << 20, Frsize: 4096}) // as on NFS
	if err != nil || disk != (Disk{Free: 10 * 4096, Size: 1000 * 4096}) {
		t.Errorf("%+v, %v", disk, err)
	}
	if disk, err := diskFrom(&unix.Statfs_t{Frsize: 4096, Flags: unix.ST_RDONLY}); !errors.Is(err, ErrNoDiskFigure) || !disk.ReadOnly {
		t.Errorf("a drive that does not know its size: %+v, %v", disk, err)
	}
}
