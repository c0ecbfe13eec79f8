//go:build !linux && !darwin && !freebsd

package boltfile

import "os"

// InUse always returns false. On this system, only an attempt to open the file with bbolt
// shows whether another process uses the file.
func InUse(string) bool { return false }

// lock always returns false. StoreFreeList needs the lock, so it does nothing on this system.
func lock(*os.File) bool { return false }

func unlockAndClose(file *os.File) { _ = file.Close() }
