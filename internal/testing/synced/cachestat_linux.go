package synced

import (
	"os"

	"golang.org/x/sys/unix"
)

// unsynced returns how many pages of a file the kernel still has to write to disk.
func unsynced(path string) (pages uint64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	var all unix.CachestatRange // the zero value covers the whole file
	var stat unix.Cachestat_t
	if err := unix.Cachestat(uint(file.Fd()), &all, &stat, 0); err != nil {
		return 0, os.NewSyscallError("cachestat", err)
	}
	return stat.Dirty + stat.Writeback, nil
}
