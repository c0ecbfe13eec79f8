package session

import (
	"errors"
	"strings"
	"testing"
)

func TestItem_ValidatesName(t *testing.T) {
	long := strings.Repeat("x", MaxItemKeyBytes)
	for _, c := range []struct {
		namespace, key string
		ok             bool
	}{
		{"sess", "a", true},
		{"a.b_c-9", "/", true},
		{strings.Repeat("n", MaxNamespaceBytes), long, true},
		{"0", "…", true},
		{"s", "...", true},
		{"", "a", false},
		{"a/b", "a", false},
		{"a b", "a", false},
		{".", "a", false},
		{"..", "a", false},
		{"-a", "a", false},
		{"ä", "a", false},
		{strings.Repeat("n", MaxNamespaceBytes+1), "a", false},
		{"s", "", false},
		{"s", ".", false},
		{"s", "..", false},
		{"s", long + "x", false},
		{"s", "a\x00", false},
		{"s", "\xff", false},
		{"s", "a\nb", false},
	} {
		err := ValidItemName(ItemName{c.namespace, c.key})
		if (err == nil) != c.ok || err != nil && !errors.Is(err, ErrInvalidRequest) {
			t.Errorf("%q in %q: %v", c.key, c.namespace, err)
		}
	}
}

func TestItem_EnforcesContentLimits(t *testing.T) {
	full := Content{Value: make([]byte, MaxItemBytes), ContentType: strings.Repeat("t", MaxContentTypeBytes), Owner: strings.Repeat("o", MaxOwnerBytes), TTL: MaxTTL}
	item, err := NewItem(full, 1000)
	if err != nil || item.ExpiresAt != Time(1000).Add(MaxTTL) || !item.LiveAt(item.ExpiresAt-1) || item.LiveAt(item.ExpiresAt) {
		t.Errorf("%v, ends at %v", err, item.ExpiresAt)
	}
	for name, c := range map[string]struct {
		change func(*Content)
		want   error
	}{
		"value":   {func(c *Content) { c.Value = make([]byte, MaxItemBytes+1) }, ErrPayloadTooLarge},
		"type":    {func(c *Content) { c.ContentType += "t" }, ErrInvalidRequest},
		"owner":   {func(c *Content) { c.Owner += "o" }, ErrInvalidRequest},
		"control": {func(c *Content) { c.Owner = "a\x00" }, ErrInvalidRequest},
		"no time": {func(c *Content) { c.TTL = 0 }, ErrInvalidRequest},
		"short":   {func(c *Content) { c.TTL = MinTTL - 1 }, ErrInvalidRequest},
		"long":    {func(c *Content) { c.TTL = MaxTTL + 1 }, ErrInvalidRequest},
	} {
		wrong := full
		c.change(&wrong)
		if _, err := NewItem(wrong, 0); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := item.Extended(0, 0); !errors.Is(err, ErrInvalidRequest) {
		t.Errorf("extended by nothing: %v", err)
	}
}

func TestItem_IncrementStaysInSafeRange(t *testing.T) {
	for _, c := range []struct {
		value string
		by    int64
		sum   int64
		ok    bool
	}{
		{"0", 1, 1, true},
		{"-3", 2, -1, true},
		{"9007199254740990", 1, MaxCount, true},
		{"-9007199254740990", -1, -MaxCount, true},
		{"5", 0, 5, true},
		{"9007199254740991", 1, 0, false},
		{"-9007199254740991", -1, 0, false},
		{"9007199254740991", 1<<63 - 1, 0, false},
		{"1", MaxCount + 1, 0, false},
		{"9007199254740992", -5, 0, false},
		{"", 1, 0, false},
		{"x", 1, 0, false},
		{"01", 1, 0, false},
		{"+1", 1, 0, false},
		{"-0", 1, 0, false},
		{" 1", 1, 0, false},
		{"1.0", 1, 0, false},
	} {
		old := Item{Value: []byte(c.value), Owner: "alice", ExpiresAt: 7}
		next, sum, err := old.Incremented(c.by)
		if (err == nil) != c.ok || sum != c.sum || err != nil && !errors.Is(err, ErrInvalidRequest) {
			t.Errorf("%q and %d: %d, %v", c.value, c.by, sum, err)
		}
		if string(old.Value) != c.value || next.Owner != "alice" || next.ExpiresAt != 7 {
			t.Errorf("%q and %d: it was %+v, and is %+v", c.value, c.by, old, next)
		}
	}
}

func TestCondition_MatchesPresenceAndVersion(t *testing.T) {
	for _, c := range []struct {
		is           Condition
		gone, v3, v4 bool
		header       string
	}{
		{Condition{}, true, true, true, "none"},
		{Condition{Absent: true}, true, false, false, "If-None-Match: *"},
		{Condition{Present: true}, false, true, true, "If-Match: *"},
		{Condition{Present: true, Version: 3}, false, true, false, `If-Match: "3"`},
		{Condition{Absent: true, Present: true}, false, false, false, "both"},
	} {
		if gone, v3, v4 := c.is.Holds(0), c.is.Holds(3), c.is.Holds(4); gone != c.gone || v3 != c.v3 || v4 != c.v4 {
			t.Errorf("%s: %v, %v, %v", c.header, gone, v3, v4)
		}
	}
}

func TestItem_RestoreKeepsOwnerAndExpiry(t *testing.T) {
	now := Item{Value: []byte("new"), ContentType: "b", Owner: "alice", Version: 9, ExpiresAt: 7}
	then := Item{Value: []byte("old"), ContentType: "a", Owner: "bob", Version: 3, ExpiresAt: 5}
	got, differs := now.Restored(&then)
	if !differs || string(got.Value) != "old" || got.ContentType != "a" || got.Owner != "alice" || got.ExpiresAt != 7 {
		t.Errorf("%+v", got)
	}
	if _, differs := got.Restored(&then); differs {
		t.Error("the same value differs")
	}
}
