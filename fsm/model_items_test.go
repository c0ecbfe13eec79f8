package fsm_test

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"pgregory.net/rapid"

	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// modelledItem is the expected state of an item.
type modelledItem struct {
	value, owner string
	until        session.Time
	life         int // changes if the item is deleted and created again
}

// item returns the live item with this key, or nil.
func (m *model) item(key string) *modelledItem {
	if i := m.items[key]; i != nil && m.now < i.until {
		return i
	}
	return nil
}

func (m *model) keep(key string, i modelledItem) {
	if old := m.item(key); old != nil {
		i.life = old.life
	} else {
		m.lives++
		i.life = m.lives
	}
	m.items[key] = &i
}

// keys returns the keys of an owner's live items, or those of all owners if the owner is
// "*".
func (m *model) keys(owner string) []string {
	var keys []string
	for _, key := range slices.Sorted(maps.Keys(m.items)) {
		if i := m.item(key); i != nil && (owner == "*" || owner == i.owner) {
			keys = append(keys, key)
		}
	}
	return keys
}

// about chooses a key and a condition for a write at random. It returns them together
// with the item that has this key, or nil, and reports whether the item meets the
// condition.
func (r *trial) about(t *rapid.T) (about session.WriteItem, there *modelledItem, ok bool) {
	about = AboutItem(rapid.SampledFrom([]string{"a", "b", "a/b"}).Draw(t, "key"))
	there = r.item(about.Name.Key)
	switch rapid.IntRange(0, 5).Draw(t, "condition") {
	case 4:
		about.If.Absent = true
		return about, there, there == nil
	case 5:
		about.If.Present = true
		return about, there, there != nil
	}
	return about, there, true
}

func (r *trial) itemActions() map[string]func(*rapid.T) {
	ctx := context.Background()
	draw := func(t *rapid.T) (string, time.Duration) {
		return rapid.SampledFrom([]string{"", "alice", "bob"}).Draw(t, "owner"), time.Duration(rapid.SampledFrom([]int{1, 30, 7200}).Draw(t, "ttl")) * time.Second
	}
	// mustBe checks the error of a request that needs an existing item.
	mustBe := func(t *rapid.T, err error, there *modelledItem, ok bool) {
		t.Helper()
		if ok && there == nil {
			WantCode(t, err, session.CodeNotFound)
			return
		}
		expect(t, err, ok, session.CodeVersionConflict)
	}
	return map[string]func(*rapid.T){
		"put an item": func(t *rapid.T) {
			about, there, ok := r.about(t)
			owner, ttl := draw(t)
			value := rapid.SampledFrom([]string{"", "x", "41"}).Draw(t, "value")
			v, err := r.any(t).PutItem(ctx, session.PutItem{WriteItem: about, Content: session.Content{Value: []byte(value), Owner: owner, TTL: ttl}})
			if expect(t, err, ok, session.CodeVersionConflict); ok {
				r.model.keep(about.Name.Key, modelledItem{value: value, owner: owner, until: r.now.Add(ttl)})
				if v.New != (there == nil) {
					t.Fatalf("new: %v", v.New)
				}
			}
		},
		"touch an item": func(t *rapid.T) {
			about, there, ok := r.about(t)
			_, ttl := draw(t)
			_, err := r.any(t).TouchItem(ctx, session.TouchItem{WriteItem: about, TTL: ttl})
			if mustBe(t, err, there, ok); err == nil {
				there.until = r.now.Add(ttl)
			}
		},
		"take an item": func(t *rapid.T) {
			about, there, ok := r.about(t)
			v, err := r.any(t).TakeItem(ctx, about)
			if mustBe(t, err, there, ok); err == nil {
				delete(r.items, about.Name.Key)
				if string(v.Item.Value) != there.value {
					t.Fatalf("took %q, want %q", v.Item.Value, there.value)
				}
			}
		},
		"increment an item": func(t *rapid.T) {
			about, there, ok := r.about(t)
			owner, ttl := draw(t)
			next := modelledItem{value: "0", owner: owner, until: r.now.Add(ttl)}
			if there != nil {
				next = *there
			}
			n, fault := strconv.Atoi(next.value)
			v, err := r.any(t).IncrementItem(ctx, session.IncrementItem{WriteItem: about, By: 1, Owner: owner, TTL: ttl})
			if ok && fault != nil {
				WantCode(t, err, session.CodeInvalidRequest)
				return
			}
			if expect(t, err, ok, session.CodeVersionConflict); ok {
				next.value = strconv.Itoa(n + 1)
				r.model.keep(about.Name.Key, next)
				if string(v.Item.Value) != next.value {
					t.Fatalf("counted to %s, want %s", v.Item.Value, next.value)
				}
			}
		},
		"delete an item": func(t *rapid.T) {
			about, there, ok := r.about(t)
			_, err := r.any(t).DeleteItem(ctx, about)
			if expect(t, err, ok, session.CodeVersionConflict); ok && there != nil { // an expired item stays until a sweep
				delete(r.items, about.Name.Key)
			}
		},
		"delete an owner's items": func(t *rapid.T) {
			out, err := r.any(t).DeleteItems(ctx, session.DeleteItems{Actor: Service(), Namespace: "sess", Owner: "alice"})
			expect(t, err, true, "")
			gone := r.keys("alice")
			if out.Count != len(gone) {
				t.Fatalf("%d were deleted, want %q", out.Count, gone)
			}
			for _, key := range gone {
				delete(r.items, key)
			}
		},
	}
}

// agreeOnItems compares all items on a member with the model.
func (r *trial) agreeOnItems(t *rapid.T, m *Member) {
	t.Helper()
	for _, owner := range []string{"", "alice"} {
		want := r.keys(owner)
		if owner == "" {
			want = r.keys("*")
		}
		if got := m.Keys(session.ListItems{Namespace: "sess", Owner: owner, Limit: 2}); !slices.Equal(got, want) {
			t.Fatalf("%q has the keys %q, want %q", owner, got, want)
		}
	}
	for _, key := range []string{"a", "b", "a/b"} {
		want := r.item(key)
		if want == nil {
			m.Lacks(key)
			continue
		}
		if v := m.Holds(key, want.value); v.Item.ExpiresAt != want.until || v.Item.Owner != want.owner {
			t.Fatalf("%s is %+v, want %+v", key, v.Item, want)
		}
	}
}
