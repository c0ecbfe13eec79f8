//go:build !linux

package node

import "io"

// holdPort does nothing: other systems do not let two sockets have one port.
func holdPort(string) (io.Closer, error) { return io.NopCloser(nil), nil }
