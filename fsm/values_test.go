package fsm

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

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// newValueLog returns a log with two members that may change values.
func newValueLog(t testing.TB, configure ...func(*Config)) *memLog {
	t.Helper()
	return newTestLog(t, 2, configure...).deferring(directSessions)
}

// change executes operations in the namespace "app", and returns the results.
func (m *member) change(ops ...session.ValueOp) []session.ValueResult {
	m.log.t.Helper()
	results, err := m.ChangeValues(context.Background(), session.ChangeValues{Namespace: "app", Ops: ops})
	if err != nil {
		m.log.t.Fatalf("change values: %v", err)
	}
	return results
}

// value reads a value in the namespace "app".
func (m *member) value(key string) session.Value {
	m.log.t.Helper()
	read, err := m.ReadValues(context.Background(), session.ReadValues{Namespace: "app", Keys: []string{key}})
	if err != nil {
		m.log.t.Fatalf("read %s: %v", key, err)
	}
	return read.Values[0]
}

func setOp(key, data string, ttl time.Duration) session.ValueOp {
	op := session.ValueOp{Kind: session.SetValue, Key: key, Data: []byte(data), Expiry: session.ValueExpiry{Mode: session.NeverExpires}}
	if ttl != 0 {
		op.Expiry = session.ValueExpiry{Mode: session.ExpiresAfter, TTL: ttl}
	}
	return op
}

func numbers(of ...int64) (results []session.ValueResult) {
	for _, n := range of {
		results = append(results, session.ValueResult{Number: n})
	}
	return results
}

func TestResultsOfChangesAreEncodedInFewBytes(t *testing.T) {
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

func TestAChangeOfValuesIsNeverAppliedTwice(t *testing.T) {
	l := newValueLog(t)
	m := l.members[1]
	add := session.ValueOp{Kind: session.AddToValue, Key: "n", By: 1}
	m.change(add)
	l.answersLost = 1
	if got := m.change(add, add); !slices.Equal(got, numbers(2, 3)) {
		t.Errorf("after a lost answer the results are %+v", got)
	}
	// These results are too long to be kept for a repetition.
	var ops []session.ValueOp
	for range 30 {
		ops = append(ops, add)
	}
	l.answersLost = 1
	_, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: ops})
	wantCode(t, err, session.CodeOutcomeUnknown)
	if v := m.value("n"); string(v.Data) != "33" {
		t.Errorf("n is %s", v.Data)
	}
}

func TestAFlushDeletesMoreValuesThanAnEntryMay(t *testing.T) {
	l := newValueLog(t)
	m, ctx := l.members[1], t.Context()
	count := func(want uint64) {
		t.Helper()
		if n, err := m.CountValues(ctx, "app"); err != nil || n != want {
			t.Errorf("%d values are counted, want %d (%v)", n, want, err)
		}
	}
	fill := func(n int) {
		var ops []session.ValueOp
		for i := range n {
			ops = append(ops, setOp(fmt.Sprint("key", i), "text", time.Hour))
		}
		m.change(ops...)
	}
	must.Do(t, m.FlushValues(ctx, "app"))
	must.Get(m.ChangeValues(ctx, session.ChangeValues{Namespace: "other", Ops: []session.ValueOp{setOp("key1", "", 0)}}))(t)
	fill(700)
	count(700)
	body := m.sweepBody()
	for range 3 {
		must.Do(t, m.FlushValues(ctx, "app"))
		count(0)
		if keys := m.scanned(10); len(keys) != 0 {
			t.Errorf("%d keys are listed", len(keys))
		}
		fill(2)
		l.entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, body)) // removes some of the flushed values
		count(2)
	}
	if n := len(l.members[0].pending().All()); n > 2 {
		t.Errorf("%d flushes of one namespace are pending", n)
	}
	must.Get(m.Sweep(ctx))(t)
	if stats, err := m.Stats(ctx, session.Consistency{}); err != nil || stats.Items != 3 || l.members[0].pending().Any() {
		t.Errorf("%d items are left, %v", stats.Items, err)
	}
	if keys := m.scanned(1); !slices.Equal(keys, []string{"key0", "key1"}) {
		t.Errorf("the keys are %q", keys)
	}
}

// The keys of values are credentials, so nothing that is written may contain them.
func TestNothingThatIsStoredContainsTheKeyOfAValue(t *testing.T) {
	l := newValueLog(t)
	m, secret := l.members[0], []byte("sess:x2J9dZ6YQnbL1Z")
	key := string(secret)
	m.change(setOp(key, "text", time.Hour), setOp("other", "", 0))
	read := m.value(key)
	must.Get(m.ChangeValues(t.Context(), session.ChangeValues{
		Namespace: "app", Guards: []session.ValueGuard{{Key: key, Revision: read.Revision}},
		Ops: []session.ValueOp{{Kind: session.ExpireValue, Key: key, Expiry: session.ValueExpiry{Mode: session.NeverExpires}}},
	}))(t)
	archive := m.saved()
	if keys := m.scanned(10); !slices.Contains(keys, key) {
		t.Fatalf("the key is not listed: %q", keys)
	}
	m.change(session.ValueOp{Kind: session.DeleteValue, Key: key, Final: true})
	m.flush()
	seen := 0
	look := func(where string, content []byte) {
		t.Helper()
		if seen++; bytes.Contains(content, secret) || bytes.Contains(content, secret[5:]) {
			t.Errorf("%s contains the key", where)
		}
	}
	for i, e := range l.entries {
		look(fmt.Sprint("entry ", i+1), bytes.Join(e.commands, nil))
	}
	must.Get(format.ReadArchive(t.Context(), bytes.NewReader(archive), func(key, value []byte) error {
		look("the backup", slices.Concat(key, value))
		return nil
	}))(t)
	file := must.Get(os.ReadFile(m.path))(t)
	look("the table", file)
	if seen < 10 || !bytes.Contains(file, []byte(":app")) {
		t.Errorf("the test has looked at %d things, and not at the values", seen)
	}
}

func TestWhatExceedsALimitWritesNothing(t *testing.T) {
	low := false
	l := newValueLog(t, func(c *Config) { c.DiskLow = func() bool { return low } })
	m, ctx := l.members[1], t.Context()
	long := strings.Repeat("k", session.MaxValueKeyBytes+1)
	before := l.counted()
	for name, c := range map[string]struct {
		change session.ChangeValues
		want   session.Code
	}{
		"nothing":            {session.ChangeValues{Namespace: "app"}, ""},
		"an unknown change":  {session.ChangeValues{Namespace: "app", Ops: make([]session.ValueOp, 1)}, session.CodeInvalidRequest},
		"too many changes":   {session.ChangeValues{Namespace: "app", Ops: make([]session.ValueOp, session.MaxValueOps+1)}, session.CodePayloadTooLarge},
		"too many guards":    {session.ChangeValues{Namespace: "app", Guards: make([]session.ValueGuard, session.MaxValueOps+1)}, session.CodePayloadTooLarge},
		"too much":           {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{setOp("a", strings.Repeat("x", session.MaxValueChangeBytes), 0)}}, session.CodePayloadTooLarge},
		"a long key":         {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{setOp(long, "", 0)}}, session.CodeInvalidRequest},
		"a long key to read": {session.ChangeValues{Namespace: "app", Guards: []session.ValueGuard{{Key: long}}}, session.CodeInvalidRequest},
		"another namespace":  {session.ChangeValues{Namespace: ":app", Ops: []session.ValueOp{setOp("a", "", 0)}}, session.CodeInvalidRequest},
		"no field":           {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{{Kind: session.SetFields}}}, session.CodeInvalidRequest},
		"too many fields": {session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{
			{Kind: session.SetFields, Fields: make([]session.ValueField, session.MaxValueFields+1)},
		}}, session.CodePayloadTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := m.ChangeValues(ctx, c.change)
			wantCode(t, err, c.want)
		})
	}
	low = true
	_, err := m.ChangeValues(ctx, session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{setOp("a", "", 0)}})
	wantCode(t, err, session.CodeDiskLow)
	if n := l.counted(); n != before {
		t.Errorf("%d commands were proposed", n-before)
	}
	m.change(session.ValueOp{Kind: session.DeleteValue, Key: "a"}) // a logout, which needs no room
}

func TestAnEntryDoesLittleWorkForValues(t *testing.T) {
	l := newValueLog(t).limited(func(of *machine.Limits) { of.ValueWork = 10_000 })
	m := l.members[0]
	for i := range 4 {
		m.change(setOp(fmt.Sprint(i), strings.Repeat("x", 2800), 0))
	}
	blinder := must.Get(m.blinder())(t)
	count := func(keys ...string) []byte {
		var ops []session.ValueOp
		for _, key := range keys {
			ops = append(ops, session.ValueOp{Kind: session.ExpireValue, Key: key, Expiry: session.ValueExpiry{Mode: session.ExpiresAfter, TTL: time.Hour}})
		}
		body := newChangeValuesBody(&session.ChangeValues{Namespace: "app", Ops: ops}, blinder)
		return format.EncodeCommand(format.Envelope{Type: format.CmdChangeValues}, body)
	}
	replies := append(l.entry(count("0"), count("1", "2"), count("3")), l.entry(count("0", "1", "2", "3"))...)
	for i, want := range []format.Code{format.CodeOK, format.CodeEntryFull, format.CodeEntryFull, format.CodePayloadTooLarge} {
		if replies[i].Code != want {
			t.Errorf("command %d has the code %d, want %d", i, replies[i].Code, want)
		}
	}
	for key, changed := range map[string]bool{"0": true, "1": false, "2": false, "3": false} {
		if v := m.value(key); (v.ExpiresAt != 0) != changed {
			t.Errorf("%s is %+v", key, v.ExpiresAt)
		}
	}
}

// busyLog is a log whose next entry begins with another command.
type busyLog struct {
	*member
	first [][]byte
}

func (l *busyLog) Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error) {
	if l.first == nil {
		return l.member.Propose(ctx, command)
	}
	l.log.mu.Lock()
	defer l.log.mu.Unlock()
	replies := l.log.commit(append(l.first, command)...)
	l.first = nil
	return replies[len(replies)-1], uint64(len(l.log.entries)), nil
}

func TestAChangeThatFindsItsEntryFullIsProposedAgain(t *testing.T) {
	l := newValueLog(t).limited(func(of *machine.Limits) { of.ValueWork = 10_000 })
	m := l.members[0]
	m.change(setOp("large", strings.Repeat("x", 5000), 0), setOp("n", "1", 0))
	blinder := must.Get(m.blinder())(t)
	busy := &busyLog{member: m}
	body := newChangeValuesBody(&session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{setOp("large", strings.Repeat("y", 4900), 0)}}, blinder)
	busy.first = [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdChangeValues}, body)}
	s := &Sessions{cfg: m.cfg, log: busy, machine: m.machine, numbers: requestNumbers{rand: m.cfg.Rand}}
	results, err := s.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{
		{Kind: session.AddToValue, Key: "n", By: 1}, {Kind: session.ExpireValue, Key: "large"},
	}})
	if wantCode(t, err, ""); !slices.Equal(results, numbers(2, 1)) || busy.first != nil {
		t.Errorf("the results are %+v", results)
	}
	if v := m.value("n"); string(v.Data) != "2" || len(l.entries[len(l.entries)-2].commands) != 2 {
		t.Errorf("n is %s, and the first attempt had an entry of its own", v.Data)
	}
}

func TestEmptyRedis_DeletesFinally(t *testing.T) {
	for name, between := range map[string]func(m *member){
		"at once":       func(*member) {},
		"after a sweep": func(m *member) { must.Get(m.Sweep(t.Context()))(t) },
		"after a flush": func(m *member) { must.Do(t, m.FlushValues(t.Context(), "app")) },
		"emptied twice": func(m *member) {
			must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
		},
		"after the values would have expired": func(m *member) {
			m.log.advance(2 * time.Minute)
			must.Get(m.Sweep(t.Context()))(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newValueLog(t, func(c *Config) { c.FinalKey = func(key string) bool { return strings.HasPrefix(key, "sess:") } })
			m := l.members[0]
			m.change(setOp("sess:active", "a", time.Minute), setOp("sess:out", "a", time.Minute), setOp("cache", "a", 0))
			m.change(session.ValueOp{Kind: session.DeleteValue, Key: "sess:out", Final: true})
			must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
			between(m)
			l.check()
			saved := func() (keys []string) {
				for _, key := range []string{"sess:active", "sess:out", "sess:new", "cache"} {
					if m.change(setOp(key, "b", time.Minute)); string(m.value(key).Data) == "b" {
						keys = append(keys, key)
					}
				}
				return keys
			}
			if got := saved(); !slices.Equal(got, []string{"sess:new", "cache"}) || must.Get(m.CountValues(t.Context(), "app"))(t) != 2 {
				t.Errorf("late saves have created %q", got)
			}
			l.advance(session.FinalDeleteKept)
			if got := saved(); len(got) != 4 {
				t.Errorf("after an hour, saves create only %q", got)
			}
		})
	}
}

func TestEmptyRedis_LeavesNothingWithoutFinalDeletes(t *testing.T) {
	m := newValueLog(t).members[0]
	m.change(setOp("sess:active", "a", 0))
	must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Empty: session.Namespaces{Redis: []string{"app"}}}))(t)
	must.Get(m.Sweep(t.Context()))(t)
	if n := m.meta().Items; n != 0 {
		t.Errorf("%d items are left", n)
	}
}
