package admin_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/admin"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestEraseUser_LeavesOnlyTheLogout(t *testing.T) {
	const user = "erased-person"
	for _, budget := range []uint64{0, DirectSessions} {
		synctest.Test(t, func(t *testing.T) {
			m := NewLog(t, 2, func(c *Config) { c.MaxEvents = 4 }).Deferring(budget).Members[0]
			for _, tenant := range []string{"acme", "", "globex"} {
				token := m.CreateIn(tenant, user)
				m.CreateIn(tenant, "bob")
				must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"a":1}`)}))(t)
			}
			must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
			m.PutOwned(t, "carts", "a", user)
			m.PutOwned(t, "django", "a", "pk-4711")
			others := m.PutOwned(t, "django", "b", user+"2")
			request := session.EraseUser{UserID: user, Owners: []string{"pk-4711"}, DryRun: true}
			preview := must.Get(m.EraseUser(t.Context(), request))(t)
			if preview.Sessions != 3 || preview.Items != 2 || preview.Events != 5 || !slices.Equal(preview.Tenants, []string{"acme", "globex"}) {
				t.Errorf("preview: %+v", preview)
			}
			issued := m.Log.Now
			request.DryRun = false
			if got := must.Get(m.EraseUser(t.Context(), request))(t); got.Sessions != 3 || got.Items != 2 || got.Events < 6 || !got.Done {
				t.Errorf("%+v", got)
			}
			must.Get(m.DeleteItem(t.Context(), session.WriteItem{Actor: Service(), Name: others}))(t)
			must.Do(t, m.Machine.View(func(v *fsm.View) error {
				return v.Scan([]byte{0}, nil, func(key, value []byte) bool {
					pair := string(key) + string(value)
					if key[0] != format.PrefixAccount && key[0] != format.PrefixNotBefore && (strings.Contains(pair, user) || strings.Contains(pair, "pk-4711")) {
						t.Errorf("the table still has %q", pair)
					}
					return true
				})
			}))
			WantCode(t, m.CheckLogin(t.Context(), *LoginOf(user, issued).Login, session.Consistency{}), session.CodeLoginInvalid)
			if history := must.Get(m.History(t.Context(), session.ListHistory{UserID: "bob"}))(t); len(history.Events) != 3 || m.Meta().Sessions != 3 {
				t.Errorf("another user has the history %+v", history.Events)
			}
		})
	}
}

func TestEraseUsers_ListRemovesWhatSingleErasuresDo(t *testing.T) {
	const address = "192.0.2.77"
	for _, tenant := range []string{"", "shop"} {
		var outcomes []string
		for _, size := range []int{1, 40} {
			synctest.Test(t, func(t *testing.T) {
				m := NewLog(t, 1, func(c *Config) { c.MaxEvents = 50 }).Deferring(0).Members[0]
				var requests []session.EraseUser
				for i := range 41 {
					user := fmt.Sprint("user", i)
					requests = append(requests, session.EraseUser{UserID: user, TenantID: tenant, Namespaces: []string{"carts"}})
					staff := m.Created(session.Create{Actor: From(Service(), address, ""), UserID: user, TenantID: "shop"}).Token
					for range i % 3 {
						m.CreateIn("office", user)
						m.TakeOwned(t, "carts", user)
					}
					m.PutOwned(t, "carts", user, user)
					m.MustAudit(session.AuditEntry{Action: "session.impersonate", UserID: user, Target: "of-" + user})
					must.Get(m.Impersonate(t.Context(), session.Impersonate{
						Actor: From(BackendOf(staff), address, ""), UserID: "of-" + user, TenantID: "shop", Reason: "r",
					}))(t)
				}
				must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
				var outcome strings.Builder
				for some := range slices.Chunk(requests[1:], size) {
					for _, got := range must.Get(m.EraseUsers(t.Context(), some))(t) {
						got.Index = session.Index{}
						fmt.Fprintf(&outcome, "%+v\n", got)
					}
				}
				CheckMachine(t, m.Machine)
				left := m.Meta()
				fmt.Fprintln(&outcome, left.Sessions, left.Items, left.Events+left.OldHistory, left.TakenBytes)
				outcomes = append(outcomes, outcome.String())
				if spared := m.Erase(t, requests[0]); spared.Sessions != 1 || spared.Items != 1 || spared.Impersonations != 2 || m.Stores(t, address) {
					t.Errorf("the user who isn't in the list had %+v", spared)
				}
			})
		}
		if outcomes[0] != outcomes[1] {
			t.Errorf("one by one:\n%s\nas a list:\n%s", outcomes[0], outcomes[1])
		}
	}
}

func TestEraseUser_DoesNotWaitForBacklog(t *testing.T) {
	m := NewDeferringMember(t)
	Fill(t, m.Log, 300) // 100 of alice's sessions expire
	m.CreateIn("", "ada")
	m.PutOwned(t, "carts", "1", "ada")
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "alice"}))(t)
	got := must.Get(m.EraseUser(t.Context(), session.EraseUser{UserID: "ada"}))(t)
	if left := m.Meta(); !got.Done || got.Events != 2 || left.Items != 0 || left.Ended != 300 {
		t.Errorf("%+v, and the table has %+v", got, left)
	}
}

func TestEraseUser_TenantLeavesOtherHistoriesWhole(t *testing.T) {
	for _, order := range []string{"ss", "so", "os", "sos", "oso", "-sso-", strings.Repeat("sos", admin.EraseBatch/2)} {
		synctest.Test(t, func(t *testing.T) {
			m := NewLog(t, 2, func(c *Config) { c.MaxEvents = 2 }).Deferring(DirectSessions).Members[0]
			var kept []session.Token
			for _, letter := range order {
				tenant := map[rune]string{'s': "shop", 'o': "office"}[letter]
				if token := m.CreateIn(tenant, "ada"); tenant != "shop" {
					kept = append(kept, token)
				}
			}
			must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
			got := m.Erase(t, session.EraseUser{UserID: "ada", TenantID: "shop"})
			if want := strings.Count(order, "s"); got.Sessions != want || got.Events != 2*want || fmt.Sprint(got.Tenants, got.WithoutTenant) != "[shop] false" {
				t.Errorf("%s: %+v", order, got)
			}
			for _, token := range kept {
				m.MustLive(token)
			}
			if history, _ := m.HistoryOf(session.ListHistory{UserID: "ada"}); len(history) != len(kept) || m.Stores(t, "shop") {
				t.Errorf("%s: the history is %q", order, history)
			}
			must.Do(t, m.TenantLogin(t, "office", Midnight))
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
		m := NewDeferringMember(t)
		for _, namespace := range []string{"shop", "office"} {
			m.PutOwned(t, namespace, "draft", "7")
			m.TakeOwned(t, namespace, "7")
			m.TakeOwned(t, namespace, "8")
		}
		c.request.UserID, c.request.Owners = "ada", []string{"7"}
		var got session.Erased
		for _, c.request.DryRun = range []bool{true, false} {
			if got = m.Erase(t, c.request); fmt.Sprint(got.Items, got.Namespaces, got.Untouched) != c.want {
				t.Errorf("%+v: %+v", c.request, got)
			}
		}
		if left := m.Erase(t, session.EraseUser{UserID: "7", Owners: []string{"8"}}); left.Items != 6-got.Items {
			t.Errorf("%+v has left %d items", c.request, left.Items)
		}
	}
}

func TestEraseUser_NoSweepBringsTheAddressBack(t *testing.T) {
	const address = "192.0.2.77"
	for _, tenant := range []string{"", "shop"} {
		for name, end := range map[string]func(*testing.T, *Member){
			"live":       func(*testing.T, *Member) {},
			"expired":    func(_ *testing.T, m *Member) { m.Log.Advance(2 * time.Hour) },
			"revoke-all": func(t *testing.T, m *Member) { m.MustRevokeAll(t, session.Selection{}) },
		} {
			synctest.Test(t, func(t *testing.T) {
				m := NewDeferringMember(t)
				staff := m.Created(session.Create{Actor: From(Service(), address, ""), UserID: "ada", TenantID: "shop", IdleTimeout: time.Hour}).Token
				m.MustAudit(session.AuditEntry{Action: "session.impersonate", UserID: "ada", Target: "grace"})
				must.Get(m.Impersonate(t.Context(), session.Impersonate{Actor: From(BackendOf(staff), address, ""), UserID: "grace", TenantID: "shop", Reason: "r"}))(t)
				end(t, m)
				got := m.Erase(t, session.EraseUser{UserID: "ada", TenantID: tenant})
				must.Get(m.Sweep(t.Context()))(t)
				if history, _ := m.HistoryOf(session.ListHistory{UserID: "grace"}); m.Stores(t, address) || len(history) != 2 || got.Impersonations != 2 {
					t.Errorf("%s in %q: %+v; the impersonated user's history is %q", name, tenant, got, history)
				}
			})
		}
	}
}

// slowHistory reads one event at a time, and calls "pause" between finding an event's ID and reading that event.
type slowHistory struct {
	*Member
	pause func()
}

func (h slowHistory) History(ctx context.Context, q session.ListHistory) (session.HistoryPage, error) {
	account, _, err := h.Machine.Account(q.UserID)
	if err != nil {
		return session.HistoryPage{}, err
	}
	q.Cursor, q.Limit = cmp.Or(q.Cursor, account.LastEvent), 1
	h.pause()
	return h.Member.History(ctx, q)
}

// Another tenant's erasure can delete the next event in the person's history, or in that of an impersonated user.
func TestEraseUser_OverlappingErasuresLeaveNothing(t *testing.T) {
	const address = "192.0.2.77"
	for overlapAt, reads := 1, 1; overlapAt <= reads; overlapAt++ {
		synctest.Test(t, func(t *testing.T) {
			m := NewLog(t, 1, func(c *Config) { c.MaxEvents = 2 }).Deferring(DirectSessions).Members[0]
			staff := m.Created(session.Create{Actor: From(Service(), address, ""), UserID: "ada", TenantID: "shop"}).Token
			m.MustAudit(session.AuditEntry{Action: "session.impersonate", UserID: "ada", Target: "grace"})
			must.Get(m.Impersonate(t.Context(), session.Impersonate{
				Actor: From(BackendOf(staff), address, ""), UserID: "grace", TenantID: "shop", Reason: "r",
			}))(t)
			m.CreateIn("office", "ada")
			m.CreateIn("office", "grace")
			must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(staff)}))(t)
			m.CreateIn("office", "ada")
			m.CreateIn("office", "grace")
			must.Get(m.Sweep(t.Context()))(t) // leaves the older events only in histories
			reads = 0
			slow := admin.New(m.Core(), admin.Config{Sessions: m, Items: m, Events: slowHistory{m, func() {
				if reads++; reads == overlapAt {
					m.Erase(t, session.EraseUser{UserID: "ada", TenantID: "office"})
					m.Erase(t, session.EraseUser{UserID: "grace", TenantID: "office"})
				}
			}}})
			got := must.Get(slow.EraseUsers(t.Context(), []session.EraseUser{{UserID: "ada", TenantID: "shop"}}))(t)[0]
			if m.Stores(t, address) || got.Events != 2 || got.Impersonations != 2 {
				t.Errorf("an overlap at read %d: %+v", overlapAt, got)
			}
		})
	}
}
