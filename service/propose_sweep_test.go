package service_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestSweep_WaitsForLeader(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		leader := l.Members[0]
		leader.Login("alice", "")
		l.Set(func() { l.Leaderless = true })
		Pass(time.Hour + 10*time.Second)
		if n := l.Counted(); n != 1 {
			t.Errorf("%d commands without a leader", n)
		}
		l.Set(func() { l.Leaderless = false })
		Pass(2 * time.Second)
		if f := leader.Figures(); f.Sweeps != 1 || f.Swept != 1 {
			t.Errorf("the leader has done %+v", f)
		}
		if v, err := leader.Stats(t.Context(), session.Consistency{}); err != nil || v.Sessions != 0 || v.Expired != 1 {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestSweep_SkipsFollowers(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		leader, follower := l.Members[0], l.Members[1]
		leader.Login("alice", "")
		must.Do(t, leader.Close())
		Pass(2 * time.Hour)
		if f := follower.Figures(); f.Sweeps != 0 || l.Counted() != 1 {
			t.Errorf("the follower has done %+v", f)
		}
	})
}

func TestSweep_RarelyWritesWhenIdle(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		token := m.Login("alice", "").Token
		n := l.Counted()
		Pass(service.SweepAnyway * time.Second)
		if got := l.Counted() - n; got != 0 {
			t.Errorf("%d commands in an idle minute", got)
		}
		Pass(2 * service.SweepAnyway * time.Second) // long enough for the sweeps that run even if nothing has expired
		if got := l.Counted() - n; got < 1 || got > 2 {
			t.Errorf("%d commands in two idle minutes more", got)
		}
		m.MustLive(token)
		Pass(15 * time.Minute)
		if n := m.Incarnations(); n != 0 {
			t.Errorf("%d incarnations are remembered", n)
		}
	})
}

func TestSweep_PausesBetweenBatches(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		Fill(t, l, 3000) // 1,000 of the 3,000 sessions expire after a second
		began, n := time.Now(), l.Counted()
		var last time.Time
		for l.Members[0].Figures().Swept < 1000 && last.Sub(began) < time.Minute {
			Pass(service.SweepPause / 2)
			last = time.Now()
		}
		// The loop ends as soon as the last expired session is removed. So the sweep that finds
		// nothing more is not counted.
		if got := l.Counted() - n; got != (1000+service.SweepBatch-1)/service.SweepBatch {
			t.Errorf("%d commands", got)
		}
		if took := last.Sub(began); took < time.Second || took > 2*time.Second+time.Duration(pieces(1000))*service.SweepPause {
			t.Errorf("all were gone after %v", took)
		}
	})
}

// endlessBacklog lets 1,000 sessions expire while a member is falling behind, so that the sweep doesn't end.
func endlessBacklog(t *testing.T, l *Log) {
	Fill(t, l, 3000)
	l.Lagging.Store(true)
	Pass(3 * time.Second)
}

func TestSweep_WaitsForLaggingMemberButKeepsPaceWithWrites(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Deferring(DirectSessions).Members[0]
		endlessBacklog(t, l)
		if got := m.Figures().Swept; got != service.SweepBatch {
			t.Fatalf("%d sessions were removed while a member was falling behind", got)
		}
		for range service.SweepOwed {
			m.Login("bob", "")
		}
		Pass(service.SweepPause)
		if got := m.Figures().Swept - service.SweepBatch; got != service.SweepOwed*5/4 {
			t.Errorf("%d sessions were removed after %d logins", got, service.SweepOwed)
		}
		l.Lagging.Store(false)
		Pass(time.Second)
		if got := m.Figures().Swept; got != 1000 {
			t.Errorf("%d sessions were removed in the end", got)
		}
	})
}

func TestSweep_DoesNotStarveUpkeep(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		endlessBacklog(t, l)
		l.Set(func() { l.MemberLevel = format.KnownLevel })
		Pass(time.Second)
		if reached, _ := l.Members[0].Machine.Level(); reached != format.KnownLevel {
			t.Errorf("the feature level is %d", reached)
		}
	}, AtLevel(format.BaseLevel))
}

func TestSweep_SpareWorkFollowsLatencyAndYieldsToBusyMachine(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		pace := l.Members[0].NewSweepPace()
		var limits []uint64
		for _, busy := range []time.Duration{0, 0, 0, 0, 0, 43, 43, 43, 43, 43, 42} {
			Pass(85 * time.Millisecond)
			l.ApplyTime.Add(int64(busy * time.Millisecond))
			limits = append(limits, pace.Next(0))
		}
		if want := []uint64{100, 200, 400, 800, 800, 400, 200, 100, 50, 50, 100}; !slices.Equal(limits, want) {
			t.Errorf("the limits are %v, want %v", limits, want)
		}
	})
}

func TestSweep_SpareWorkDoesNotGrowWhenWritesSlowDown(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		pace := l.Members[0].NewSweepPace()
		var limits []uint64
		for _, trip := range []time.Duration{15, 15, 30, 30, 30} {
			Pass(trip * time.Millisecond)
			limits = append(limits, pace.Next(0))
		}
		if want := []uint64{100, 100, 100, 100, 100}; !slices.Equal(limits, want) {
			t.Errorf("the limits are %v, want %v", limits, want)
		}
	})
}

// pieces returns how many sweep commands it takes to remove n sessions. The last
// command removes fewer than sweepBatch.
func pieces(n int) int { return n/service.SweepBatch + 1 }

func TestSweep_NeedsLeaderButNotFreshness(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		m.Login("alice", "")
		l.Set(func() { m.Stale = true })
		Pass(time.Hour + 2*time.Second)
		if f := m.Figures(); f.Swept != 1 {
			t.Errorf("the stale leader has done %+v", f)
		}
		l.Set(func() { l.Leaderless = true })
		_, err := m.Sweep(t.Context())
		WantCode(t, err, session.CodeNoLeader)
	})
}

func TestSweep_CanceledReportsPartialCount(t *testing.T) {
	l := NewLog(t, 1)
	Fill(t, l, 3*service.SweepBatch+3)
	l.Advance(time.Second)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, err := l.Members[0].SweepWith(ctx, false)
	WantCode(t, err, session.CodeOutcomeUnknown)
	if out.Count != service.SweepBatch {
		t.Errorf("%d swept", out.Count)
	}
}

func TestTouch_BatchesActivity(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		m := l.Members[1]
		ctx := t.Context()
		get := func(token session.Token, c session.Client) {
			t.Helper()
			must.Get(m.Get(ctx, token, c, true, session.Consistency{}))(t)
		}
		a, b := m.Login("alice", "").Token, m.Login("bob", "").Token
		n, events := l.Counted(), len(m.AllEvents())
		for range 10 {
			get(a, session.Client{})
		}
		Pass(3 * time.Second)
		if l.Counted() != n {
			t.Error("activity within the touch interval was sent")
		}
		Pass(time.Minute)
		for range 10 {
			get(a, session.Client{IP: "192.0.2.9", UserAgent: "new"})
			get(b, session.Client{})
		}
		if l.Counted() != n {
			t.Error("a read has waited for a write")
		}
		active := l.Clock()
		Pass(service.TouchSendInterval + time.Millisecond)
		if got := l.Counted() - n; got != 1 {
			t.Errorf("two sessions' activity made %d commands", got)
		}
		v := m.MustLive(a)
		if v.Session.LastActiveAt != active || v.Session.Device.IP != "192.0.2.9" || v.Session.Device.UserAgent != "new" ||
			v.Session.Device.FirstIP != "" || v.Session.Version != 1 {
			t.Errorf("after the touch: %+v", v.Session)
		}
		if f := m.Figures(); f.Touches != 2 || f.TouchesLost != 0 {
			t.Errorf("%+v", f)
		}
		get(a, session.Client{})
		Pass(10 * time.Second)
		if got := l.Counted() - n; got != 1 || len(m.AllEvents()) != events {
			t.Errorf("%d commands, %d events", got, len(m.AllEvents())-events)
		}
	}, func(c *Config) { c.SweepInterval = time.Hour })
}

func TestTouch_PassiveReadRecordsNothing(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		token := m.Login("alice", "").Token
		Pass(59 * time.Minute)
		m.MustLive(token)
		Pass(10 * time.Second)
		if f := m.Figures(); f.Touches != 0 {
			t.Errorf("%+v", f)
		}
	})
}

func TestTouch_SentImmediatelyNearExpiry(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		token := m.Login("alice", "").Token
		Pass(45*time.Minute + 500*time.Millisecond)
		must.Get(m.Get(t.Context(), token, session.Client{}, true, session.Consistency{}))(t)
		synctest.Wait()
		if f := m.Figures(); f.Touches != 1 {
			t.Errorf("%+v: it has not been sent at once", f)
		}
		Pass(59 * time.Minute)
		m.MustLive(token)
	})
}

func TestTouch_NoSessionExpiresEarlyWhenManyAreActive(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		tokens := make([]session.Token, 5000)
		for i := range tokens {
			tokens[i] = m.Created(session.Create{Actor: Service()}).Token
		}
		Pass(89 * time.Second) // just before their touches become urgent
		for _, token := range tokens {
			must.Get(m.Get(t.Context(), token, session.Client{}, true, session.Consistency{}))(t)
		}
		Pass(time.Minute)
		m.MustLiveAll(tokens)
	}, func(c *Config) { c.Policy.IdleTimeout = 2 * time.Minute })
}

func TestSweep_RevokeAllWaitsForWebhooksAndBlocksNothing(t *testing.T) {
	behind := true
	m := NewDeferringMember(t, func(c *Config) { c.WebhooksBehind = func() bool { return behind } })
	for range 3 * service.SweepBatch {
		m.Created(session.Create{Actor: Service()})
	}
	m.MustRevokeAll(t, session.Selection{})
	m.CreateIn("", "ada")
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "ada"}))(t)
	must.Get(m.SweepWith(t.Context(), true))(t)
	if got := m.Meta(); got.MassEvents == 0 || got.MassEvents > service.SweepBatch || got.Ended != 0 {
		t.Errorf("while webhooks are behind: %+v", got)
	}
	behind = false
	must.Get(m.SweepWith(t.Context(), true))(t)
	if m.Pending().Any() {
		t.Error("the sweep did not finish")
	}
}
