package httpconn

import (
	"errors"
	"fmt"
	"math"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// refuseNewConnections makes the kernel refuse new connections to a listener: it binds the listener to a network interface
// that does not exist. TCP handshakes that have begun can complete, and established connections can still be accepted.
// Since Linux 5.7 this needs no privileges. Closing the listener instead would reset the connections that wait to be accepted.
func refuseNewConnections(ln net.Listener) error {
	return withSocket(ln, func(fd int) error {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, math.MaxInt32); err != nil {
			return fmt.Errorf("reject new connections to %s: %w", ln.Addr(), err)
		}
		return nil
	})
}

// notAccepted returns how many established connections of a listener wait to be accepted. For a listening socket, Linux
// reports that number in the field for unacknowledged segments.
func notAccepted(ln net.Listener) (n int, err error) {
	err = withSocket(ln, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			n = int(info.Unacked)
		}
		return err
	})
	return n, err
}

// withSocket calls a function with the file descriptor of a listener.
func withSocket(ln net.Listener, use func(fd int) error) error {
	socket, ok := ln.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	return errors.Join(raw.Control(func(fd uintptr) { failed = use(int(fd)) }), failed)
}
