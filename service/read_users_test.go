package service_test

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestListUsers_FindsByIDPrefix(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	for _, one := range []struct{ user, tenant string }{
		{"anna", "acme"},
		{"anna", "globex"},
		{"ANNA", "globex"},
		{"Anton", "acme"},
		{"an", "acme"},
		{"annabel", "globex"},
		{"bob", "acme"},
		{"Älice", "acme"},
		{"älmo", "acme"},
		{"Jos\u00e9", "acme"},
		{"", "acme"},
	} {
		l.Advance(time.Second)
		must.Get(m.Create(t.Context(), session.Create{Actor: Service(), UserID: one.user, TenantID: one.tenant}))(t)
	}
	m.Login("Andy", "")
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "Andy"}))(t)
	for _, c := range []struct {
		ask  session.ListUsers
		want []string
	}{
		{session.ListUsers{}, []string{"ANNA", "Anton", "Jos\u00e9", "an", "anna", "annabel", "bob", "Älice", "älmo"}},
		{session.ListUsers{Prefix: "AN"}, []string{"ANNA", "Anton", "an", "anna", "annabel"}},
		{session.ListUsers{Prefix: "anna"}, []string{"anna", "ANNA", "annabel"}},
		{session.ListUsers{Prefix: "annab"}, []string{"annabel"}},
		{session.ListUsers{Prefix: "äL"}, []string{"Älice", "älmo"}},
		{session.ListUsers{Prefix: "al"}, []string{"Älice", "älmo"}},
		{session.ListUsers{Prefix: "c"}, nil},
		{session.ListUsers{Prefix: "an na", Whole: true}, []string{"ANNA", "anna"}},
		{session.ListUsers{Prefix: "jose\u0301", Whole: true}, []string{"Jos\u00e9"}},
		{session.ListUsers{Prefix: "andy", Whole: true}, []string{"Andy"}}, // logged out
		{session.ListUsers{Prefix: "ann", Whole: true}, nil},
		{session.ListUsers{Prefix: "Anna", Whole: true, TenantID: "acme"}, []string{"anna"}},
		{session.ListUsers{Prefix: "an", TenantID: "globex"}, []string{"ANNA", "anna", "annabel"}},
	} {
		for _, limit := range []int{1, 2, 50} {
			var got []string
			for ask := c.ask; ; {
				ask.Limit = limit
				page := must.Get(m.ListUsers(t.Context(), ask))(t)
				for _, user := range page.Users {
					got = append(got, user.ID)
					want := uint64(1)
					switch {
					case user.ID == "anna" && c.ask.TenantID == "":
						want = 2
					case user.ID == "Andy":
						want = 0
					}
					if user.Sessions != want {
						t.Errorf("%s has %d sessions, want %d", user.ID, user.Sessions, want)
					}
				}
				if len(page.Users) > limit {
					t.Errorf("a page of %d has %d users", limit, len(page.Users))
				}
				if ask.Cursor = page.Next; page.Next == "" {
					break
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%+v in pages of %d: got %q, want %q", c.ask, limit, got, c.want)
			}
		}
	}
	for _, tenant := range []string{"Acme ", "ACMÉ", "acme2"} {
		m.Created(session.Create{Actor: Service(), UserID: "eve", TenantID: tenant})
	}
	for id, want := range map[string][]string{"acme": {"acme", "ACMÉ", "Acme "}, "GLOBEX": {"globex"}, "acm": nil, "zeta": nil} {
		if got, err := m.TenantsLike(t.Context(), id, session.Consistency{}); err != nil || !slices.Equal(got, want) {
			t.Errorf("tenants like %s: got %q, %v, want %q", id, got, err, want)
		}
	}
	page, err := m.ListUsers(t.Context(), session.ListUsers{Prefix: "anna", TenantID: "acme"})
	own, _ := m.List(t.Context(), session.List{UserID: "anna", TenantID: "acme"})
	if err != nil || len(page.Users) != 1 || page.Users[0].LastLogin != own.Sessions[0].ID.Time() {
		t.Errorf("anna's last login in acme is %+v, %v", page.Users, err)
	}
}

func TestListUsers_PagesThroughSkippedUsers(t *testing.T) {
	m := NewMember(t)
	for i := range 2 * service.ListBatch {
		m.Login(string(rune('가'+i)), "") // the search can skip only one of these at a time
	}
	if page := must.Get(m.ListUsers(lateContext{t.Context()}, session.ListUsers{Prefix: "x"}))(t); page.Next == "" {
		t.Error("the search read all users, although its time was up")
	}
}
