package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestReason_IsStableAcrossAttempts(t *testing.T) {
	there := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 2), Port: 7001}
	for _, test := range []struct {
		cause error
		want  string
	}{
		{context.DeadlineExceeded, "no answer"},
		{&net.OpError{Op: "dial", Net: "tcp", Addr: there, Err: os.ErrDeadlineExceeded}, "no answer"},
		{&net.OpError{Op: "dial", Net: "tcp", Addr: there, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}, "connect: connection refused"},
		{&net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Name: "n2", IsNotFound: true}}, "no such host name"},
		{&net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Name: "n2", Err: "read udp 192.0.2.1:40001->192.0.2.53:53: connection refused"}}, "the name server is not working"},
		{&net.OpError{Op: "read", Net: "tcp", Source: &net.TCPAddr{Port: 40001}, Addr: there, Err: syscall.ECONNRESET}, "connection reset by peer"},
		{errors.New("another node answered"), "another node answered"},
	} {
		err := notSent("n2", fmt.Errorf("no connection for the next 12ms: %w", &dialError{test.cause}))
		if got := Reason(err); got != test.want {
			t.Errorf("%v: %q, want %q", err, got, test.want)
		}
	}
}
