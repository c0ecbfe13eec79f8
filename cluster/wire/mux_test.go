package wire

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// until waits for the given function to return true.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	ctx := within(t)
	for !ok() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("it never came to this: %s", what)
		}
	}
}

// target returns a Mux that serves one protocol. The results also include what another node
// needs to connect to it: the directory with its address, and the cluster key.
func target(t *testing.T, log *slog.Logger) (*Mux, net.Listener, *directory, pki.Key) {
	t.Helper()
	key := pki.NewKey()
	d := new(directory)
	m := newMux(t, "b", d, newAuthority(t, "b", key), log)
	return m, listen(t, m, "test/1"), d, key
}

// stillServes fails the test if another node of the cluster cannot connect to the Mux.
func stillServes(t *testing.T, m *Mux, l net.Listener, d *directory, key pki.Key) {
	t.Helper()
	a := newMux(t, "friend", d, newAuthority(t, "friend", key), silent)
	here, there := connect(t, a, "b", l, "test/1")
	must.Get(here.Write([]byte("x")))(t)
	must.Get(io.ReadFull(there, make([]byte, 1)))(t)
}

func rawDial(t *testing.T, m *Mux) net.Conn {
	t.Helper()
	conn := must.Get(net.Dial("tcp", m.Addr().String()))(t)
	t.Cleanup(func() { _ = conn.Close() })
	must.Do(t, conn.SetDeadline(time.Now().Add(limit)))
	return conn
}

func TestMux_DialVerifiesNodeID(t *testing.T) {
	m, l, d, key := target(t, silent)
	a := newMux(t, "a", d, newAuthority(t, "a", key), silent)
	d.addrs.Store("c", m.Addr().String())
	if _, err := a.Dial(within(t), "c", "test/1"); err == nil || !strings.Contains(err.Error(), "node b responded where node c") {
		t.Fatalf("took b for c: %v", err)
	}
	stranger := newMux(t, "stranger", d, newAuthority(t, "stranger", pki.NewKey()), silent)
	if _, err := stranger.Dial(within(t), "b", "test/1"); err == nil {
		t.Fatal("a node of another cluster believed b")
	}
	if _, err := a.Dial(within(t), "unheard-of", "test/1"); !errors.Is(err, ErrUnknownNode) {
		t.Errorf("unknown node: %v", err)
	}
	stillServes(t, m, l, d, key)
}

// The first address of a node may be a name. If the name cannot be looked up, the next address is used.
func TestMux_DialWorksWithoutDNS(t *testing.T) {
	resolver := net.DefaultResolver
	defer func() { net.DefaultResolver = resolver }()
	for name, ask := range map[string]func(context.Context) error{
		"it cannot be reached": func(context.Context) error { return syscall.ENETUNREACH },
		"it does not answer":   func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) { return nil, ask(ctx) }}
			m, l, d, key := target(t, silent)
			d.addrs.Store("b", "b.example.com:7001 "+m.Addr().String())
			stillServes(t, m, l, d, key)
		})
	}
}

func TestMux_LimitsConnections(t *testing.T) {
	m, l, d, key := target(t, silent)
	m.mu.Lock()
	m.accepted = maxConns - 2
	m.mu.Unlock()
	a := newMux(t, "a", d, newAuthority(t, "a", key), silent)
	_, first := connect(t, a, "b", l, "test/1")
	connect(t, a, "b", l, "test/1")
	third, err := a.Dial(within(t), "b", "test/1")
	if err == nil {
		// In TLS 1.3, the client's handshake succeeds before the server has checked the
		// client. Only the first read shows whether the server accepts it.
		_ = third.SetDeadline(time.Now().Add(limit))
		if _, err = third.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("the third connection stays open")
		}
		_ = third.Close()
	}
	_ = first.Close()
	stillServes(t, m, l, d, key)
}

func TestMux_DropsConnectionsOfRemovedKey(t *testing.T) {
	before, after := pki.NewKey(), pki.NewKey()
	d := new(directory)
	authority := newAuthority(t, "b", before, after)
	b := newMux(t, "b", d, authority, silent)
	l := listen(t, b, "test/1")
	late := newMux(t, "late", d, newAuthority(t, "late", before, after), silent)
	done := newMux(t, "done", d, newAuthority(t, "done", after, before), silent)
	listen(t, done, "test/1")
	lateHere, lateThere := connect(t, late, "b", l, "test/1")
	doneHere, doneThere := connect(t, done, "b", l, "test/1")

	must.Do(t, authority.SetKeys([]pki.Key{after}))
	if n := b.DropPeers(); n != 1 {
		t.Errorf("%d were dropped", n)
	}
	if _, err := lateThere.Read(make([]byte, 1)); err == nil {
		t.Error("the connection of the removed key is open")
	}
	if _, err := lateHere.Read(make([]byte, 1)); err == nil {
		t.Error("the other end has not noticed")
	}
	must.Get(doneHere.Write([]byte("x")))(t)
	if _, err := io.ReadFull(doneThere, make([]byte, 1)); err != nil {
		t.Errorf("the connection of the valid key is gone: %v", err)
	}
}

func TestMux_OpenFailsOnUsedPort(t *testing.T) {
	m, _, d, key := target(t, silent)
	_, err := OpenMux(MuxConfig{Addr: m.Addr().String(), Authority: newAuthority(t, "x", key), Resolve: d.find, Logger: silent})
	if err == nil || !strings.Contains(err.Error(), "in use") {
		t.Error(err)
	}
}
