//go:build unix

package socket

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/scripts/harness/must"
)

// pair returns both ends of a TCP connection.
func pair(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	near = must.Get(net.Dial("tcp", listener.Addr().String()))(t).(*net.TCPConn)
	far = must.Get(listener.Accept())(t).(*net.TCPConn)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

// net/http and crypto/tls decide by the type, the operation, and the cause of an error whether a connection is still usable.
func TestResultsAreThoseOfThePackageNet(t *testing.T) {
	reset := func(far *net.TCPConn) { _, _ = far.SetLinger(0), far.Close() }
	readSome := func(c net.Conn) (int, error) { return c.Read(make([]byte, 8)) }
	for name, use := range map[string]func(c net.Conn, far *net.TCPConn) (int, error){
		"a short read":   func(c net.Conn, far *net.TCPConn) (int, error) { _, _ = far.Write([]byte("abc")); return readSome(c) },
		"an empty read":  func(c net.Conn, _ *net.TCPConn) (int, error) { return c.Read(nil) },
		"an empty write": func(c net.Conn, _ *net.TCPConn) (int, error) { return c.Write(nil) },
		"the end":        func(c net.Conn, far *net.TCPConn) (int, error) { _ = far.Close(); return readSome(c) },
		"a reset":        func(c net.Conn, far *net.TCPConn) (int, error) { reset(far); return readSome(c) },
		"a write after a reset": func(c net.Conn, far *net.TCPConn) (int, error) {
			reset(far)
			_, _ = readSome(c)
			return c.Write([]byte("abc"))
		},
		"a read until the deadline": func(c net.Conn, _ *net.TCPConn) (int, error) {
			_ = c.SetDeadline(time.Now().Add(time.Millisecond))
			return readSome(c)
		},
		"a read after a timeout": func(c net.Conn, far *net.TCPConn) (int, error) {
			_ = c.SetDeadline(time.Unix(1, 0))
			_, _ = readSome(c)
			_ = c.SetDeadline(time.Time{})
			_, _ = far.Write([]byte("abc"))
			return readSome(c)
		},
		"a write that nobody reads": func(c net.Conn, _ *net.TCPConn) (int, error) {
			_ = c.SetDeadline(time.Now().Add(20 * time.Millisecond))
			_, err := c.Write(make([]byte, 64<<20))
			return 0, err
		},
		"a close during a read": func(c net.Conn, _ *net.TCPConn) (int, error) {
			time.AfterFunc(time.Millisecond, func() { _ = c.Close() })
			return readSome(c)
		},
		"a write after a close": func(c net.Conn, _ *net.TCPConn) (int, error) { _ = c.Close(); return c.Write([]byte("abc")) },
	} {
		outcome := func(wrap func(net.Conn) net.Conn) string {
			near, far := pair(t)
			n, err := use(wrap(near), far)
			text := fmt.Sprintf("%d, %T: %v", n, err, err)
			if failed, ok := err.(net.Error); ok {
				text += fmt.Sprint(failed.Timeout(), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed))
			}
			return strings.NewReplacer(near.LocalAddr().String(), "near", far.LocalAddr().String(), "far").Replace(text)
		}
		if got, want := outcome(Direct), outcome(func(c net.Conn) net.Conn { return c }); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestConcurrentWritesArriveWhole(t *testing.T) {
	near, far := pair(t)
	must.Do(t, near.SetWriteBuffer(64<<10)) // so that each write has to wait several times
	sender, receiver := Direct(near), Direct(far)
	data := make([]byte, 4*maxCallBytes+1)
	must.Get(rand.NewChaCha8([32]byte{}).Read(data))(t)
	const writers = 3
	go func() {
		var writing sync.WaitGroup
		for range writers {
			writing.Go(func() {
				if n, err := sender.Write(data); n != len(data) || err != nil {
					t.Errorf("wrote %d bytes: %v", n, err)
				}
			})
		}
		writing.Wait()
		_ = sender.Close()
	}()
	if got := must.Get(io.ReadAll(receiver))(t); !bytes.Equal(got, bytes.Repeat(data, writers)) {
		t.Errorf("received %d bytes that differ from what was written", len(got))
	}
}

func TestReadsAndWritesAllocateNothing(t *testing.T) {
	near, far := pair(t)
	sender, receiver, buffer := Direct(near), Direct(far), make([]byte, 1)
	if n := testing.AllocsPerRun(100, func() { _, _ = sender.Write(buffer); _, _ = receiver.Read(buffer) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
