package events_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// manyEvents creates sessions of several users in many small entries, and ends some of them. It
// returns the ids of the sessions.
func manyEvents(t *testing.T, l *Log, entries int) (ids []session.ID) {
	t.Helper()
	for i := range entries {
		var commands [][]byte
		for k := range 2 {
			id := session.ID{0, byte(i >> 16), byte(i >> 8), byte(i), 0, byte(k), 0x70, 0, 0x80, 0, 0, 0, 0, 0, 0, 1}
			ids = append(ids, id)
			user := fmt.Sprintf("user%d", (i/200+k)%5)
			if i%97 == 0 {
				user = "rare"
			}
			commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true}}, &format.CreateBody{
				ID: id, UserID: user, IdleMillis: 3_600_000, AbsMillis: 1 << 32,
			}))
		}
		if i%3 == 0 {
			commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdRevoke, Actor: &session.Actor{Service: true}}, &format.RevokeBody{Target: ids[len(ids)-1]}))
		}
		l.Entry(commands...)
	}
	return ids
}

// paged returns the events on all pages of a list.
func paged(t *testing.T, m *Member, q session.ListEvents) (all []session.Event) {
	t.Helper()
	for {
		page := must.Get(m.ListEvents(t.Context(), q))(t)
		all = append(all, page.Events...)
		if !page.More {
			return all
		}
		if page.Next.Compare(q.After) <= 0 {
			t.Fatalf("the page after %s goes on after %s", q.After, page.Next)
		}
		q.After = page.Next
	}
}

func TestListEvents_Filters(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	ids := manyEvents(t, l, 1000)
	all := m.AllEvents()
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		q := session.ListEvents{Limit: 1 + random.IntN(session.MaxEventLimit)}
		switch random.IntN(4) {
		case 0:
			q.UserID = fmt.Sprintf("user%d", random.IntN(7)) // user5 and user6 have no events
		case 1:
			q.Session = ids[random.IntN(len(ids))]
		case 2:
			q.UserID, q.Type = "rare", session.EventRevoked
		}
		if random.IntN(2) == 0 {
			q.After = all[random.IntN(len(all))].ID
		}
		var want []session.Event
		for i := range all {
			if all[i].ID.Compare(q.After) > 0 && q.Matches(&all[i]) {
				want = append(want, all[i])
			}
		}
		// DeepEqual comes first, because it is ten times as fast as cmp.Diff.
		if got := paged(t, m, q); !reflect.DeepEqual(want, got) {
			t.Fatalf("round %d, %+v: %s", round, q, cmp.Diff(want, got))
		}
	}
}

func TestListEvents_StartsAtOldestKept(t *testing.T) {
	l := NewLog(t, 1, AtLevel(format.LevelDeferred)) // no histories, whose events outlast the others

	m := l.Members[0]
	manyEvents(t, l, 500)
	for more := true; more; {
		more = l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, &format.SweepBody{Limit: 4096, EventMillis: int64(time.Hour / time.Millisecond), EventCount: 500, IdempotencyKeys: 1}))[0].More
	}
	all := m.AllEvents()
	if len(all) != 500 {
		t.Fatalf("%d events are left", len(all))
	}
	if diff := cmp.Diff(all, paged(t, m, session.ListEvents{Limit: 77})); diff != "" {
		t.Error(diff)
	}
	page, err := m.ListEvents(t.Context(), session.ListEvents{Limit: 5})
	if err != nil || len(page.Events) != 5 || page.Index.Index < all[0].ID.Index || page.Deleted != all[0].ID {
		t.Errorf("%+v, %v", page, err)
	}
	// A reader that has the event before the oldest one has missed nothing.
	before := session.EventID{Index: all[0].ID.Index, Ordinal: all[0].ID.Ordinal - 1}
	page, err = m.ListEvents(t.Context(), session.ListEvents{After: before, Limit: 5})
	if err != nil || len(page.Events) != 5 || page.Deleted != (session.EventID{}) {
		t.Errorf("%+v, %v", page, err)
	}
}

func TestListEvents_LimitsPage(t *testing.T) {
	m := NewMember(t)
	if _, err := m.ListEvents(t.Context(), session.ListEvents{Limit: -1}); session.CodeOf(err) != session.CodeInvalidRequest {
		t.Error(err)
	}
	m.Log.Set(func() { m.Stale, m.Log.Leaderless = true, true })
	_, err := m.ListEvents(t.Context(), session.ListEvents{})
	WantCode(t, err, session.CodeStaleNode)
	m.Log.Set(func() { m.Stale, m.Log.Leaderless = false, false })
}
