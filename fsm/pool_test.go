package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// loginIn returns the request of a tenant's key to log in user 1. Without a tenant, the key is a plain one.
func loginIn(tenant string) session.Create {
	return session.Create{Actor: session.Actor{Service: true, TenantID: tenant}, UserID: "1", TenantID: tenant}
}

func (m *member) loginsIn(tenant string, n int) (tokens []session.Token) {
	m.log.t.Helper()
	for range n {
		m.log.advance(time.Second)
		tokens = append(tokens, m.created(loginIn(tenant)).Token)
	}
	return tokens
}

func (m *member) mustLiveAll(tokens ...[]session.Token) {
	m.log.t.Helper()
	for _, token := range slices.Concat(tokens...) {
		m.mustLive(token)
	}
}

// A budget of 0 stands for a user with more sessions than one log entry reads.
func TestSessionLimit_IsPerTenant(t *testing.T) {
	for _, budget := range []uint64{0, directSessions} {
		for _, reject := range []bool{false, true} {
			t.Run(fmt.Sprintf("budget %d, reject %t", budget, reject), func(t *testing.T) {
				m := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 2, reject }).deferring(budget).members[0]
				of := map[string][]session.Token{"globex": m.loginsIn("globex", 2), "": m.loginsIn("", 2), "acme": m.loginsIn("acme", 2)}
				for _, tenant := range []string{"acme", "", "globex"} {
					third, err := m.Create(t.Context(), loginIn(tenant))
					if reject {
						wantCode(t, err, session.CodeSessionLimit)
					} else {
						must.Do(t, err)
						m.mustDead(of[tenant][0])
						of[tenant][0] = third.Token
					}
					m.mustLiveAll(of["acme"], of[""], of["globex"])
				}
			})
		}
	}
}

func TestSessionLimit_HoldsForLoginsInOneEntry(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	var commands [][]byte
	for i := range 500 {
		commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Version: 3, Actor: new(loginIn("acme").Actor)}, &format.CreateBody{
			ID: session.ID{1, byte(i >> 8), byte(i)}, UserID: "1", TenantID: "acme", IdleMillis: 60_000, AbsMillis: 60_000, MaxPerUser: 10, WithinTenant: true,
		}))
	}
	for i, p := range l.entry(commands...) {
		if p.Code != format.CodeOK {
			t.Fatalf("login %d: %v", i, p.Err())
		}
	}
	if n := l.members[0].meta().Sessions; n != 10 {
		t.Errorf("the user has %d sessions, want 10", n)
	}
}

func TestSessionLimit_ExpiredSessionsOfATenantDoNotCount(t *testing.T) {
	l := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true }).deferring(0)
	m, short := l.members[0], loginIn("acme")
	short.IdleTimeout = 5 * time.Minute
	m.created(short)
	m.loginsIn("globex", 1)
	l.advance(5 * time.Minute)
	_, err := m.Create(t.Context(), loginIn("globex"))
	wantCode(t, err, session.CodeSessionLimit)
	m.loginsIn("acme", 1)
}

func TestSessionLimit_SparesConfinedSessionsFromLevel6(t *testing.T) {
	l := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 })
	m := l.members[0]
	l.memberLevel = format.LevelAccess
	must.Do(t, m.raiseLevel(t.Context()))
	globex, acme := m.loginsIn("globex", 2), m.loginsIn("acme", 2)
	l.deferring(0)
	plain := m.loginsIn("", 3)
	m.mustDead(plain[0])
	m.mustLiveAll(globex, acme, plain[1:])
}

func TestRevokeUser_EmptiesThePoolsOfAllTenants(t *testing.T) {
	l := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 2, true }).deferring(0)
	m := l.members[0]
	acme, globex := m.loginsIn("acme", 2), m.loginsIn("globex", 2)
	if done := must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: service(), UserID: "1", Keep: acme[0].ID}))(t); done.Count != 3 {
		t.Errorf("%d sessions ended, want 3", done.Count)
	}
	l.check()
	for _, token := range slices.Concat(acme[1:], globex) {
		m.mustDead(token)
	}
	next := slices.Concat(m.loginsIn("acme", 1), m.loginsIn("globex", 2))
	_, err := m.Create(t.Context(), loginIn("acme"))
	wantCode(t, err, session.CodeSessionLimit)
	l.limited(func(n *machine.Limits) { n.Rewrites = directSessions })
	must.Get(m.Sweep(t.Context()))(t)
	m.mustLiveAll(acme[:1], next)
}

func TestImpersonate_SlotsArePerTenant(t *testing.T) {
	m := newTestLog(t, 1).deferring(directSessions).members[0]
	impersonate := func(tenant string) error {
		login := loginIn(tenant)
		login.UserID = "staff"
		actor := backendOf(m.created(login).Token)
		actor.TenantID = tenant
		_, err := m.Impersonate(t.Context(), session.Impersonate{Actor: actor, UserID: "1", TenantID: tenant, Reason: "ticket"})
		return err
	}
	for _, tenant := range []string{"acme", "", "globex"} {
		for range session.MaxImpersonations {
			must.Do(t, impersonate(tenant))
		}
		wantCode(t, impersonate(tenant), session.CodeSessionLimit)
	}
}

func TestFollow_LimitIsPerTenant(t *testing.T) {
	m := newTestMember(t)
	for range maxStreamsOfOne {
		m.follow(t, session.Follow{UserID: "1", TenantID: "acme"})
	}
	_, err := m.Follow(t.Context(), session.Follow{UserID: "1", TenantID: "acme"})
	wantCode(t, err, session.CodeOverloaded)
	m.follow(t, session.Follow{UserID: "1", TenantID: "globex"})
}

func TestRecordRefusal_IsPerTenant(t *testing.T) {
	m := newTestLog(t, 1).deferring(directSessions).members[0]
	for _, tenant := range []string{"acme", "globex", "", "acme", ""} {
		must.Do(t, m.RecordRefusal(t.Context(), session.Refusal{UserID: "1", TenantID: tenant, Reason: "too many"}))
	}
	if n := len(m.events()); n != 3 {
		t.Errorf("%d refusals were recorded, want one for each tenant and one without", n)
	}
}
