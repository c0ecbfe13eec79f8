package items_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

var (
	owner = session.Client{IP: "192.0.2.1", UserAgent: "Firefox"}
	thief = session.Client{IP: "198.51.100.1", UserAgent: "curl"}
)

func revoking(c *Config) { c.Policy.ClientChange = session.ClientChangeRevoke }

func loginFrom(key string, client session.Client) session.PutItem {
	put := loginOf(key, "ada")
	put.Actor.Client = client
	return put
}

func visit(t *testing.T, m *Member, key string, client session.Client) error {
	_, err := m.VisitItem(t.Context(), Named(key), client, session.Consistency{})
	return err
}

func flushedSession(t *testing.T, m *Member, id session.ID) session.Session {
	t.Helper()
	must.Do(t, m.FlushTouches(t.Context()))
	return must.Get(m.ByID(t.Context(), id, session.Consistency{}))(t).Session
}

func TestVisit_IsActivityAndExtendsNothing(t *testing.T) {
	m := NewMember(t)
	item := m.MustPut(loginFrom("k", owner)).Item
	before := flushedSession(t, m, item.Session)
	m.Log.Advance(2 * time.Minute)
	m.Holds("k", "v")
	if got := flushedSession(t, m, item.Session); got.LastActiveAt != before.LastActiveAt {
		t.Error("a job's read counts as activity")
	}
	must.Do(t, visit(t, m, "k", owner))
	got := flushedSession(t, m, item.Session)
	if got.LastActiveAt.Sub(before.LastActiveAt) < 2*time.Minute {
		t.Error("a visit doesn't count as activity")
	}
	if got.ExpiresAt() != item.ExpiresAt || m.Holds("k", "v").Item.ExpiresAt != item.ExpiresAt {
		t.Error("a visit has extended the login")
	}
}

func TestVisit_SharesOneEntryAndKeepsTheNextSuspiciousClient(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		for i := range 5 {
			m.MustPut(loginFrom(fmt.Sprint(i), owner))
		}
		l.Advance(2 * time.Minute)
		before := m.Index().Index
		for i := range 5 {
			must.Do(t, visit(t, m, fmt.Sprint(i), owner))
			Pass(200 * time.Millisecond)
		}
		if n := m.Index().Index - before; n > 1 {
			t.Errorf("five visits in one second have caused %d entries", n)
		}
		must.Do(t, visit(t, m, "0", thief))
		Pass(200 * time.Millisecond)
		wantEvents(t, m, "created", "created", "created", "created", "created", "suspicious network_changed")
	})
}

func TestVisit_GivesAMigratedLoginItsDevice(t *testing.T) {
	m := NewMember(t, revoking)
	m.MustPut(ownedBy("k", "ada"))
	id := must.Get(m.LinkItem(t.Context(), AboutItem("k"), session.ItemLogin{}))(t).Item.Session
	must.Do(t, visit(t, m, "k", owner))
	if d := flushedSession(t, m, id).Device; d.IP != owner.IP || d.UserAgent != owner.UserAgent || d.FirstIP != "" {
		t.Errorf("the device is %+v", d)
	}
	wantEvents(t, m, "created adopted")
}

func TestStolenCookie_LeavesATrace(t *testing.T) {
	save := func(t *testing.T, m *Member, _ session.ID) error {
		_, err := m.PutItem(t.Context(), loginFrom("k", thief))
		return err
	}
	for name, c := range map[string]struct {
		use   func(*testing.T, *Member, session.ID) error
		ended session.Code
	}{
		"read": {func(t *testing.T, m *Member, _ session.ID) error {
			return visit(t, m, "k", thief)
		}, session.CodeNotFound},
		"save": {save, session.CodeVersionConflict},
		"read and save": {func(t *testing.T, m *Member, id session.ID) error {
			if err := visit(t, m, "k", thief); err != nil {
				return err
			}
			return save(t, m, id)
		}, session.CodeNotFound},
		"extension": {func(t *testing.T, m *Member, _ session.ID) error {
			touch := session.TouchItem{WriteItem: AboutItem("k"), TTL: time.Hour}
			touch.Actor.Client = thief
			_, err := m.TouchItem(t.Context(), touch)
			return err
		}, session.CodeNotFound},
		"new key": {func(t *testing.T, m *Member, id session.ID) error {
			put := loginFrom("new", thief)
			put.Login.Replaces, put.Login.Session = "k", id
			_, err := m.PutItem(t.Context(), put)
			return err
		}, session.CodeNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMember(t)
			id := m.MustPut(loginFrom("k", owner)).Item.Session
			must.Do(t, c.use(t, m, id))
			if d := flushedSession(t, m, id).Device; d.UserAgent != thief.UserAgent {
				t.Errorf("the device is %+v", d)
			}
			wantEvents(t, m, "created", "suspicious network_changed")
		})
		t.Run(name+" under revoke", func(t *testing.T) {
			m := NewMember(t, revoking)
			WantCode(t, c.use(t, m, m.MustPut(loginFrom("k", owner)).Item.Session), c.ended)
			m.Lacks("k")
			m.Lacks("new")
			wantEvents(t, m, "created", "suspicious network_changed", "revoked client_changed")
		})
	}
}

func TestPut_AnotherUsersLoginIsNotSuspicious(t *testing.T) {
	m := NewMember(t, revoking)
	m.MustPut(loginFrom("k", owner))
	put := loginOf("k", "bob")
	put.Actor.Client = thief
	m.MustPut(put)
	wantEvents(t, m, "created", "revoked replaced", "created")
}

func TestListUsers_OmitsTheLastLoginOfAnImport(t *testing.T) {
	m := NewMember(t)
	m.MustPut(ownedBy("adopted", "adopted"))
	m.MustPut(ownedBy("saved", "saved"))
	must.Get(m.LinkItem(t.Context(), AboutItem("adopted"), session.ItemLogin{}))(t)
	m.Log.Advance(time.Minute)
	for _, user := range []string{"new", "saved"} {
		put := loginOf(user, user)
		put.Actor.Client = owner
		m.MustPut(put)
	}
	for _, tenant := range []string{"", session.NoTenant} {
		users := must.Get(m.ListUsers(t.Context(), session.ListUsers{TenantID: tenant}))(t).Users
		if len(users) != 3 || users[0].LastLogin != 0 || users[1].LastLogin == 0 || users[2].LastLogin != 0 {
			t.Errorf("the users of tenant %q are %+v", tenant, users)
		}
	}
}
