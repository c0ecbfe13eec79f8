package simulate

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/session"
)

func TestSweep_KeepsPaceAcrossRegions(t *testing.T) {
	needed.Time(t)
	const delay, clients, lifetime, seconds = 80 * time.Millisecond, 600, time.Second, 6
	dir := diskDir(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(dir, 3, rand.New(rand.NewPCG(1, 1)))
		defer w.close()
		for _, n := range w.nodes {
			n.start()
		}
		if !w.await(time.Minute, func() bool { return w.leader() != nil }) {
			t.Fatal("there is no leader")
		}
		leader := w.leader().running()
		for _, from := range w.nodes {
			for _, to := range w.nodes {
				w.net.Delay(from.id, to.id, delay/2)
			}
		}
		var logins sync.WaitGroup
		var stop atomic.Bool
		defer logins.Wait()
		defer stop.Store(true)
		for i := range clients {
			logins.Go(func() {
				for !stop.Load() {
					login := session.Create{Actor: session.Actor{Service: true}, UserID: strconv.Itoa(i), AbsoluteTimeout: lifetime}
					if _, err := leader.sessions.Create(t.Context(), login); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		time.Sleep(seconds * time.Second)
		stats, err := leader.machine.Stats()
		// A session may stay for its lifetime, and then for the time between two sweeps.
		if perSecond := stats.Created / seconds; err != nil || perSecond < 3000 || stats.Sessions > 3*perSecond {
			t.Errorf("%d of %d sessions are still stored: %v", stats.Sessions, stats.Created, err)
		}
	})
}
