package fsm

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// inBubble runs f in fake time with a new log. Log entries have the fake time, and the
// leader sweeps every second.
func inBubble(t *testing.T, members int, f func(t *testing.T, l *memLog), configure ...func(*Config)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := newLog(t, dir, members, append([]func(*Config){func(c *Config) { c.SweepInterval = time.Second }}, configure...)...)
		began := time.Now()
		l.clock = func() session.Time { return midnight.Add(time.Since(began)) }
		defer l.close()
		f(t, l)
	})
}

// pass advances the fake time by d, and waits until all other goroutines are idle.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestTheSweeperEndsWhatHasExpiredOnceThereIsALeader(t *testing.T) {
	inBubble(t, 2, func(t *testing.T, l *memLog) {
		leader := l.members[0]
		leader.login("alice", "")
		l.set(func() { l.leaderless = true })
		pass(time.Hour + 10*time.Second)
		if n := l.counted(); n != 1 {
			t.Errorf("%d commands without a leader", n)
		}
		l.set(func() { l.leaderless = false })
		pass(2 * time.Second)
		if f := leader.Figures(); f.Sweeps != 1 || f.Swept != 1 {
			t.Errorf("the leader has done %+v", f)
		}
		if v, err := leader.Stats(t.Context(), session.Consistency{}); err != nil || v.Sessions != 0 || v.Expired != 1 {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestAFollowerDoesNotSweep(t *testing.T) {
	inBubble(t, 2, func(t *testing.T, l *memLog) {
		leader, follower := l.members[0], l.members[1]
		leader.login("alice", "")
		must.Do(t, leader.Close())
		pass(2 * time.Hour)
		if f := follower.Figures(); f.Sweeps != 0 || l.counted() != 1 {
			t.Errorf("the follower has done %+v", f)
		}
	})
}

func TestASweeperThatFindsNothingWritesNothing(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		token := m.login("alice", "").Token
		n := l.counted()
		pass(sweepAnyway * time.Second)
		if got := l.counted() - n; got != 0 {
			t.Errorf("%d commands in an idle minute", got)
		}
		pass(2 * sweepAnyway * time.Second) // long enough for the sweeps that run even if nothing has expired
		if got := l.counted() - n; got < 1 || got > 2 {
			t.Errorf("%d commands in two idle minutes more", got)
		}
		m.mustLive(token)
		pass(15 * time.Minute)
		if n := m.incarnations(); n != 0 {
			t.Errorf("%d incarnations are remembered", n)
		}
	})
}

func TestASweepComesInPiecesWithRestsBetween(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		fill(t, l, 3000) // 1,000 of the 3,000 sessions expire after a second
		began, n := time.Now(), l.counted()
		var last time.Time
		for l.members[0].Figures().Swept < 1000 && last.Sub(began) < time.Minute {
			pass(sweepPause / 2)
			last = time.Now()
		}
		// The loop ends as soon as the last expired session is removed. So the sweep that finds
		// nothing more is not counted.
		if got := l.counted() - n; got != (1000+sweepBatch-1)/sweepBatch {
			t.Errorf("%d commands", got)
		}
		if took := last.Sub(began); took < time.Second || took > 2*time.Second+time.Duration(pieces(1000))*sweepPause {
			t.Errorf("all were gone after %v", took)
		}
	})
}

// endlessBacklog lets 1,000 sessions expire while a member is falling behind, so that the sweep doesn't end.
func endlessBacklog(t *testing.T, l *memLog) {
	fill(t, l, 3000)
	l.lagging.Store(true)
	pass(3 * time.Second)
}

func TestSweep_WaitsForLaggingMemberButKeepsPaceWithWrites(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.deferring(directSessions).members[0]
		endlessBacklog(t, l)
		if got := m.Figures().Swept; got != sweepBatch {
			t.Fatalf("%d sessions were removed while a member was falling behind", got)
		}
		for range sweepOwed {
			m.login("bob", "")
		}
		pass(sweepPause)
		if got := m.Figures().Swept - sweepBatch; got != sweepOwed*5/4 {
			t.Errorf("%d sessions were removed after %d logins", got, sweepOwed)
		}
		l.lagging.Store(false)
		pass(time.Second)
		if got := m.Figures().Swept; got != 1000 {
			t.Errorf("%d sessions were removed in the end", got)
		}
	})
}

func TestSweep_DoesNotStarveUpkeep(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		endlessBacklog(t, l)
		l.set(func() { l.memberLevel = format.KnownLevel })
		pass(time.Second)
		if reached, _ := l.members[0].machine.Level(); reached != format.KnownLevel {
			t.Errorf("the feature level is %d", reached)
		}
	})
}

func TestSweep_SpareWorkFollowsLatencyAndYieldsToBusyMachine(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		pace := l.members[0].newSweepPace()
		var limits []uint64
		for _, busy := range []time.Duration{0, 0, 0, 0, 0, 41, 41, 41, 41, 41, 40} {
			pass(80 * time.Millisecond)
			l.applyTime.Add(int64(busy * time.Millisecond))
			limits = append(limits, pace.next(0))
		}
		if want := []uint64{100, 200, 400, 800, 800, 400, 200, 100, 50, 50, 100}; !slices.Equal(limits, want) {
			t.Errorf("the limits are %v, want %v", limits, want)
		}
	})
}

// pieces returns how many sweep commands it takes to remove n sessions. The last
// command removes fewer than sweepBatch.
func pieces(n int) int { return n/sweepBatch + 1 }

func TestASweepNeedsALeaderAndNoFreshNode(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		m.login("alice", "")
		l.set(func() { m.stale = true })
		pass(time.Hour + 2*time.Second)
		if f := m.Figures(); f.Swept != 1 {
			t.Errorf("the stale leader has done %+v", f)
		}
		l.set(func() { l.leaderless = true })
		_, err := m.Sweep(t.Context())
		wantCode(t, err, session.CodeNoLeader)
	})
}

func TestASweepWhoseCallerGoesAwaySaysThatMoreIsDue(t *testing.T) {
	l := newTestLog(t, 1)
	fill(t, l, 3*sweepBatch+3)
	l.advance(time.Second)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, err := l.members[0].sweep(ctx, false)
	wantCode(t, err, session.CodeOverloaded)
	if out.Count != sweepBatch {
		t.Errorf("%d swept", out.Count)
	}
}

func TestTouchesGatherAndAreSentTogether(t *testing.T) {
	inBubble(t, 2, func(t *testing.T, l *memLog) {
		m := l.members[1]
		ctx := t.Context()
		get := func(token session.Token, c session.Client) {
			t.Helper()
			must.Get(m.Get(ctx, token, c, true, session.Consistency{}))(t)
		}
		a, b := m.login("alice", "").Token, m.login("bob", "").Token
		n, events := l.counted(), len(m.events())
		for range 10 {
			get(a, session.Client{})
		}
		pass(3 * time.Second)
		if l.counted() != n {
			t.Error("activity within the touch interval was sent")
		}
		pass(time.Minute)
		for range 10 {
			get(a, session.Client{IP: "192.0.2.9", UserAgent: "new"})
			get(b, session.Client{})
		}
		if l.counted() != n {
			t.Error("a read has waited for a write")
		}
		active := l.clock()
		pass(touchSendInterval + time.Millisecond)
		if got := l.counted() - n; got != 1 {
			t.Errorf("two sessions' activity made %d commands", got)
		}
		v := m.mustLive(a)
		if v.Session.LastActiveAt != active || v.Session.Device.IP != "192.0.2.9" || v.Session.Device.UserAgent != "new" ||
			v.Session.Device.FirstIP != "" || v.Session.Version != 1 {
			t.Errorf("after the touch: %+v", v.Session)
		}
		if f := m.Figures(); f.Touches != 2 || f.TouchesLost != 0 {
			t.Errorf("%+v", f)
		}
		get(a, session.Client{})
		pass(10 * time.Second)
		if got := l.counted() - n; got != 1 || len(m.events()) != events {
			t.Errorf("%d commands, %d events", got, len(m.events())-events)
		}
	}, func(c *Config) { c.SweepInterval = time.Hour })
}

func TestAReadWithoutTouchIsNoActivity(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		token := m.login("alice", "").Token
		pass(59 * time.Minute)
		m.mustLive(token)
		pass(10 * time.Second)
		if f := m.Figures(); f.Touches != 0 {
			t.Errorf("%+v", f)
		}
	})
}

func TestATouchInTheLastQuarterGoesAtOnce(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		token := m.login("alice", "").Token
		pass(45*time.Minute + 500*time.Millisecond)
		must.Get(m.Get(t.Context(), token, session.Client{}, true, session.Consistency{}))(t)
		synctest.Wait()
		if f := m.Figures(); f.Touches != 1 {
			t.Errorf("%+v: it has not been sent at once", f)
		}
		pass(59 * time.Minute)
		m.mustLive(token)
	})
}

func TestALostTouchCostsNothingButATouchInterval(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		token := m.login("alice", "").Token
		get := func() {
			t.Helper()
			must.Get(m.Get(t.Context(), token, session.Client{}, true, session.Consistency{}))(t)
		}
		pass(2 * time.Minute)
		get()
		l.set(func() { l.leaderless = true })
		pass(2 * touchSendInterval)
		if f := m.Figures(); f.TouchesLost != 1 || f.Touches != 0 {
			t.Errorf("%+v", f)
		}
		get()
		l.set(func() { l.leaderless = false })
		pass(2 * touchSendInterval)
		if f := m.Figures(); f.TouchesLost != 1 || f.Touches != 1 {
			t.Errorf("%+v", f)
		}
	})
}

func TestTouchesAreBounded(t *testing.T) {
	ts := newTouches()
	for i := range maxTouchesHeld + 10 {
		ts.add(format.Touch{ID: session.ID{byte(i >> 16), byte(i >> 8), byte(i)}}, i%2 == 0)
	}
	total, first := 0, true
	var last []format.Touch
	for some := ts.take(); len(some) > 0; some = ts.take() {
		if len(some) > maxTouches {
			t.Fatalf("%d touches were taken at once", len(some))
		}
		if ordinary := slices.IndexFunc(some, func(one format.Touch) bool { return one.ID[2]%2 != 0 }); ordinary >= 0 && len(some) > maxOrdinaryTouches {
			t.Fatalf("%d touches were taken at once, and number %d is not urgent", len(some), ordinary)
		}
		for _, one := range some {
			if first && one.ID[2]%2 != 0 {
				t.Fatal("one that can wait went before the urgent ones")
			}
		}
		total, first, last = total+len(some), false, some
	}
	if total != maxTouchesHeld {
		t.Errorf("%d touches are held", total)
	}
	// A touch is ignored if the last call of "take" has returned a touch of the same
	// session.
	ts.add(format.Touch{ID: session.ID{0xff}}, false)
	ts.add(format.Touch{ID: ts.take()[0].ID}, false)
	if got := len(ts.take()); got != 0 {
		t.Errorf("%d touches were sent twice", got)
	}
	ts.add(last[0], false)
	if got := len(ts.take()); got != 1 {
		t.Errorf("%d touches were taken: what was lost must be marked again", got)
	}
}

func TestMoreTouchesThanACommandHoldsMakeSeveral(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.members[0]
		n := l.counted()
		for i := range maxOrdinaryTouches + 1 {
			m.touches.add(format.Touch{ID: session.ID{1, byte(i >> 8), byte(i)}, Active: midnight}, false)
		}
		pass(2 * touchSendInterval)
		if got := l.counted() - n; got != 2 {
			t.Errorf("%d commands", got)
		}
	})
}
