//go:build unix

package redis

import (
	"io"
	"syscall"
)

const canTryRead = true

// tryRead reads what has arrived at a non-blocking socket. If nothing has, "ready" is false.
func tryRead(fd uintptr, into []byte) (n int, ready bool, err error) {
	for {
		switch n, err = syscall.Read(int(fd), into); {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			return 0, false, nil
		case err != nil:
			return 0, true, err
		case n == 0:
			return 0, true, io.EOF
		default:
			return n, true, nil
		}
	}
}
