package items_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func ownedBy(key, owner string) session.PutItem {
	put := PutOf(key, "v", time.Hour)
	put.Owner = owner
	return put
}

func loginOf(key, user string) session.PutItem {
	put := ownedBy(key, user)
	put.Login = &session.ItemLogin{UserID: user, Issuer: "provider", Subject: user, SID: key}
	return put
}

func wantEvents(t *testing.T, m *Member, want ...string) {
	t.Helper()
	if got := m.Happened(0); !slices.Equal(got, want) {
		t.Errorf("the events are %q, want %q", got, want)
	}
}

func TestLink_ItemAndSessionEndTogether(t *testing.T) {
	ctx := t.Context()
	errOf := func(_ any, err error) error { return err }
	for _, c := range []struct {
		name, event string
		end         func(*Member, session.ID) error
	}{
		{"revoke", "revoked revoked", func(m *Member, id session.ID) error {
			return errOf(m.Revoke(ctx, session.Revoke{Actor: Service(), Target: id}))
		}},
		{"revoke-user", "revoked everywhere", func(m *Member, _ session.ID) error {
			return errOf(m.RevokeUser(ctx, session.RevokeUser{Actor: Service(), UserID: "ada"}))
		}},
		{"revoke-all", "revoked revoke_all", func(m *Member, _ session.ID) error { return errOf(m.RevokeAll(ctx, session.RevokeAll{})) }},
		{"back-channel", "revoked provider", func(m *Member, _ session.ID) error {
			return errOf(m.RevokeLogin(ctx, session.RevokeLogin{Issuer: "provider", SID: "k"}))
		}},
		{"delete", "revoked logout", func(m *Member, _ session.ID) error { return errOf(m.DeleteItem(ctx, AboutItem("k"))) }},
		{"take", "revoked logout", func(m *Member, _ session.ID) error { return errOf(m.TakeItem(ctx, AboutItem("k"))) }},
		{"delete owned", "revoked everywhere", func(m *Member, _ session.ID) error {
			return errOf(m.DeleteItems(ctx, session.DeleteItems{Actor: Service(), Namespace: "sess", Owner: "ada"}))
		}},
		{"empty", "revoked revoke_all", func(m *Member, _ session.ID) error {
			return errOf(m.RevokeAll(ctx, session.RevokeAll{Selection: session.Selection{TenantID: "other"}, Empty: session.Namespaces{Items: []string{"sess"}}}))
		}},
		{"shorten", "expired", func(m *Member, _ session.ID) error {
			defer m.Log.Advance(time.Second)
			return errOf(m.TouchItem(ctx, session.TouchItem{WriteItem: AboutItem("k"), TTL: time.Second}))
		}},
	} {
		for _, budget := range []uint64{0, DirectSessions} {
			t.Run(fmt.Sprint(c.name, budget), func(t *testing.T) {
				m := NewLog(t, 1).Deferring(budget).Members[0]
				id := m.MustPut(loginOf("k", "ada")).Item.Session
				m.MustPut(ownedBy("k", "ada")) // by a process without the option
				must.Do(t, c.end(m, id))
				m.Lacks("k")
				if keys := m.Keys(session.ListItems{Namespace: "sess"}); keys != nil {
					t.Errorf("the list has %q", keys)
				}
				restored := NewMember(t)
				restored.Log.Advance(time.Minute)
				if got := restored.MustRestore(m.Saved(), "all"); got.Restored != 0 {
					t.Errorf("a backup brings back %+v", got)
				}
				WantCode(t, errOf(m.PutItem(ctx, moveOf("new", "ada", id))), session.CodeNotFound)
				late := loginOf("k", "ada")
				late.If.Present = true
				WantCode(t, errOf(m.PutItem(ctx, late)), session.CodeVersionConflict)
				wantEvents(t, m, "created", c.event)
			})
		}
	}
}

func TestLink_FollowsTheUserOfTheItem(t *testing.T) {
	m := NewMember(t)
	for _, put := range []session.PutItem{ownedBy("k", ""), loginOf("k", "ada"), loginOf("k", "ada"), loginOf("k", "bob"), ownedBy("k", "")} {
		m.MustPut(put)
		m.Holds("k", "v")
	}
	wantEvents(t, m, "created", "revoked replaced", "created", "revoked logout")
}

func TestLink_Limit(t *testing.T) {
	for _, reject := range []bool{false, true} {
		for _, budget := range []uint64{0, DirectSessions} {
			m := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, reject }).Deferring(budget).Members[0]
			id := m.MustPut(loginOf("old", "ada")).Item.Session
			cycled := loginOf("first", "ada")
			cycled.Login.Replaces = "old"
			if got := m.MustPut(cycled).Item.Session; got != id {
				t.Errorf("the new key has the session %s, want %s", got, id)
			}
			m.Log.Advance(session.ReplacedItemTTL)
			m.Lacks("old")
			cycled.Name.Key = "late"
			_, err := m.PutItem(t.Context(), cycled)
			WantCode(t, err, session.CodeNotFound)

			_, err = m.PutItem(t.Context(), loginOf("second", "ada"))
			WantCode(t, err, CodeIf(reject, session.CodeSessionLimit))
			kept := map[bool]string{true: "first", false: "second"}
			m.Holds(kept[reject], "v")
			m.Lacks(kept[!reject])
		}
	}
}

func TestLinkItem_AdoptsWithoutLoggingOut(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 1 })
	m := l.Members[0]
	first := m.MustPut(ownedBy("a", "ada"))
	m.MustPut(ownedBy("b", "ada"))
	m.MustPut(ownedBy("guest", ""))
	wantEvents(t, m)
	l.Advance(time.Minute)
	marker := ownedBy("marker", "ada")
	marker.TTL = time.Minute
	m.MustPut(marker)
	for _, key := range []string{"a", "a", "guest", "marker"} {
		must.Get(m.LinkItem(t.Context(), AboutItem(key), session.ItemLogin{}))(t)
	}
	m.MustPut(loginOf("b", "ada"))
	wantEvents(t, m, "created adopted", "created adopted")

	withTenantKey := AboutItem("a")
	withTenantKey.Actor.TenantID = "shop"
	must.Get(m.LinkItem(t.Context(), withTenantKey, session.ItemLogin{}))(t)
	item := m.Holds("a", "v").Item
	got := must.Get(m.ByID(t.Context(), item.Session, session.Consistency{}))(t).Session
	if item.Version != first.Item.Version || got.CreatedAt != first.Now || got.TenantID != "shop" || !got.Confined {
		t.Errorf("adopted %+v as %+v", item, got)
	}
}

func TestLink_BackupOfAnOldLogin(t *testing.T) {
	const year = 365 * 24 * time.Hour
	m, restored := NewMember(t), NewMember(t)
	put := loginOf("k", "ada")
	put.TTL = session.MaxTTL
	for range 3 {
		m.MustPut(put)
		m.Log.Advance(year)
	}
	m.MustPut(loginOf("bobs", "bob"))
	backup := m.Saved()
	restored.Log.Advance(3*year + time.Minute)
	must.Get(restored.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "bob"}))(t)
	restored.MustRestore(backup, "all")
	restored.Lacks("bobs")
	must.Get(restored.Revoke(t.Context(), session.Revoke{Actor: Service(), Target: restored.Holds("k", "v").Item.Session}))(t)
	restored.Lacks("k")

	m.Put("k", "logged out")
	m.MustRestore(backup, "")
	m.Holds("k", "logged out")
}
