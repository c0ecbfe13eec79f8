package service_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestExpiry_IsExactToMillisecond(t *testing.T) {
	l := NewLog(t, 2)
	leader, m := l.Members[0], l.Members[1]
	token := leader.Login("alice", "").Token
	l.Advance(time.Hour - time.Millisecond)
	m.MustLive(token)
	must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"last":true}`)}))(t)
	l.Advance(time.Millisecond)
	m.MustDead(token)
	leader.MustDead(token)
	_, err := m.Refresh(t.Context(), session.Refresh{Actor: Holder(token)})
	WantCode(t, err, session.CodeSessionInvalid)
}

func TestExpiry_NeedsLogEntry(t *testing.T) {
	t.Run("a tick is committed, once", func(t *testing.T) {
		l := NewLog(t, 2)
		m := l.Members[1]
		token := m.Login("alice", "").Token
		l.Advance(time.Hour)
		n := l.Counted()
		m.MustDead(token)
		if got := l.Counted() - n; got != 1 {
			t.Errorf("%d ticks were committed, want 1", got)
		}
		m.MustDead(token)
		_, err := m.ByID(t.Context(), token.ID, session.Consistency{Strong: true})
		WantCode(t, err, session.CodeNotFound)
		if got := l.Counted() - n; got != 1 {
			t.Errorf("%d ticks were committed, want 1", got)
		}
	})
	t.Run("none is needed where an entry is late enough", func(t *testing.T) {
		l := NewLog(t, 1)
		m := l.Members[0]
		token := m.Login("alice", "").Token
		l.Advance(time.Hour)
		l.Tick()
		n := l.Counted()
		m.MustDead(token)
		if l.Counted() != n {
			t.Error("a tick was committed for nothing")
		}
	})
	t.Run("without a leader there is no answer", func(t *testing.T) {
		l := NewLog(t, 1)
		m := l.Members[0]
		token := m.Login("alice", "").Token
		l.Advance(time.Hour)
		l.Leaderless = true
		_, err := m.Lookup(token)
		WantCode(t, err, session.CodeNoLeader)
		l.Leaderless = false
	})
	t.Run("a node whose bound is too high waits for the log's own clock", func(t *testing.T) {
		l := NewLog(t, 1)
		m := l.Members[0]
		token := m.Login("alice", "").Token
		l.Advance(time.Hour - 3*time.Second)
		m.Ahead = 3 * time.Second // this node's estimate of the log's current time is 3 seconds too high
		// Each linearizable read corrects the estimate by one second.
		l.OnBarrier = func() { m.Ahead = max(0, m.Ahead-time.Second) }
		m.MustLive(token)
		l.Advance(3 * time.Second)
		m.MustDead(token)
	})
}

func TestClock_NeverGoesBack(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[0]
	token := m.Login("alice", "").Token
	l.Advance(time.Hour)
	l.Tick()
	l.Advance(-2 * time.Hour) // the clock of a new leader is two hours behind
	p := l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdTick}, nil))[0]
	if p.Now != Midnight.Add(time.Hour) {
		t.Errorf("the entry is of %v", p.Now)
	}
	l.Entries[len(l.Entries)-1].Stamp = 0 // makes the log accept the leader's wrong time for the next entry
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, m.SweepBody()))
	if v, _ := m.Stats(t.Context(), session.Consistency{}); v.Sessions != 0 {
		t.Error("the session has come back")
	}
	l.Now = Midnight.Add(time.Hour)
	m.MustDead(token)
}

func TestSweep_RequeuesExtendedSession(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[0]
	token := m.Login("alice", "").Token
	queued := func() session.Time {
		t.Helper()
		var at []session.Time
		_ = m.Table.Scan([]byte{format.PrefixExpiry}, format.PrefixEnd([]byte{format.PrefixExpiry}), func(key, _ []byte) bool {
			at = append(at, format.KeyTime(key))
			return true
		})
		if len(at) != 1 {
			t.Fatalf("the session is queued for %v", at)
		}
		return at[0]
	}
	l.Advance(30 * time.Minute)
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token)}))(t)
	if got := queued(); got != Midnight.Add(time.Hour) {
		t.Errorf("after the refresh it is queued for %v", got)
	}
	l.Advance(30 * time.Minute)
	n := len(m.AllEvents())
	out := must.Get(m.Sweep(t.Context()))(t)
	if got := queued(); out.Count != 0 || got != Midnight.Add(90*time.Minute) {
		t.Errorf("%d swept, and it is queued for %v", out.Count, got)
	}
	m.MustLive(token)
	l.Advance(30 * time.Minute)
	out = must.Get(m.Sweep(t.Context()))(t)
	if got := m.Happened(n); out.Count != 1 || !slices.Equal(got, []string{"expired"}) {
		t.Errorf("%d swept, events %v", out.Count, got)
	}
}

func TestTouch_RacesWithSweep(t *testing.T) {
	touchAt := func(id session.ID, at session.Time) []byte {
		return format.EncodeCommand(format.Envelope{Type: format.CmdTouch}, &format.TouchBody{Touches: []format.Touch{{ID: id, Active: at}}})
	}
	for name, c := range map[string]struct {
		active time.Duration // since midnight
		order  string
		lives  bool
	}{
		"the touch is first":                         {time.Hour - 1, "touch sweep", true},
		"the sweep is first, and not yet due":        {time.Hour - 1, "sweep touch", true},
		"both are late: the touch comes too late":    {time.Hour - 1, "late touch sweep", false},
		"both are late, and the sweep comes first":   {time.Hour - 1, "late sweep touch", false},
		"a touch that claims the future claims now":  {99 * time.Hour, "touch sweep", true},
		"a touch from before changes nothing":        {-time.Hour, "touch late sweep", false},
		"a touch in the same entry counts before it": {time.Hour - 1, "touch+sweep", true},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2)
			m := l.Members[0]
			token := m.Login("alice", "").Token
			touch := touchAt(token.ID, Midnight.Add(c.active))
			sweep := format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, m.SweepBody())
			l.Advance(time.Hour - time.Millisecond)
			switch c.order {
			case "touch sweep":
				l.Entry(touch)
				l.Entry(sweep)
			case "sweep touch":
				l.Entry(sweep)
				l.Entry(touch)
			case "touch+sweep":
				l.Entry(touch, sweep)
			case "late touch sweep":
				l.Advance(time.Millisecond)
				l.Entry(touch)
				l.Entry(sweep)
			case "late sweep touch":
				l.Advance(time.Millisecond)
				l.Entry(sweep)
				l.Entry(touch)
			case "touch late sweep":
				l.Entry(touch)
				l.Advance(time.Millisecond)
				l.Entry(sweep)
			}
			l.Now = Midnight.Add(time.Hour)
			if !c.lives {
				m.MustDead(token)
				return
			}
			v := m.MustLive(token)
			if v.Session.LastActiveAt > Midnight.Add(time.Hour) {
				t.Errorf("active at %v, in the future", v.Session.LastActiveAt)
			}
			l.Entry(sweep)
			m.MustLive(token)
		})
	}
}

// A sweep starts where the previous one has stopped. A restarted node does not know that
// position and searches the whole index. It must find the same keys as the other nodes,
// even a key that was added in the same millisecond as the previous sweep. With a
// LogoutKept of 0 ms, "log out everywhere" adds such a key.
func TestSweep_RemovesNotBeforeAfterRestart(t *testing.T) {
	l := NewLog(t, 2, func(c *Config) { c.LogoutKept = 1 })
	m := l.Members[0]
	revoke := func(user string) {
		t.Helper()
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: user}))(t)
	}
	revoke("bob")
	must.Get(m.Sweep(t.Context()))(t)
	revoke("alice") // in the same millisecond as the sweep, which has already passed alice's place in the index
	l.Members[1].Crash()
	l.Advance(time.Hour)
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, m.SweepBody()))
	for i, m := range l.Members {
		if _, ok, _, _ := m.Machine.Get(format.AccountKey("alice")); ok {
			t.Errorf("member %d remembers it for ever", i+1)
		}
	}
}

func TestSweep_BatchesSessionsAndTrimsEvents(t *testing.T) {
	t.Run("sessions", func(t *testing.T) {
		l := NewLog(t, 2)
		m := l.Members[0]
		var creates [][]byte
		for i := range 1300 {
			creates = append(creates, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true}}, &format.CreateBody{
				ID: session.ID{1, byte(i >> 8), byte(i)}, UserID: "alice", IdleMillis: 1000, AbsMillis: 2000,
			}))
		}
		l.Entry(creates...)
		l.Advance(time.Second)
		if out := must.Get(m.Sweep(t.Context()))(t); out.Count != 1300 || m.Figures().Sweeps < 2 {
			t.Errorf("%d swept in %d commands", out.Count, m.Figures().Sweeps)
		}
	})
	t.Run("old events", func(t *testing.T) {
		l := NewLog(t, 2, func(c *Config) { c.EventsKept = time.Hour })
		m := l.Members[0]
		m.Login("alice", "")
		l.Advance(30 * time.Minute)
		m.Login("bob", "")
		l.Advance(30*time.Minute - time.Millisecond)
		must.Get(m.Sweep(t.Context()))(t)
		if n := len(m.AllEvents()); n != 2 {
			t.Errorf("%d events are left", n)
		}
		l.Advance(time.Millisecond)
		must.Get(m.Sweep(t.Context()))(t)
		if got := m.Happened(0); !slices.Equal(got, []string{"created", "expired"}) {
			t.Errorf("left are %v", got)
		}
		l.Advance(48 * time.Hour)
		must.Get(m.Sweep(t.Context()))(t)
		m.Login("carol", "")
		// The sweep has deleted all older events. It has added the event that bob's session has
		// expired.
		if got := m.Happened(0); !slices.Equal(got, []string{"expired", "created"}) {
			t.Errorf("left are %v", got)
		}
	})
	t.Run("too many events", func(t *testing.T) {
		l := NewLog(t, 2, func(c *Config) { c.MaxEvents = 5 })
		m := l.Members[0]
		token := m.Login("alice", "").Token
		for range 1200 {
			l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdRefresh, Actor: new(Holder(token))}, nil))
		}
		must.Get(m.Sweep(t.Context()))(t)
		left := m.AllEvents()
		if len(left) != 6 || left[5].ID.Index != 1203 { // the login stays in its history
			t.Errorf("%d events are left, up to %s", len(left), left[len(left)-1].ID)
		}
	})
}

func TestExpiry_RefreshKeepsAbsoluteLimit(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	token := m.Created(session.Create{Actor: Service(), UserID: "alice", AbsoluteTimeout: 90 * time.Minute}).Token
	l.Advance(50 * time.Minute)
	v := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token)}))(t)
	if got := v.Session.ExpiresAt(); got != Midnight.Add(90*time.Minute) {
		t.Errorf("expires at %v", got)
	}
	l.Advance(40 * time.Minute)
	m.MustDead(token)
}

func TestSweep_RetentionAppliesToHistoriesFromLevel7(t *testing.T) {
	for level, want := range map[uint16]int{format.LevelAccess: 1, format.LevelRetention: 0} {
		l := NewLog(t, 2, func(c *Config) { c.EventsKept = time.Minute }, AtLevel(level))
		m := l.Members[0]
		m.Login("alice", "")
		l.Advance(time.Minute)
		must.Get(m.Sweep(t.Context()))(t)
		page := must.Get(m.History(t.Context(), session.ListHistory{UserID: "alice"}))(t)
		if due := must.Get(m.Machine.SweepDue(l.Now, m.SweepBody()))(t); len(page.Events) != want || due {
			t.Errorf("level %d: %d events are left, and a sweep is due: %v", level, len(page.Events), due)
		}
	}
}

// Operators can shorten the retention after events have moved into the histories.
func TestSweep_ShorterRetentionMakesOldHistoriesDue(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.MaxEvents = 1 }).Deferring(DirectSessions)
	m := l.Members[0]
	m.Login("alice", "")
	l.Advance(time.Minute)
	m.Login("bob", "")
	must.Get(m.Sweep(t.Context()))(t)
	body := m.SweepBody()
	body.EventMillis = time.Minute.Milliseconds()
	if !must.Get(m.Machine.SweepDue(l.Now, body))(t) {
		t.Error("no sweep is due")
	}
}

func TestSweep_LargeCommandIsBoundedByBytes(t *testing.T) {
	const items, size = 1100, session.SmallItemBytes
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	for i := range items {
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPutItem, Actor: &session.Actor{Service: true}},
			&format.ItemBody{Namespace: "sess", Key: strconv.Itoa(i), Value: make([]byte, size), TTLMillis: 1000}))
	}
	l.Advance(time.Second)
	body := m.SweepBody()
	body.Limit = 2000
	first, second := must.Get(m.ProposeSweep(t.Context(), body))(t), must.Get(m.ProposeSweep(t.Context(), body))(t)
	if first.Count != 64<<20/size || !first.More || first.Count+second.Count != items || second.More {
		t.Errorf("the commands removed %d and %d items", first.Count, second.Count)
	}
}

func TestSweep_LargeCommandSparesCopiesOfTakenItems(t *testing.T) {
	const most = 10_000
	l := NewLog(t, 1).Deferring(DirectSessions).Limited(func(n *fsm.Limits) { n.TakenBytes = most })
	m := l.Members[0]
	for range 20 {
		m.Put("a", strings.Repeat("x", 1000))
		must.Get(m.TakeItem(t.Context(), AboutItem("a")))(t)
	}
	must.Get(m.Sweep(t.Context()))(t)
	if n := m.Meta().TakenBytes; n > most || n < most-1100 {
		t.Errorf("the copies have %d bytes", n)
	}
}

func TestSweep_RemovesBacklogInTableOrder(t *testing.T) {
	l := NewLog(t, 2).Deferring(DirectSessions)
	m := l.Members[0]
	id := func(i int) session.ID { return session.ID{1, byte(i)} }
	for i := range 200 {
		lifetime := int64(1000 + i%10) // so that the expiry index visits every tenth session
		if i == 30 {
			lifetime = 60_000
		}
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true}},
			&format.CreateBody{ID: id(i), UserID: "alice", IdleMillis: lifetime, AbsMillis: lifetime}))
	}
	l.Advance(2 * time.Second)
	first := must.Get(m.ProposeSweep(t.Context(), m.SweepBody()))(t)
	for i := range 31 {
		if stored := m.Stored(format.SessionKey(id(i))) != nil; stored != (i == 30) {
			t.Errorf("session %d is stored: %v", i, stored)
		}
	}
	if rest := must.Get(m.Sweep(t.Context()))(t); first.Count != service.SweepBatch || rest.Count != 199-service.SweepBatch {
		t.Errorf("removed %d and then %d sessions", first.Count, rest.Count)
	}
}
