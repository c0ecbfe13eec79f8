package wire

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func logged(log *testlog.Log) *slog.Logger {
	return slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func TestMux_BothSidesLogWrongKeyOnce(t *testing.T) {
	d := new(directory)
	var here, there testlog.Log
	right, wrong := pki.NewKey(), pki.NewKey()
	a := newMux(t, "a", d, newAuthority(t, "a", wrong), logged(&here))
	b := newMux(t, "b", d, newAuthority(t, "b", right), logged(&there))
	c := newMux(t, "c", d, newAuthority(t, "c", right), logged(new(testlog.Log)))
	const tries = 5
	for id, other := range map[string]*Mux{"b": b, "c": c} { // on the same host
		listen(t, other, "test/1")
		for range tries {
			if _, err := a.Dial(within(t), id, "test/1"); err == nil || !strings.Contains(err.Error(), "is of cluster "+right.Name()) {
				t.Fatalf("with the wrong key: %v", err)
			}
		}
		if n := here.Count("level=WARN", "no cluster connection", "node="+id, other.Addr().String(), "is of cluster "+right.Name()); n != 1 {
			t.Errorf("the node with the wrong key warned %d times about %s", n, id)
		}
	}
	until(t, "all were rejected", func() bool { return there.Count("refused") == tries })
	if n := there.Count("level=WARN", "from=127.0.0.1:", "another cluster key"); n != 1 {
		t.Errorf("the node with the right key warned %d times", n)
	}
}

func TestMux_PortCheckLogsNoWarning(t *testing.T) {
	d := new(directory)
	var log testlog.Log
	b := newMux(t, "b", d, newAuthority(t, "b", pki.NewKey()), logged(&log))
	listen(t, b, "test/1")
	conn := must.Get(net.Dial("tcp", b.Addr().String()))(t)
	conn.Close()
	until(t, "the end", func() bool { return log.Count("refused") == 1 })
	if log.Count("level=WARN") != 0 {
		t.Error("a warning")
	}
}

// turning is an authority whose keys change during a handshake. It checks the other node
// with the old keys the first time, and with the new ones after that.
type turning struct {
	*pki.Authority
	checks atomic.Int32
	turn   func()
}

func (a *turning) Peer(state tls.ConnectionState) (string, error) {
	id, err := a.Authority.Peer(state)
	if a.checks.Add(1) == 1 {
		a.turn()
	}
	return id, err
}

func TestMux_KeyRemovalAbortsHandshake(t *testing.T) {
	before, after := pki.NewKey(), pki.NewKey()
	d := new(directory)
	authority := &turning{Authority: newAuthority(t, "b", before)}
	authority.turn = func() {
		if err := authority.SetKeys([]pki.Key{after}); err != nil {
			t.Error(err)
		}
	}
	b := newMux(t, "b", d, authority, silent)
	listen(t, b, "test/1")
	late := newMux(t, "late", d, newAuthority(t, "late", before), silent)
	conn, err := late.Dial(within(t), "b", "test/1")
	if err == nil {
		_ = conn.SetReadDeadline(time.Now().Add(limit))
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection is open")
	}
	until(t, "it is forgotten", func() bool { return authority.checks.Load() == 2 && len(b.openConns()) == 0 })
}

func TestMux_JoiningNodeLogsNoWarning(t *testing.T) {
	var here, there testlog.Log
	_, _, d, key := target(t, logged(&there))
	a := newMux(t, "a", d, newAuthority(t, "a", key), logged(&here))
	for range 2 {
		if _, err := a.Dial(within(t), "b", ProtocolRaft); err == nil {
			t.Fatal("connected to a protocol that is not served")
		}
	}
	until(t, "a line", func() bool { return there.Count("level=INFO", "does not serve the protocol") == 1 })
	if here.Count("level=INFO", "does not serve the protocol") != 1 || here.Count("level=WARN")+there.Count("level=WARN") != 0 {
		t.Errorf("%s\n%s", here.String(), there.String())
	}
	if _, err := a.Dial(within(t), "b", "h2"); err == nil {
		t.Fatal("connected to a protocol that no node has")
	}
	until(t, "a warning", func() bool { return there.Count("level=WARN", "unsupported application protocols") == 1 })
}
