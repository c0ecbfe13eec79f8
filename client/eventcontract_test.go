package holdfast_test

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

func eventContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("go on behind the last one that was read, until the session is over", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		past := must.Get(v.History(ctx))(t).Events
		if len(past) != 1 || past[0].Type != holdfast.EventCreated || past[0].SessionID != v.id {
			t.Fatalf("got %+v", past)
		}
		must.Get(v.Update(ctx, object{"n": 1}))(t)
		var seen []holdfast.EventType
		for event, err := range v.Events(ctx, holdfast.After(past[0].ID)) {
			if err != nil {
				t.Fatal(err)
			}
			if seen = append(seen, event.Type); event.Type == holdfast.EventUpdated {
				must.Get(v.Refresh(ctx))(t)
			} else if err := v.Revoke(ctx); err != nil {
				t.Fatal(err)
			}
		}
		if want := []holdfast.EventType{holdfast.EventUpdated, holdfast.EventRefreshed, holdfast.EventRevoked}; !slices.Equal(seen, want) {
			t.Errorf("saw %v, want %v", seen, want)
		}
	})
	t.Run("begin where the session was read", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		must.Get(v.Get(ctx))(t)
		must.Get(s.hf.ByID(v.id).Update(ctx, object{"n": 1}))(t)
		for event, err := range v.Events(ctx) {
			if err != nil || event.Type != holdfast.EventUpdated || event.Version != 2 {
				t.Errorf("saw %+v, %v", event, err)
			}
			break
		}
	})
	t.Run("of a session that is over are none", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		must.Do(t, v.Revoke(ctx))
		for event, err := range v.Events(ctx) {
			t.Errorf("saw %+v, %v", event, err)
		}
	})
	t.Run("of all users are for services, which stop when they like", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		about := holdfast.EventFilter{}.ForUser(v.user)
		created := must.Get(s.hf.History(ctx, holdfast.EventFilter{Type: holdfast.EventCreated}.ForUser(v.user)))(t).Events
		must.Get(s.hf.User(v.user).Update(ctx, object{"n": 1}))(t)
		for event, err := range s.hf.Events(ctx, about, holdfast.After(created[0].ID)) {
			if err != nil || event.Type != holdfast.EventUpdated || event.SessionID != v.id || event.Version != 2 {
				t.Errorf("saw %+v, %v", event, err)
			}
			break
		}
	})
	t.Run("of an empty ID are an error, and not everybody's", func(t *testing.T) {
		s.logIn(t, somebody(), nil)
		var all holdfast.EventFilter
		for _, filter := range []holdfast.EventFilter{all.ForUser(""), all.ForSession(""), all.ForUser("").ForSession("a")} {
			_, err := s.hf.History(ctx, filter)
			wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
			for _, err := range s.hf.Events(ctx, filter) {
				wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
			}
		}
		if len(must.Get(s.hf.History(ctx, all))(t).Events) == 0 {
			t.Error("the zero filter matches no events")
		}
	})
	t.Run("about logins are the history of the user", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		must.Get(v.Update(ctx, object{"n": 1}))(t)
		must.Do(t, v.Revoke(ctx))
		newest := must.Get(s.hf.User(v.user).History(ctx, holdfast.Limit(1)))(t)
		rest := must.Get(s.hf.User(v.user).History(ctx, holdfast.After(newest.Next)))(t)
		if len(newest.Events) != 1 || newest.Events[0].Type != holdfast.EventRevoked || len(rest.Events) != 1 || rest.Events[0].Type != holdfast.EventCreated || rest.Next != "" {
			t.Errorf("got %+v, and then %+v", newest, rest)
		}
	})
	t.Run("are refused to whoever has no right to them", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		for event, err := range v.Events(ctx, holdfast.After("no id")) {
			wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
			if event != (holdfast.Event{}) {
				t.Errorf("saw %+v", event)
			}
		}
	})
}

func serviceContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("asks for many tokens at once", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		got := must.Get(s.hf.Introspect(ctx, []string{v.token, "hfs_nothing"}, holdfast.Touch()))(t)
		if len(got) != 2 || !got[0].Active || got[0].Session.ID != v.id || got[1] != (holdfast.Introspection{}) {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("counts sessions and items", func(t *testing.T) {
		before := must.Get(s.hf.Stats(ctx))(t)
		s.logIn(t, somebody(), nil)
		must.Get(s.hf.Items("counted").Set(ctx, rand.Text(), nil, time.Minute))(t)
		after := must.Get(s.hf.Stats(ctx))(t)
		got := [...]int64{after.Sessions - before.Sessions, after.Users - before.Users, after.Created - before.Created, after.Items - before.Items}
		if got != [...]int64{1, 1, 1, 1} {
			t.Errorf("counts grew by %v", got)
		}
	})
}
