package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// A budget of 0 stands for a user with more sessions than one log entry reads.
func TestSessionLimit_IsPerTenant(t *testing.T) {
	for _, budget := range []uint64{0, DirectSessions} {
		for _, reject := range []bool{false, true} {
			t.Run(fmt.Sprintf("budget %d, reject %t", budget, reject), func(t *testing.T) {
				m := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 2, reject }).Deferring(budget).Members[0]
				of := map[string][]session.Token{"globex": m.LoginsIn("globex", 2), "": m.LoginsIn("", 2), "acme": m.LoginsIn("acme", 2)}
				for _, tenant := range []string{"acme", "", "globex"} {
					third, err := m.Create(t.Context(), LoginIn(tenant))
					if reject {
						WantCode(t, err, session.CodeSessionLimit)
					} else {
						must.Do(t, err)
						m.MustDead(of[tenant][0])
						of[tenant][0] = third.Token
					}
					m.MustLiveAll(of["acme"], of[""], of["globex"])
				}
			})
		}
	}
}

func TestSessionLimit_HoldsForLoginsInOneEntry(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	var commands [][]byte
	for i := range 500 {
		commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Version: 3, Actor: new(LoginIn("acme").Actor)}, &format.CreateBody{
			ID: session.ID{1, byte(i >> 8), byte(i)}, UserID: "1", TenantID: "acme", IdleMillis: 60_000, AbsMillis: 60_000, MaxPerUser: 10, WithinTenant: true,
		}))
	}
	for i, p := range l.Entry(commands...) {
		if p.Code != format.CodeOK {
			t.Fatalf("login %d: %v", i, p.Err())
		}
	}
	if n := l.Members[0].Meta().Sessions; n != 10 {
		t.Errorf("the user has %d sessions, want 10", n)
	}
}

func TestSessionLimit_ExpiredSessionsOfATenantDoNotCount(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true }).Deferring(0)
	m, short := l.Members[0], LoginIn("acme")
	short.IdleTimeout = 5 * time.Minute
	m.Created(short)
	m.LoginsIn("globex", 1)
	l.Advance(5 * time.Minute)
	_, err := m.Create(t.Context(), LoginIn("globex"))
	WantCode(t, err, session.CodeSessionLimit)
	m.LoginsIn("acme", 1)
}

func TestSessionLimit_SparesConfinedSessionsFromLevel6(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }, AtLevel(format.LevelAccess))
	m := l.Members[0]
	globex, acme := m.LoginsIn("globex", 2), m.LoginsIn("acme", 2)
	l.RaisedTo(format.KnownLevel).Deferring(0)
	plain := m.LoginsIn("", 3)
	m.MustDead(plain[0])
	m.MustLiveAll(globex, acme, plain[1:])
}

func TestRevokeUser_EmptiesThePoolsOfAllTenants(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 2, true }).Deferring(0)
	m := l.Members[0]
	acme, globex := m.LoginsIn("acme", 2), m.LoginsIn("globex", 2)
	if done := must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "1", Keep: acme[0].ID}))(t); done.Count != 3 {
		t.Errorf("%d sessions ended, want 3", done.Count)
	}
	l.Check()
	for _, token := range slices.Concat(acme[1:], globex) {
		m.MustDead(token)
	}
	next := slices.Concat(m.LoginsIn("acme", 1), m.LoginsIn("globex", 2))
	_, err := m.Create(t.Context(), LoginIn("acme"))
	WantCode(t, err, session.CodeSessionLimit)
	l.Limited(func(n *fsm.Limits) { n.Rewrites = DirectSessions })
	must.Get(m.Sweep(t.Context()))(t)
	m.MustLiveAll(acme[:1], next)
}

func TestImpersonate_SlotsArePerTenant(t *testing.T) {
	m := NewLog(t, 1).Deferring(DirectSessions).Members[0]
	impersonate := func(tenant string) error {
		login := LoginIn(tenant)
		login.UserID = "staff"
		actor := BackendOf(m.Created(login).Token)
		actor.TenantID = tenant
		_, err := m.Impersonate(t.Context(), session.Impersonate{Actor: actor, UserID: "1", TenantID: tenant, Reason: "ticket"})
		return err
	}
	for _, tenant := range []string{"acme", "", "globex"} {
		for range session.MaxImpersonations {
			must.Do(t, impersonate(tenant))
		}
		WantCode(t, impersonate(tenant), session.CodeSessionLimit)
	}
}
