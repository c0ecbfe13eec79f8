package fsm

import (
	"context"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// crowd creates n sessions of a user, 500 in each entry. If user is empty, the sessions
// are anonymous.
func (l *memLog) crowd(user string, n int, idle time.Duration, auth session.Auth) {
	l.t.Helper()
	for made := 0; made < n; {
		var creates [][]byte
		for ; made < n && len(creates) < 500; made++ {
			token := must.Get(session.Mint(l.members[0].cfg.Rand, l.clock()))(l.t)
			creates = append(creates, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Version: 2, Actor: new(service())}, &format.CreateBody{
				ID: token.ID, Hash: token.Hash(), UserID: user, IdleMillis: idle.Milliseconds(), AbsMillis: (24 * time.Hour).Milliseconds(),
				Issuer: auth.Issuer, Subject: auth.Subject, SID: auth.SID,
			}))
		}
		for _, p := range l.entry(creates...) {
			if p.Code != format.CodeOK {
				l.t.Fatal(p.Err())
			}
		}
	}
}

// fewUnswept replaces machine.maxUnswept in some tests, so that few expired sessions exceed it.
const fewUnswept = 200

func (l *memLog) readingFewUnswept() *memLog {
	return l.limited(func(n *machine.Limits) { n.Unswept = fewUnswept })
}

// inNoTime runs f in fake time, so that counting never reaches countTimeout on a slow
// machine. The log's time stands still, there are no sweeps, and one entry reads at most
// fewUnswept expired sessions.
func inNoTime(t *testing.T, f func(*testing.T, *memLog)) {
	t.Helper()
	inBubble(t, 2, func(t *testing.T, l *memLog) {
		l.set(func() { l.clock = func() session.Time { return l.now } })
		f(t, l.deferring(directSessions).readingFewUnswept())
	}, func(c *Config) { c.SweepInterval = 1000 * time.Hour })
}

// unsweptCrowds are cases for tests that count the live sessions of the user ada. In most
// of them, the table still holds sessions that have ended. The field "live" is the right
// count.
var unsweptCrowds = []struct {
	name string
	make func(*testing.T, *memLog)
	live int
}{
	{"none has ended", func(_ *testing.T, l *memLog) {
		l.crowd("ada", many, 2*time.Hour, session.Auth{})
	}, many},
	{"many expired sessions of another user come first", func(_ *testing.T, l *memLog) {
		l.crowd("bob", fewUnswept+100, 10*time.Minute, session.Auth{})
		l.crowd("ada", 150, 20*time.Minute, session.Auth{})
		l.crowd("ada", many, 2*time.Hour, session.Auth{})
		l.advance(time.Hour)
	}, many},
	{"many of the user's own have expired", func(_ *testing.T, l *memLog) {
		l.crowd("ada", fewUnswept+100, 10*time.Minute, session.Auth{})
		l.crowd("ada", many, 2*time.Hour, session.Auth{})
		l.advance(time.Hour)
	}, many},
	{"a provider has ended half of them", func(t *testing.T, l *memLog) {
		l.crowd("ada", many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"})
		l.crowd("ada", many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "other"})
		out, err := l.members[0].RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid"})
		if err != nil || out.Count != many {
			t.Fatalf("the provider has ended %d sessions (%v), want %d", out.Count, err, many)
		}
	}, many},
	{"a provider has ended all", func(t *testing.T, l *memLog) {
		l.crowd("ada", many, 2*time.Hour, session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"})
		must.Get(l.members[0].RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid"}))(t)
	}, 0},
}

func TestLogOutEverywhereCountsOnlySessionsThatWereLive(t *testing.T) {
	for _, c := range unsweptCrowds {
		for _, as := range []struct {
			name string
			ask  func(own session.Token) session.RevokeUser
			kept int
		}{
			{"by a service", func(session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: service(), UserID: "ada"}
			}, 0},
			{"by the user", func(own session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: holder(own)}
			}, 0},
			{"by the user, who stays", func(own session.Token) session.RevokeUser {
				return session.RevokeUser{Actor: holder(own), KeepCurrent: true}
			}, 1},
		} {
			t.Run(c.name+", "+as.name, func(t *testing.T) {
				inNoTime(t, func(t *testing.T, l *memLog) {
					c.make(t, l)
					revoke := as.ask(l.members[0].login("ada", `{}`).Token)
					revoke.Idempotency = idem(1, 1)
					want := c.live + 1 - as.kept
					for _, m := range []*member{l.members[1], l.members[0]} { // the second request is a repetition
						if out, err := m.RevokeUser(t.Context(), revoke); err != nil || out.Count != want {
							t.Errorf("%d sessions have ended (%v), want %d", out.Count, err, want)
						}
					}
					page, err := l.members[1].List(t.Context(), session.List{UserID: "ada"})
					if err != nil || len(page.Sessions) != as.kept {
						t.Errorf("%d sessions are left (%v), want %d", len(page.Sessions), err, as.kept)
					}
				})
			})
		}
	}
}

func TestAPatchOfAllSessionsCountsOnlyThoseThatWereLive(t *testing.T) {
	for _, c := range unsweptCrowds {
		t.Run(c.name, func(t *testing.T) {
			inNoTime(t, func(t *testing.T, l *memLog) {
				c.make(t, l)
				l.members[0].login("ada", `{}`)
				patch := session.PatchUser{Actor: service(), UserID: "ada", Patch: []byte(`{"n":1}`), Idempotency: idem(1, 1)}
				for _, m := range []*member{l.members[1], l.members[0]} {
					if out, err := m.PatchUser(t.Context(), patch); err != nil || out.Count != c.live+1 {
						t.Errorf("%d sessions were patched (%v), want %d", out.Count, err, c.live+1)
					}
				}
			})
		})
	}
}

// After a node has counted the user's sessions for a command, other sessions may begin or
// end before the command is applied. The number in the answer must still not exceed the
// stored number of sessions.
func TestANumberThatTheProposerHasCountedStaysWithinTheAccount(t *testing.T) {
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
			l := newTestLog(t, 1).deferring(0)
			l.crowd("ada", live-1, time.Hour, session.Auth{})
			own := l.members[0].login("ada", `{}`)
			if c.pending {
				l.crowd("ada", live, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
				must.Do(t, endedByProvider(l))
			}
			e := format.Envelope{Type: format.CmdRevokeUser, Version: 2, Actor: new(holder(own.Token))}
			body := &format.RevokeUserBody{KeepCurrent: c.keep, KeepMillis: 1, Counted: c.counted}
			if p := l.entry(format.EncodeCommand(e, body))[0]; p.Code != format.CodeOK || p.Count != c.want {
				t.Errorf("code %d, %d sessions, want %d", p.Code, p.Count, c.want)
			}
		})
	}
}

// Counting 100,000 sessions takes a large part of a second, so a node counts only if it
// must.
func TestSessionsAreCountedOnlyWhereTheAccountMayBeWrong(t *testing.T) {
	inNoTime(t, countedOnlyWhereTheAccountMayBeWrong)
}

func countedOnlyWhereTheAccountMayBeWrong(t *testing.T, l *memLog) {
	m := l.members[0]
	count := func(user string) *uint64 {
		return m.countEverywhere(t.Context(), user, session.ID{})
	}
	l.crowd("eve", int(m.machine.AlwaysDirect()), 2*time.Hour, session.Auth{})
	l.crowd("ada", many, 2*time.Hour, session.Auth{})
	l.crowd("", fewUnswept-1, time.Minute, session.Auth{})
	l.advance(time.Hour)
	if n := count("ada"); n != nil {
		t.Errorf("%d sessions were counted, and the account is right", *n)
	}
	l.crowd("", 1, time.Minute, session.Auth{})
	l.advance(time.Hour / 2)
	if n := count("ada"); n == nil {
		t.Error("nothing was counted, and the account may be wrong")
	} else if *n != many {
		t.Errorf("%d sessions were counted, want %d", *n, many)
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
func TestSessionsThatCannotBeCountedEndAllTheSame(t *testing.T) {
	l := newTestLog(t, 1).deferring(0)
	m := l.members[0]
	l.crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	must.Do(t, endedByProvider(l))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if n := m.countEverywhere(ctx, "ada", session.ID{}); n != nil {
		t.Errorf("%d sessions were counted in no time", *n)
	}
	l.crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	if _, err := m.RevokeLogin(ctx, session.RevokeLogin{Issuer: "iss", Subject: "ada", TokenID: [32]byte{1}}); err != nil {
		t.Error(err)
	}
	if page, err := m.List(t.Context(), session.List{UserID: "ada"}); err != nil || len(page.Sessions) != 0 {
		t.Errorf("%d sessions are left, %v", len(page.Sessions), err)
	}
}

// A node chooses sessions to evict for several logins in advance. If enough other
// sessions end before the next login, that login must evict none.
func TestALoginEvictsNobodyWhereEnoughSessionsHaveEndedMeanwhile(t *testing.T) {
	const limit = 8
	for _, c := range []struct {
		name string
		end  func(*memLog) error
	}{
		{"by their provider", endedByProvider},
		{"by time, behind many others", func(l *memLog) error {
			l.advance(2 * time.Second)
			return nil
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTestLog(t, 2, func(cfg *Config) { cfg.Policy.MaxPerUser = limit }).deferring(0).readingFewUnswept()
			m := l.members[0]
			l.crowd("", fewUnswept, time.Minute, session.Auth{})
			var all []session.Created
			for range limit / 2 {
				all = append(all, m.login("ada", `{}`))
			}
			l.advance(time.Second)
			l.crowd("ada", limit/2, time.Minute, session.Auth{Issuer: "iss", Subject: "ada"})
			l.advance(59 * time.Second)
			all = append(all, m.login("ada", `{}`)) // evicts one of the first sessions
			must.Do(t, c.end(l))
			all = append(all, m.login("ada", `{}`))
			live := 0
			for _, s := range all {
				if _, err := m.get(s.Token); err == nil {
					live++
				}
			}
			if live != len(all)-1 {
				t.Errorf("%d of %d sessions are live: the last login has evicted one, and %d were free", live, len(all), limit/2)
			}
		})
	}
}

func TestANodeThatIsBehindCountsWhatTheOthersHave(t *testing.T) {
	l := newTestLog(t, 2).deferring(0)
	l.crowd("ada", 300, time.Hour, session.Auth{Issuer: "iss", Subject: "ada"})
	l.crowd("ada", 200, time.Hour, session.Auth{})
	l.set(func() { l.members[1].behind = true })
	must.Do(t, endedByProvider(l))
	out, err := l.members[1].RevokeUser(t.Context(), session.RevokeUser{Actor: service(), UserID: "ada"})
	if err != nil || out.Count != 200 {
		t.Errorf("%d sessions ended, %v; want 200", out.Count, err)
	}
}
