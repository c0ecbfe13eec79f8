package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestCall_FailsAtOnceOnDeadConnection(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		g := newGate()
		s := serve(t, b, g.handle)
		c := newClient(t, a)
		failed := make(chan error, 10)
		for range 10 {
			go func() { _, err := c.Call(context.Background(), "b", 1, nil); failed <- err }()
			<-g.entered
		}
		must.Do(t, s.Close())
		for range 10 {
			if err := <-failed; !errors.Is(err, ErrUnknown) || !errors.Is(err, ErrLost) || errors.Is(err, ErrNotSent) {
				t.Errorf("sent and lost: %v", err)
			}
		}
		// The other node is running but does not serve the protocol, so the request is not
		// sent.
		_, err := c.Call(within(t), "b", 1, nil)
		if !errors.Is(err, ErrNotSent) || errors.Is(err, ErrUnknown) {
			t.Errorf("nobody there: %v", err)
		}
		serve(t, b, echo)
		until(t, "connected again", func() bool {
			_, err := c.Call(within(t), "b", 0, nil)
			if err != nil && !errors.Is(err, ErrNotSent) {
				t.Errorf("while reconnecting: %v", err)
			}
			return err == nil
		})
	})
}

func TestOutbox_TakesNoFramesAfterFailedWrite(t *testing.T) {
	conn, other := net.Pipe()
	must.Do(t, other.Close())
	taken, failed := 0, 0
	out := newOutbox(conn, func(frame) bool { taken++; return true }, func(int) {}, func(error) { failed++ })
	out.send(frame{body: make([]byte, 2*bufferBytes)}, frame{}, frame{})
	if taken != 1 || failed != 1 {
		t.Errorf("%d frames were taken, and %d failures reported", taken, failed)
	}
}

func TestCall_FailsOnClosedClient(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		g := newGate()
		serve(t, b, g.handle)
		c := newClient(t, a)
		failed := make(chan error, 1)
		go func() { _, err := c.Call(context.Background(), "b", 1, nil); failed <- err }()
		there := <-g.entered
		c.Close()
		if err := <-failed; !errors.Is(err, ErrUnknown) || !errors.Is(err, ErrClosed) {
			t.Errorf("waiting call: %v", err)
		}
		<-there.Done()
		if _, err := c.Call(within(t), "b", 1, nil); !errors.Is(err, ErrNotSent) || !errors.Is(err, ErrClosed) {
			t.Errorf("later call: %v", err)
		}
	})
}

func TestCall_LimitsWaitingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		serve(t, m.Node("b"), echo)
		c := newClient(t, m.Node("a"))
		call := func() error { _, err := c.Call(t.Context(), "b", 1, nil); return err }
		must.Do(t, call())
		m.Cut("a", "b")
		for range maxWaiting {
			go func() { _ = call() }()
		}
		synctest.Wait()
		if err := call(); !errors.Is(err, ErrBusy) || !errors.Is(err, ErrNotSent) {
			t.Errorf("one call too many: %v", err)
		}
	})
}

func TestCall_EndedContextSendsNothing(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		serve(t, b, func(context.Context, string, uint8, []byte) []byte {
			t.Error("something was sent")
			return nil
		})
		c := newClient(t, a)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := c.Call(ended, "b", 1, nil); !errors.Is(err, ErrNotSent) || !errors.Is(err, context.Canceled) {
			t.Errorf("ended: %v", err)
		}
		late, cancel := context.WithDeadline(t.Context(), time.Now().Add(-time.Second))
		defer cancel()
		if _, err := c.Call(late, "b", 1, nil); !errors.Is(err, ErrNotSent) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("late: %v", err)
		}
	})
}

func TestServer_EvictsOldestConnectionOfPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		serve(t, m.Node("b"), echo)
		var conns []net.Conn
		for range connsPerPeer + 1 {
			conn := must.Get(m.Node("a").Dial(t.Context(), "b", ProtocolPeer))(t)
			defer conn.Close()
			conns = append(conns, conn)
			synctest.Wait()
		}
		for i, conn := range conns {
			_ = conn.SetReadDeadline(time.Now().Add(time.Millisecond))
			_, err := io.Copy(io.Discard, conn)
			if open := errors.Is(err, os.ErrDeadlineExceeded); open != (i > 0) {
				t.Errorf("connection %d is open: %v", i, open)
			}
		}
	})
}

// The limit on the number of connections from one node must also hold while handlers are
// slow. A closed connection remains in the server's list until its handlers return.
func TestServer_LimitsConnectionsWithSlowHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		written := make(chan struct{})
		s := serve(t, m.Node("b"), func(_ context.Context, _ string, method uint8, _ []byte) []byte {
			if method == 2 {
				<-written
			}
			return nil
		})
		connect := func() *Client {
			c := newClient(t, m.Node("a"))
			must.Get(c.Call(t.Context(), "b", 1, nil))(t)
			return c
		}
		for range 2 * connsPerPeer {
			c := connect()
			go func() { _, _ = c.Call(t.Context(), "b", 2, nil) }()
			synctest.Wait()
		}
		close(written)
		for range connsPerPeer {
			connect()
			synctest.Wait()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if n := len(s.conns["a"]); n > connsPerPeer {
			t.Errorf("%d connections of one peer", n)
		}
	})
}
