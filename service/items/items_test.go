package items_test

import (
	"bytes"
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

// Once a node has reported an item as expired, no other node may return it.
func TestGetItem_ExpiryNeedsLogEntry(t *testing.T) {
	l := NewLog(t, 2)
	m, other := l.Members[0], l.Members[1]
	m.MustPut(PutOf("a", "1", time.Minute))
	l.Advance(time.Minute - 3*time.Second)
	other.Ahead = 3 * time.Second // this node's clock is 3 s ahead; each linearizable read corrects it by a second
	l.OnBarrier = func() { other.Ahead = max(0, other.Ahead-time.Second) }
	other.Holds("a", "1")
	l.Advance(3 * time.Second)
	before := l.Counted()
	other.Lacks("a")
	m.Lacks("a")
	if n := l.Counted() - before; n != 1 {
		t.Errorf("%d ticks were committed, want 1", n)
	}
}

func TestGetItem_ConfirmsMissingItem(t *testing.T) {
	l := NewLog(t, 2)
	m, behind := l.Members[0], l.Members[1]
	behind.Behind = true
	m.Put("a", "1")
	behind.Holds("a", "1")
	l.Set(func() { l.Leaderless = true })
	_, err := behind.Item("b")
	WantCode(t, err, session.CodeNoLeader)
}

func TestItems_VersionsNeverRepeat(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	seen := map[uint64]bool{}
	for range 3 {
		for _, v := range []session.ItemView{m.Put("a", "1"), m.Put("b", "1"), m.Count("c", 1, time.Hour), m.Count("c", 0, time.Hour)} {
			if seen[v.Item.Version] {
				t.Errorf("version %d came twice", v.Item.Version)
			}
			seen[v.Item.Version] = true
		}
		for _, key := range []string{"a", "b", "c"} {
			must.Get(m.DeleteItem(t.Context(), AboutItem(key)))(t)
		}
	}
}

func TestItems_LostResponseAppliesOnce(t *testing.T) {
	l := NewLog(t, 2)
	m, other := l.Members[0], l.Members[1]
	l.ResponsesLost = 1
	if v := other.Count("n", -5, time.Minute); string(v.Item.Value) != "-5" || v.Item.ExpiresAt != Midnight.Add(time.Minute) {
		t.Errorf("%+v", v)
	}
	l.Advance(10 * time.Second)
	if v := m.Count("n", 2, time.Hour); string(v.Item.Value) != "-3" || v.Item.ExpiresAt != Midnight.Add(time.Minute) {
		t.Errorf("%+v: a counter's time is that of its first", v)
	}
	l.ResponsesLost = 1
	if v := m.Put("a", "secret"); !v.New || v.Item.ExpiresAt != l.Now.Add(time.Hour) {
		t.Errorf("%+v", v)
	}
	l.ResponsesLost = 1
	v, err := other.TakeItem(t.Context(), AboutItem("a"))
	if err != nil || string(v.Item.Value) != "secret" {
		t.Errorf("%+v, %v", v, err)
	}
	_, err = m.TakeItem(t.Context(), AboutItem("a"))
	WantCode(t, err, session.CodeNotFound)
}

func TestPutItems_EachHasItsOwnResult(t *testing.T) {
	l := NewLog(t, 2)
	m, other := l.Members[0], l.Members[1]
	m.Put("old", "1")
	puts := []session.PutItem{PutOf("old", "2", time.Minute), PutOf("new", "3", time.Minute)}
	for i := range puts {
		puts[i].If.Absent = true
	}
	l.ResponsesLost = 2
	results := must.Get(other.PutItems(t.Context(), puts))(t)
	WantCode(t, results[0].Err, session.CodeVersionConflict)
	if v := results[1].View; results[1].Err != nil || !v.New || v.Item.ExpiresAt != l.Now.Add(time.Minute) {
		t.Errorf("%+v", results[1])
	}
	m.Holds("old", "1")
	if v := m.Holds("new", "3"); v.Item.Version != results[1].View.Item.Version {
		t.Errorf("%+v, and the put said %+v", v, results[1].View)
	}

	wrong := append(puts[:1:1], PutOf("wrong", "", 0))
	wrong[0].Name.Key = "right"
	_, err := m.PutItems(t.Context(), wrong)
	WantCode(t, err, session.CodeInvalidRequest)
	m.Lacks("right")

	l.Leaderless = true
	results, err = m.PutItems(t.Context(), puts)
	if err != nil || len(results) != 2 {
		t.Fatalf("%+v, %v", results, err)
	}
	for _, r := range results {
		WantCode(t, r.Err, session.CodeNoLeader)
	}
}

func TestItems_RetryGetsFirstResult(t *testing.T) {
	l := NewLog(t, 2)
	m, other := l.Members[0], l.Members[1]
	ctx := t.Context()
	put := PutOf("a", "secret", time.Hour)
	put.Idempotency = Idem(1, 1)
	made := m.MustPut(put)
	take := AboutItem("a")
	take.Idempotency = Idem(2, 2)
	for _, on := range []*Member{m, other, m} {
		v, err := on.TakeItem(ctx, take)
		if err != nil || string(v.Item.Value) != "secret" {
			t.Fatalf("%+v, %v", v, err)
		}
	}
	m.Put("a", "another")
	if v, err := other.TakeItem(ctx, take); err != nil || string(v.Item.Value) != "secret" {
		t.Errorf("after another was put there: %+v, %v", v, err)
	}
	if v := other.MustPut(put); !v.New || v.Item.Version != made.Item.Version {
		t.Errorf("%+v", v)
	}
	m.Holds("a", "another")
	increment := session.IncrementItem{WriteItem: AboutItem("n"), By: 7, TTL: time.Hour}
	increment.Idempotency = Idem(3, 3)
	for range 2 {
		if v, err := m.IncrementItem(ctx, increment); err != nil || string(v.Item.Value) != "7" {
			t.Errorf("%+v, %v", v, err)
		}
		m.Count("m", 1, time.Hour)
	}
	// The request can be repeated until fsm.takenKept has passed.
	l.Advance(TakenKept - time.Millisecond)
	must.Get(m.Sweep(ctx))(t)
	must.Get(m.TakeItem(ctx, take))(t)
	l.Advance(time.Minute)
	must.Get(m.Sweep(ctx))(t)
	if n := m.Meta().TakenBytes; n != 0 {
		t.Errorf("%d bytes of what was taken are left", n)
	}
	_, err := m.TakeItem(ctx, take)
	WantCode(t, err, session.CodeIdempotencyConflict)
}

func TestTakeItem_CopiesAreBounded(t *testing.T) {
	const most, size = 1 << 20, 1 << 10 // a sweep deletes 50 copies, a small part of all
	l := NewLog(t, 1).Limited(func(n *fsm.Limits) { n.TakenBytes = most })
	m := l.Members[0]
	value := strings.Repeat("x", size)
	body := &format.ItemBody{Namespace: "sess", Key: "a", Value: []byte(value), TTLMillis: 60_000}
	actor := &session.Actor{Service: true}
	put, take := format.EncodeCommand(format.Envelope{Type: format.CmdPutItem, Actor: actor}, body), format.EncodeCommand(format.Envelope{Type: format.CmdTakeItem, Actor: actor}, &format.ItemBody{Namespace: "sess", Key: "a"})
	m.Put("first", "1")
	first := AboutItem("first")
	first.Idempotency = Idem(1, 1)
	must.Get(m.TakeItem(t.Context(), first))(t)
	for range most/size + 10 {
		if p := l.Entry(put, take)[1]; p.Code != format.CodeOK || len(p.Record) < len(value) {
			t.Fatalf("%+v", p.Err())
		}
	}
	if due, err := m.Machine.SweepDue(l.Now, m.SweepBody()); err != nil || !due {
		t.Errorf("too much is remembered, and no sweep is due: %v", err)
	}
	must.Get(m.Sweep(t.Context()))(t)
	if n := m.Meta().TakenBytes; n > most || n < most*9/10 {
		t.Errorf("%d bytes are remembered", n)
	}
	_, err := m.TakeItem(t.Context(), first)
	WantCode(t, err, session.CodeIdempotencyConflict)
}

func TestDeleteItems_TooLargeInOldLogDeletesNothing(t *testing.T) {
	const most = 8 * session.SmallItemBytes
	l := NewLog(t, 1, AtLevel(format.LevelItems)).Limited(func(n *fsm.Limits) { n.OwnerBytes = most })
	m := l.Members[0]
	body := &format.ItemBody{Namespace: "sess", Owner: "alice", Value: bytes.Repeat([]byte{1}, session.SmallItemBytes), TTLMillis: 60_000}
	items := most/session.SmallItemBytes + 1
	for i := range items {
		body.Key = fmt.Sprint(i)
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPutItem, Actor: &session.Actor{Service: true}}, body))
	}
	_, err := m.DeleteItems(t.Context(), session.DeleteItems{Actor: Service(), Namespace: "sess", Owner: "alice"})
	WantCode(t, err, session.CodePayloadTooLarge)
	if n := m.Meta().Items; n != uint64(items) {
		t.Errorf("%d of %d are left", n, items)
	}
}

func TestItems_RequireServiceKey(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	alice := m.Login("alice", `{}`)
	m.Put("a", "1")
	for name, actor := range map[string]session.Actor{
		"a session": Holder(alice.Token), "a login": LoginOf("alice", Midnight), "nobody": {},
	} {
		about := AboutItem("a")
		about.Actor = actor
		if _, err := m.TakeItem(t.Context(), about); err == nil {
			t.Errorf("%s has taken it", name)
		}
		if _, err := m.DeleteItems(t.Context(), session.DeleteItems{Actor: actor, Namespace: "sess", Owner: "alice"}); err == nil {
			t.Errorf("%s has deleted them", name)
		}
	}
	m.Holds("a", "1")
}

func TestItems_RestoredIntoEmptyCluster(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	kept := m.Put("kept", "old")
	m.MustPut(PutOf("over", "old", time.Second))
	l.Advance(time.Minute)
	archive := m.Saved()
	if c := ContentsOf(t, archive); c.Items != 2 {
		t.Errorf("%d items are in the archive", c.Items)
	}
	empty := NewLog(t, 1)
	other := empty.Members[0]
	_, err := other.RestoreFrom(archive, "")
	WantCode(t, err, session.CodeInvalidRequest)
	empty.Advance(2 * time.Minute)
	if done := other.MustRestore(archive, "all"); done.Restored != 1 || done.Dead != 1 {
		t.Errorf("%+v", done)
	}
	other.Holds("kept", "old")
	other.Lacks("over")
	if v := other.Put("kept", "later"); v.Item.Version <= kept.Item.Version {
		t.Errorf("version %d may be one of before the restore: %d", v.Item.Version, kept.Item.Version)
	}

	// A cluster that has had items does not count as empty for a restore, even if it
	// never had a session.
	had := NewLog(t, 1).Members[0]
	had.Put("a", "1")
	must.Get(had.DeleteItem(t.Context(), AboutItem("a")))(t)
	_, err = had.RestoreFrom(archive, "all")
	WantCode(t, err, session.CodeInvalidRequest)
}
