package holdfast_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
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
	t.Run("has 512 KiB at most", func(t *testing.T) {
		items, full, tooLarge := open(), make([]byte, 512<<10), &holdfast.Error{Code: holdfast.CodePayloadTooLarge}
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

func moveContract(t *testing.T, hf *holdfast.Client) {
	ctx := t.Context()
	// login is an item under the key "old", which is linked to a new user.
	type login struct {
		*holdfast.Items
		user, id string
	}
	logIn := func(t *testing.T) login {
		l := login{Items: newItems(hf), user: somebody()}
		must.Get(l.Set(ctx, "old", nil, time.Hour, holdfast.Owner(l.user), holdfast.LinkSession(), holdfast.Profile("ada@example.com", "Ada & é")))(t)
		l.id = must.Get(l.Get(ctx, "old"))(t).SessionID
		return l
	}
	move := func(l login, to, user string) error {
		return l.Move(ctx, "old", l.id, to, []byte(to), time.Hour, holdfast.Owner(user))
	}
	// want checks the keys of a login's namespace, and the profile of each session of a user.
	want := func(t *testing.T, l login, user, keys string, profiles ...string) {
		t.Helper()
		var got []string
		for _, each := range must.Get(hf.User(user).List(ctx, holdfast.Strong()))(t).Sessions {
			got = append(got, each.Email+"|"+each.Name)
		}
		if page := must.Get(l.Keys(ctx, holdfast.Strong()))(t); strings.Join(page.Keys, " ") != keys || !slices.Equal(got, profiles) {
			t.Errorf("got the keys %q and the sessions %q, want %q and %q", page.Keys, got, keys, profiles)
		}
	}
	const ada = "ada@example.com|Ada & é"
	for name, keepsID := range map[string]bool{"with its ID": true, "without its ID": false} {
		t.Run("keeps its session "+name, func(t *testing.T) {
			l := logIn(t)
			id := l.id
			if !keepsID {
				l.id = ""
			}
			must.Do(t, move(l, "new", l.user))
			want(t, l, l.user, "new", ada)
			if got := must.Get(l.Get(ctx, "new"))(t); got.SessionID != id || id == "" || string(got.Value) != "new" {
				t.Errorf("got %+v, want the session %q", got, id)
			}
		})
		t.Run("stays ended "+name, func(t *testing.T) {
			l := logIn(t)
			if !keepsID {
				l.id = ""
			}
			must.Get(hf.User(l.user).RevokeAll(ctx))(t)
			wantError(t, move(l, "new", l.user), holdfast.ErrSessionInvalid)
			want(t, l, l.user, "")
		})
	}
	t.Run("moves twice at once, until a logout", func(t *testing.T) {
		l := logIn(t)
		for _, key := range []string{"a", "a", "b"} {
			must.Do(t, move(l, key, l.user))
		}
		want(t, l, l.user, "a b", ada, ada)
		wantError(t, move(l, "b", l.user), holdfast.ErrVersionConflict)
		must.Get(l.DeleteOwned(ctx, l.user))(t)
		wantError(t, move(l, "c", l.user), holdfast.ErrSessionInvalid)
	})
	t.Run("gives another user a session without its profile", func(t *testing.T) {
		l, bob := logIn(t), somebody()
		must.Do(t, move(l, "new", bob))
		want(t, l, l.user, "new")
		want(t, l, bob, "new", "|")
	})
	t.Run("stays in its namespace", func(t *testing.T) {
		l := logIn(t)
		wantError(t, move(login{newItems(hf), l.user, l.id}, "new", l.user), holdfast.ErrSessionInvalid)
		want(t, l, l.user, "old", ada)
	})
	t.Run("changes its profile, and drops what is invalid", func(t *testing.T) {
		l := logIn(t)
		for _, each := range []struct {
			profile holdfast.Option
			want    string
		}{
			{holdfast.LinkSession(), ada},
			{holdfast.Profile("new@example.com", "a\nb"), "new@example.com|"},
			{holdfast.Profile(strings.Repeat("x", 300), " Ada "), "|Ada"},
			{holdfast.Profile("\xff", strings.Repeat("x", 100_000)), "|"},
		} {
			must.Get(l.Set(ctx, "old", nil, time.Hour, holdfast.Owner(l.user), holdfast.LinkSession(), each.profile))(t)
			want(t, l, l.user, "old", each.want)
		}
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
