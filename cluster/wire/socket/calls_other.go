//go:build unix && (!linux || race)

package socket

import "syscall"

// This file uses ordinary system calls, for two cases. Systems other than Linux don't guarantee that raw calls keep working. And the
// race detector relies on package syscall to learn that goroutines synchronize through a socket.

func read(fd uintptr, into []byte) (int, error)  { return syscall.Read(int(fd), into) }
func write(fd uintptr, data []byte) (int, error) { return syscall.Write(int(fd), data) }
