//go:build unix && (!linux || race)

package socket

import "syscall"

// These are ordinary system calls. Only Linux promises that raw ones keep working, and the race detector must see that a
// write happens before the read that receives it.

func read(fd uintptr, into []byte) (int, error)  { return syscall.Read(int(fd), into) }
func write(fd uintptr, data []byte) (int, error) { return syscall.Write(int(fd), data) }
