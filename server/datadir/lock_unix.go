//go:build linux || darwin || freebsd

package datadir

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// LockDir locks a data directory for this process until the result is closed. Without the lock, `holdfast heal` could
// replace a file that a running server has open, and the server would continue to write to the old file. If the file
// system cannot lock directories, LockDir does nothing, and only the table and the log have locks of their own.
func LockDir(dir string) (*DirLock, error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	err = durable.Uninterrupted(func() error { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) })
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, ErrDirInUse), file.Close())
	}
	return &DirLock{file}, nil
}

// DirLock is an open, locked directory.
type DirLock struct{ *os.File }

// Close releases the lock. Closing the file isn't enough, because a child process that is just starting shares it.
func (l *DirLock) Close() error {
	_ = unix.Flock(int(l.Fd()), unix.LOCK_UN)
	return l.File.Close()
}

// LockedByThisUser reports whether a directory belongs to this user, and a process has locked it with LockDir.
func LockedByThisUser(dir string) bool {
	var stat unix.Stat_t
	if unix.Stat(dir, &stat) != nil || int(stat.Uid) != os.Geteuid() {
		return false
	}
	lock, err := LockDir(dir)
	if err == nil {
		lock.Close()
	}
	return errors.Is(err, ErrDirInUse)
}
