package service_test

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// elect appends the opening entry of a new leader.
func elect(l *Log) { l.Set(func() { l.Commit() }) }

func keyedRotation(token session.Token, key byte) session.Refresh {
	return session.Refresh{Actor: Holder(token), Token: token, Rotate: true, Idempotency: Idem(key, 1)}
}

func TestGrace_PausesDuringOutages(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		level   uint16
		before  time.Duration
		outages []time.Duration
		left    time.Duration // of the grace period afterward
	}{
		"one outage":     {format.LevelVisitors, 10 * s, []time.Duration{35 * s}, 20 * s},
		"five minutes":   {format.LevelVisitors, 0, []time.Duration{200 * s, 100 * s}, 30 * s},
		"more than that": {format.LevelVisitors, 0, []time.Duration{200 * s, 125 * s}, 5 * s},
		"an hour":        {format.LevelVisitors, 0, []time.Duration{3500 * s}, 0},
		"already over":   {format.LevelVisitors, 30 * s, []time.Duration{35 * s}, 0},
		"below level 8":  {format.LevelRetention, 0, []time.Duration{35 * s}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2, AtLevel(c.level))
			m := l.Members[1]
			old := m.Login("ada", "").Token
			l.Advance(time.Minute)
			next := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
			l.Advance(c.before)
			l.Tick()
			for _, outage := range c.outages {
				l.Advance(outage)
				elect(l)
			}
			if c.left > 0 {
				l.Advance(c.left - time.Millisecond)
				must.Get(m.Sweep(t.Context()))(t)
				must.Get(m.Refresh(t.Context(), keyedRotation(next, 2)))(t) // another tab can't cut the grace period short
				if again := must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t); *again.Token != next {
					t.Error("the retry got another token")
				}
				l.Advance(time.Millisecond)
			}
			_, err := m.Refresh(t.Context(), keyedRotation(old, 1))
			WantCode(t, err, session.CodeSessionInvalid)
			m.MustDead(next)
		})
	}
}

func TestGrace_OutageYieldsNoStepUpToken(t *testing.T) {
	m := NewDeferringMember(t)
	old := m.Login("ada", "").Token
	m.Log.Advance(time.Minute)
	must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t)
	current := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
	m.SteppedUp(session.StepUp{Actor: BackendOf(current), Token: current, Auth: session.Auth{Time: m.Log.Now, Level: "mfa"}})
	m.Log.Advance(time.Minute)
	elect(m.Log)
	if got := must.Get(m.Refresh(t.Context(), keyedRotation(current, 2)))(t); got.Token != nil || got.Session.Auth.Level != "" {
		t.Errorf("the token from before the step-up got %+v", got)
	}
	_, err := m.Refresh(t.Context(), keyedRotation(old, 1))
	WantCode(t, err, session.CodeSessionInvalid)
}

func TestGrace_QuietClusterIsNoOutage(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		old := m.Login("ada", "").Token
		Pass(time.Minute)
		must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t)
		Pass(29 * time.Second)
		elect(l)
		Pass(time.Second)
		m.MustDead(old)
	}, func(c *Config) { c.SweepInterval = time.Hour })
}

func TestGrace_PausesWithoutAnElection(t *testing.T) {
	for level, survives := range map[uint16]bool{format.LevelVisitors: false, format.LevelOutages: true} {
		l := NewLog(t, 2, AtLevel(level))
		m := l.Members[1]
		old := m.Login("ada", "").Token
		l.Advance(time.Minute)
		next := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
		l.Advance(33 * time.Second) // the leader is frozen, and the retry is the first thing that it commits
		again, err := m.Refresh(t.Context(), keyedRotation(old, 1))
		if (err == nil && *again.Token == next) != survives {
			t.Errorf("level %d: the retry returned %v", level, err)
		}
	}
}

func TestGrace_HealthyClusterDetectsTheft(t *testing.T) {
	for _, later := range []time.Duration{session.RotationGrace, 33 * time.Second, 4 * time.Minute} {
		for _, phase := range []time.Duration{0, 400 * time.Millisecond, 600 * time.Millisecond} { // of the rotation, between two ticks
			InBubble(t, 1, func(t *testing.T, l *Log) {
				m := l.Members[0]
				old := m.Login("ada", "").Token
				Pass(time.Minute + phase)
				next := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
				before := l.Counted()
				Pass(later)
				if ticks := l.Counted() - before; ticks > 31 {
					t.Errorf("%d ticks in %v", ticks, later)
				}
				m.MustDead(old)
				m.MustDead(next)
			}, func(c *Config) { c.SweepInterval = time.Hour })
		}
	}
}

func TestStall_UsedUpTokenRevokesNothing(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		old := m.Login("ada", "").Token
		Pass(time.Minute)
		next := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
		Pass(time.Minute)
		m.Stall()
		_, read := m.Lookup(old)
		_, retry := m.Refresh(t.Context(), keyedRotation(old, 1))
		_, login := m.Create(t.Context(), session.Create{Actor: BackendOf(old), UserID: "ada"})
		_, logout := m.Revoke(t.Context(), session.Revoke{Actor: Holder(old)})
		_, introspection := m.Introspect(t.Context(), session.Introspect{Tokens: []*session.Token{&old}})
		for _, err := range []error{read, retry, login, logout, introspection} {
			WantCode(t, err, session.CodeStaleNode)
		}
		m.MustLive(next)
		Pass(5 * time.Second)
		m.MustDead(old)
		m.MustDead(next)
	})
}

// A logout with a replaced token ends the session: as a logout during the grace period, and as a reuse after it. The API
// reports session.ErrSessionInvalid as a success, so there must be no gap between the two.
func TestRevoke_EndsSessionAtEndOfGracePeriod(t *testing.T) {
	for _, left := range []time.Duration{10 * time.Millisecond, 2 * time.Millisecond, 0} {
		l := NewLog(t, 2)
		m := l.Members[1]
		old := m.Login("ada", "").Token
		l.Advance(time.Minute)
		next := *must.Get(m.Refresh(t.Context(), keyedRotation(old, 1)))(t).Token
		for range session.RotationGrace / time.Second {
			l.Tick()
			l.Advance(time.Second)
		}
		l.Advance(-left)
		l.Set(func() { m.Behind = true })
		m.ReopenOn(DelayedLog{Member: m, Delay: func() { l.Advance(5 * time.Millisecond) }})

		out, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(old)})
		if err != nil {
			WantCode(t, err, session.CodeSessionInvalid)
			out.Index = session.IndexOf(err)
		}
		if end := l.Members[0].Index(); out.Index != end {
			t.Errorf("with %v left, the logout has index %v, want %v", left, out.Index, end)
		}
		l.Members[0].MustDead(next)
	}
}
