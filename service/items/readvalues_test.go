package items_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestReadValues_LimitsMemory(t *testing.T) {
	leader := NewValueLog(t).Members[0]
	fields := make([]session.ValueField, session.MaxValueFields)
	for i := range fields {
		fields[i].Name = fmt.Sprint(i)
	}
	leader.Change(SetOp("string", strings.Repeat("x", 500_000), time.Hour))
	leader.Change(session.ValueOp{Kind: session.SetFields, Key: "hash", Fields: fields})
	for _, key := range []string{"string", "hash"} {
		_, err := leader.ReadValues(t.Context(), session.ReadValues{Namespace: "app", Keys: slices.Repeat([]string{key}, 300), Limit: session.MaxValueReadBytes})
		if err != session.ErrReadTooLarge {
			t.Errorf("%s: got %v", key, err)
		}
	}
}

func TestReadValues_ReturnsParts(t *testing.T) {
	leader := NewValueLog(t).Members[0]
	fields := []session.ValueField{{Name: "a", Data: []byte("1")}, {Name: "b", Data: []byte("2")}, {Name: "c", Data: []byte("3")}}
	leader.Change(SetOp("string", "text", time.Hour), session.ValueOp{Kind: session.SetFields, Key: "hash", Fields: fields},
		session.ValueOp{Kind: session.AddMembers, Key: "set", Fields: fields})
	wanted := []session.ValueField{{Name: "c"}, {Name: "aa"}, {Name: "a"}, {Name: "c"}}
	for want, part := range map[string]session.ValuePart{
		"4[] 3[] 3[] ":                {},
		"4text[] 3[{a 1} {c 3}] 3[] ": {Whole: session.Strings, Fields: wanted},
		"4[] 3[] 3[{a } {c }] ":       {Members: wanted},
		"4[] 3[] 3[{a } {b } {c }] ":  {Whole: session.Sets, Members: wanted},
	} {
		r := session.ReadValues{Namespace: "app", Keys: []string{"string", "hash", "set"}, Parts: []session.ValuePart{part, part, part}}
		read, got := must.Get(leader.ReadValues(t.Context(), r))(t), ""
		for _, v := range read.Values {
			got += fmt.Sprintf("%d%s%s ", v.Len(), v.Data, v.Fields)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReadValues_ConfirmsOnlyMissingValues(t *testing.T) {
	l := NewValueLog(t)
	leader, follower := l.Members[0], l.Members[1]
	leader.Change(SetOp("a", "1", time.Hour), SetOp("b", "1", time.Hour))
	follower.ReadAll(session.ReadValues{Keys: []string{"a"}})
	follower.Behind = true
	leader.Change(SetOp("a", "2", time.Hour), SetOp("c", "2", time.Hour), session.ValueOp{Kind: session.DeleteValue, Key: "b"})
	for i, c := range []struct {
		read     session.ReadValues
		want     string
		barriers int
	}{
		{session.ReadValues{Keys: []string{"a", "b"}}, "1 1", 0},
		{session.ReadValues{Keys: []string{"c", "b", "a"}, Hint: true}, "- 1 1", 0},
		{session.ReadValues{Keys: []string{"a", "c", "b"}}, "2 2 -", 1}, // all from the newer state
		{session.ReadValues{Keys: []string{"a"}, Strong: true}, "2", 1},
		{session.ReadValues{Keys: []string{"b"}, Strong: true}, "-", 1},
		{session.ReadValues{Keys: nil, Strong: true}, "", 1},
	} {
		before := l.Barriers
		if got := follower.ReadAll(c.read); got != c.want || l.Barriers-before != c.barriers {
			t.Errorf("read %d returns %q after %d barriers", i, got, l.Barriers-before)
		}
	}
	l.Leaderless = true
	_, err := follower.ReadValues(t.Context(), session.ReadValues{Namespace: "app", Keys: []string{"b"}})
	WantCode(t, err, session.CodeNoLeader)
}

func TestReadValues_ExpiryHoldsOnEveryNode(t *testing.T) {
	l := NewValueLog(t)
	l.Members[0].Change(SetOp("a", "1", time.Minute))
	l.Advance(time.Minute - 1*time.Millisecond)
	ahead, other := l.Members[0], l.Members[1]
	ahead.Ahead = 5 * time.Millisecond
	before := l.Counted()
	if got := ahead.ReadAll(session.ReadValues{Keys: []string{"a"}, Hint: true}); got != "-" || l.Counted() != before {
		t.Errorf("the hint is %q", got)
	}
	l.Advance(time.Millisecond) // without this, the entry would have an earlier time than the expiry
	if got := ahead.ReadAll(session.ReadValues{Keys: []string{"a"}}); got != "-" || l.Counted() != before+1 {
		t.Errorf("%q is read after %d commands", got, l.Counted()-before)
	}
	if got := other.ReadAll(session.ReadValues{Keys: []string{"a"}}); got != "-" || l.Counted() != before+1 {
		t.Errorf("another node reads %q after %d commands", got, l.Counted()-before)
	}
}

func TestScanValues_CursorWorksOnEveryNode(t *testing.T) {
	l := NewValueLog(t)
	var ops []session.ValueOp
	var stay []string
	for i := range 100 {
		stay = append(stay, fmt.Sprintf("stays%02d", i))
		ops = append(ops, SetOp(stay[i], "", 0), SetOp(fmt.Sprint("goes", i), "", time.Minute))
	}
	l.Members[0].Change(ops...)
	at := session.ScanValues{Namespace: "app", Limit: 7}
	var seen []string
	for page := 0; page == 0 || at.Cursor != 0; page++ {
		m := l.Members[page%2]
		got, err := m.ScanValues(t.Context(), at)
		if err != nil || len(got.Keys) > 7 {
			t.Fatalf("%d keys, %v", len(got.Keys), err)
		}
		for _, one := range got.Keys {
			if seen = append(seen, one.Key); one.Kind != session.StringValue {
				t.Errorf("%+v", one)
			}
		}
		if at.Cursor = got.Next; at.Cursor >= 1<<53 {
			t.Errorf("JavaScript would round the cursor %d", at.Cursor)
		}
		m.Change(SetOp(fmt.Sprint("new", page), "", 0), session.ValueOp{Kind: session.DeleteValue, Key: fmt.Sprint("goes", page)})
		l.Advance(5 * time.Second)
	}
	slices.Sort(seen)
	if len(slices.Compact(slices.Clone(seen))) != len(seen) {
		t.Error("a key was listed twice")
	}
	for _, key := range stay {
		if !slices.Contains(seen, key) {
			t.Errorf("%s was not listed", key)
		}
	}
}

func TestReadValues_SeesOwnNodesWrites(t *testing.T) {
	l := NewValueLog(t)
	follower := l.Members[1]
	follower.Change(SetOp("a", "1", 0), SetOp("b", "1", 0), SetOp("c", "1", 0))
	follower.ReadAll(session.ReadValues{Keys: []string{"a"}})
	follower.Behind = true
	l.Members[0].Change(SetOp("b", "2", 0))
	if got := follower.ReadAll(session.ReadValues{Keys: []string{"b", "c"}}); got != "1 1" {
		t.Errorf("a read waits for the change through another node: %q", got)
	}
	follower.Change(SetOp("a", "2", 0))
	if got := follower.ReadAll(session.ReadValues{Keys: []string{"a"}}); got != "2" {
		t.Errorf("a is %q after the follower has changed it to 2", got)
	}
	follower.Change(session.ValueOp{Kind: session.DeleteValue, Key: "a"})
	page, err := follower.ScanValues(t.Context(), session.ScanValues{Namespace: "app"})
	if WantCode(t, err, ""); len(page.Keys) != 2 {
		t.Errorf("after the deletion of a, a scan returns %v", page.Keys)
	}
	WantCode(t, follower.FlushValues(t.Context(), "app"), "")
	if got := follower.ReadAll(session.ReadValues{Keys: []string{"b"}}); got != "-" {
		t.Errorf("b is %q after the follower has deleted all values", got)
	}
}
