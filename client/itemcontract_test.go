package holdfast_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// newItems returns the items of a namespace that no other test uses.
func newItems(hf *holdfast.Client) *holdfast.Items { return hf.Items("test-" + rand.Text()) }

func itemContract(t *testing.T, hf *holdfast.Client) {
	ctx := t.Context()
	open := func() *holdfast.Items { return newItems(hf) }
	t.Run("is kept as it was given", func(t *testing.T) {
		items, value := open(), make([]byte, 256)
		for i := range value {
			value[i] = byte(i)
		}
		etag := must.Get(items.Set(ctx, "a", value, time.Minute, holdfast.ContentType("image/png")))(t)
		got := must.Get(items.Get(ctx, "a"))(t)
		if !bytes.Equal(got.Value, value) || got.ContentType != "image/png" || got.ETag != etag || got.TTL < 50*time.Second || got.TTL > time.Minute {
			t.Errorf("got %+v", got)
		}
		must.Get(items.Set(ctx, "b", nil, time.Minute))(t)
		if got := must.Get(items.Get(ctx, "b"))(t); len(got.Value) != 0 || got.ContentType != "application/octet-stream" {
			t.Errorf("got %+v", got)
		}
		_, err := items.Get(ctx, "nothing")
		wantError(t, err, holdfast.ErrNotFound)
	})
	t.Run("ends with its linked session", func(t *testing.T) {
		items, user := open(), rand.Text()+" &é"
		for _, key := range []string{"a", "a", "b"} {
			must.Get(items.Set(ctx, key, nil, time.Hour, holdfast.Owner(user), holdfast.LinkSession(), holdfast.ForClient("192.0.2.7", "")))(t)
		}
		must.Do(t, items.Delete(ctx, "b"))
		all := must.Get(hf.User(user).List(ctx, holdfast.Strong()))(t).Sessions
		if len(all) != 1 || all[0].Store == "" || all[0].Device.IP != "192.0.2.7" || all[0].ExpiresIn < 3000 {
			t.Errorf("the sessions are %+v", all)
		}
		must.Get(hf.User(user).RevokeAll(ctx))(t)
		_, err := items.Get(ctx, "a")
		wantError(t, err, holdfast.ErrNotFound)
	})
	t.Run("has 64 KiB at most", func(t *testing.T) {
		items, full, tooLarge := open(), make([]byte, 64<<10), &holdfast.Error{Code: holdfast.CodePayloadTooLarge}
		must.Get(items.Set(ctx, "a", full, time.Minute))(t)
		_, err := items.Set(ctx, "a", append(full, 0), time.Minute)
		wantError(t, err, tooLarge)
		_, err = items.SetMany(ctx, []holdfast.NewItem{{Key: "b", TTL: time.Minute}, {Key: "a", Value: append(full, 0), TTL: time.Minute}})
		wantError(t, err, tooLarge)
		if page := must.Get(items.Keys(ctx))(t); !slices.Equal(page.Keys, []string{"a"}) || len(must.Get(items.Get(ctx, "a"))(t).Value) != len(full) {
			t.Errorf("a refused call has changed something: %q", page.Keys)
		}
	})
	t.Run("may have any key that leads nowhere else", func(t *testing.T) {
		for _, key := range []string{"a/b", "a b+c%2F", "é?#", "it's (so)!*~", "...", "a;b=c,d:@&$", `"<>\^{|}` + "`"} {
			items := open()
			must.Get(items.Set(ctx, key, []byte(key), time.Minute))(t)
			if got := must.Get(items.Get(ctx, key))(t); string(got.Value) != key {
				t.Errorf("%q holds %q", key, got.Value)
			}
			if page := must.Get(items.Keys(ctx))(t); !slices.Equal(page.Keys, []string{key}) {
				t.Errorf("%q is listed as %q", key, page.Keys)
			}
			if err := items.Delete(ctx, key); err != nil {
				t.Error(err)
			}
			_, err := items.Get(ctx, key)
			wantError(t, err, holdfast.ErrNotFound)
		}
		for _, key := range []string{"", ".", ".."} {
			wantError(t, open().Delete(ctx, key), &holdfast.Error{Code: holdfast.CodeInvalidRequest})
		}
	})
	t.Run("is made only if there is none, and replaced only if it is there or the same", func(t *testing.T) {
		items := open()
		set := func(key, value string, only holdfast.Option) (string, error) {
			return items.Set(ctx, key, []byte(value), time.Minute, only)
		}
		etag := must.Get(set("a", "1", holdfast.IfAbsent()))(t)
		_, err := set("a", "2", holdfast.IfAbsent())
		wantError(t, err, holdfast.ErrVersionConflict)
		_, err = set("b", "2", holdfast.IfMatch("*"))
		wantError(t, err, holdfast.ErrVersionConflict)
		must.Get(set("a", "2", holdfast.IfMatch(etag)))(t)
		_, err = set("a", "3", holdfast.IfMatch(etag))
		wantError(t, err, holdfast.ErrVersionConflict)
		wantError(t, items.Delete(ctx, "a", holdfast.IfMatch(etag)), holdfast.ErrVersionConflict)
		got := must.Get(items.Get(ctx, "a"))(t)
		if string(got.Value) != "2" {
			t.Errorf("got %q", got.Value)
		}
		must.Get(set("a", "3", holdfast.IfMatch(etag+", "+got.ETag)))(t)
	})
}

func manyItemsContract(t *testing.T, hf *holdfast.Client) {
	ctx, items := t.Context(), newItems(hf)
	before := must.Get(items.Set(ctx, "b", []byte("old"), time.Minute))(t)
	etags := must.Get(items.SetMany(ctx, []holdfast.NewItem{
		{Key: "a/é", Value: []byte{0, 255}, TTL: time.Minute, Owner: "žofie", ContentType: "image/png"},
		{Key: "b", Value: []byte("new"), TTL: time.Minute},
		{Key: "c", TTL: time.Minute},
	}, holdfast.IfAbsent()))(t)
	if len(etags) != 3 || etags[0] == "" || etags[1] != "" || etags[2] == "" {
		t.Fatalf("got %q", etags)
	}
	if got := must.Get(items.Get(ctx, "a/é"))(t); !bytes.Equal(got.Value, []byte{0, 255}) || got.ETag != etags[0] || got.ContentType != "image/png" {
		t.Errorf("got %+v", got)
	}
	if got := must.Get(items.Get(ctx, "b"))(t); string(got.Value) != "old" || got.ETag != before {
		t.Errorf("got %+v", got)
	}
	if page := must.Get(items.Keys(ctx, holdfast.Owner("žofie")))(t); !slices.Equal(page.Keys, []string{"a/é"}) {
		t.Errorf("hers are %q", page.Keys)
	}
	must.Get(items.SetMany(ctx, []holdfast.NewItem{{Key: "b", Value: []byte("new"), TTL: time.Minute}}, holdfast.IfMatch("*")))(t)
	_, err := items.SetMany(ctx, []holdfast.NewItem{{Key: "b", Value: []byte("newer"), TTL: time.Minute}, {Key: "", TTL: time.Minute}})
	wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
	if got := must.Get(items.Get(ctx, "b"))(t); string(got.Value) != "new" {
		t.Errorf("got %+v", got)
	}
}

func sharedItemContract(t *testing.T, hf *holdfast.Client) {
	ctx := t.Context()
	open := func() *holdfast.Items { return newItems(hf) }
	t.Run("is taken by one of many", func(t *testing.T) {
		items := open()
		must.Get(items.Set(ctx, "code", []byte("secret"), time.Minute))(t)
		got := make(chan string, 8)
		var takers sync.WaitGroup
		for range cap(got) {
			takers.Go(func() {
				if item, err := items.Take(ctx, "code"); err == nil {
					got <- string(item.Value)
				} else if !errors.Is(err, holdfast.ErrNotFound) {
					t.Error(err)
				}
			})
		}
		takers.Wait()
		if len(got) != 1 || <-got != "secret" {
			t.Errorf("%d got it", len(got))
		}
	})
	t.Run("counts each increment once", func(t *testing.T) {
		items := open()
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				if _, err := items.Increment(ctx, "visits", 1, time.Minute); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		if sum := must.Get(items.Increment(ctx, "visits", -4, time.Minute))(t); sum != 6 {
			t.Errorf("got %d", sum)
		}
	})
	t.Run("lives longer when it is touched", func(t *testing.T) {
		items := open()
		must.Get(items.Set(ctx, "a", nil, 5*time.Second))(t)
		must.Do(t, items.Touch(ctx, "a", 10*time.Minute))
		if got := must.Get(items.Get(ctx, "a"))(t); got.TTL < 9*time.Minute {
			t.Errorf("it has %s left", got.TTL)
		}
		wantError(t, items.Touch(ctx, "b", time.Minute), holdfast.ErrNotFound)
	})
	t.Run("is found by its owner, and goes with it", func(t *testing.T) {
		items, hers := open(), holdfast.Owner("žofie")
		must.Get(items.Set(ctx, "a", nil, time.Minute, hers))(t)
		must.Get(items.Set(ctx, "b", nil, time.Minute, hers))(t)
		must.Get(items.Set(ctx, "c", nil, time.Minute))(t)
		page := must.Get(items.Keys(ctx, hers, holdfast.Limit(1)))(t)
		rest := must.Get(items.Keys(ctx, hers, holdfast.After(page.Next)))(t)
		if !slices.Equal(page.Keys, []string{"a"}) || !slices.Equal(rest.Keys, []string{"b"}) || rest.Next != "" {
			t.Errorf("got %+v and %+v", page, rest)
		}
		if n := must.Get(items.DeleteOwned(ctx, "žofie"))(t); n != 2 {
			t.Errorf("deleted %d", n)
		}
		if page := must.Get(items.Keys(ctx))(t); !slices.Equal(page.Keys, []string{"c"}) {
			t.Errorf("left are %q", page.Keys)
		}
	})
}
