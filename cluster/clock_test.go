package cluster

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestLowerMedian_OddAndEvenCounts(t *testing.T) {
	for _, c := range []struct {
		ms   []int64
		want int64
	}{
		{[]int64{5}, 5},
		{[]int64{9, 5}, 5},
		{[]int64{9, 1, 5}, 5},
		{[]int64{9, 1, 5, 7}, 5},
	} {
		if got := lowerMedian(c.ms); got != c.want {
			t.Errorf("%v: %d, want %d", c.ms, got, c.want)
		}
	}
}

func TestLogClock_IsMonotonic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c logClock
		if c.now() != 0 {
			t.Fatal("it runs before it was set")
		}
		c.advance(1000)
		time.Sleep(500 * time.Millisecond)
		if c.now() != 1500 {
			t.Errorf("%d", c.now())
		}
		if c.advance(1200) || c.now() != 1500 {
			t.Errorf("it went back to %d", c.now())
		}
		if !c.advance(5000) || c.now() != 5000 {
			t.Errorf("%d", c.now())
		}
	})
}

// drift returns how far one node's copy of the log's clock is ahead of the true time.
func (s *sim) drift(one *simNode) time.Duration {
	return time.Duration(one.node.clock.now()-time.Now().UnixMilli()) * time.Millisecond
}

func TestLogClock_IgnoresOneWrongWallClock(t *testing.T) {
	for name, offset := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 3, nil, func(s *sim) {
				s.nodes["n2"].offset = offset
				s.startAll()
				var last int64
				for round := range 3 {
					leader := s.leader()
					s.mustSet(leader, "k", "v")
					if d := s.drift(leader); d > time.Second || d < -time.Second {
						t.Errorf("the log's clock is %s off", d)
					}
					if _, _, stamp := leader.machine.Applied(); stamp < last {
						t.Errorf("the stamp went back from %d to %d", last, stamp)
					} else {
						last = stamp
					}
					// The leader compares the voters' clocks after a second, and again after clockInterval. One
					// round waits for both.
					time.Sleep(2 * time.Second)
					if round == 0 {
						time.Sleep(clockInterval)
					}
					s.kill(leader.id)
					s.leader()
					s.start(leader.id)
				}
				s.converge()
			})
		})
	}
}

func TestLogClock_CountsClusterDowntime(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		written := time.Now()
		for _, id := range s.ids {
			s.kill(id)
		}
		time.Sleep(time.Hour)
		s.startAll()
		leader := s.leader()
		if e, took := s.election(leader), time.Since(written); e.Former != "" || (e.Pause-took).Abs() > time.Second {
			t.Errorf("%+v, and it took %s", e, took)
		}
		if d := s.drift(leader); d > time.Second || d < -time.Second {
			t.Errorf("the log's clock is %s off", d)
		}
		s.mustSet(leader, "k", "w")
		if _, _, stamp := leader.machine.Applied(); time.Since(time.UnixMilli(stamp)) > time.Second {
			t.Errorf("the entry is stamped %s", time.UnixMilli(stamp))
		}
	})
}

// Two nodes whose wall clocks differ cannot tell which clock is wrong. Once a third node
// runs, the median of the clocks is right.
func TestLogClock_LateNodeCorrectsIt(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.mustSet(s.nodes["n1"], "k", "v")
		for _, id := range s.ids {
			s.kill(id)
		}
		time.Sleep(time.Hour)
		s.nodes["n1"].offset = -time.Hour
		s.start("n1")
		s.start("n2")
		leader := s.leader()
		time.Sleep(5 * time.Second)
		s.start("n3")
		time.Sleep(2 * time.Second)
		if d := s.drift(leader); d > time.Second || d < -time.Second {
			t.Errorf("the log's clock is %s off", d)
		}
	})
}

func TestStatus_ReportsALogClockThatIsAhead(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		restart := func(downtime time.Duration, offsets ...time.Duration) (ahead time.Duration) {
			for i, id := range s.ids {
				s.kill(id)
				s.nodes[id].offset = offsets[i]
			}
			time.Sleep(downtime)
			s.startAll()
			s.mustSet(s.leader(), "k", "v")
			time.Sleep(2 * time.Second)
			status := must.Get(s.leader().node.Status(s.t.Context()))(s.t)
			return (time.Duration(status.LogClockAheadMS) * time.Millisecond).Round(time.Minute)
		}
		if ahead := restart(0, -time.Hour, 0, 0); ahead != 0 {
			s.t.Errorf("with one wrong clock, it's %s ahead", ahead)
		}
		restart(0, 2*time.Hour, 2*time.Hour, 0)
		if ahead := restart(0, 0, 0, 0); ahead != 2*time.Hour {
			s.t.Errorf("after two clocks were corrected, it's %s ahead", ahead)
		}
		if ahead := restart(2*time.Hour, 0, 0, 0); ahead != 0 {
			s.t.Errorf("after all nodes were stopped for as long, it's %s ahead", ahead)
		}
	})
}

func TestRead_ClockIsUpperBound(t *testing.T) {
	const most = 50
	simulate(t, 3, nil, func(s *sim) {
		for range 100 {
			time.Sleep(7 * time.Millisecond)
			leader := s.leader()
			for _, id := range s.ids {
				truth := leader.node.clock.now()
				now := must.Get(s.nodes[id].node.Read(s.t.Context(), 0, false))(t)
				if now < truth || now > truth+most {
					t.Errorf("%s: %d ms from the leader's clock", id, now-truth)
				}
			}
		}
	})
}

func TestClockGap_NeedsEveryRespondingVoter(t *testing.T) {
	const h = time.Hour
	for name, c := range map[string]struct {
		during, after [3]time.Duration // the offsets of the wall clocks
		killed        string
		want          time.Duration
	}{
		"two were ahead":                    {during: [3]time.Duration{2 * h, 2 * h}, want: 2 * h},
		"two were ahead, and one is behind": {during: [3]time.Duration{2 * h, 2 * h}, after: [3]time.Duration{-h}, want: 2 * h},
		"two were ahead, and one still is":  {during: [3]time.Duration{2 * h, 2 * h}, after: [3]time.Duration{2 * h}},
		"two were ahead, and one is down":   {during: [3]time.Duration{2 * h, 2 * h}, killed: "n3", want: 2 * h},
		"two are behind":                    {after: [3]time.Duration{0, -h, -h}},
		"one is behind":                     {after: [3]time.Duration{-h}},
		"one is behind, and one is down":    {after: [3]time.Duration{-h}, killed: "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			var offsets atomic.Pointer[[3]time.Duration]
			offsets.Store(&c.during)
			skewed := func(cfg *Config) {
				i := cfg.NodeID[1] - '1'
				cfg.Wall = func() time.Time { return time.Now().Add(offsets.Load()[i]) }
			}
			bubble(t, 3, skewed, func(s *sim) {
				s.startAll()
				s.leader()
				time.Sleep(2 * time.Second)
				if c.killed != "" {
					s.kill(c.killed)
				}
				offsets.Store(&c.after)
				time.Sleep(clockInterval + time.Second)
				for _, id := range s.ids {
					if id != c.killed && s.nodes[id].node.ClockGap() != c.want {
						t.Errorf("%s: the gap is %v", id, s.nodes[id].node.ClockGap())
					}
				}
			})
		})
	}
}

func TestLogClock_IgnoresTwoWrongClocksOfFive(t *testing.T) {
	bubble(t, 5, nil, func(s *sim) {
		s.startAll()
		leader := s.leader()
		s.converge()
		rest := s.others(leader.id)
		for _, wrong := range rest[:2] {
			s.kill(wrong.id)
			wrong.offset = 24 * time.Hour
			s.start(wrong.id)
		}
		for _, far := range rest[2:] {
			for _, other := range s.others(far.id) {
				s.net.Delay(far.id, other.id, 15*time.Millisecond)
			}
		}
		time.Sleep(2 * time.Second)
		s.mustChange(leader, Change{Verb: VerbTransfer, ID: rest[0].id})
		if ahead := s.drift(s.leader(leader.id)); ahead > time.Second {
			s.t.Errorf("all voters run, and three have the right time, but the log's clock is %s ahead", ahead)
		}
	})
}

func TestLogClock_NeverGoesBackWithABareMajorityAndASlowClock(t *testing.T) {
	simulate(t, 5, nil, func(s *sim) {
		s.mustSet(s.leader(), "k", "v")
		s.converge()
		_, _, written := s.leader().machine.Applied()
		for _, id := range s.ids {
			s.kill(id)
		}
		time.Sleep(time.Hour)
		s.nodes["n1"].offset = -24 * time.Hour
		for _, id := range s.ids[:3] {
			s.start(id)
		}
		for _, one := range s.others("") {
			if now := must.Get(one.node.Read(s.t.Context(), 0, true))(t); now < written {
				t.Errorf("%s reads at %d ms before the last entry", one.id, written-now)
			}
		}
		s.start("n4") // a majority has the right time now
		time.Sleep(2 * time.Second)
		if off := s.drift(s.leader()); off.Abs() > time.Second {
			t.Errorf("the log's clock is %s off", off)
		}
	})
}

// A monotonic clock gains time without NTP, and by up to a twelfth while chrony slews it. Fake time has one speed, so the test
// adds the gain to the node's copy of the log's clock.
func TestLogClock_IgnoresAFollowerThatRunsFast(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		fast := s.others(leader.id)[0]
		for range 120 {
			s.mustSet(leader, "k", "v")
			time.Sleep(time.Second)
			fast.node.clock.advance(fast.node.clock.now() + 1000/12)
		}
		time.Sleep(time.Second)
		now := must.Get(fast.node.Read(s.t.Context(), 0, true))(s.t)
		if ahead := time.Until(time.UnixMilli(now)); ahead > 2*time.Second {
			s.t.Errorf("it expires sessions %s early", ahead)
		}
		s.mustChange(leader, Change{Verb: VerbTransfer, ID: fast.id})
		s.mustRead(leader, "k", "w", s.mustSet(fast, "k", "w"), true)
		if ahead := s.drift(leader); ahead > 2*time.Second {
			s.t.Errorf("its election has moved the log's clock %s ahead", ahead)
		}
	})
}

// What a leader's clock gains is in committed entries, so it can only be reported.
func TestLogClock_KeepsWhatAFastLeaderHasCommitted(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		fast := s.leader()
		fast.node.clock.advance(fast.node.clock.now() + 10_000)
		s.mustSet(fast, "k", "v")
		_, _, written := fast.machine.Applied()
		s.mustChange(fast, Change{Verb: VerbTransfer})
		time.Sleep(2 * time.Second)
		for _, one := range s.nodes {
			if now := must.Get(one.node.Read(s.t.Context(), 0, true))(t); now < written || one.node.ClockGap() != 10*time.Second {
				t.Errorf("%s reads at %d ms after the entry, and reports a gap of %s", one.id, now-written, one.node.ClockGap())
			}
		}
	})
}

// A restarted node's copy of the clock continues from the last entry in its table, so it lacks the downtime.
func TestLogClock_CountsDowntimeIfClocksRespondLate(t *testing.T) {
	for name, slow := range map[string]func(s *sim){
		"all voters are distant": func(s *sim) {
			for _, from := range s.ids {
				for _, to := range s.ids {
					s.net.Delay(from, to, 140*time.Millisecond)
				}
			}
		},
		"the nearest voter's clock is behind": func(s *sim) {
			s.nodes["n1"].offset = -time.Hour
			s.net.Delay("n3", "n1", 20*time.Millisecond)
			s.net.Delay("n3", "n2", 40*time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				s.converge()
				for _, one := range s.nodes {
					must.Do(s.t, one.machine.Flush(0, 0))
					s.kill(one.id)
				}
				time.Sleep(time.Hour)
				slow(s)
				s.startAll()
				if late := time.Since(s.election(s.leader()).At); late > 5*time.Second {
					s.t.Errorf("the leader began to serve with a clock that is %s behind", late)
				}
			})
		})
	}
}

func TestLogClock_SurvivesRestartsWithoutWrites(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		time.Sleep(time.Minute)
		for i, one := range s.others(leader.id) {
			s.kill(one.id)
			one.offset = time.Duration(i) * -time.Hour
			must.Get(s.start(one.id).Read(s.t.Context(), 0, true))(s.t)
		}
		s.kill(leader.id)
		s.leader()
		time.Sleep(5 * time.Second)
		if off := s.drift(s.leader()); off.Abs() > time.Second {
			s.t.Errorf("the log's clock is %s off", off)
		}
	})
}
