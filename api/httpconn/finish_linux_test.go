package httpconn

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// After refuseNewConnections, connections that the kernel has already established can still be accepted, and new ones are
// refused. This must not need privileges: a node has none.
func TestListener_RejectsNewConnectionsButKeepsBacklog(t *testing.T) {
	for _, network := range []string{"tcp4", "tcp6"} {
		t.Run(network, func(t *testing.T) {
			var plain net.ListenConfig
			plain.SetMultipathTCP(false)
			ln, err := plain.Listen(t.Context(), network, map[string]string{"tcp4": "127.0.0.1:0", "tcp6": "[::1]:0"}[network])
			if network == "tcp6" && (errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)) {
				t.Skip("NOT CHECKED: no IPv6 here")
			}
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			early := must.Get(net.Dial(network, ln.Addr().String()))(t)
			defer early.Close()
			must.Do(t, withoutPrivileges(t, func() error { return refuseNewConnections(ln) }))
			if late, err := net.DialTimeout(network, ln.Addr().String(), 10*time.Second); !errors.Is(err, syscall.ECONNREFUSED) {
				if err == nil {
					late.Close()
				}
				t.Errorf("a new connection: %v, want a refused one", err)
			}
			must.Get(early.Write([]byte("x")))(t)
			accepted := must.Get(ln.Accept())(t)
			defer accepted.Close()
			var got [1]byte
			if _, err := accepted.Read(got[:]); err != nil || got[0] != 'x' {
				t.Errorf("read %q, %v", got, err)
			}
		})
	}
}

// withoutPrivileges calls a function in a thread that has no capabilities.
func withoutPrivileges(t *testing.T, call func() error) error {
	t.Helper()
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlock it, so that the thread ends with this goroutine
		header, none := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
		if err := unix.Capset(&header, &none[0]); err != nil {
			result <- err
			return
		}
		result <- call()
	}()
	return <-result
}
