package gorillastore_test

import (
	"encoding/gob"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/sessions"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
)

// The tests in this file make the same checks as the tests of gorilla/sessions for its own stores.

type notice struct{ Text string }

func TestFlashes_AreShownOnce(t *testing.T) {
	gob.Register(notice{})
	a := newApp(t, twin.New(twin.Config{}))
	v := a.load("")
	v.AddFlash("foo")
	v.AddFlash(&notice{"saved"})
	v.AddFlash("baz", "other")
	v = a.load(v.save())
	if got := v.Flashes(); !slices.Equal(got, []any{"foo", notice{"saved"}}) {
		t.Errorf("got %v", got)
	}
	if got := v.Flashes("other"); !slices.Equal(got, []any{"baz"}) {
		t.Errorf("got %v", got)
	}
	v = a.load(v.save())
	if again := slices.Concat(v.Flashes(), v.Flashes("other")); len(again) != 0 {
		t.Errorf("shown again: %v", again)
	}
}

func TestSave_StoresAllSessionsOfRequest(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	r, answer := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
	for _, name := range []string{"session", "cart"} {
		session := must.Get(a.Get(r, name))(t)
		session.Values["name"] = name
	}
	must.Do(t, sessions.Save(r, answer))
	next := httptest.NewRequest("GET", "/", nil)
	for _, cookie := range answer.Result().Cookies() {
		next.AddCookie(cookie)
	}
	for _, name := range []string{"session", "cart"} {
		// Middleware often passes on a shallow copy of the request. The copy must have the same sessions.
		if session, err := a.Get(next.WithContext(next.Context()), name); err != nil || session.Values["name"] != name {
			t.Errorf("%s holds %v, %v", name, session.Values, err)
		}
	}
	if session, err := a.Get(next, "no:name"); err == nil {
		t.Errorf("a name that no cookie can have was taken: %v", session)
	}
}

func TestOptions_AreCopiedPerSession(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	a.load("").Options.MaxAge = 7
	if a.Options.MaxAge == 7 || a.load("").Options.MaxAge == 7 {
		t.Error("a session has changed the options of the store")
	}
	v, path := a.load(""), a.Options.Path
	if a.Options.Path = "/other"; v.Options.Path != path {
		t.Error("the store has changed the options of a session")
	}
}

func TestSave_AcceptsManuallyCreatedSession(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	v := visit{a, sessions.NewSession(a.Store, "session"), httptest.NewRequest("GET", "/", nil)}
	v.Values["n"] = 1
	a.want(v.save(), 1)
}

func TestSave_CreatesAndDeletesInOneRequest(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	v := a.load("")
	v.Values["n"] = 1
	cookie := v.save()
	a.want(cookie, 1)
	v.Options.MaxAge = -1
	if again := v.save(); again != "" {
		t.Errorf("the cookie is %q", again)
	}
	a.want(cookie, nil)
}

func TestSave_RejectsOversizedSession(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	cookie := a.begin()
	v := a.load(cookie)
	v.Values["n"] = strings.Repeat("x", 512<<10)
	v.Values["small"] = "x"
	answer := httptest.NewRecorder()
	if err := v.Session.Save(v.request, answer); !strings.Contains(fmt.Sprint(err), `largest field is "n"`) || answer.Header()["Set-Cookie"] != nil {
		t.Errorf("saved with %v, cookies %v", err, answer.Header()["Set-Cookie"])
	}
	a.want(cookie, 1)
}

func TestSave_ExtendsLifetime(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a := newApp(t, cluster)
	a.Options.MaxAge = 3600
	cookie := a.begin()
	for range 30 { // each save must extend the lifetime, even if only by a minute
		cluster.Advance(time.Minute)
		cookie = a.load(cookie).save()
	}
	cluster.Advance(59 * time.Minute)
	a.want(cookie, 1)
	cluster.Advance(2 * time.Minute)
	a.want(cookie, nil)
}
