package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func serve(t testing.TB, n Network, h Handler) *Server {
	t.Helper()
	return serveQuickly(t, n, h, func(string, uint8, []byte) ([]byte, bool) { return nil, false })
}

func serveQuickly(t testing.TB, n Network, h Handler, quick QuickHandler) *Server {
	t.Helper()
	s := must.Get(OpenServer(n, h, quick, silent))(t)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func newClient(t testing.TB, n Network) *Client {
	t.Helper()
	c := NewClient(ClientConfig{Network: n, DialTimeout: 2 * time.Second, Logger: silent})
	t.Cleanup(c.Close)
	return c
}

func echo(_ context.Context, from string, method uint8, body []byte) []byte {
	return fmt.Appendf(nil, "%s %d %s", from, method, body)
}

func TestCall_SharesOneConnection(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		s := serve(t, b, echo)
		c := newClient(t, a)
		ctx := within(t)
		var calls sync.WaitGroup
		for i := range 50 {
			calls.Go(func() {
				for j := range 20 {
					body := strings.Repeat("x", (i*j*97)%70_000)
					got, err := c.Call(ctx, "b", uint8(i), []byte(body))
					if want := fmt.Sprintf("a %d %s", i, body); err != nil || string(got) != want {
						t.Errorf("call %d/%d: %d bytes, %v", i, j, len(got), err)
						return
					}
				}
			})
		}
		calls.Wait()
		s.mu.Lock()
		defer s.mu.Unlock()
		if n := len(s.conns["a"]); n != 1 {
			t.Errorf("%d connections", n)
		}
	})
}

func TestCall_LimitsBodySize(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		var ran atomic.Int64
		serve(t, b, func(_ context.Context, _ string, _ uint8, body []byte) []byte {
			ran.Add(1)
			return bytes.Repeat(body, 2)
		})
		c := newClient(t, a)
		call := func(size int) error {
			_, err := c.Call(within(t), "b", 1, make([]byte, size))
			return err
		}
		if err := call(maxBody / 2); err != nil {
			t.Errorf("the largest answer: %v", err)
		}
		if err := call(maxBody/2 + 1); !errors.Is(err, ErrTooLarge) || errors.Is(err, ErrNotSent) {
			t.Errorf("a larger answer: %v", err)
		}
		if err := call(maxBody + 1); !errors.Is(err, ErrTooLarge) || !errors.Is(err, ErrNotSent) {
			t.Errorf("a request that is too large: %v", err)
		}
		if n := ran.Load(); n != 2 {
			t.Errorf("the handler ran %d times", n)
		}
	})
}

// gate is a handler that waits until the test releases it or its context ends.
type gate struct {
	entered chan context.Context
	open    chan struct{}
}

func newGate() *gate {
	return &gate{entered: make(chan context.Context, 1000), open: make(chan struct{})}
}

func (g *gate) handle(ctx context.Context, _ string, method uint8, body []byte) []byte {
	if method == 0 {
		return body
	}
	g.entered <- ctx
	select {
	case <-g.open:
	case <-ctx.Done():
	}
	return body
}

func TestServer_SlowHandlerBlocksNoOtherCall(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		g := newGate()
		serve(t, b, g.handle)
		c := newClient(t, a)
		ctx := within(t)
		var slow sync.WaitGroup
		for range maxHandlers - 1 {
			slow.Go(func() {
				if _, err := c.Call(ctx, "b", 1, nil); err != nil {
					t.Error(err)
				}
			})
			<-g.entered
		}
		for range 10 {
			until(t, "there is room again", func() bool {
				_, err := c.Call(ctx, "b", 0, nil)
				if err != nil && !errors.Is(err, ErrBusy) {
					t.Fatal(err)
				}
				return err == nil
			})
		}
		slow.Go(func() {
			for {
				_, err := c.Call(ctx, "b", 1, nil)
				if err == nil {
					return
				}
				if !errors.Is(err, ErrBusy) {
					t.Error(err)
					return
				}
			}
		})
		<-g.entered
		// The server is handling as many requests as it may. It must reject another one
		// without running the handler.
		if _, err := c.Call(ctx, "b", 1, nil); !errors.Is(err, ErrBusy) || !errors.Is(err, ErrNotSent) {
			t.Errorf("above the bound: %v", err)
		}
		close(g.open)
		slow.Wait()
	})
}

func TestServer_QuickResponsesSkipHandler(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		quick := func(from string, method uint8, body []byte) ([]byte, bool) {
			return fmt.Appendf(nil, "%s, quickly: %s", from, body), method == 7
		}
		serveQuickly(t, b, echo, quick)
		c := newClient(t, a)
		for method, want := range map[uint8]string{7: "a, quickly: x", 8: "a 8 x"} {
			if got, err := c.Call(within(t), "b", method, []byte("x")); err != nil || string(got) != want {
				t.Errorf("method %d: %q, %v", method, got, err)
			}
		}
	})
}

func TestCall_DeadlineEndsTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := memoryWorld(t)
		a, b := w(t, "a"), w(t, "b")
		g := newGate()
		serve(t, b, g.handle)
		c := newClient(t, a)
		must.Get(c.Call(within(t), "b", 0, nil))(t)

		short, cancel := context.WithTimeout(t.Context(), 60*time.Millisecond)
		defer cancel()
		_, err := c.Call(short, "b", 1, nil)
		if err != nil && (!errors.Is(err, ErrUnknown) || !errors.Is(err, context.DeadlineExceeded)) {
			t.Errorf("deadline: %v", err)
		}
		there := <-g.entered
		if at, ok := there.Deadline(); !ok || time.Until(at) > 100*time.Millisecond {
			t.Errorf("the handler's deadline is %v, %v", at, ok)
		}
		<-there.Done()
	})
}

func TestCall_CancelEndsTheHandler(t *testing.T) {
	inBoth(t, func(t *testing.T, w world) {
		a, b := w(t, "a"), w(t, "b")
		g := newGate()
		serve(t, b, g.handle)
		c := newClient(t, a)
		endless, stop := context.WithCancel(context.Background())
		given := make(chan error, 1)
		go func() { _, err := c.Call(endless, "b", 1, nil); given <- err }()
		there := <-g.entered
		if _, ok := there.Deadline(); ok {
			t.Error("a deadline from nowhere")
		}
		stop()
		if err := <-given; !errors.Is(err, ErrUnknown) || !errors.Is(err, context.Canceled) {
			t.Errorf("cancel: %v", err)
		}
		<-there.Done()
	})
}
