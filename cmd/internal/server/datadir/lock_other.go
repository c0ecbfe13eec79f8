//go:build !linux && !darwin && !freebsd

package datadir

import "os"

// LockDir locks nothing, because this system cannot lock a directory. The table and the log have locks of their own.
func LockDir(dir string) (*os.File, error) { return os.Open(dir) }

// LockedByThisUser reports false, because LockDir locks nothing.
func LockedByThisUser(string) bool { return false }
