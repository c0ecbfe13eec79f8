//go:build !unix

package socket

import (
	"errors"
	"net"
)

// Supported reports whether TryRead works on this system.
const Supported = false

// Direct returns the connection unchanged.
func Direct(conn net.Conn) net.Conn { return conn }

// TryRead always fails.
func TryRead(uintptr, []byte) (n int, ready bool, err error) { return 0, true, errors.ErrUnsupported }
