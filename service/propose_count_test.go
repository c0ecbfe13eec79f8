package service_test

import (
	"context"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// inNoTime runs f in fake time, so that counting never reaches countTimeout on a slow
// machine. The log's time stands still, there are no sweeps, and one entry reads at most
// fewUnswept expired sessions.
func inNoTime(t *testing.T, f func(*testing.T, *Log)) {
	t.Helper()
	InBubble(t, 2, func(t *testing.T, l *Log) {
		l.Set(func() { l.Clock = func() session.Time { return l.Now } })
		f(t, l.Deferring(DirectSessions).ReadingFewUnswept())
	}, func(c *Config) { c.SweepInterval = 1000 * time.Hour })
}

// unsweptCrowds are cases for tests that count the live sessions of the user ada. In most
// of them, the table still holds sessions that have ended. The field "live" is the right
// count.
var unsweptCrowds = []struct {
	name string
	make func(*testing.T, *Log)
	live int
}{
	{"none has ended", func(_ *testing.T, l *Log) {
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{})
	}, Many},
	{"many expired sessions of another user come first", func(_ *testing.T, l *Log) {
		l.Crowd("bob", FewUnswept+100, 10*time.Minute, session.Auth{})
		l.Crowd("ada", 150, 20*time.Minute, session.Auth{})
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{})
		l.Advance(time.Hour)
	}, Many},
	{"many of the user's own have expired", func(_ *testing.T, l *Log) {
		l.Crowd("ada", FewUnswept+100, 10*time.Minute, session.Auth{})
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{})
		l.Advance(time.Hour)
	}, Many},
	{"a provider has ended half of them", func(t *testing.T, l *Log) {
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"})
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "other"})
		out, err := l.Members[0].RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid"})
		if err != nil || out.Count != Many {
			t.Fatalf("the provider has ended %d sessions (%v), want %d", out.Count, err, Many)
		}
	}, Many},
	{"a provider has ended all", func(t *testing.T, l *Log) {
		l.Crowd("ada", Many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"})
		must.Get(l.Members[0].RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid"}))(t)
	}, 0},
}

func TestRevokeUser_CountsOnlyLiveSessions(t *testing.T) {
	for _, c := range unsweptCrowds {
		for _, as := range []struct {
			name string
			ask  func(own session.Token) session.RevokeUser
			kept int
		}{
			{"by a service", func(session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: Service(), UserID: "ada"}
			}, 0},
			{"by the user", func(own session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: Holder(own)}
			}, 0},
			{"by the user, who stays", func(own session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: Holder(own), KeepCurrent: true}
			}, 1},
		} {
			t.Run(c.name+", "+as.name, func(t *testing.T) {
				inNoTime(t, func(t *testing.T, l *Log) {
					c.make(t, l)
					revoke := as.ask(l.Members[0].Login("ada", `{}`).Token)
					revoke.Idempotency = Idem(1, 1)
					want := c.live + 1 - as.kept
					for _, m := range []*Member{l.Members[1], l.Members[0]} { // the second request is a repetition
						if out, err := m.RevokeUser(t.Context(), revoke); err != nil || out.Count != want {
							t.Errorf("%d sessions have ended (%v), want %d", out.Count, err, want)
						}
					}
					page, err := l.Members[1].List(t.Context(), session.List{UserID: "ada"})
					if err != nil || len(page.Sessions) != as.kept {
						t.Errorf("%d sessions are left (%v), want %d", len(page.Sessions), err, as.kept)
					}
				})
			})
		}
	}
}

func TestPatchUser_CountsOnlyLiveSessions(t *testing.T) {
	for _, c := range unsweptCrowds {
		t.Run(c.name, func(t *testing.T) {
			inNoTime(t, func(t *testing.T, l *Log) {
				c.make(t, l)
				l.Members[0].Login("ada", `{}`)
				patch := session.PatchUser{Actor: Service(), UserID: "ada", Patch: []byte(`{"n":1}`), Idempotency: Idem(1, 1)}
				for _, m := range []*Member{l.Members[1], l.Members[0]} {
					if out, err := m.PatchUser(t.Context(), patch); err != nil || out.Count != c.live+1 {
						t.Errorf("%d sessions were patched (%v), want %d", out.Count, err, c.live+1)
					}
				}
			})
		})
	}
}

// After a node has counted the user's sessions for a command, other sessions may begin or
// end before the command is applied. The number in the response must still not exceed the
// stored number of sessions.
func TestRevokeUser_CountNeverExceedsStoredSessions(t *testing.T) {
	const live = 10
	counted := func(n uint64) *uint64 { return &n }
	for _, c := range []struct {
		name    string
		pending bool // a provider has ended other sessions of the user
		keep    bool
		counted *uint64
		want    uint64
	}{
		{"it is right", true, false, counted(live), live},
		{"it is right, and one stays", true, true, counted(live - 1), live - 1},
		{"none was found", true, false, counted(0), 0},
		{"none was found, and one stays", true, true, counted(0), 0},
		{"more than the account has", true, false, counted(1000), 2 * live},
		{"more than the account has, and one stays", true, true, counted(1000), 2*live - 1},
		{"nobody has counted", true, false, nil, 2 * live},
		{"the account is right", false, false, counted(3), live},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLog(t, 1).Deferring(0)
			l.Crowd("ada", live-1, time.Hour, session.Auth{})
			own := l.Members[0].Login("ada", `{}`)
			if c.pending {
				l.Crowd("ada", live, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
				must.Do(t, EndedByProvider(l))
			}
			e := format.Envelope{Type: format.CmdRevokeUser, Version: 2, Actor: new(Holder(own.Token))}
			body := &format.RevokeUserBody{KeepCurrent: c.keep, KeepMillis: 1, Counted: c.counted}
			if p := l.Entry(format.EncodeCommand(e, body))[0]; p.Code != format.CodeOK || p.Count != c.want {
				t.Errorf("code %d, %d sessions, want %d", p.Code, p.Count, c.want)
			}
		})
	}
}

// Counting 100,000 sessions takes a large part of a second, so a node counts only if it
// must.
func TestCount_RunsOnlyWhenNeeded(t *testing.T) {
	inNoTime(t, countedOnlyWhereTheAccountMayBeWrong)
}

func countedOnlyWhereTheAccountMayBeWrong(t *testing.T, l *Log) {
	m := l.Members[0]
	count := func(user string) *uint64 {
		return m.CountEverywhere(t.Context(), user, session.ID{})
	}
	l.Crowd("eve", int(m.Machine.AlwaysDirect()), 2*time.Hour, session.Auth{})
	l.Crowd("ada", Many, 2*time.Hour, session.Auth{})
	l.Crowd("", FewUnswept-1, time.Minute, session.Auth{})
	l.Advance(time.Hour)
	if n := count("ada"); n != nil {
		t.Errorf("%d sessions were counted, and the account is right", *n)
	}
	l.Crowd("", 1, time.Minute, session.Auth{})
	l.Advance(time.Hour / 2)
	if n := count("ada"); n == nil {
		t.Error("nothing was counted, and the account may be wrong")
	} else if *n != Many {
		t.Errorf("%d sessions were counted, want %d", *n, Many)
	}
	if n := count("eve"); n != nil {
		t.Errorf("%d sessions were counted, which one entry ends", *n)
	}
	must.Get(m.Sweep(t.Context()))(t)
	if n := count("ada"); n != nil {
		t.Errorf("%d sessions were counted after the sweep", *n)
	}
}

// A logout must not fail because its sessions could not be counted.
func TestCount_FailureDoesNotBlockLogout(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	l.Crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	must.Do(t, EndedByProvider(l))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if n := m.CountEverywhere(ctx, "ada", session.ID{}); n != nil {
		t.Errorf("%d sessions were counted in no time", *n)
	}
	l.Crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	if _, err := m.RevokeLogin(ctx, session.RevokeLogin{Issuer: "iss", Subject: "ada", TokenID: [32]byte{1}}); err != nil {
		t.Error(err)
	}
	if page, err := m.List(t.Context(), session.List{UserID: "ada"}); err != nil || len(page.Sessions) != 0 {
		t.Errorf("%d sessions are left, %v", len(page.Sessions), err)
	}
}

// A node chooses sessions to evict for several logins in advance. If enough other
// sessions end before the next login, that login must evict none.
func TestSessionLimit_EvictsNothingAfterOthersEnd(t *testing.T) {
	const limit = 8
	for _, c := range []struct {
		name string
		end  func(*Log) error
	}{
		{"by their provider", EndedByProvider},
		{"by time, behind many others", func(l *Log) error {
			l.Advance(2 * time.Second)
			return nil
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLog(t, 2, func(cfg *Config) { cfg.Policy.MaxPerUser = limit }).Deferring(0).ReadingFewUnswept()
			m := l.Members[0]
			l.Crowd("", FewUnswept, time.Minute, session.Auth{})
			var all []session.Created
			for range limit / 2 {
				all = append(all, m.Login("ada", `{}`))
			}
			l.Advance(time.Second)
			l.Crowd("ada", limit/2, time.Minute, session.Auth{Issuer: "iss", Subject: "ada"})
			l.Advance(59 * time.Second)
			all = append(all, m.Login("ada", `{}`)) // evicts one of the first sessions
			must.Do(t, c.end(l))
			all = append(all, m.Login("ada", `{}`))
			live := 0
			for _, s := range all {
				if _, err := m.Lookup(s.Token); err == nil {
					live++
				}
			}
			if live != len(all)-1 {
				t.Errorf("%d of %d sessions are live: the last login has evicted one, and %d were free", live, len(all), limit/2)
			}
		})
	}
}

func TestCount_IsCorrectOnLaggingNode(t *testing.T) {
	l := NewLog(t, 2).Deferring(0)
	l.Crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	l.Crowd("ada", 200, time.Hour, session.Auth{})
	l.Set(func() { l.Members[1].Behind = true })
	must.Do(t, EndedByProvider(l))
	out, err := l.Members[1].RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "ada"})
	if err != nil || out.Count != 200 {
		t.Errorf("%d sessions ended, %v; want 200", out.Count, err)
	}
}
