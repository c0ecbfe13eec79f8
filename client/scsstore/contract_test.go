package scsstore_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/twin"
)

// withContext is a store whose methods without a context call those with a context: Find calls FindCtx, and so on.
type withContext struct {
	ctx context.Context
	*scsstore.Store
}

func (s withContext) Find(token string) ([]byte, bool, error) { return s.FindCtx(s.ctx, token) }
func (s withContext) Delete(token string) error               { return s.DeleteCtx(s.ctx, token) }
func (s withContext) All() (map[string][]byte, error)         { return s.AllCtx(s.ctx) }

func (s withContext) Commit(token string, b []byte, expiry time.Time) error {
	return s.CommitCtx(s.ctx, token, b, expiry)
}

type iterableStore interface {
	scs.Store
	scs.IterableStore
}

// This test checks what the documentation of scs requires of an scs.Store and an scs.CtxStore.
func TestStore_MeetsSCSContract(t *testing.T) {
	for name, open := range map[string]func(*scsstore.Store) iterableStore{
		"without contexts": func(s *scsstore.Store) iterableStore { return s },
		"with contexts":    func(s *scsstore.Store) iterableStore { return withContext{t.Context(), s} },
	} {
		t.Run(name, func(t *testing.T) { keepsTheContract(t, open) })
	}
}

func keepsTheContract(t *testing.T, open func(*scsstore.Store) iterableStore) {
	cluster := twin.New(twin.Config{})
	hf := cluster.Client()
	defer hf.Close()
	store := open(scsstore.New(hf.Items("shop")))
	commit := func(token, data string, lifetime time.Duration) {
		t.Helper()
		must.Do(t, store.Commit(token, []byte(data), time.Now().Add(lifetime)))
	}
	want := func(token, data string) {
		t.Helper()
		got, found, err := store.Find(token)
		if err != nil || found != (data != "") || !bytes.Equal(got, []byte(data)) || !found && got != nil {
			t.Errorf("found %q, %v, %v; want %q", got, found, err, data)
		}
	}
	remove := func(token string) {
		t.Helper()
		if err := store.Delete(token); err != nil {
			t.Error(err)
		}
	}

	want("missing", "")
	remove("missing")
	commit("a", "new", time.Minute)
	want("a", "new")
	commit("a", "updated", time.Minute)
	want("a", "updated")
	remove("a")
	want("a", "")
	commit("a", "again", time.Minute)
	want("a", "again")

	commit("b", "short", 10*time.Second)
	commit("b", "longer", time.Minute)
	cluster.Advance(30 * time.Second)
	want("b", "longer")
	all, err := store.All()
	if values := slices.Sorted(maps.Values(texts(all))); err != nil || strings.Join(values, " ") != "again longer" {
		t.Errorf("all are %q, %v", values, err)
	}
	cluster.Advance(31 * time.Second)
	want("a", "")
	want("b", "")
	if all, err := store.All(); err != nil || len(all) != 0 {
		t.Errorf("expired ones are listed: %q, %v", all, err)
	}
}

func texts(all map[string][]byte) map[string]string {
	values := make(map[string]string, len(all))
	for token, data := range all {
		values[token] = string(data)
	}
	return values
}
