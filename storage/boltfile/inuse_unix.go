//go:build linux || darwin || freebsd

package boltfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// InUse reports whether a process holds bbolt's lock on the file.
func InUse(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer unlockAndClose(file)
	return errors.Is(flock(file), unix.EWOULDBLOCK)
}

// lock takes bbolt's lock on the file until unlockAndClose. It reports whether it succeeded.
func lock(file *os.File) bool { return flock(file) == nil }

func flock(file *os.File) error { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// unlockAndClose unlocks explicitly, because a child process that is just starting shares the file.
func unlockAndClose(file *os.File) {
	_ = unix.Flock(int(file.Fd()), unix.LOCK_UN)
	_ = file.Close()
}
