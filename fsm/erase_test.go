package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestEraseUser_LeavesOnlyTheLogout(t *testing.T) {
	const user = "erased-person"
	for _, budget := range []uint64{0, directSessions} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestLog(t, 2, func(c *Config) { c.MaxEvents = 4 }).deferring(budget).members[0]
			for _, tenant := range []string{"acme", "", "globex"} {
				token := m.createIn(tenant, user)
				m.createIn(tenant, "bob")
				must.Get(m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{"a":1}`)}))(t)
			}
			must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
			m.putOwned(t, "carts", "a", user)
			m.putOwned(t, "django", "a", "pk-4711")
			others := m.putOwned(t, "django", "b", user+"2")
			request := session.EraseUser{UserID: user, Owners: []string{"pk-4711"}, DryRun: true}
			preview := must.Get(m.EraseUser(t.Context(), request))(t)
			if preview.Sessions != 3 || preview.Items != 2 || preview.Events != 5 || !slices.Equal(preview.Tenants, []string{"acme", "globex"}) {
				t.Errorf("preview: %+v", preview)
			}
			issued := m.log.now
			request.DryRun = false
			if got := must.Get(m.EraseUser(t.Context(), request))(t); got.Sessions != 3 || got.Items != 2 || got.Events < 6 || !got.Done {
				t.Errorf("%+v", got)
			}
			must.Get(m.DeleteItem(t.Context(), session.WriteItem{Actor: service(), Name: others}))(t)
			must.Do(t, m.machine.View(func(v *machine.View) error {
				return v.Scan([]byte{0}, nil, func(key, value []byte) bool {
					pair := string(key) + string(value)
					if key[0] != format.PrefixAccount && key[0] != format.PrefixNotBefore && (strings.Contains(pair, user) || strings.Contains(pair, "pk-4711")) {
						t.Errorf("the table still has %q", pair)
					}
					return true
				})
			}))
			wantCode(t, m.CheckLogin(t.Context(), *loginOf(user, issued).Login, session.Consistency{}), session.CodeLoginInvalid)
			if history := must.Get(m.History(t.Context(), session.ListHistory{UserID: "bob"}))(t); len(history.Events) != 3 || m.meta().Sessions != 3 {
				t.Errorf("another user has the history %+v", history.Events)
			}
		})
	}
}

func TestEraseUser_DoesNotWaitForBacklog(t *testing.T) {
	m := newDeferringMember(t)
	fill(t, m.log, 300) // 100 of alice's sessions expire
	m.createIn("", "ada")
	m.putOwned(t, "carts", "1", "ada")
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: service(), UserID: "alice"}))(t)
	got := must.Get(m.EraseUser(t.Context(), session.EraseUser{UserID: "ada"}))(t)
	if left := m.meta(); !got.Done || got.Events != 2 || left.Items != 0 || left.Ended != 300 {
		t.Errorf("%+v, and the table has %+v", got, left)
	}
}

func (m *member) erase(t *testing.T, c session.EraseUser) session.Erased {
	t.Helper()
	got := must.Get(m.EraseUser(t.Context(), c))(t)
	checkMachine(t, m.machine)
	return got
}

// stores reports whether the table has a text.
func (m *member) stores(t *testing.T, text string) (found bool) {
	must.Do(t, m.machine.View(func(v *machine.View) error {
		return v.Scan([]byte{0}, nil, func(key, value []byte) bool {
			found = strings.Contains(string(key)+string(value), text)
			return !found
		})
	}))
	return found
}

func (m *member) takeOwned(t *testing.T, namespace, owner string) {
	must.Get(m.TakeItem(t.Context(), session.WriteItem{Actor: service(), Name: m.putOwned(t, namespace, "taken", owner)}))(t)
}

func TestEraseUser_TenantLeavesOtherHistoriesWhole(t *testing.T) {
	for _, order := range []string{"ss", "so", "os", "sos", "oso", "-sso-", strings.Repeat("sos", eraseBatch/2)} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestLog(t, 2, func(c *Config) { c.MaxEvents = 2 }).deferring(directSessions).members[0]
			var kept []session.Token
			for _, letter := range order {
				tenant := map[rune]string{'s': "shop", 'o': "office"}[letter]
				if token := m.createIn(tenant, "ada"); tenant != "shop" {
					kept = append(kept, token)
				}
			}
			must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
			got := m.erase(t, session.EraseUser{UserID: "ada", TenantID: "shop"})
			if want := strings.Count(order, "s"); got.Sessions != want || got.Events != 2*want || fmt.Sprint(got.Tenants, got.WithoutTenant) != "[shop] false" {
				t.Errorf("%s: %+v", order, got)
			}
			for _, token := range kept {
				m.mustLive(token)
			}
			if history, _ := m.historyOf(session.ListHistory{UserID: "ada"}); len(history) != len(kept) || m.stores(t, "shop") {
				t.Errorf("%s: the history is %q", order, history)
			}
			must.Do(t, m.tenantLogin(t, "office", midnight))
		})
	}
}

func TestEraseUser_NamespacesLimitItemsAndTakenCopies(t *testing.T) {
	for _, c := range []struct {
		request session.EraseUser
		want    string
	}{
		{session.EraseUser{}, "4 [office shop] []"},
		{session.EraseUser{Namespaces: []string{"shop"}}, "2 [shop] [office]"},
		{session.EraseUser{TenantID: "shop"}, "0 [] [office shop]"},
	} {
		m := newDeferringMember(t)
		for _, namespace := range []string{"shop", "office"} {
			m.putOwned(t, namespace, "draft", "7")
			m.takeOwned(t, namespace, "7")
			m.takeOwned(t, namespace, "8")
		}
		c.request.UserID, c.request.Owners = "ada", []string{"7"}
		var got session.Erased
		for _, c.request.DryRun = range []bool{true, false} {
			if got = m.erase(t, c.request); fmt.Sprint(got.Items, got.Namespaces, got.Untouched) != c.want {
				t.Errorf("%+v: %+v", c.request, got)
			}
		}
		if left := m.erase(t, session.EraseUser{UserID: "7", Owners: []string{"8"}}); left.Items != 6-got.Items {
			t.Errorf("%+v has left %d items", c.request, left.Items)
		}
	}
}

func TestEraseUser_NoSweepBringsTheAddressBack(t *testing.T) {
	const address = "192.0.2.77"
	for _, tenant := range []string{"", "shop"} {
		for name, end := range map[string]func(*testing.T, *member){
			"live":       func(*testing.T, *member) {},
			"expired":    func(_ *testing.T, m *member) { m.log.advance(2 * time.Hour) },
			"revoke-all": func(t *testing.T, m *member) { m.revokeAll(t, session.Selection{}) },
		} {
			synctest.Test(t, func(t *testing.T) {
				m := newDeferringMember(t)
				staff := m.created(session.Create{Actor: from(service(), address, ""), UserID: "ada", TenantID: "shop", IdleTimeout: time.Hour}).Token
				m.mustAudit(session.AuditEntry{Action: "session.impersonate", UserID: "ada", Target: "grace"})
				must.Get(m.Impersonate(t.Context(), session.Impersonate{Actor: from(backendOf(staff), address, ""), UserID: "grace", TenantID: "shop", Reason: "r"}))(t)
				end(t, m)
				got := m.erase(t, session.EraseUser{UserID: "ada", TenantID: tenant})
				must.Get(m.Sweep(t.Context()))(t)
				if history, _ := m.historyOf(session.ListHistory{UserID: "grace"}); m.stores(t, address) || len(history) != 2 || got.Impersonations != 2 {
					t.Errorf("%s in %q: %+v; the impersonated user's history is %q", name, tenant, got, history)
				}
			})
		}
	}
}

func TestEraseUser_LimitsRequireLevel7(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestLog(t, 1).raisedTo(format.LevelAccess).members[0]
		token := m.createIn("shop", "ada")
		for _, limited := range []session.EraseUser{{UserID: "ada", TenantID: "shop"}, {UserID: "ada", Namespaces: []string{"shop"}}} {
			_, err := m.EraseUser(t.Context(), limited)
			wantCode(t, err, session.CodeUpgradePending)
		}
		m.mustLive(token)
		if got := m.erase(t, session.EraseUser{UserID: "ada"}); got.Sessions != 1 || got.Events != 2 {
			t.Errorf("%+v", got)
		}
	})
}

// erasures returns a log in which events leave the middle and both ends of a history, with right, missing, and outdated links.
func erasures(n int) []logEntry {
	entries := []logEntry{{stamp: midnight}}
	add := func(what format.CommandType, version uint8, body format.CommandBody) (index uint64) {
		actor := from(service(), "192.0.2.1", "browser")
		command := format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)
		entries = append(entries, logEntry{stamp: midnight.Add(time.Duration(len(entries)) * time.Second), commands: [][]byte{command}})
		return uint64(len(entries))
	}
	add(format.CmdLevel, 1, &format.LevelBody{Level: format.LevelRetention})
	for round := 0; len(entries) < n; round++ {
		var events [3]session.EventID
		var sessions [][]byte
		for i := range events {
			id := session.ID{1, byte(round), byte(i)}
			events[i].Index = add(format.CmdCreate, 3, &format.CreateBody{ID: id, UserID: "alice", Data: []byte("{}"), IdleMillis: 3000 << i, AbsMillis: 60_000})
			sessions = append(sessions, format.SessionKey(id))
		}
		add(format.CmdPutItem, 1, &format.ItemBody{Namespace: "carts", Key: "k", Owner: "alice", TTLMillis: 60_000})
		add(format.CmdTakeItem, 2, &format.ItemBody{Namespace: "carts", Key: "k"})
		taken := format.TakenKey(uint64(entries[len(entries)-1].stamp) * 1000)
		next := [...]session.EventID{events[2], {}, {Index: 1}}[round%3]
		add(format.CmdErase, 1, &format.EraseBody{Events: [][]byte{format.EventLink(events[round%2], next), format.EventLink(events[2], session.EventID{})}})
		add(format.CmdErase, 1, &format.EraseBody{Sessions: sessions, Taken: [][]byte{taken}, Devices: [][]byte{format.EventKey(events[0])}})
	}
	return entries
}
