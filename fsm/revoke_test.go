package fsm_test

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRevokeUser_HonorsKeepCurrent(t *testing.T) {
	for name, c := range map[string]struct {
		as          string
		keep        bool
		firstLives  bool
		secondLives bool
		count       int
	}{
		"a session, all":                  {as: "session", count: 2},
		"a session, all but itself":       {as: "session", keep: true, firstLives: true, count: 1},
		"a service":                       {as: "service", keep: true, count: 2},
		"a service for a session":         {as: "backend", keep: true, firstLives: true, count: 1},
		"a login":                         {as: "login", count: 2},
		"an anonymous session, all":       {as: "anonymous", firstLives: true, secondLives: true, count: 1},
		"an anonymous session but itself": {as: "anonymous", keep: true, firstLives: true, secondLives: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMember(t)
			first, second := m.Login("alice", "").Token, m.Login("alice", "").Token
			anonymous, other := m.Login("", "").Token, m.Login("bob", "").Token
			request := session.RevokeUser{KeepCurrent: c.keep}
			switch c.as {
			case "session":
				request.Actor = Holder(first)
			case "service":
				request.Actor, request.UserID = Service(), "alice"
			case "backend":
				request.Actor, request.UserID = BackendOf(first), "alice"
			case "login":
				request.Actor = LoginOf("alice", Midnight)
			case "anonymous":
				request.Actor = Holder(anonymous)
			}
			n := len(m.AllEvents())
			out := must.Get(m.RevokeUser(t.Context(), request))(t)
			happened := m.Happened(n)
			if out.Count != c.count || len(happened) != c.count {
				t.Errorf("%d ended with the events %v, want %d", out.Count, happened, c.count)
			}
			for token, lives := range map[session.Token]bool{
				first: c.firstLives, second: c.secondLives, other: true, anonymous: c.as != "anonymous" || c.keep,
			} {
				if lives {
					m.MustLive(token)
				} else {
					m.MustDead(token)
				}
			}
		})
	}
}

func TestRevokeUser_SecondCallMovesNotBefore(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	revoke := func() {
		t.Helper()
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "alice"}))(t)
	}
	revoke()
	l.Advance(50 * time.Minute)
	between := LoginOf("alice", l.Now)
	l.Advance(5 * time.Minute)
	revoke()
	l.Advance(30 * time.Minute) // the time of the first "log out everywhere" is no longer stored, but that of the second is
	must.Get(m.Sweep(t.Context()))(t)
	WantCode(t, m.CheckLogin(t.Context(), *between.Login, session.Consistency{}), session.CodeLoginInvalid)
	l.Advance(30 * time.Minute)
	must.Get(m.Sweep(t.Context()))(t)
	if _, ok, _, _ := m.Machine.Get(format.AccountKey("alice")); ok {
		t.Error("a not-before that no login can need is kept")
	}
}
