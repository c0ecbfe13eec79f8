package simnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func listen(t *testing.T, n *Node, protocol string) net.Listener {
	t.Helper()
	return must.Get(n.Listen(protocol))(t)
}

// connect opens a connection from one node to another, and returns both ends.
func connect(t *testing.T, from *Node, to string, l net.Listener, protocol string) (dialled, accepted net.Conn) {
	t.Helper()
	dialled = must.Get(from.Dial(t.Context(), to, protocol))(t)
	accepted = must.Get(l.Accept())(t)
	t.Cleanup(func() { _ = dialled.Close(); _ = accepted.Close() })
	return dialled, accepted
}

// simulated runs a test under testing/synctest with a connection between two nodes.
func simulated(t *testing.T, test func(t *testing.T, nw *Network, here, there net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		nw := New()
		a, b := nw.Node("a"), nw.Node("b")
		here, there := connect(t, a, "b", listen(t, b, "test/1"), "test/1")
		test(t, nw, here, there)
	})
}

func say(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	must.Get(conn.Write([]byte(text)))(t)
}

func hear(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
		t.Fatalf("heard %q, %v, want %q", got, err, want)
	}
}

func hearNothing(t *testing.T, conn net.Conn, for_ time.Duration) {
	t.Helper()
	must.Do(t, conn.SetReadDeadline(time.Now().Add(for_)))
	if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("heard %d bytes, %v", n, err)
	}
	must.Do(t, conn.SetReadDeadline(time.Time{}))
}

func TestCutOneWay_LeavesOtherDirectionOpen(t *testing.T) {
	simulated(t, func(t *testing.T, nw *Network, here, there net.Conn) {
		nw.CutOneWay("a", "b")
		say(t, here, "lost?")
		say(t, there, "still heard")
		hear(t, here, "still heard")
		hearNothing(t, there, time.Minute)
		for _, pair := range [][2]string{{"a", "b"}, {"b", "a"}} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := nw.Node(pair[0]).Dial(ctx, pair[1], "test/1")
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s dialled %s: %v", pair[0], pair[1], err)
			}
		}
		nw.Partition([]string{"a", "b"}, []string{"c"})
		hear(t, there, "lost?")
	})
}

func TestDial_WaitsForHealedPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nw := New()
		l := listen(t, nw.Node("b"), "test/1")
		nw.Cut("a", "b")
		time.AfterFunc(3*time.Second, func() { nw.Heal("a", "b") })
		began := time.Now()
		here, there := connect(t, nw.Node("a"), "b", l, "test/1")
		if waited := time.Since(began); waited != 3*time.Second {
			t.Errorf("waited %s", waited)
		}
		say(t, here, "x")
		hear(t, there, "x")
	})
}

func TestDelay_KeepsOrder(t *testing.T) {
	simulated(t, func(t *testing.T, nw *Network, here, there net.Conn) {
		nw.Delay("a", "b", 200*time.Millisecond)
		began := time.Now()
		say(t, here, "slow")
		nw.Delay("a", "b", 0)
		say(t, here, "fast")
		hear(t, there, "slowfast")
		if took := time.Since(began); took != 200*time.Millisecond {
			t.Errorf("took %s", took)
		}
		say(t, there, "back")
		hear(t, here, "back")
		if took := time.Since(began); took != 200*time.Millisecond {
			t.Errorf("the way back took %s", took-200*time.Millisecond)
		}
	})
}

func TestKill_ClosesNodeAndAllowsRestart(t *testing.T) {
	simulated(t, func(t *testing.T, nw *Network, here, there net.Conn) {
		say(t, there, "bye")
		old := nw.Node("b")
		nw.Kill("b")
		hear(t, here, "bye")
		if _, err := here.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("read from the dead: %v", err)
		}
		if _, err := here.Write([]byte("x")); err == nil {
			t.Error("wrote to the dead")
		}
		if _, err := nw.Node("a").Dial(t.Context(), "b", "test/1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialled the dead: %v", err)
		}
		if _, err := old.Listen("test/1"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the dead listens: %v", err)
		}
		l := listen(t, nw.Node("b"), "test/1")
		again, _ := connect(t, nw.Node("a"), "b", l, "test/1")
		say(t, again, "x")
	})
}

func TestKill_UnnoticedUntilPartitionHeals(t *testing.T) {
	simulated(t, func(t *testing.T, nw *Network, here, _ net.Conn) {
		nw.Partition([]string{"a"}, []string{"b"})
		nw.Kill("b")
		hearNothing(t, here, time.Hour)
		say(t, here, "anybody?")
		nw.HealAll()
		if _, err := here.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("after healing: %v", err)
		}
	})
}
