//go:build !race

package socket

import (
	"syscall"
	"unsafe"
)

func read(fd uintptr, into []byte) (int, error)  { return rawCall(syscall.SYS_READ, fd, into) }
func write(fd uintptr, data []byte) (int, error) { return rawCall(syscall.SYS_WRITE, fd, data) }

func rawCall(number, fd uintptr, data []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(data))), uintptr(len(data)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
