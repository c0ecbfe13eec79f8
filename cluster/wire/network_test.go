package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var silent = slog.New(slog.DiscardHandler)

// limit is how long a test waits for something that must happen.
const limit = 20 * time.Second

func within(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// directory contains the addresses of a test's nodes. Those of one node are separated by spaces.
type directory struct{ addrs sync.Map }

func (d *directory) find(id string) []string {
	if addr, ok := d.addrs.Load(id); ok {
		return strings.Split(addr.(string), " ")
	}
	return nil
}

func newAuthority(t testing.TB, id string, keys ...pki.Key) *pki.Authority {
	t.Helper()
	return must.Get(pki.Open(pki.Config{NodeID: id, Keys: keys}))(t)
}

// world returns the Network of the node with this id. All nodes of one world can reach each
// other.
type world func(t *testing.T, id string) Network

func realWorld(t *testing.T) world {
	key := pki.NewKey()
	d := new(directory)
	return func(t *testing.T, id string) Network {
		t.Helper()
		return newMux(t, id, d, newAuthority(t, id, key), silent)
	}
}

func newMux(t testing.TB, id string, d *directory, a Authority, log *slog.Logger) *Mux {
	t.Helper()
	m := must.Get(OpenMux(MuxConfig{Addr: "127.0.0.1:0", Authority: a, Resolve: d.find, Logger: log}))(t)
	d.addrs.Store(id, m.Addr().String())
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

func memoryWorld(t *testing.T) world {
	memory := simnet.New()
	return func(t *testing.T, id string) Network {
		t.Helper()
		n := memory.Node(id)
		t.Cleanup(func() { _ = n.Close() })
		return n
	}
}

// inBoth runs a test with a real network (Mux) and with a simulated one (simnet). Both must
// behave in the same way.
func inBoth(t *testing.T, test func(*testing.T, world)) {
	t.Run("mux", func(t *testing.T) { test(t, realWorld(t)) })
	t.Run("memory", func(t *testing.T) { test(t, memoryWorld(t)) })
}

func listen(t *testing.T, n Network, protocol string) net.Listener {
	t.Helper()
	l := must.Get(n.Listen(protocol))(t)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// connect opens a connection from one node to another, and returns both ends.
func connect(t *testing.T, from Network, to string, l net.Listener, protocol string) (dialled, accepted net.Conn) {
	t.Helper()
	accepting := make(chan net.Conn, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			conn = nil
		}
		accepting <- conn
	}()
	ctx := within(t)
	dialled = must.Get(from.Dial(ctx, to, protocol))(t)
	select {
	case accepted = <-accepting:
	case <-ctx.Done():
	}
	if accepted == nil {
		t.Fatal("not accepted")
	}
	t.Cleanup(func() { _ = dialled.Close(); _ = accepted.Close() })
	return dialled, accepted
}

func TestNetwork_CarriesBytesAndIdentifiesPeers(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		other := listen(t, b, "other/1")
		l := listen(t, b, "test/1")
		here, there := connect(t, a, "b", l, "test/1")
		if PeerID(here) != "b" || PeerID(there) != "a" {
			t.Errorf("peers are %q and %q", PeerID(here), PeerID(there))
		}
		sent := bytes.Repeat([]byte("0123456789"), 300_000) // larger than all buffers
		for _, pair := range [][2]net.Conn{{here, there}, {there, here}} {
			var writing sync.WaitGroup
			writing.Go(func() {
				if _, err := pair[0].Write(sent); err != nil {
					t.Error(err)
				}
			})
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(pair[1], got); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("something else arrived: %v", err)
			}
			writing.Wait()
		}
		_ = other
	})
}

func TestNetwork_KeepsProtocolsApart(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		one, two := listen(t, b, "one/1"), listen(t, b, "two/1")
		for name, l := range map[string]net.Listener{"one/1": one, "two/1": two} {
			here, there := connect(t, a, "b", l, name)
			must.Get(here.Write([]byte(name)))(t)
			got := make([]byte, len(name))
			if _, err := io.ReadFull(there, got); err != nil || string(got) != name {
				t.Errorf("%s got %q, %v", name, got, err)
			}
		}
		if _, err := b.Listen("one/1"); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("second listener: %v", err)
		}
		must.Do(t, one.Close())
		if _, err := a.Dial(within(t), "b", "one/1"); err == nil {
			t.Error("dialled a protocol that is no longer served")
		}
		if _, err := one.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("accept after close: %v", err)
		}
		if _, err := b.Listen("one/1"); err != nil {
			t.Errorf("listen again: %v", err)
		}
	})
}

func TestNetwork_DialFailsForAbsentNodes(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		if _, err := a.Dial(within(t), "nobody", "test/1"); err == nil {
			t.Error("dialled an unknown node")
		}
		if _, err := a.Dial(within(t), "b", "test/1"); err == nil {
			t.Error("dialled a node that serves nothing")
		}
		listen(t, b, "test/1")
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := a.Dial(ended, "b", "test/1"); !errors.Is(err, context.Canceled) {
			t.Errorf("ended context: %v", err)
		}
		must.Do(t, b.Close())
		if _, err := a.Dial(within(t), "b", "test/1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialled a closed node: %v, want a refused connection", err)
		}
		must.Do(t, a.Close())
		if err := a.Close(); err != nil {
			t.Errorf("second close: %v", err)
		}
		if _, err := a.Dial(within(t), "b", "test/1"); err == nil {
			t.Error("a closed node dialled")
		}
		if _, err := a.Listen("test/1"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a closed node listens: %v", err)
		}
	})
}

func TestNetwork_DeadlinesInterruptReadsAndWrites(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		here, there := connect(t, a, "b", listen(t, b, "test/1"), "test/1")
		past := time.Now().Add(-time.Second)
		must.Do(t, here.SetReadDeadline(past))
		if _, err := here.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read past its deadline: %v", err)
		}
		must.Do(t, here.SetReadDeadline(time.Time{}))
		must.Get(there.Write([]byte("x")))(t)
		if _, err := io.ReadFull(here, make([]byte, 1)); err != nil {
			t.Errorf("read after the deadline was taken away: %v", err)
		}
		// A new deadline also interrupts a read that is already waiting.
		reading := make(chan error, 1)
		go func() {
			_, err := here.Read(make([]byte, 1))
			reading <- err
		}()
		must.Do(t, here.SetReadDeadline(time.Now().Add(20*time.Millisecond)))
		if err := <-reading; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read under way: %v", err)
		}
		// The other node reads nothing, so a write waits when the buffers are full.
		must.Do(t, here.SetWriteDeadline(time.Now().Add(50*time.Millisecond)))
		var err error
		for err == nil {
			_, err = here.Write(make([]byte, 1<<20))
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("write past its deadline: %v", err)
		}
	})
}

func TestNetwork_CloseEndsConnections(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		here, there := connect(t, a, "b", listen(t, b, "test/1"), "test/1")
		must.Get(there.Write([]byte("last words")))(t)
		must.Do(t, b.Close())
		if got, _ := io.ReadAll(here); string(got) != "last words" {
			t.Errorf("read %q", got)
		}
		if _, err := there.Read(make([]byte, 1)); err == nil {
			t.Error("the closed end still reads")
		}
		for {
			if _, err := here.Write(make([]byte, 1024)); err != nil {
				break
			}
		}
	})
}
