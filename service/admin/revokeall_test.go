package admin_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRevokeAll_EndsSelectedSessions(t *testing.T) {
	const second = session.Time(1000)
	for name, c := range map[string]struct {
		of    session.Selection
		ended string
	}{
		"all":    {session.Selection{}, "xxxx"},
		"tenant": {session.Selection{TenantID: "acme"}, "x.x."},
		"window": {session.Selection{CreatedAfter: Midnight + 2*second, CreatedBefore: Midnight + 4*second}, ".xx."},
		"both":   {session.Selection{TenantID: "acme", CreatedAfter: Midnight + 2*second}, "..x."},
		"nobody": {session.Selection{TenantID: "acm"}, "...."},
	} {
		for _, budget := range []uint64{0, DirectSessions} {
			t.Run(fmt.Sprint(name, budget), func(t *testing.T) {
				l := NewLog(t, 2).Deferring(budget)
				m, want := l.Members[0], strings.Count(c.ended, "x")
				tokens := []session.Token{m.CreateIn("acme", "ada"), m.CreateIn("globex", "ada"), m.CreateIn("acme", ""), m.CreateIn("", "bob")}
				preview := must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Selection: c.of, DryRun: true}))(t)
				m.MustLive(tokens[2])
				if got := m.MustRevokeAll(t, c.of); got.Count != want || preview.Count != want || !got.Exact {
					t.Errorf("got %+v after the preview %+v, want %d", got, preview, want)
				}
				if again := m.MustRevokeAll(t, c.of); again.Count != 0 {
					t.Errorf("a repetition ended %d", again.Count)
				}
				later := m.CreateIn("acme", "ada")
				for range 2 { // while pending, and afterward
					for i, token := range tokens {
						_, err := l.Members[1].Lookup(token)
						WantCode(t, err, CodeIf(c.ended[i] == 'x', session.CodeSessionInvalid))
					}
					m.MustLive(later)
					must.Get(m.Sweep(t.Context()))(t)
				}
				if got := m.Meta(); m.Pending().Any() || got.Sessions != uint64(5-want) || got.MassEvents != uint64(want) {
					t.Errorf("after the sweep: %+v", got)
				}
			})
		}
	}
}

func TestRevokeAll_RejectsEarlierLoginsEvenAfterRestore(t *testing.T) {
	m := NewDeferringMember(t)
	issued := m.Log.Now
	m.Log.Advance(time.Minute)
	survivor := m.CreateIn("acme", "bob")
	m.MustRevokeAll(t, session.Selection{TenantID: "acme", CreatedBefore: 1})
	archive := m.Saved()
	m.Log.Advance(time.Second)
	check := func(m *Member) {
		WantCode(t, m.TenantLogin(t, "acme", issued), session.CodeLoginInvalid)
		WantCode(t, m.TenantLogin(t, "acme", m.Log.Now), "")
		WantCode(t, m.TenantLogin(t, "globex", issued), "")
	}
	check(m)
	for _, keep := range []string{"all", "none"} {
		fresh := NewDeferringMember(t)
		fresh.Log.Advance(2 * time.Minute)
		fresh.MustRestore(archive, keep)
		_, err := fresh.Lookup(survivor)
		WantCode(t, err, CodeIf(keep == "none", session.CodeSessionInvalid))
		check(fresh)
	}
	m.MustRevokeAll(t, session.Selection{})
	WantCode(t, m.TenantLogin(t, "globex", issued), session.CodeLoginInvalid)
	WantCode(t, m.TenantLogin(t, "", issued), session.CodeLoginInvalid)
}

func TestRevokeAll_NoRestoreRevivesSessions(t *testing.T) {
	m := NewDeferringMember(t)
	token := m.CreateIn("", "ada")
	before := m.Saved()
	m.MustRevokeAll(t, session.Selection{})
	pending := m.Saved()
	m.MustRestore(before, "")
	m.MustDead(token)

	fresh := NewDeferringMember(t)
	fresh.MustRestore(pending, "all")
	fresh.MustDead(token)

	fresh = NewDeferringMember(t)
	fresh.Log.Advance(time.Minute)
	fresh.MustRevokeAll(t, session.Selection{})
	fresh.MustRestore(before, "all")
	fresh.MustDead(token)
}

func TestRevokeAll_EndsImpersonationsInOtherTenants(t *testing.T) {
	m := NewDeferringMember(t)
	staff := m.CreateIn("staff", "sam")
	acting := must.Get(m.Impersonate(t.Context(), session.Impersonate{Actor: BackendOf(staff), UserID: "ada", TenantID: "acme", Reason: "ticket"}))(t).Token
	m.MustRevokeAll(t, session.Selection{TenantID: "staff"})
	m.MustDead(acting)
	actor := Holder(acting)
	if p := m.Log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatch, Actor: &actor}, &format.PatchBody{}))[0]; p.Code != format.CodeSessionInvalid {
		t.Errorf("a write through a stale node got %v", p.Err())
	}
}

func TestRevokeAll_KeepsEarlierEvents(t *testing.T) {
	const users = 10
	m := NewDeferringMember(t, func(c *Config) { c.MaxEvents = users })
	m.Log.Limited(func(l *fsm.Limits) { l.OldHistory = 0 })
	for i := range users {
		m.CreateIn("", fmt.Sprint("user", i))
	}
	m.MustRevokeAll(t, session.Selection{})
	for range 3 {
		must.Get(m.Sweep(t.Context()))(t)
	}
	if events := m.AllEvents(); len(events) != 2*users || events[0].Type != session.EventCreated || events[users].Reason != "revoke_all" {
		t.Errorf("%+v", events)
	}
	for i := range 2 * users {
		m.CreateIn("", fmt.Sprint("user", i))
	}
	for range 3 {
		must.Get(m.Sweep(t.Context()))(t)
	}
	if got := m.Meta(); got.Events != users || got.MassEvents+got.OldMassEvents != 0 {
		t.Errorf("newer events don't replace them: %+v", got)
	}
}

func TestRevokeAll_NamesAndEmptiesNamespaces(t *testing.T) {
	m := NewDeferringMember(t)
	owned, kept := m.PutOwned(t, "django", "a", "7"), m.PutOwned(t, "carts", "a", "")
	m.PutOwned(t, "django", "b", "")
	for _, namespace := range []string{"shop", "django"} {
		must.Get(m.ChangeValues(t.Context(), session.ChangeValues{Namespace: namespace, Ops: []session.ValueOp{{Kind: session.SetValue, Key: "k", Data: []byte("v")}}}))(t)
	}
	got := must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Items: []string{"django", "typo"}, Redis: []string{"shop"}}}))(t)
	if text := fmt.Sprint(got.Emptied, got.Untouched); text != "{[django] [shop]} {[carts] [django]}" {
		t.Error(text)
	}
	later := m.PutOwned(t, "django", "b", "7")
	for range 2 {
		for name, want := range map[session.ItemName]session.Code{owned: session.CodeNotFound, kept: "", later: ""} {
			_, err := m.GetItem(t.Context(), name, session.Consistency{})
			WantCode(t, err, want)
		}
		must.Get(m.Sweep(t.Context()))(t)
	}
	if items := m.Meta().Items; items != 3 {
		t.Errorf("%d items are left", items)
	}
}

func TestRestore_WaitsForLaggingMember(t *testing.T) {
	var archive bytes.Buffer
	source := NewDeferringMember(t)
	token := source.Login("ada", "").Token
	must.Get(source.Save(t.Context(), &archive))(t)
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Deferring(DirectSessions).Members[0]
		l.Lagging.Store(true)
		done := make(chan error)
		go func() {
			_, err := m.Restore(t.Context(), bytes.NewReader(archive.Bytes()), session.Restore{Sessions: "all"})
			done <- err
		}()
		Pass(time.Second)
		m.MustDead(token)
		l.Lagging.Store(false)
		must.Do(t, <-done)
		m.MustLive(token)
	})
}

func TestRestore_KeepsKeysRevoked(t *testing.T) {
	m := NewDeferringMember(t)
	for n := range 2 {
		must.Get(m.CreateKey(t.Context(), session.CreateKey{Hash: KeyHash(n), Key: session.StoredKey{Name: fmt.Sprint("key", n), Role: "service"}}))(t)
	}
	must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(0)}))(t)
	fresh := NewDeferringMember(t)
	fresh.MustRestore(m.Saved(), "none")
	if keys := fresh.Machine.StoredKeys(); !keys.Revoked(KeyHash(0)) || len(keys.ByHash) != 1 {
		t.Errorf("%+v", keys.ByHash)
	}
}

func TestRevokeAll_NamesOnlyNamespacesWithUnlinkedLogins(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	for _, namespace := range []string{"linked", "partly-linked", "adopted"} {
		put := PutOf("ada", "v", time.Hour)
		put.Name.Namespace, put.Owner, put.Login = namespace, "ada", &session.ItemLogin{UserID: "ada"}
		must.Get(m.PutItem(t.Context(), put))(t)
	}
	for namespace, owner := range map[string]string{
		"adopted": "", "linked.sid": "sid", "holdfast.sign-ins": "",
		"partly-linked": "bob", "linked.admin": "bob", "connect.sid": "bob", "no-owners": "",
	} {
		m.PutOwned(t, namespace, "unlinked", owner)
	}
	got := must.Get(m.RevokeAll(t.Context(), session.RevokeAll{}))(t)
	if text := fmt.Sprint(got.Untouched.Items); text != "[adopted connect.sid linked.admin no-owners partly-linked]" {
		t.Error(text)
	}
}

// withLinkedItems returns a member whose namespace "web" has that many linked logins.
func withLinkedItems(t testing.TB, count int) *Member {
	m := NewLog(t, 1).Members[0]
	for n := range count {
		user := fmt.Sprintf("user%07d", n)
		put := PutOf(user, "v", time.Hour)
		put.Name.Namespace, put.Owner, put.Login = "web", user, &session.ItemLogin{UserID: user}
		must.Get(m.PutItem(t.Context(), put))(t)
	}
	return m
}

// overdue is the context of a request that has no time left, but hasn't been canceled yet.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Now(), true }

func TestRevokeAll_ChecksEveryItem(t *testing.T) {
	m := withLinkedItems(t, 10_001)
	check := func(ctx context.Context, dryRun bool, want string) {
		t.Helper()
		got := must.Get(m.RevokeAll(ctx, session.RevokeAll{DryRun: dryRun}))(t)
		if text := fmt.Sprint(got.Untouched.Items, got.Unchecked); text != want {
			t.Errorf("untouched and unchecked are %s, want %s", text, want)
		}
	}
	check(t.Context(), true, "[] []")
	m.PutOwned(t, "with-carts", "cart", "bob")
	check(overdue{t.Context()}, true, "[web with-carts] [web]")
	check(t.Context(), false, "[with-carts] []")
	m.PutOwned(t, "web", "zoe", "zoe") // the last key
	check(t.Context(), false, "[web with-carts] []")
}
