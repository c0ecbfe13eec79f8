package wire

import (
	"net"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// eachEnd calls a function with the file descriptor of each end of a connection.
func eachEnd(t *testing.T, check func(end string, fd int)) {
	_, l, d, key := target(t, silent)
	a := newMux(t, "a", d, newAuthority(t, "a", key), silent)
	here, there := connect(t, a, "b", l, "test/1")
	for end, conn := range map[string]net.Conn{"who dials": here, "who accepts": there} {
		raw := must.Get(conn.(*Conn).raw.(syscall.Conn).SyscallConn())(t)
		must.Do(t, raw.Control(func(fd uintptr) { check(end, int(fd)) }))
	}
}

// Larger packets could get lost on the way through a VPN. The kernel reports the segment size
// without the 12 bytes of TCP timestamps.
func TestSocket_LimitsSegmentSize(t *testing.T) {
	eachEnd(t, func(end string, fd int) {
		if size, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_MAXSEG); err != nil || size > segmentBytes {
			t.Errorf("%s sends segments of %d bytes: %v", end, size, err)
		}
	})
}

func TestSocket_RetransmitsQuickly(t *testing.T) {
	eachEnd(t, func(end string, fd int) {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, tcpDelackMax, acknowledgeAfter); err != nil {
			t.Skip("NOT CHECKED: when lost packets are sent again: this kernel cannot acknowledge at once: ", err)
		}
		after, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, tcpRTOMin)
		if err != nil || after < resendAfter || after > 2*resendAfter { // the kernel rounds the time up to whole clock ticks
			t.Errorf("%s sends again after %d µs: %v", end, after, err)
		}
	})
}
