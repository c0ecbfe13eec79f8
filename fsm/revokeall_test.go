package fsm

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// newDeferringMember returns a member that leaves every bulk change to sweeps.
func newDeferringMember(t *testing.T, configure ...func(*Config)) *member {
	return newTestLog(t, 2, configure...).deferring(0).members[0]
}

func (m *member) revokeAll(t *testing.T, of session.Selection) session.RevokedAll {
	t.Helper()
	return must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Selection: of}))(t)
}

func (m *member) createIn(tenant, user string) session.Token {
	m.log.advance(time.Second)
	return m.created(session.Create{Actor: service(), UserID: user, TenantID: tenant}).Token
}

// tenantLogin returns the error of a login with a JWT that was issued at the given time.
func (m *member) tenantLogin(t *testing.T, tenant string, issued session.Time) error {
	actor := loginOf("ada", issued)
	actor.Login.TenantID = tenant
	read := m.CheckLogin(t.Context(), *actor.Login, session.Consistency{})
	p := m.log.entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatch, Actor: &actor}, &format.PatchBody{}))[0]
	_, err := m.Create(t.Context(), session.Create{Actor: actor, UserID: "ada", TenantID: tenant})
	if session.CodeOf(read) != session.CodeOf(err) || (p.Code == format.CodeLoginInvalid) != (err != nil) {
		t.Errorf("a read gets %v, the machine %v, and a login %v", read, p.Err(), err)
	}
	return err
}

func TestRevokeAll_EndsSelectedSessions(t *testing.T) {
	const second = session.Time(1000)
	for name, c := range map[string]struct {
		of    session.Selection
		ended string
	}{
		"all":    {session.Selection{}, "xxxx"},
		"tenant": {session.Selection{TenantID: "acme"}, "x.x."},
		"window": {session.Selection{CreatedAfter: midnight + 2*second, CreatedBefore: midnight + 4*second}, ".xx."},
		"both":   {session.Selection{TenantID: "acme", CreatedAfter: midnight + 2*second}, "..x."},
		"nobody": {session.Selection{TenantID: "acm"}, "...."},
	} {
		for _, budget := range []uint64{0, directSessions} {
			t.Run(fmt.Sprint(name, budget), func(t *testing.T) {
				l := newTestLog(t, 2).deferring(budget)
				m, want := l.members[0], strings.Count(c.ended, "x")
				tokens := []session.Token{m.createIn("acme", "ada"), m.createIn("globex", "ada"), m.createIn("acme", ""), m.createIn("", "bob")}
				preview := must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Selection: c.of, DryRun: true}))(t)
				m.mustLive(tokens[2])
				if got := m.revokeAll(t, c.of); got.Count != want || preview.Count != want || !got.Exact {
					t.Errorf("got %+v after the preview %+v, want %d", got, preview, want)
				}
				if again := m.revokeAll(t, c.of); again.Count != 0 {
					t.Errorf("a repetition ended %d", again.Count)
				}
				later := m.createIn("acme", "ada")
				for range 2 { // while pending, and afterward
					for i, token := range tokens {
						_, err := l.members[1].get(token)
						wantCode(t, err, codeIf(c.ended[i] == 'x', session.CodeSessionInvalid))
					}
					m.mustLive(later)
					must.Get(m.Sweep(t.Context()))(t)
				}
				if got := m.meta(); m.pending().Any() || got.Sessions != uint64(5-want) || got.MassEvents != uint64(want) {
					t.Errorf("after the sweep: %+v", got)
				}
			})
		}
	}
}

func TestRevokeAll_RequiresLevel6(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestLog(t, 1).raisedTo(format.LevelJoinIndex).members[0]
		_, err := m.RevokeAll(t.Context(), session.RevokeAll{})
		wantCode(t, err, session.CodeUpgradePending)
		_, err = m.EraseUser(t.Context(), session.EraseUser{UserID: "ada"})
		wantCode(t, err, session.CodeUpgradePending)
	})
}

func TestRevokeAll_RejectsEarlierLoginsEvenAfterRestore(t *testing.T) {
	m := newDeferringMember(t)
	issued := m.log.now
	m.log.advance(time.Minute)
	survivor := m.createIn("acme", "bob")
	m.revokeAll(t, session.Selection{TenantID: "acme", CreatedBefore: 1})
	archive := m.saved()
	m.log.advance(time.Second)
	check := func(m *member) {
		wantCode(t, m.tenantLogin(t, "acme", issued), session.CodeLoginInvalid)
		wantCode(t, m.tenantLogin(t, "acme", m.log.now), "")
		wantCode(t, m.tenantLogin(t, "globex", issued), "")
	}
	check(m)
	for _, keep := range []string{"all", "none"} {
		fresh := newDeferringMember(t)
		fresh.log.advance(2 * time.Minute)
		fresh.mustRestore(archive, keep)
		_, err := fresh.get(survivor)
		wantCode(t, err, codeIf(keep == "none", session.CodeSessionInvalid))
		check(fresh)
	}
	m.revokeAll(t, session.Selection{})
	wantCode(t, m.tenantLogin(t, "globex", issued), session.CodeLoginInvalid)
	wantCode(t, m.tenantLogin(t, "", issued), session.CodeLoginInvalid)
}

func TestRevokeAll_NoRestoreRevivesSessions(t *testing.T) {
	m := newDeferringMember(t)
	token := m.createIn("", "ada")
	before := m.saved()
	m.revokeAll(t, session.Selection{})
	pending := m.saved()
	m.mustRestore(before, "")
	m.mustDead(token)

	fresh := newDeferringMember(t)
	fresh.mustRestore(pending, "all")
	fresh.mustDead(token)

	fresh = newDeferringMember(t)
	fresh.log.advance(time.Minute)
	fresh.revokeAll(t, session.Selection{})
	fresh.mustRestore(before, "all")
	fresh.mustDead(token)
}

func TestRevokeAll_EndsImpersonationsInOtherTenants(t *testing.T) {
	m := newDeferringMember(t)
	staff := m.createIn("staff", "sam")
	acting := must.Get(m.Impersonate(t.Context(), session.Impersonate{Actor: backendOf(staff), UserID: "ada", TenantID: "acme", Reason: "ticket"}))(t).Token
	m.revokeAll(t, session.Selection{TenantID: "staff"})
	m.mustDead(acting)
	actor := holder(acting)
	if p := m.log.entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatch, Actor: &actor}, &format.PatchBody{}))[0]; p.Code != format.CodeSessionInvalid {
		t.Errorf("a write through a stale node got %v", p.Err())
	}
}

func TestRevokeAll_KeepsEarlierEvents(t *testing.T) {
	const users = 10
	m := newDeferringMember(t, func(c *Config) { c.MaxEvents = users })
	m.log.limited(func(l *machine.Limits) { l.OldHistory = 0 })
	for i := range users {
		m.createIn("", fmt.Sprint("user", i))
	}
	m.revokeAll(t, session.Selection{})
	for range 3 {
		must.Get(m.Sweep(t.Context()))(t)
	}
	if events := m.events(); len(events) != 2*users || events[0].Type != session.EventCreated || events[users].Reason != "revoke_all" {
		t.Errorf("%+v", events)
	}
	for i := range 2 * users {
		m.createIn("", fmt.Sprint("user", i))
	}
	for range 3 {
		must.Get(m.Sweep(t.Context()))(t)
	}
	if got := m.meta(); got.Events != users || got.MassEvents+got.OldMassEvents != 0 {
		t.Errorf("newer events don't replace them: %+v", got)
	}
}

func TestRevokeAll_WaitsForWebhooksAndBlocksNoOtherChange(t *testing.T) {
	behind := true
	m := newDeferringMember(t, func(c *Config) { c.WebhooksBehind = func() bool { return behind } })
	for range 3 * sweepBatch {
		m.created(session.Create{Actor: service()})
	}
	m.revokeAll(t, session.Selection{})
	m.createIn("", "ada")
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: service(), UserID: "ada"}))(t)
	must.Get(m.sweep(t.Context(), true))(t)
	if got := m.meta(); got.MassEvents == 0 || got.MassEvents > sweepBatch || got.Ended != 0 {
		t.Errorf("while webhooks are behind: %+v", got)
	}
	behind = false
	must.Get(m.sweep(t.Context(), true))(t)
	if m.pending().Any() {
		t.Error("the sweep did not finish")
	}
}

func TestRevokeAll_ClosesStreamsBeforeTheirEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newDeferringMember(t)
		token := m.createIn("", "ada")
		stream := must.Get(m.Follow(t.Context(), session.Follow{Session: token.ID, After: session.EventID{Index: math.MaxUint32}}))(t)
		defer stream.Close()
		m.revokeAll(t, session.Selection{})
		ctx, cancel := context.WithTimeout(t.Context(), 2*feedCheckInterval)
		defer cancel()
		_, err := stream.Next(ctx)
		wantCode(t, err, session.CodeStaleNode)
	})
}

func (m *member) putOwned(t *testing.T, namespace, key, owner string) session.ItemName {
	name := session.ItemName{Namespace: namespace, Key: key}
	must.Get(m.PutItem(t.Context(), session.PutItem{WriteItem: session.WriteItem{Actor: service(), Name: name}, Content: session.Content{Value: []byte("x"), Owner: owner, TTL: time.Hour}}))(t)
	return name
}

func TestRevokeAll_NamesAndEmptiesNamespaces(t *testing.T) {
	m := newDeferringMember(t)
	owned, kept := m.putOwned(t, "django", "a", "7"), m.putOwned(t, "carts", "a", "")
	m.putOwned(t, "django", "b", "")
	for _, namespace := range []string{"shop", "django"} {
		must.Get(m.ChangeValues(t.Context(), session.ChangeValues{Namespace: namespace, Ops: []session.ValueOp{{Kind: session.SetValue, Key: "k", Data: []byte("v")}}}))(t)
	}
	got := must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Items: []string{"django", "typo"}, Redis: []string{"shop"}}}))(t)
	if text := fmt.Sprint(got.Emptied, got.Untouched); text != "{[django] [shop]} {[carts] [django]}" {
		t.Error(text)
	}
	later := m.putOwned(t, "django", "b", "7")
	for range 2 {
		for name, want := range map[session.ItemName]session.Code{owned: session.CodeNotFound, kept: "", later: ""} {
			_, err := m.GetItem(t.Context(), name, session.Consistency{})
			wantCode(t, err, want)
		}
		must.Get(m.Sweep(t.Context()))(t)
	}
	if items := m.meta().Items; items != 3 {
		t.Errorf("%d items are left", items)
	}
}

func TestRestore_WaitsForLaggingMember(t *testing.T) {
	var archive bytes.Buffer
	source := newDeferringMember(t)
	token := source.login("ada", "").Token
	must.Get(source.Save(t.Context(), &archive))(t)
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.deferring(directSessions).members[0]
		l.lagging.Store(true)
		done := make(chan error)
		go func() {
			_, err := m.Restore(t.Context(), bytes.NewReader(archive.Bytes()), "all")
			done <- err
		}()
		pass(time.Second)
		m.mustDead(token)
		l.lagging.Store(false)
		must.Do(t, <-done)
		m.mustLive(token)
	})
}

func TestRestore_KeepsKeysRevoked(t *testing.T) {
	m := newDeferringMember(t)
	for n := range 2 {
		must.Get(m.CreateKey(t.Context(), session.CreateKey{Hash: keyHash(n), Key: session.StoredKey{Name: fmt.Sprint("key", n), Role: "service"}}))(t)
	}
	must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: keyHash(0)}))(t)
	fresh := newDeferringMember(t)
	fresh.mustRestore(m.saved(), "none")
	if keys := fresh.machine.StoredKeys(); !keys.Revoked(keyHash(0)) || len(keys.ByHash) != 1 {
		t.Errorf("%+v", keys.ByHash)
	}
}
