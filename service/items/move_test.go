package items_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// moveOf returns the put that continues the session of the key "old" under another key.
func moveOf(key, user string, id session.ID) session.PutItem {
	put := ownedBy(key, user)
	put.Login = &session.ItemLogin{UserID: user, Replaces: "old", Session: id}
	return put
}

func sessionOf(t *testing.T, m *Member, key string) session.Session {
	t.Helper()
	return must.Get(m.ByID(t.Context(), m.Holds(key, "v").Item.Session, session.Consistency{}))(t).Session
}

func TestMove_DeletesTheOldKey(t *testing.T) {
	m := NewMember(t, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true })
	id := m.MustPut(loginOf("old", "ada")).Item.Session
	once := moveOf("new", "ada", id)
	once.Idempotency = Idem(1, 1)
	for _, put := range []session.PutItem{once, once, moveOf("new", "ada", id)} {
		if got := m.MustPut(put); !got.Moved || got.Item.Session != id {
			t.Errorf("got %+v, want the session %s", got, id)
		}
	}
	m.Lacks("old")
	wantEvents(t, m, "created")
}

func TestMove_ToAnotherUserEndsTheLogin(t *testing.T) {
	m := NewMember(t)
	login := loginOf("old", "ada")
	login.Login.Profile = session.LoginProfile("ada@example.com", "Ada")
	m.MustPut(moveOf("new", "bob", m.MustPut(login).Item.Session))
	m.Lacks("old")
	if got := sessionOf(t, m, "new"); got.UserID != "bob" || !got.Profile.IsZero() || got.Auth.SID != "" {
		t.Errorf("bob has %+v", got)
	}
	wantEvents(t, m, "created", "revoked replaced", "created")
}

func TestMove_RejectionsChangeNothing(t *testing.T) {
	m := NewMember(t, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true })
	id := m.MustPut(loginOf("old", "ada")).Item.Session
	m.MustPut(loginOf("used", "bob"))
	elsewhere := moveOf("new", "ada", id)
	elsewhere.Name.Namespace = "other"
	for _, c := range []struct {
		put  session.PutItem
		want session.Code
	}{
		{elsewhere, session.CodeNotFound},
		{moveOf("new", "ada", m.Login("cy", "{}").Token.ID), session.CodeNotFound},
		{moveOf("used", "ada", id), session.CodeVersionConflict},
		{moveOf("new", "bob", id), session.CodeSessionLimit},
	} {
		_, err := m.PutItem(t.Context(), c.put)
		WantCode(t, err, c.want)
	}
	m.Holds("old", "v")
	m.Lacks("new")
	wantEvents(t, m, "created", "created", "created")
}

func TestMove_OverlappingRequestsAllGetALogin(t *testing.T) {
	m := NewMember(t, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true })
	login := loginOf("old", "ada")
	login.Login.Profile = session.LoginProfile("ada@example.com", "Ada")
	id := m.MustPut(login).Item.Session
	for i := range 5 {
		key := fmt.Sprint("new", i)
		m.MustPut(moveOf(key, "ada", id))
		if got := sessionOf(t, m, key); got.Profile.Email != "ada@example.com" || got.Auth.SID != "old" {
			t.Errorf("request %d got %+v", i, got)
		}
	}
	_, err := m.PutItem(t.Context(), moveOf("sixth", "ada", id))
	WantCode(t, err, session.CodeSessionLimit)

	ended := must.Get(m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "provider", SID: "old"}))(t)
	if ended.Count != 5 {
		t.Errorf("the provider's logout ended %d sessions, want 5", ended.Count)
	}
}

func TestPutItem_KeepsTheProfileCurrent(t *testing.T) {
	m := NewMember(t)
	for _, c := range []struct {
		sent *session.Profile
		want string
	}{
		{session.LoginProfile("ada@example.com", " Ada "), "ada@example.com Ada"},
		{nil, "ada@example.com Ada"},
		{session.LoginProfile("", "Ada L."), " Ada L."},
		{session.LoginProfile("new@example.com", "A\x00"), "new@example.com "},
		{session.LoginProfile(strings.Repeat("a", session.MaxEmailBytes+1), "\xff"), " "},
	} {
		put := loginOf("k", "ada")
		put.Login.Profile = c.sent
		m.MustPut(put)
		if got := sessionOf(t, m, "k").Profile; got.Email+" "+got.Name != c.want {
			t.Errorf("after %+v, the profile is %+v", c.sent, got)
		}
	}
}

func TestLinkItem_ProfileSurvivesAdoptionsButNotErasure(t *testing.T) {
	m := NewMember(t)
	m.MustPut(ownedBy("k", "ada"))
	must.Get(m.LinkItem(t.Context(), AboutItem("k"), session.ItemLogin{Profile: session.LoginProfile("found@example.com", "Lovelace")}))(t)
	withTenantKey := AboutItem("k")
	withTenantKey.Actor.TenantID = "shop"
	must.Get(m.LinkItem(t.Context(), withTenantKey, session.ItemLogin{}))(t)
	if got := sessionOf(t, m, "k"); got.TenantID != "shop" || got.Profile.Email != "found@example.com" {
		t.Errorf("adopted as %+v", got)
	}
	m.Erase(t, session.EraseUser{UserID: "ada"})
	if m.Stores(t, "found@example.com") || m.Stores(t, "Lovelace") {
		t.Error("the table still has the profile")
	}
}

func TestRestore_NeverChangesTheUserOfAnItem(t *testing.T) {
	valued := func(put session.PutItem, value string) session.PutItem { put.Value = []byte(value); return put }
	changingKey := loginOf("k", "ada")
	changingKey.TTL = 5 * time.Minute
	for _, c := range []struct {
		name          string
		archived, now session.PutItem
		level         uint16
		want          string
	}{
		{"a guest has logged in", ownedBy("k", ""), loginOf("k", "ada"), format.KnownLevel, "now"},
		{"another user has logged in", ownedBy("k", "ada"), loginOf("k", "bob"), format.KnownLevel, "now"},
		{"an unlinked user has logged out", ownedBy("k", "ada"), ownedBy("k", ""), format.KnownLevel, "now"},
		{"the backup caught a key change", changingKey, loginOf("k", "ada"), format.KnownLevel, "now"},
		{"the same login", loginOf("k", "ada"), loginOf("k", "ada"), format.KnownLevel, "archived"},
		{"the same guest", ownedBy("k", ""), ownedBy("k", ""), format.KnownLevel, "archived"},
		{"an old log", ownedBy("k", "ada"), loginOf("k", "bob"), format.LevelVisitors, "archived"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := NewLog(t, 1, AtLevel(c.level)).Members[0]
			m.MustPut(valued(c.archived, "archived"))
			backup := m.Saved()
			m.MustPut(valued(c.now, "now"))
			m.MustRestore(backup, "")
			if c.archived.Owner == "" {
				m.Holds("k", "now") // it may be a session whose user has logged out
			} else {
				m.Holds("k", c.want)
			}
			m.MustRestore(backup, "revert")
			m.Holds("k", c.want)
		})
	}
}

func TestPutItem_LimitFollowsTheVersion(t *testing.T) {
	l := NewLog(t, 1)
	m, largest := l.Members[0], strings.Repeat("x", session.MaxItemBytes)
	actor := Service()
	old := format.EncodeCommand(format.Envelope{Type: format.CmdPutItem, Version: 2, Actor: &actor},
		&format.ItemBody{Namespace: "sess", Key: "k", Value: []byte(largest), TTLMillis: 60_000})
	WantCode(t, l.Entry(old)[0].Err(), session.CodePayloadTooLarge)
	_, err := m.PutItem(t.Context(), PutOf("k", largest+"x", time.Hour))
	WantCode(t, err, session.CodePayloadTooLarge)

	m.Put("k", largest)
	restored := NewMember(t)
	restored.MustRestore(m.Saved(), "all")
	restored.Holds("k", largest)
}

func TestItems_LargeOnesFillAnEntry(t *testing.T) {
	m, actor := NewMember(t), Service()
	large := loginOf("large", "ada")
	large.Value = make([]byte, session.MaxItemBytes)
	id := m.MustPut(large).Item.Session
	m.Put("small", "v")
	command := func(what format.CommandType, body format.CommandBody) []byte {
		return format.EncodeCommand(format.Envelope{Type: what, Version: what.Versions(), Actor: &actor}, body)
	}
	var commands [][]byte
	for range 33 {
		commands = append(commands, command(format.CmdTouchItem, &format.ItemBody{Namespace: "sess", Key: "large", TTLMillis: 60_000}))
	}
	replies := m.Log.Entry(append(commands,
		command(format.CmdTouchItem, &format.ItemBody{Namespace: "sess", Key: "small", TTLMillis: 60_000}),
		command(format.CmdRevoke, &format.RevokeBody{Target: id}),
		command(format.CmdRevokeUser, &format.RevokeUserBody{UserID: "ada"}))...)
	for i, want := range map[int]format.Code{31: format.CodeOK, 32: format.CodeEntryFull, 33: format.CodeOK, 34: format.CodeEntryFull, 35: format.CodeOK} {
		if replies[i].Code != want {
			t.Errorf("command %d got the code %d, want %d", i, replies[i].Code, want)
		}
	}
	m.Lacks("large")
	if m.Pending().Pending() != 1 {
		t.Error("the full entry has deleted the user's items itself")
	}
}

func (l *busyLog) ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error) {
	l.Log.Mu.Lock()
	defer l.Log.Mu.Unlock()
	replies = l.Log.Commit(commands...)
	return replies, slices.Repeat([]uint64{uint64(len(l.Log.Entries))}, len(commands)), make([]error, len(commands))
}

func TestPutItems_RetriesAfterFullEntry(t *testing.T) {
	l := NewLog(t, 1).Limited(func(of *fsm.Limits) { of.ValueWork = 10_000 })
	m := l.Members[0]
	m.Put("a", strings.Repeat("x", session.MaxItemBytes))
	m.Put("b", strings.Repeat("x", session.MaxItemBytes))
	m.ReopenOn(&busyLog{Member: m})
	before := len(l.Entries)
	for _, result := range must.Get(m.PutItems(t.Context(), []session.PutItem{PutOf("a", "v", time.Hour), PutOf("b", "v", time.Hour)}))(t) {
		must.Do(t, result.Err)
	}
	if m.Holds("b", "v"); len(l.Entries) != before+2 {
		t.Errorf("the puts took %d entries, want 2", len(l.Entries)-before)
	}
}
