package node

import (
	"errors"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// holdPort reserves a port that this node opens later. Otherwise, the system could use it for an outgoing connection
// meanwhile. Until the node listens, the system refuses connections to the port.
func holdPort(addr string) (io.Closer, error) {
	at, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return nil, err
	}
	family, where := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: at.Port, Addr: [16]byte(at.IP.To16())})
	if ip := at.IP.To4(); ip != nil {
		family, where = unix.AF_INET, &unix.SockaddrInet4{Port: at.Port, Addr: [4]byte(ip)}
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	socket := os.NewFile(uintptr(fd), addr)
	// With SO_REUSEADDR, which listeners have, too, this node can open the port while this socket holds it.
	if err := errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.Bind(fd, where)); err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return socket, nil
}
