//go:build darwin || freebsd

package datadir

import "golang.org/x/sys/unix"

// blockBytes returns the unit in which the file system counts its space.
func blockBytes(stat *unix.Statfs_t) int64 { return int64(stat.Bsize) }
