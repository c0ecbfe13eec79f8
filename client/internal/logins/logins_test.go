package logins_test

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/twin"
)

// request is a request that has read its session from one of the stores.
type request struct {
	ctx     context.Context
	user    func() string
	setUser func(string)
	renew   func() error
	save    func() (cookie string)

	destroy      func() error
	revokeOthers func(user string) error
}

// site is an application with linked sessions.
type site struct {
	t            *testing.T
	cluster      *twin.Twin
	hf, operator *holdfast.Client
	openOn       func(ctx context.Context, cookie string) request
}

// open begins a request on a new connection.
func (s site) open(cookie string) request { return s.openOn(connection(s.t), cookie) }

// profile panics for the user "broken".
func profile(user string) (email, name string) {
	if user == "broken" {
		panic("no such account")
	}
	return user + "@example.com", "Name"
}

// connection returns the context of a request on a new connection.
func connection(t *testing.T) context.Context {
	return context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{})
}

func withSCS(t *testing.T, items *holdfast.Items) func(context.Context, string) request {
	manager, store := scs.New(), scsstore.New(items)
	manager.Store, store.LinkSessions = store, true
	store.Owner = func(data []byte) string {
		_, values, _ := manager.Codec.Decode(data)
		user, _ := values["user"].(string)
		return user
	}
	store.Profile = func(data []byte) (string, string) { return profile(store.Owner(data)) }
	return func(ctx context.Context, cookie string) request {
		ctx = must.Get(manager.Load(ctx, cookie))(t)
		return request{
			ctx:     ctx,
			user:    func() string { return manager.GetString(ctx, "user") },
			setUser: func(user string) { manager.Put(ctx, "user", user) },
			renew:   func() error { return store.Renew(ctx, manager) },
			save: func() string {
				token, _, err := manager.Commit(ctx)
				must.Do(t, err)
				return token
			},
			destroy:      func() error { return manager.Destroy(ctx) },
			revokeOthers: func(user string) error { return store.RevokeOthers(ctx, manager, user) },
		}
	}
}

func withGorilla(t *testing.T, items *holdfast.Items) func(context.Context, string) request {
	store := gorillastore.New(items)
	store.LinkSessions = true
	store.Owner = func(s *sessions.Session) string {
		user, _ := s.Values["user"].(string)
		return user
	}
	store.Profile = func(s *sessions.Session) (string, string) { return profile(store.Owner(s)) }
	return func(ctx context.Context, cookie string) request {
		r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
		r.AddCookie(&http.Cookie{Name: "session", Value: cookie})
		read := must.Get(store.Get(r, "session"))(t)
		session := sessions.NewSession(store, "session") // a copy, as middleware may make one
		session.ID, session.Values, session.Options = read.ID, read.Values, read.Options
		return request{
			ctx:     r.Context(),
			user:    func() string { return store.Owner(session) },
			setUser: func(user string) { session.Values["user"] = user },
			renew:   func() error { return store.Renew(r, session) },
			save: func() string {
				response := httptest.NewRecorder()
				must.Do(t, session.Save(r, response))
				for _, set := range response.Result().Cookies() {
					return set.Value
				}
				return cookie
			},
			destroy: func() error {
				defer func(maxAge int) { session.Options.MaxAge = maxAge }(session.Options.MaxAge)
				session.Options.MaxAge = -1
				return session.Save(r, httptest.NewRecorder())
			},
			revokeOthers: func(user string) error { return store.RevokeOthers(r, session, user) },
		}
	}
}

// inBothStores runs a test with each store.
func inBothStores(t *testing.T, test func(*testing.T, site)) {
	for name, with := range map[string]func(*testing.T, *holdfast.Items) func(context.Context, string) request{"scs": withSCS, "gorilla": withGorilla} {
		t.Run(name, func(t *testing.T) {
			cluster := twin.New(twin.Config{})
			hf, operator := cluster.Client(), cluster.Client()
			defer hf.Close()
			defer operator.Close()
			test(t, site{t, cluster, hf, operator, with(t, hf.Items("shop"))})
		})
	}
}

// logIn logs a user in, in a browser with this cookie, and returns the new cookie.
func (s site) logIn(cookie, user string) string {
	r := s.open(cookie)
	must.Do(s.t, r.renew())
	r.setUser(user)
	return r.save()
}

func (s site) want(cookie, user string) {
	s.t.Helper()
	if got := s.open(cookie).user(); got != user {
		s.t.Errorf("the browser's user is %q, want %q", got, user)
	}
}

func (s site) sessionsOf(user string) []*holdfast.Session {
	return must.Get(s.operator.User(user).List(s.t.Context()))(s.t).Sessions
}

func (s site) revoke(user string) {
	must.Get(s.operator.User(user).RevokeAll(s.t.Context()))(s.t)
}

func TestRenew_KeepsTheSession(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		old := s.logIn("", "ada")
		id := s.sessionsOf("ada")[0].ID
		r := s.open(old)
		must.Do(t, errors.Join(r.renew(), r.renew()))
		s.want(old, "")
		next := r.save()
		s.cluster.Advance(time.Hour)
		s.want(next, "ada")
		if all := s.sessionsOf("ada"); len(all) != 1 || all[0].ID != id {
			t.Errorf("got the sessions %+v, want only %s", all, id)
		}
	})
}

func TestRenew_DoesNotUndoALogout(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		cookie := s.logIn("", "ada")
		early, late := s.open(cookie), s.open(cookie)
		must.Do(t, early.renew())
		s.revoke("ada")
		if err := late.renew(); !errors.Is(err, holdfast.ErrSessionInvalid) {
			t.Errorf("Renew returns %v", err)
		}
		s.want(early.save(), "")
		s.want(late.save(), "")
		if page := must.Get(s.hf.Items("shop").Keys(t.Context()))(t); len(page.Keys) != 0 {
			t.Errorf("the keys %q are left", page.Keys)
		}
		s.want(s.logIn(cookie, "ada"), "ada") // with the password
	})
}

func TestRenew_OverlappingRequestsBothSucceed(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		for _, user := range []string{"", "ada"} {
			cookie := s.logIn("", user)
			clicks := []request{s.open(cookie), s.open(cookie)}
			for _, r := range clicks {
				r.setUser("ada")
				must.Do(t, r.renew())
				s.want(r.save(), "ada")
			}
		}
	})
}

func TestRenew_ChangesTheUser(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		cookie := s.logIn(s.logIn("", "ada"), "bob")
		s.want(cookie, "bob")
		logout := s.open(cookie) // keeps the key
		logout.setUser("")
		cookie = logout.save()
		if left := len(s.sessionsOf("ada")) + len(s.sessionsOf("bob")); left != 0 {
			t.Errorf("%d sessions are left", left)
		}
		s.want(s.logIn(cookie, "bob"), "bob")
	})
}

func TestRenew_PasswordChangeKeepsOnlyItsOwnBrowser(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		for _, logOut := range []func(context.Context){
			func(ctx context.Context) { must.Get(s.hf.Items("shop").DeleteOwned(ctx, "ada"))(t) },
			func(ctx context.Context) { must.Get(s.hf.User("ada").RevokeAll(ctx))(t) },
		} {
			own, thief := s.open(s.logIn("", "ada")), s.open(s.logIn("", "ada"))
			must.Do(t, errors.Join(own.renew(), thief.renew()))
			derived, cancel := context.WithCancel(own.ctx)
			logOut(derived)
			cancel()
			s.want(thief.save(), "")
			s.want(own.save(), "ada")
			s.revoke("ada")
			s.want(own.save(), "") // only the first save is exempt

			own = s.open(s.logIn("", "ada"))
			must.Do(t, own.renew())
			logOut(context.Background())
			s.want(own.save(), "ada")
		}
	})
}

// As behind a proxy that speaks HTTP/2 to the application.
func TestPasswordChange_SparesNoOtherRequestOnItsConnection(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		for _, change := range []func(request) error{
			func(r request) error { return r.revokeOthers("ada") },
			func(r request) error {
				must.Do(t, r.renew())
				_, err := s.hf.Items("shop").DeleteOwned(r.ctx, "ada")
				return err
			},
		} {
			shared := connection(t)
			open := func() request {
				ctx, cancel := context.WithCancel(shared)
				t.Cleanup(cancel)
				return s.openOn(ctx, s.logIn("", "ada"))
			}
			own, early, late := open(), open(), open()
			must.Do(t, early.renew())
			must.Do(t, change(own))
			if err := late.renew(); !errors.Is(err, holdfast.ErrSessionInvalid) {
				t.Errorf("Renew returns %v", err)
			}
			s.want(early.save(), "")
			s.want(late.save(), "")
			s.want(own.save(), "ada")
		}
	})
}

func TestRevokeOthers_NeedsNoConnection(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		old := s.logIn("", "ada")
		own, thief := s.openOn(context.Background(), old), s.openOn(context.Background(), s.logIn("", "ada"))
		must.Do(t, errors.Join(thief.renew(), own.revokeOthers("ada")))
		s.want(thief.save(), "")
		s.want(own.save(), "ada")
		s.want(old, "")
	})
}

func TestRevokeOthers_OfAnotherUserDoesNotUndoALogout(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		r := s.open(s.logIn("", "ada"))
		s.revoke("ada")
		if err := r.revokeOthers("bob"); !errors.Is(err, holdfast.ErrSessionInvalid) {
			t.Errorf("RevokeOthers returns %v", err)
		}
		s.want(r.save(), "")
	})
}

func TestDelete_AllowsANewLoginOnlyIfTheRequestEndedTheOld(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		own := s.open(s.logIn("", "ada"))
		must.Get(s.hf.Items("shop").DeleteOwned(own.ctx, "ada"))(t)
		must.Do(t, own.destroy())
		own.setUser("ada")
		s.want(own.save(), "ada")

		late := s.open(s.logIn("", "ada"))
		s.revoke("ada")
		_ = late.destroy() // only scs reports that the login has ended
		late.setUser("ada")
		s.want(late.save(), "")
	})
}

func TestRenew_SecondClickOnLogOutContinuesAsAGuest(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		cookie := s.logIn("", "ada")
		for _, click := range []request{s.open(cookie), s.open(cookie)} {
			click.setUser("")
			must.Do(t, click.renew())
			s.want(click.save(), "")
		}
		if page := must.Get(s.hf.Items("shop").Keys(t.Context()))(t); len(page.Keys) != 2 {
			t.Errorf("got the keys %q, want a guest session for each click", page.Keys)
		}
	})
}

// captureLog returns what the default logger prints until the test ends.
func captureLog(t *testing.T) *strings.Builder {
	logged, before := &strings.Builder{}, log.Writer()
	log.SetOutput(logged)
	t.Cleanup(func() { log.SetOutput(before) })
	return logged
}

func TestSave_WarnsWhenItDropsALogin(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		logged := captureLog(t)
		r := s.open(s.logIn("", "ada"))
		must.Do(t, r.renew())
		s.revoke("ada")
		s.want(r.save(), "")
		if strings.Count(logged.String(), "WARN session not saved") != 1 {
			t.Errorf("the log has %q", logged)
		}
	})
}

func TestProfile_PanicDoesNotFailTheLogin(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		logged := captureLog(t)
		s.want(s.logIn("", "broken"), "broken")
		if len(s.sessionsOf("broken")) != 1 || !strings.Contains(logged.String(), "no such account") {
			t.Errorf("got the sessions %+v, and the log has %q", s.sessionsOf("broken"), logged)
		}
	})
}

func TestProfile_ReachesTheSession(t *testing.T) {
	inBothStores(t, func(t *testing.T, s site) {
		must.Do(t, s.open(s.logIn("", "ada")).renew())
		if got := s.sessionsOf("ada")[0]; got.Email != "ada@example.com" || got.Name != "Name" {
			t.Errorf("got %+v", got)
		}
	})
}
