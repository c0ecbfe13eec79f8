package datadir

import "golang.org/x/sys/unix"

// blockBytes returns the unit in which the file system counts its space. Bsize is the best size of a write, which is much
// larger on some network drives.
func blockBytes(stat *unix.Statfs_t) int64 {
	if stat.Frsize == 0 { // very old kernels
		return stat.Bsize
	}
	return stat.Frsize
}
