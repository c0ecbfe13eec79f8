package wire

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestCall_ReplacesSilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		serve(t, m.Node("b"), echo)
		c := newClient(t, m.Node("a"))
		call := func(limit time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			_, err := c.Call(ctx, "b", 1, nil)
			return err
		}
		must.Do(t, call(time.Second))
		m.Cut("a", "b")
		if err := call(time.Second); !errors.Is(err, ErrUnknown) {
			t.Errorf("into the cut: %v", err)
		}
		// The connection was closed and no new one can be opened, so nothing is sent.
		if err := call(time.Second); !errors.Is(err, ErrNotSent) {
			t.Errorf("after it was given up: %v", err)
		}
		m.Heal("a", "b")
		time.Sleep(3 * time.Second)
		if err := call(time.Second); err != nil {
			t.Errorf("healed: %v", err)
		}
	})
}

func TestCall_SlowPeerBlocksNoOtherPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		serve(t, m.Node("b"), echo)
		var ran atomic.Int64
		serve(t, m.Node("slow"), func(context.Context, string, uint8, []byte) []byte {
			ran.Add(1)
			return nil
		})
		c := newClient(t, m.Node("a"))
		for _, id := range []string{"b", "slow"} {
			must.Get(c.Call(t.Context(), id, 1, nil))(t)
		}
		m.CutOneWay("a", "slow")
		stuck := make(chan error, 8)
		for range cap(stuck) {
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := c.Call(ctx, "slow", 1, make([]byte, 1<<20))
				stuck <- err
			}()
		}
		synctest.Wait()
		began := time.Now()
		for range 100 {
			must.Get(c.Call(t.Context(), "b", 1, []byte("x")))(t)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("other calls took %s", took)
		}
		// Calls that the writer had not begun to send fail with ErrNotSent.
		notSent := 0
		for range cap(stuck) {
			if err := <-stuck; errors.Is(err, ErrNotSent) {
				notSent++
			} else if !errors.Is(err, ErrUnknown) {
				t.Errorf("stuck call: %v", err)
			}
		}
		if notSent == 0 || notSent == cap(stuck) {
			t.Errorf("%d of %d were not sent", notSent, cap(stuck))
		}
		if took := time.Since(began); took > writeTimeout {
			t.Errorf("the stuck calls took %s", took)
		}
		// The handler of a call that failed with ErrNotSent never runs, not even after the
		// network works again.
		m.HealAll()
		time.Sleep(time.Minute)
		if ran := int(ran.Load()) - 1; ran > cap(stuck)-notSent {
			t.Errorf("%d ran, %d of %d were called not sent", ran, notSent, cap(stuck))
		}
	})
}

func TestServer_DropsPeerThatNeverReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := simnet.New()
		big := make([]byte, 1<<20)
		var ran atomic.Int64
		s := serve(t, m.Node("b"), func(context.Context, string, uint8, []byte) []byte {
			ran.Add(1)
			return big
		})
		conn := must.Get(m.Node("a").Dial(t.Context(), "b", ProtocolPeer))(t)
		defer conn.Close()
		for id := range uint64(4 * maxHandlers) {
			if _, err := conn.Write(frame{kind: kindRequest, id: id}.appendHeader(nil)); err != nil {
				break
			}
			synctest.Wait()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.conns["a"]) != 0 {
			t.Error("still connected")
		}
		if n := ran.Load(); n > maxHandlers {
			t.Errorf("%d requests were taken in", n)
		}
	})
}
