package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func noTenantKey() session.Actor { return tenantKey(session.NoTenant) }

func TestNoTenantKey_RequiresLevel7(t *testing.T) {
	for _, level := range []uint16{format.LevelJoinIndex, format.LevelAccess, format.LevelRetention} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			t.Parallel()
			m := newTestLog(t, 1).raisedTo(level).members[0]
			want := codeIf(level < format.LevelRetention, session.CodeUpgradePending)
			key := createKey(1, "office", "service")
			key.Key.TenantID = session.NoTenant
			_, err := m.CreateKey(t.Context(), key)
			wantCode(t, err, want)
			_, err = m.Create(t.Context(), session.Create{Actor: noTenantKey(), UserID: "ada"})
			wantCode(t, err, want)
			_, err = m.Revoke(t.Context(), session.Revoke{Actor: noTenantKey(), Target: m.login("bob", "{}").Token.ID})
			wantCode(t, err, want)
		})
	}
}

func TestNoTenantKey_IsNeverASessionsTenant(t *testing.T) {
	m := newTestLog(t, 1).raisedTo(format.LevelRetention).members[0]
	_, err := m.Create(t.Context(), session.Create{Actor: noTenantKey(), UserID: "ada", TenantID: session.NoTenant})
	wantCode(t, err, session.CodeInvalidRequest)
}

func TestNoTenantKey_LogsOutOldAndNewSessionsButNoTenant(t *testing.T) {
	for name, actor := range map[string]func(old, fresh session.Token) session.Actor{
		"the key": func(_, _ session.Token) session.Actor { return noTenantKey() },
		"the key with an old token": func(old, _ session.Token) session.Actor {
			a := backendOf(old)
			a.TenantID = session.NoTenant
			return a
		},
		"a new token":                  func(_, fresh session.Token) session.Actor { return holder(fresh) },
		"a plain key with a new token": func(_, fresh session.Token) session.Actor { return backendOf(fresh) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newTestLog(t, 1).raisedTo(format.LevelRetention).members[0]
			create := func(by session.Actor, tenant string) session.Token {
				return m.created(session.Create{Actor: by, UserID: "ada", TenantID: tenant}).Token
			}
			old, fresh := create(service(), ""), create(noTenantKey(), "")
			confined, unconfined := create(tenantKey("acme"), "acme"), create(service(), "acme")
			must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: actor(old, fresh), UserID: "ada"}))(t)
			m.mustDead(old)
			m.mustDead(fresh)
			m.mustLive(confined)
			m.mustLive(unconfined)
		})
	}
}

func TestNoTenantKey_ReadsOnlyWhatHasNoTenant(t *testing.T) {
	m := newTestLog(t, 1).raisedTo(format.LevelRetention).members[0]
	own := m.login("ada", "{}").Token.ID
	for _, user := range []string{"ada", "bob"} {
		m.created(session.Create{Actor: service(), UserID: user, TenantID: "acme"})
	}
	ctx, none := t.Context(), session.NoTenant
	if got := must.Get(m.List(ctx, session.List{UserID: "ada", TenantID: none}))(t); len(got.Sessions) != 1 || got.Sessions[0].ID != own || got.Total > 1 {
		t.Errorf("sessions: %+v", got)
	}
	if got := must.Get(m.ListUsers(ctx, session.ListUsers{TenantID: none}))(t).Users; !slices.Equal(got, []session.User{{ID: "ada", Sessions: 1, LastLogin: own.Time()}}) {
		t.Errorf("users: %+v", got)
	}
	if got := must.Get(m.ListEvents(ctx, session.ListEvents{TenantID: none}))(t).Events; len(got) != 1 || got[0].SessionID != own {
		t.Errorf("events: %+v", got)
	}
	if got := must.Get(m.History(ctx, session.ListHistory{UserID: "ada", TenantID: none}))(t).Events; len(got) != 1 || got[0].SessionID != own {
		t.Errorf("history: %+v", got)
	}
}

// With a budget of 1, the user has too many sessions for the machine to read, so the proposing node chooses what to evict.
func TestNoTenantKey_SharesTheLimitOfOldSessions(t *testing.T) {
	for _, budget := range []uint64{1, 100} {
		t.Run(fmt.Sprint("budget ", budget), func(t *testing.T) {
			m := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }).deferring(budget).raisedTo(format.LevelRetention).members[0]
			create := func(by session.Actor, tenant string) session.Token {
				m.log.advance(time.Minute)
				return m.created(session.Create{Actor: by, UserID: "ada", TenantID: tenant}).Token
			}
			foreign, old := create(tenantKey("acme"), "acme"), create(service(), "")
			second, third := create(noTenantKey(), ""), create(noTenantKey(), "")
			m.mustDead(old)
			for _, token := range []session.Token{foreign, second, third} {
				m.mustLive(token)
			}
		})
	}
}

func TestNoTenantKey_EvictsNoUnconfinedSessionOfATenant(t *testing.T) {
	for budget, want := range map[uint64]session.Code{1: session.CodeSessionLimit, 100: ""} {
		t.Run(fmt.Sprint("budget ", budget), func(t *testing.T) {
			m := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }).deferring(budget).raisedTo(format.LevelRetention).members[0]
			login := session.Create{Actor: service(), UserID: "ada", TenantID: "acme"}
			first, second := m.created(login).Token, m.created(login).Token
			_, err := m.Create(t.Context(), session.Create{Actor: noTenantKey(), UserID: "ada"})
			wantCode(t, err, want)
			m.mustLive(first)
			m.mustLive(second)
		})
	}
}
