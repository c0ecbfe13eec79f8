package service_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestList_NewestFirstWithoutExpired(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	must.Get(m.Create(t.Context(), session.Create{Actor: Service(), UserID: "bob", Label: "bob's"}))(t)
	ids := Fill(t, l, 3*service.ListBatch)
	l.Advance(time.Second) // every third has expired
	slices.Reverse(ids)
	var want []session.ID
	for i, id := range ids {
		if (len(ids)-1-i)%3 != 0 {
			want = append(want, id)
		}
	}
	for name, ask := range map[string]session.List{
		"a user in pages of 50":   {UserID: "alice"},
		"a user in pages of 1":    {UserID: "alice", Limit: 1},
		"a user in pages of 200":  {UserID: "alice", Limit: 10_000},
		"a tenant in pages of 77": {TenantID: "acme", Limit: 77},
		"everybody but bob":       {Match: func(d *session.Device) bool { return d.Label != "bob's" }},
	} {
		t.Run(name, func(t *testing.T) {
			limit := ask.Limit
			if limit == 0 {
				limit = session.DefaultListLimit
			}
			limit = min(limit, session.MaxListLimit)
			var got []session.ID
			for {
				page := must.Get(m.List(t.Context(), ask))(t)
				if len(page.Sessions) > limit || (page.Next != "" && len(page.Sessions) != limit) {
					t.Fatalf("a page of %d sessions, next %q", len(page.Sessions), page.Next)
				}
				for _, s := range page.Sessions {
					got = append(got, s.ID)
				}
				if ask.Cursor = page.Next; page.Next == "" {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%d sessions listed, want %d", len(got), len(want))
			}
		})
	}
}

func TestList_LargeSessionsShortenPage(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	large := `{"a":"` + strings.Repeat("x", session.MaxDataBytes-8) + `"}`
	var want []session.ID
	for range 150 {
		want = append(want, m.Login("alice", large).Session.ID)
	}
	slices.SortFunc(want, func(a, b session.ID) int { return strings.Compare(b.String(), a.String()) })
	var got []session.ID
	var pages []int
	for ask := (session.List{UserID: "alice", Limit: session.MaxListLimit}); ; {
		page := must.Get(m.List(t.Context(), ask))(t)
		pages = append(pages, len(page.Sessions))
		for _, s := range page.Sessions {
			got = append(got, s.ID)
		}
		if ask.Cursor = page.Next; page.Next == "" {
			break
		}
	}
	if !slices.Equal(pages, []int{64, 64, 22}) || !slices.Equal(got, want) {
		t.Errorf("pages of %v with %d sessions", pages, len(got))
	}
	page := must.Get(m.List(t.Context(), session.List{UserID: "alice"}))(t)
	if len(page.Sessions) != session.DefaultListLimit {
		t.Errorf("a page of the default length has %d sessions", len(page.Sessions))
	}
}

func TestList_ScansExpiredSessionsUnlessCanceled(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	Fill(t, l, 2*service.ListBatch+1)
	l.Advance(2 * time.Hour)
	page := must.Get(m.List(t.Context(), session.List{UserID: "alice"}))(t)
	if len(page.Sessions) != 0 || page.Next != "" {
		t.Errorf("%d sessions, next %q", len(page.Sessions), page.Next)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := m.List(ctx, session.List{UserID: "alice"})
	WantCode(t, err, session.CodeOverloaded)
}

// between is a context that calls a function between two batches of a list, when the list
// checks the context for an error.
type between struct {
	context.Context
	do func()
}

func (b between) Err() error {
	b.do()
	return nil
}

func TestList_ReportsIndexOfFirstBatch(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	ids := Fill(t, l, 2*service.ListBatch)
	before := m.Index()
	first, pauses := ids[len(ids)-1], 0
	ctx := between{t.Context(), func() {
		pauses++
		must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Service(), Target: first}))(t)
	}}
	var seen []session.ID
	at := must.Get(m.Walk(ctx, format.UserPrefix("alice"), format.PrefixEnd(format.UserPrefix("alice")), func(_ *fsm.View, key, _ []byte) (bool, error) {
		seen = append(seen, format.TailComplement(key))
		return true, nil
	}))(t)
	if len(seen) != len(ids) || pauses != 1 {
		t.Errorf("%d of %d, with %d pauses", len(seen), len(ids), pauses)
	}
	// The list includes a session that a later entry has ended. So the index of the list
	// must be older than that entry.
	if at != before || seen[0] != first {
		t.Errorf("the list claims %v, and was begun at %v", at, before)
	}
}

func TestList_SearchStopsAtLimitAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // on a busy machine, the real clock would end pages early
		l := NewLog(t, 1)
		m := l.Members[0]
		ids := Fill(t, l, service.MaxSearched+3) // the oldest one expires first
		must.Get(m.Patch(t.Context(), session.Patch{Actor: Service(), Target: ids[1], Label: new("stolen")}))(t)
		ask := session.List{Match: func(d *session.Device) bool { return d.Label == "stolen" }}
		page := must.Get(m.List(t.Context(), ask))(t)
		if len(page.Sessions) != 0 || page.Next == "" || page.SearchedTo < ids[3].Time() {
			t.Fatalf("%d sessions, next %q, searched to %v", len(page.Sessions), page.Next, page.SearchedTo)
		}
		share := page.SearchedShare
		for len(page.Sessions) == 0 && page.Next != "" {
			ask.Cursor = page.Next
			page = must.Get(m.List(t.Context(), ask))(t)
			share += page.SearchedShare
		}
		if math.Abs(share-1) > 1e-9 {
			t.Errorf("the shares of all pages add up to %v", share)
		}
		if len(page.Sessions) != 1 || page.Sessions[0].ID != ids[1] || page.Next != "" || page.SearchedTo != ids[0].Time() {
			t.Errorf("%d sessions, next %q, searched to %v", len(page.Sessions), page.Next, page.SearchedTo)
		}
	})
}

func TestList_SearchByProfileIsBounded(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	ada := must.Get(m.Create(t.Context(), session.Create{Actor: Service(), UserID: "u1", Profile: session.Profile{Email: "ada@example.com"}}))(t)
	l.Advance(time.Second)
	for range service.ListBatch + 1 {
		must.Get(m.Create(t.Context(), session.Create{Actor: Service()}))(t)
	}
	ask := session.List{Profile: session.ProfileFilter{Email: "ADA@example.com"}}
	page := must.Get(m.List(lateContext{t.Context()}, ask))(t)
	if len(page.Sessions) != 0 || page.Next == "" || page.SearchedTo == 0 || page.Total != 0 {
		t.Fatalf("the first page is %+v", page)
	}
	ask.Cursor = page.Next
	page = must.Get(m.List(t.Context(), ask))(t)
	if len(page.Sessions) != 1 || page.Sessions[0].ID != ada.Session.ID || page.Next != "" {
		t.Errorf("the second page is %+v", page)
	}
}

// lateContext is the context of a request that has no time to spare, although it hasn't ended yet.
type lateContext struct{ context.Context }

func (lateContext) Deadline() (time.Time, bool) { return time.Now(), true }

func TestList_PagesThroughExpiredSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // on a busy machine, the real clock would end pages early
		l := NewLog(t, 1)
		m := l.Members[0]
		Fill(t, l, service.MaxSearched+1)
		l.Advance(2 * time.Hour)
		for _, ask := range []session.List{{UserID: "alice"}, {TenantID: "acme"}} {
			for ctx, want := range map[context.Context]int{t.Context(): 2, lateContext{t.Context()}: service.MaxSearched/service.ListBatch + 1} {
				pages := 0
				for ask.Cursor = ""; pages == 0 || ask.Cursor != ""; pages++ {
					ask.Cursor = must.Get(m.List(ctx, ask))(t).Next
				}
				if pages != want {
					t.Errorf("%+v has %d pages, want %d", ask, pages, want)
				}
			}
		}
	})
}

func TestListItems_PagesThroughExpiredItems(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	for i := range service.ListBatch + 1 {
		ttl := time.Second
		if i == service.ListBatch {
			ttl = time.Hour
		}
		must.Get(m.PutItem(t.Context(), PutOf(fmt.Sprintf("%03d", i), "1", ttl)))(t)
	}
	l.Advance(time.Minute)
	ctx := lateContext{t.Context()}
	first := must.Get(m.ListItems(ctx, session.ListItems{Namespace: Named("").Namespace}))(t)
	second := must.Get(m.ListItems(ctx, session.ListItems{Namespace: Named("").Namespace, Cursor: first.Next}))(t)
	if len(first.Keys) != 0 || !slices.Equal(second.Keys, []string{"256"}) || second.Next != "" {
		t.Errorf("the pages are %+v and %+v", first, second)
	}
}

func TestList_ReportsTotal(t *testing.T) {
	m := NewMember(t)
	for _, user := range []string{"alice", "alice", "bob"} {
		must.Get(m.Create(t.Context(), session.Create{Actor: Service(), UserID: user, TenantID: "acme"}))(t)
	}
	for want, asks := range map[uint64][]session.List{
		2: {{UserID: "alice"}, {UserID: "alice", Limit: 1}},
		3: {{}},
		0: {{TenantID: "acme"}, {UserID: "alice", TenantID: "acme"}, {Match: func(*session.Device) bool { return true }}},
	} {
		for _, ask := range asks {
			if page, err := m.List(t.Context(), ask); err != nil || page.Total != want {
				t.Errorf("%+v has the total %d, %v, want %d", ask, page.Total, err, want)
			}
		}
	}
}

func TestList_RejectsBadCursorOrLimit(t *testing.T) {
	m := NewMember(t)
	for name, ask := range map[string]session.List{
		"a foreign cursor": {UserID: "alice", Cursor: "page-2"},
		"fewer than none":  {UserID: "alice", Limit: -1},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := m.List(t.Context(), ask)
			WantCode(t, err, session.CodeInvalidRequest)
		})
	}
}

func TestList_SeparatesUsersWithCommonPrefix(t *testing.T) {
	m := NewMember(t)
	for _, user := range []string{"a", "ab", "a\u00ff", "b"} {
		m.Login(user, "")
		page := must.Get(m.List(t.Context(), session.List{UserID: user}))(t)
		if len(page.Sessions) != 1 || page.Sessions[0].UserID != user {
			t.Errorf("%q has %d sessions", user, len(page.Sessions))
		}
	}
}

func TestRead_FiltersByTenant(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	tokens := make(map[string]session.Token)
	for _, tenant := range []string{"acme", "globex"} {
		created := must.Get(m.Create(t.Context(), session.Create{Actor: session.Actor{Service: true}, UserID: "alice", TenantID: tenant}))(t)
		tokens[tenant] = created.Token
	}
	acme, globex := tokens["acme"], tokens["globex"]

	page, err := m.List(t.Context(), session.List{UserID: "alice", TenantID: "acme"})
	if err != nil || len(page.Sessions) != 1 || page.Sessions[0].ID != acme.ID {
		t.Errorf("listed %+v, %v", page.Sessions, err)
	}
	results, err := m.Introspect(t.Context(), session.Introspect{Tokens: []*session.Token{&acme, &globex}, TenantID: "acme"})
	if err != nil || !results.Results[0].Active || results.Results[1].Active {
		t.Errorf("introspection answered %+v, %v", results.Results, err)
	}
	events, err := m.ListEvents(t.Context(), session.ListEvents{TenantID: "acme"})
	if err != nil || len(events.Events) != 1 || events.Events[0].SessionID != acme.ID {
		t.Errorf("events %+v, %v", events.Events, err)
	}
	// The stream has one stored event, and one that follows after it has begun.
	stream := must.Get(m.Follow(t.Context(), session.Follow{TenantID: "acme"}))(t)
	defer stream.Close()
	for _, token := range []session.Token{globex, acme} {
		must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
	}
	for _, want := range []session.EventType{session.EventCreated, session.EventRevoked} {
		e, err := stream.Next(t.Context())
		if err != nil || e.SessionID != acme.ID || e.Type != want {
			t.Errorf("the stream has %+v, %v; want %v of acme", e, err, want)
		}
	}
}
