package items_test

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/items"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func numbers(of ...int64) (results []session.ValueResult) {
	for _, n := range of {
		results = append(results, session.ValueResult{Number: n})
	}
	return results
}

func TestChangeValues_ResultsAreCompact(t *testing.T) {
	fault := session.ValueResult{Fault: session.ValueTooLarge}
	for name, c := range map[string]struct {
		results []session.ValueResult
		short   bool
	}{
		"none":           {nil, true},
		"one":            {numbers(1), true},
		"the largest":    {numbers(math.MaxInt64, math.MinInt64), true},
		"many equal":     {slices.Repeat(numbers(1), session.MaxValueOps), true},
		"equal in parts": {slices.Concat(numbers(0), slices.Repeat(numbers(1), 500), []session.ValueResult{fault, fault}, numbers(-1)), true},
		"24 of a byte":   {slices.Repeat(numbers(0, 1), 12), true},
		"25 of a byte":   {append(slices.Repeat(numbers(0, 1), 12), fault), false},
		"many different": {slices.Repeat(numbers(0, 1), session.MaxValueOps/2), false},
	} {
		t.Run(name, func(t *testing.T) {
			p := format.ResultsReply(c.results)
			got, ok := p.Results(len(c.results))
			if !ok || !slices.Equal(got, c.results) {
				t.Errorf("the first answer has %+v, %v", got, ok)
			}
			again := format.Reply{StoredReply: p.StoredReply}
			if got, ok = again.Results(len(c.results)); ok != c.short || ok && !slices.Equal(got, c.results) {
				t.Errorf("the repetition has %+v, %v", got, ok)
			}
		})
	}
}

func TestChangeValues_AppliesOnce(t *testing.T) {
	l := NewValueLog(t)
	m := l.Members[1]
	add := session.ValueOp{Kind: session.AddToValue, Key: "n", By: 1}
	m.Change(add)
	l.ResponsesLost = 1
	if got := m.Change(add, add); !slices.Equal(got, numbers(2, 3)) {
		t.Errorf("after a lost answer the results are %+v", got)
	}
	// These results are too long to be kept for a repetition.
	var ops []session.ValueOp
	for range 30 {
		ops = append(ops, add)
	}
	l.ResponsesLost = 1
	_, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: ops})
	WantCode(t, err, session.CodeOutcomeUnknown)
	if v := m.Value("n"); string(v.Data) != "33" {
		t.Errorf("n is %s", v.Data)
	}
}

func TestFlushValues_SpansSeveralEntries(t *testing.T) {
	l := NewValueLog(t)
	m, ctx := l.Members[1], t.Context()
	count := func(want uint64) {
		t.Helper()
		if n, err := m.CountValues(ctx, "app"); err != nil || n != want {
			t.Errorf("%d values are counted, want %d (%v)", n, want, err)
		}
	}
	fill := func(n int) {
		var ops []session.ValueOp
		for i := range n {
			ops = append(ops, SetOp(fmt.Sprint("key", i), "text", time.Hour))
		}
		m.Change(ops...)
	}
	must.Do(t, m.FlushValues(ctx, "app"))
	must.Get(m.ChangeValues(ctx, session.ChangeValues{Namespace: "other", Ops: []session.ValueOp{SetOp("key1", "", 0)}}))(t)
	fill(700)
	count(700)
	body := m.SweepBody()
	for range 3 {
		must.Do(t, m.FlushValues(ctx, "app"))
		count(0)
		if keys := m.Scanned(10); len(keys) != 0 {
			t.Errorf("%d keys are listed", len(keys))
		}
		fill(2)
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, body)) // removes some of the flushed values
		count(2)
	}
	if n := len(l.Members[0].Pending().All()); n > 2 {
		t.Errorf("%d flushes of one namespace are pending", n)
	}
	must.Get(m.Sweep(ctx))(t)
	if stats, err := m.Stats(ctx, session.Consistency{}); err != nil || stats.Items != 3 || l.Members[0].Pending().Any() {
		t.Errorf("%d items are left, %v", stats.Items, err)
	}
	if keys := m.Scanned(1); !slices.Equal(keys, []string{"key0", "key1"}) {
		t.Errorf("the keys are %q", keys)
	}
}

// The keys of values are credentials, so nothing that is written may contain them.
func TestValues_KeysAreNeverStored(t *testing.T) {
	l := NewValueLog(t)
	m, secret := l.Members[0], []byte("sess:x2J9dZ6YQnbL1Z")
	key := string(secret)
	m.Change(SetOp(key, "text", time.Hour), SetOp("other", "", 0))
	read := m.Value(key)
	must.Get(m.ChangeValues(t.Context(), session.ChangeValues{
		Namespace: "app", Guards: []session.ValueGuard{{Key: key, Revision: read.Revision}},
		Ops: []session.ValueOp{{Kind: session.ExpireValue, Key: key, Expiry: session.ValueExpiry{Mode: session.NeverExpires}}},
	}))(t)
	archive := m.Saved()
	if keys := m.Scanned(10); !slices.Contains(keys, key) {
		t.Fatalf("the key is not listed: %q", keys)
	}
	m.Change(session.ValueOp{Kind: session.DeleteValue, Key: key, Final: true})
	m.Flush()
	seen := 0
	look := func(where string, content []byte) {
		t.Helper()
		if seen++; bytes.Contains(content, secret) || bytes.Contains(content, secret[5:]) {
			t.Errorf("%s contains the key", where)
		}
	}
	for i, e := range l.Entries {
		look(fmt.Sprint("entry ", i+1), bytes.Join(e.Commands, nil))
	}
	must.Get(format.ReadArchive(t.Context(), bytes.NewReader(archive), func(key, value []byte) error {
		look("the backup", slices.Concat(key, value))
		return nil
	}))(t)
	file := must.Get(os.ReadFile(m.Path))(t)
	look("the table", file)
	if seen < 10 || !bytes.Contains(file, []byte(":app")) {
		t.Errorf("the test has looked at %d things, and not at the values", seen)
	}
}

func TestChangeValues_OverLimitWritesNothing(t *testing.T) {
	low := false
	l := NewValueLog(t, func(c *Config) { c.DiskLow = func() bool { return low } })
	m, ctx := l.Members[1], t.Context()
	long := strings.Repeat("k", session.MaxValueKeyBytes+1)
	before := l.Counted()
	for name, c := range map[string]struct {
		change session.ChangeValues
		want   session.Code
	}{
		"nothing":            {session.ChangeValues{Namespace: "app"}, ""},
		"an unknown change":  {session.ChangeValues{Namespace: "app", Ops: make([]session.ValueOp, 1)}, session.CodeInvalidRequest},
		"too many changes":   {session.ChangeValues{Namespace: "app", Ops: make([]session.ValueOp, session.MaxValueOps+1)}, session.CodePayloadTooLarge},
		"too many guards":    {session.ChangeValues{Namespace: "app", Guards: make([]session.ValueGuard, session.MaxValueOps+1)}, session.CodePayloadTooLarge},
		"too much":           {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{SetOp("a", strings.Repeat("x", session.MaxValueChangeBytes), 0)}}, session.CodePayloadTooLarge},
		"a long key":         {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{SetOp(long, "", 0)}}, session.CodeInvalidRequest},
		"a long key to read": {session.ChangeValues{Namespace: "app", Guards: []session.ValueGuard{{Key: long}}}, session.CodeInvalidRequest},
		"another namespace":  {session.ChangeValues{Namespace: ":app", Ops: []session.ValueOp{SetOp("a", "", 0)}}, session.CodeInvalidRequest},
		"no field":           {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{{Kind: session.SetFields}}}, session.CodeInvalidRequest},
		"too many fields": {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{
			{Kind: session.SetFields, Fields: make([]session.ValueField, session.MaxValueFields+1)},
		}}, session.CodePayloadTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := m.ChangeValues(ctx, c.change)
			WantCode(t, err, c.want)
		})
	}
	low = true
	_, err := m.ChangeValues(ctx, session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{SetOp("a", "", 0)}})
	WantCode(t, err, session.CodeDiskLow)
	if n := l.Counted(); n != before {
		t.Errorf("%d commands were proposed", n-before)
	}
	m.Change(session.ValueOp{Kind: session.DeleteValue, Key: "a"}) // a logout, which needs no room
}

func TestChangeValues_WorkPerEntryIsBounded(t *testing.T) {
	l := NewValueLog(t).Limited(func(of *fsm.Limits) { of.ValueWork = 10_000 })
	m := l.Members[0]
	for i := range 4 {
		m.Change(SetOp(fmt.Sprint(i), strings.Repeat("x", 2800), 0))
	}
	blinder := must.Get(m.Blinder())(t)
	count := func(keys ...string) []byte {
		var ops []session.ValueOp
		for _, key := range keys {
			ops = append(ops, session.ValueOp{Kind: session.ExpireValue, Key: key, Expiry: session.ValueExpiry{Mode: session.ExpiresAfter, TTL: time.Hour}})
		}
		body := items.NewChangeValuesBody(&session.ChangeValues{Namespace: "app", Ops: ops}, blinder)
		return format.EncodeCommand(format.Envelope{Type: format.CmdChangeValues}, body)
	}
	replies := append(l.Entry(count("0"), count("1", "2"), count("3")), l.Entry(count("0", "1", "2", "3"))...)
	for i, want := range []format.Code{format.CodeOK, format.CodeEntryFull, format.CodeEntryFull, format.CodePayloadTooLarge} {
		if replies[i].Code != want {
			t.Errorf("command %d has the code %d, want %d", i, replies[i].Code, want)
		}
	}
	for key, changed := range map[string]bool{"0": true, "1": false, "2": false, "3": false} {
		if v := m.Value(key); (v.ExpiresAt != 0) != changed {
			t.Errorf("%s is %+v", key, v.ExpiresAt)
		}
	}
}

// busyLog is a log whose next entry begins with another command.
type busyLog struct {
	*Member
	first [][]byte
}

func (l *busyLog) Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error) {
	if l.first == nil {
		return l.Member.Propose(ctx, command)
	}
	l.Log.Mu.Lock()
	defer l.Log.Mu.Unlock()
	replies := l.Log.Commit(append(l.first, command)...)
	l.first = nil
	return replies[len(replies)-1], uint64(len(l.Log.Entries)), nil
}

func TestChangeValues_RetriesAfterFullEntry(t *testing.T) {
	l := NewValueLog(t).Limited(func(of *fsm.Limits) { of.ValueWork = 10_000 })
	m := l.Members[0]
	m.Change(SetOp("large", strings.Repeat("x", 5000), 0), SetOp("n", "1", 0))
	blinder := must.Get(m.Blinder())(t)
	busy := &busyLog{Member: m}
	body := items.NewChangeValuesBody(&session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{SetOp("large", strings.Repeat("y", 4900), 0)}}, blinder)
	busy.first = [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdChangeValues}, body)}
	m.ReopenOn(busy)
	results, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{
		{Kind: session.AddToValue, Key: "n", By: 1}, {Kind: session.ExpireValue, Key: "large"},
	}})
	if WantCode(t, err, ""); !slices.Equal(results, numbers(2, 1)) || busy.first != nil {
		t.Errorf("the results are %+v", results)
	}
	if v := m.Value("n"); string(v.Data) != "2" || len(l.Entries[len(l.Entries)-2].Commands) != 2 {
		t.Errorf("n is %s, and the first attempt had an entry of its own", v.Data)
	}
}

func TestEmptyRedis_DropsGuardedWriteToAnyKey(t *testing.T) {
	m := NewValueLog(t, func(c *Config) { c.FinalKey = func(string) bool { return false } }).Members[0]
	save := SetOp("session:1", "a", time.Minute)
	m.Change(save)
	must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
	save.Guarded = true
	if m.Change(save); m.Value(save.Key).Kind != session.NoValue {
		t.Error("a late save has recreated the session")
	}
}

func TestEmptyRedis_DeletesFinally(t *testing.T) {
	for name, between := range map[string]func(m *Member){
		"at once":       func(*Member) {},
		"after a sweep": func(m *Member) { must.Get(m.Sweep(t.Context()))(t) },
		"after a flush": func(m *Member) { must.Do(t, m.FlushValues(t.Context(), "app")) },
		"emptied twice": func(m *Member) {
			must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
		},
		"after the values would have expired": func(m *Member) {
			m.Log.Advance(2 * time.Minute)
			must.Get(m.Sweep(t.Context()))(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewValueLog(t, func(c *Config) { c.FinalKey = func(key string) bool { return strings.HasPrefix(key, "sess:") } })
			m := l.Members[0]
			m.Change(SetOp("sess:active", "a", time.Minute), SetOp("sess:out", "a", time.Minute), SetOp("cache", "a", 0))
			m.Change(session.ValueOp{Kind: session.DeleteValue, Key: "sess:out", Final: true})
			must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
			between(m)
			l.Check()
			saved := func() (keys []string) {
				for _, key := range []string{"sess:active", "sess:out", "sess:new", "cache"} {
					if m.Change(SetOp(key, "b", time.Minute)); string(m.Value(key).Data) == "b" {
						keys = append(keys, key)
					}
				}
				return keys
			}
			if got := saved(); !slices.Equal(got, []string{"sess:new", "cache"}) || must.Get(m.CountValues(t.Context(), "app"))(t) != 2 {
				t.Errorf("late saves have created %q", got)
			}
			l.Advance(session.FinalDeleteKept)
			if got := saved(); len(got) != 4 {
				t.Errorf("after an hour, saves create only %q", got)
			}
		})
	}
}

func TestEmptyRedis_BackupKeepsPendingFinalDeletes(t *testing.T) {
	final := func(c *Config) { c.FinalKey = func(string) bool { return true } }
	m, restored := NewValueLog(t, final).Members[0], NewValueLog(t, final).Members[0]
	m.Change(SetOp("sess:active", "a", time.Minute))
	must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
	if !m.Pending().Any() {
		t.Fatal("the delete isn't pending")
	}
	restored.MustRestore(m.Saved(), "all")
	restored.Change(SetOp("sess:active", "late", time.Minute), SetOp("sess:new", "new", time.Minute))
	if old, fresh := restored.Value("sess:active").Data, restored.Value("sess:new").Data; len(old) > 0 || len(fresh) == 0 {
		t.Errorf("after the restore, the deleted value is %q, and a new one %q", old, fresh)
	}
}

func TestEmptyRedis_LeavesNothingWithoutFinalDeletes(t *testing.T) {
	m := NewValueLog(t).Members[0]
	m.Change(SetOp("sess:active", "a", 0))
	must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
	must.Get(m.Sweep(t.Context()))(t)
	if n := m.Meta().Items; n != 0 {
		t.Errorf("%d items are left", n)
	}
}

func TestChangeValues_FreedBytesHastenTheFlush(t *testing.T) {
	for name, op := range map[string]session.ValueOp{
		"deleted":   {Kind: session.DeleteValue, Key: "key"},
		"shortened": SetOp("key", "", time.Hour),
	} {
		for size, counts := range map[int]bool{4000: false, 100_000: true} {
			leader := NewValueLog(t).Members[0]
			leader.Change(SetOp("key", strings.Repeat("x", size), time.Hour))
			leader.Flush()
			leader.Change(op)
			if got := leader.Table.Stats().MemoryBytes; (got >= int64(size)) != counts {
				t.Errorf("%s: a value of %d bytes counts as %d", name, size, got)
			}
		}
	}
}
