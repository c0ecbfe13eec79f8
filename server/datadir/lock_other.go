//go:build !linux && !darwin && !freebsd

package datadir

import "os"

// LockDir locks nothing, because this system cannot lock a directory. The table and the log have locks of their own.
func LockDir(dir string) (*DirLock, error) {
	file, err := os.Open(dir)
	return &DirLock{file}, err
}

// DirLock is an open directory.
type DirLock struct{ *os.File }

// LockedByThisUser reports false, because LockDir locks nothing.
func LockedByThisUser(string) bool { return false }
