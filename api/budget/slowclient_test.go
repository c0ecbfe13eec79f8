package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

// transfer plays a client that moves some bytes after each pause, and returns when it was aborted, or 0 if it lasted for a minute.
func transfer(s *Share, bytes int, pause time.Duration) time.Duration {
	aborted := make(chan struct{}, 1)
	for began := time.Now(); time.Since(began) < time.Minute; {
		stop := s.TimeClient(func() { aborted <- struct{}{} })
		select {
		case <-aborted:
			stop(0)
			return time.Since(began)
		case <-time.After(pause):
			stop(bytes)
		}
	}
	return 0
}

func TestTimeClient_AbortsOnlyStalledClientsThatAreInTheWay(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		poolFull, needed bool
		bytes            int
		pause            time.Duration
		aborted          time.Duration
		handedOn         bool
	}{
		"stalled, and nobody waits":   {poolFull: true, pause: time.Minute},
		"stalled, with room":          {needed: true, pause: time.Minute, handedOn: true, aborted: overflowTimeout},
		"slow, with room":             {needed: true, bytes: 1 << 10, pause: 30 * ms, handedOn: true},
		"slow, and nobody waits":      {bytes: 1 << 10, pause: 30 * ms},
		"slow, without room":          {poolFull: true, needed: true, bytes: 1 << 10, pause: 30 * ms},
		"in bursts, without room":     {poolFull: true, needed: true, bytes: 16 << 10, pause: 950 * ms},
		"stalled, without room":       {poolFull: true, needed: true, pause: time.Minute, aborted: time.Second},
		"trickling, without room":     {poolFull: true, needed: true, bytes: 1, pause: 33 * ms, aborted: 1100 * ms},
		"half the rate, without room": {poolFull: true, needed: true, bytes: 303, pause: 37 * ms, aborted: 2000 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := New()
				slow, other := fill(b, Saves, 1<<20)[0], Share{Budget: b}
				if c.poolFull {
					slow.slot.overflow.TryAcquire(overflowBytes - 1<<20 + 1)
				}
				handedOn := make(chan bool)
				go func() { handedOn <- c.needed && other.Reserve(t.Context(), 1<<20, 2*time.Minute) == nil }()
				if aborted := transfer(slow, c.bytes, c.pause); aborted != c.aborted {
					t.Errorf("the client was aborted after %v", aborted)
				}
				if got := <-handedOn; got != c.handedOn {
					t.Errorf("the other request got the slot: %v", got)
				}
			})
		})
	}
}

func TestTimeClient_EarlierSpeedAndTheNodesTimeDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New()
		slow := fill(b, Saves, 1<<20)[0]
		slow.slot.overflow.TryAcquire(overflowBytes)
		go func() { _ = (&Share{Budget: b}).Reserve(t.Context(), 1<<20, time.Hour) }()
		slow.TimeClient(nil)(1<<20 - 1)
		time.Sleep(time.Minute)
		if aborted := transfer(slow, 0, time.Minute); aborted != time.Second {
			t.Errorf("the client was aborted after %v", aborted)
		}
	})
}

func TestShare_OverflowIsBoundedAndReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 512 << 10
		b := New()
		for range 2 {
			var shares []*Share
			var stops []func(int)
			for s := (&Share{Budget: b}); s.Reserve(t.Context(), size, 500*time.Millisecond) == nil; s = (&Share{Budget: b}) {
				shares, stops = append(shares, s), append(stops, s.TimeClient(func() {}))
			}
			for _, stop := range stops {
				stop(0)
			}
			if want := overflowBytes/size + 8; len(shares) != want {
				t.Fatalf("%d slow clients hold memory, want %d", len(shares), want)
			}
			if first := shares[0]; !first.Fits(size) || first.Fits(size+1) {
				t.Error("a share in the pool must keep its bytes, and needs a slot for more")
			}
			for _, s := range shares {
				s.Release()
			}
		}
	})
}
