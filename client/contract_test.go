package holdfast_test

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
	"github.com/holdfastdb/holdfast/client/twin"
)

// The tests in this file run with package twin, a cluster in memory, and with real nodes. Both must behave in the same
// way.

func TestContract_HoldsWithTwin(t *testing.T) {
	config := twin.Config{WritableKeys: []string{"n", "theme", "subscription_plan"}, ProtectedKeys: []string{"subscription_plan"}}
	contract(t, subject{twin.New(config).Client(), nodes.NewIssuer(t)})
}

func TestContract_HoldsWithRealNodes(t *testing.T) {
	cluster := nodes.Start(t, "--writable-keys", "n,theme,subscription_plan", "--protected-keys", "subscription_plan")
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: cluster.Addresses(), Key: cluster.Key}))(t)
	t.Cleanup(hf.Close)
	eventually(t, "all nodes to know each other's release", func() bool {
		created, err := hf.Create(t.Context(), holdfast.NewSession{Auth: &holdfast.Auth{Level: "aal1"}})
		return err == nil && created.Session.Auth.Level != ""
	})
	contract(t, subject{hf, cluster.Issuer})
}

type subject struct {
	hf     *holdfast.Client
	issuer *nodes.Issuer
}

func contract(t *testing.T, s subject) {
	t.Run("a session", func(t *testing.T) { sessionContract(t, s) })
	t.Run("a token", func(t *testing.T) { tokenContract(t, s) })
	t.Run("a user", func(t *testing.T) { userContract(t, s) })
	t.Run("a user without a token", func(t *testing.T) { absentUserContract(t, s) })
	t.Run("a write", func(t *testing.T) { writeContract(t, s) })
	t.Run("a step-up", func(t *testing.T) { stepUpContract(t, s) })
	t.Run("an impersonation", func(t *testing.T) { impersonationContract(t, s) })
	t.Run("forward authentication", func(t *testing.T) { providerContract(t, s) })
	t.Run("a short token", func(t *testing.T) { shortTokenContract(t, s) })
	t.Run("text that is no valid UTF-8", func(t *testing.T) { textContract(t, s) })
	t.Run("events", func(t *testing.T) { eventContract(t, s) })
	t.Run("a service", func(t *testing.T) { serviceContract(t, s) })
	t.Run("an item", func(t *testing.T) { itemContract(t, s.hf) })
	t.Run("a linked login", func(t *testing.T) { moveContract(t, s.hf) })
	t.Run("many items at once", func(t *testing.T) { manyItemsContract(t, s.hf) })
	t.Run("an item of many", func(t *testing.T) { sharedItemContract(t, s.hf) })
	t.Run("an owner is who the caller names", func(t *testing.T) { ownerContract(t, s.hf) })
}

// somebody returns the id of a user that no other test uses.
func somebody() string { return "user|" + rand.Text() }

// visitor is a session, with its token, id and user.
type visitor struct {
	*holdfast.UserSession
	token, id, user string
}

func (s subject) logIn(t *testing.T, user string, data any) visitor {
	t.Helper()
	created := must.Get(s.hf.Create(t.Context(), holdfast.NewSession{UserID: user, Data: data}))(t)
	return visitor{s.hf.Session(created.Token), created.Token, created.Session.ID, user}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func wantData(t *testing.T, s *holdfast.Session, want string) {
	t.Helper()
	if got := strings.ReplaceAll(string(s.Data), " ", ""); got != want {
		t.Fatalf("got data %s, want %s", got, want)
	}
}

type object = map[string]any

func sessionContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("is created with all that it is given, and read by its token", func(t *testing.T) {
		user := somebody()
		created := must.Get(s.hf.Create(ctx, holdfast.NewSession{
			UserID: user, TenantID: "acme", Data: object{"plan": "free"}, IdleTimeout: 30 * time.Minute, AbsoluteTimeout: 2 * time.Hour,
			Auth: &holdfast.Auth{Method: "password"},
		}, holdfast.ForClient("192.0.2.7", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0")))(t)
		read := must.Get(s.hf.Session(created.Token).Get(ctx, holdfast.NoTouch()))(t)
		for _, got := range []*holdfast.Session{created.Session, read} {
			wantData(t, got, `{"plan":"free"}`)
			if got.UserID != user || got.TenantID != "acme" || got.Version != 1 || !got.IsCurrent || got.Auth != (holdfast.Auth{Method: "password"}) {
				t.Errorf("got %+v", got)
			}
			if got.Device.IP != "192.0.2.7" || got.Device.FirstIP != "192.0.2.7" || !strings.Contains(got.Device.Name, "Firefox") {
				t.Errorf("got device %+v", got.Device)
			}
			if got.ExpiresIn <= 1790 || got.ExpiresIn > 1800 || got.AbsoluteExpiresAt.Sub(got.CreatedAt) != 2*time.Hour {
				t.Errorf("expires in %d s, lives from %s to %s", got.ExpiresIn, got.CreatedAt, got.AbsoluteExpiresAt)
			}
			if life := got.Lifetime(); life <= 2*time.Hour-10*time.Second || life > 2*time.Hour {
				t.Errorf("a browser would keep the token for %s", life)
			}
		}
	})
	t.Run("is changed by merge patches, each of which makes a version", func(t *testing.T) {
		v := s.logIn(t, somebody(), object{"plan": "free", "needs": object{"onboarding": true, "email": true}, "tags": []string{"a"}})
		changed := must.Get(v.Update(ctx, object{"plan": "pro", "needs": object{"onboarding": nil}, "tags": []string{"b", "c"}, "gone": nil}))(t)
		read := must.Get(v.Get(ctx))(t)
		for _, got := range []*holdfast.Session{changed, read} {
			wantData(t, got, `{"needs":{"email":true},"plan":"pro","tags":["b","c"]}`)
			if got.Version != 2 {
				t.Errorf("got version %d", got.Version)
			}
		}
		var data struct{ Plan string }
		if err := read.Decode(&data); err != nil || data.Plan != "pro" {
			t.Errorf("decoded %+v, %v", data, err)
		}
	})
	t.Run("refuses a patch for another version", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		must.Get(v.Update(ctx, object{"n": 1}, holdfast.IfVersion(1)))(t)
		must.Get(v.Update(ctx, object{"n": 1}, holdfast.IfMatch(`"1", "`+v.id+`.2"`)))(t)
		_, err := v.Update(ctx, object{"n": 2}, holdfast.IfVersion(1))
		wantError(t, err, holdfast.ErrVersionConflict)
		wantData(t, must.Get(v.Get(ctx))(t), `{"n":1}`)
	})
	t.Run("is over after a log out, which may be repeated", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		for range 2 {
			must.Do(t, v.Revoke(ctx))
		}
		_, err := v.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
		_, err = v.Update(ctx, object{"n": 1})
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}

func tokenContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("does not open protected or unlisted keys to what a browser wrote", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		browser := s.hf.Session(v.token, holdfast.SessionAuthority())
		for _, key := range []string{"subscription_plan", "role"} {
			_, err := browser.Update(ctx, object{key: "pro"})
			wantError(t, err, holdfast.ErrProtectedKey)
		}
		wantData(t, must.Get(browser.Update(ctx, object{"theme": "dark"}))(t), `{"theme":"dark"}`)
		wantData(t, must.Get(v.Update(ctx, object{"subscription_plan": "pro"}))(t), `{"subscription_plan":"pro","theme":"dark"}`)
	})
	t.Run("is well-formed, or opens nothing", func(t *testing.T) {
		id := s.logIn(t, somebody(), nil).id
		for _, token := range []string{"", "hfs_", "a b\nc", "é", "hfs_" + id + "." + strings.Repeat("A", 43)} {
			nobody := s.hf.Session(token)
			_, err := nobody.Get(ctx)
			wantError(t, err, holdfast.ErrSessionInvalid)
			if err := nobody.Revoke(ctx); err != nil {
				t.Errorf("log out with %q: %v", token, err)
			}
			// The client must send an invalid token too. Without a token, the request would have the rights of the service key.
			wantError(t, nobody.Device(id).Revoke(ctx), holdfast.ErrSessionInvalid)
		}
	})
	t.Run("that is young is kept when the session is refreshed", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		if refreshed := must.Get(v.Refresh(ctx, holdfast.Rotate()))(t); refreshed.Token != "" || refreshed.Session.ID != v.id {
			t.Errorf("got %+v", refreshed)
		}
	})
	t.Run("of an anonymous session is replaced by a login, which takes named data along", func(t *testing.T) {
		anonymous := s.logIn(t, "", object{"cart": []string{"book"}, "other": 1})
		created := must.Get(s.hf.Create(ctx, holdfast.NewSession{UserID: somebody(), Data: object{"n": 1}, Carry: []string{"cart"}}, holdfast.Replaces(anonymous.token)))(t)
		wantData(t, created.Session, `{"cart":["book"],"n":1}`)
		_, err := anonymous.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
	t.Run("is replaced when another user logs in with the same browser", func(t *testing.T) {
		before, user := s.logIn(t, somebody(), nil), somebody()
		created := must.Get(s.hf.Create(ctx, holdfast.NewSession{UserID: user}, holdfast.Replaces(before.token)))(t)
		if created.Session.UserID != user {
			t.Errorf("got %+v", created.Session)
		}
		_, err := before.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
	t.Run("is given for a login JWT, until its user is logged out everywhere", func(t *testing.T) {
		user := somebody()
		login := s.hf.Login(s.issuer.Login(user))
		created := must.Get(login.Create(ctx, holdfast.NewSession{Data: object{"n": 1}}))(t)
		if got := created.Session; got.UserID != user || got.Auth.Issuer != s.issuer.Name || got.Auth.Subject != user || got.Auth.Method != "jwt" {
			t.Errorf("got %+v", got)
		}
		if list := must.Get(login.List(ctx))(t); len(list.Sessions) != 1 || list.Sessions[0].ID != created.Session.ID {
			t.Errorf("got %+v", list)
		}
		if revoked := must.Get(login.RevokeAll(ctx))(t); revoked.Count != 1 {
			t.Errorf("got %+v", revoked)
		}
		now := time.Now().Unix()
		renewed := s.issuer.LoginWith(user, object{"iat": now + 5, "auth_time": now - 60}) // with a refresh token
		for _, old := range []*holdfast.Login{login, s.hf.Login(renewed)} {
			_, err := old.Create(ctx, holdfast.NewSession{})
			wantError(t, err, holdfast.ErrLoginInvalid)
		}
	})
}

func ids(sessions []*holdfast.Session) []string {
	all := make([]string, len(sessions))
	for i, each := range sessions {
		all[i] = each.ID
	}
	return all
}

func userContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("sees all sessions, the newest first and a page at a time", func(t *testing.T) {
		user := somebody()
		first, second, third := s.logIn(t, user, nil), s.logIn(t, user, nil), s.logIn(t, user, nil)
		page := must.Get(second.List(ctx, holdfast.Limit(2)))(t)
		if got := ids(page.Sessions); !slices.Equal(got, []string{third.id, second.id}) || page.Sessions[0].IsCurrent || !page.Sessions[1].IsCurrent {
			t.Errorf("got %v", got)
		}
		rest := must.Get(second.List(ctx, holdfast.Limit(2), holdfast.After(page.Next)))(t)
		if got := ids(rest.Sessions); !slices.Equal(got, []string{first.id}) || rest.Next != "" {
			t.Errorf("got %v, and then %q", got, rest.Next)
		}
	})
	t.Run("names and ends one's own devices, and nobody else's", func(t *testing.T) {
		user := somebody()
		here, there, stranger := s.logIn(t, user, nil), s.logIn(t, user, nil), s.logIn(t, somebody(), nil)
		must.Get(here.Device(there.id).Rename(ctx, "My telephone"))(t)
		if got := must.Get(here.Device(there.id).Get(ctx))(t); got.Device.Label != "My telephone" {
			t.Errorf("got %+v", got.Device)
		}
		if got := must.Get(here.Device(there.id).Rename(ctx, ""))(t); got.Device.Label != "" {
			t.Errorf("got %+v", got.Device)
		}
		must.Do(t, here.Device(there.id).Revoke(ctx))
		_, err := there.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
		for _, id := range []string{stranger.id, "../current", "..", ""} {
			_, err = here.Device(id).Get(ctx)
			wantError(t, err, holdfast.ErrNotFound)
			wantError(t, here.Device(id).Revoke(ctx), holdfast.ErrNotFound)
		}
		must.Get(stranger.Get(ctx))(t)
	})
	t.Run("is logged out everywhere, or everywhere else", func(t *testing.T) {
		user := somebody()
		here, there := s.logIn(t, user, nil), s.logIn(t, user, nil)
		if revoked := must.Get(here.RevokeAll(ctx, holdfast.KeepCurrent()))(t); revoked.Count != 1 || revoked.Index == "" {
			t.Errorf("got %+v", revoked)
		}
		must.Get(here.Get(ctx))(t)
		_, err := there.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
		if revoked := must.Get(here.RevokeAll(ctx, holdfast.WaitAll()))(t); len(revoked.AppliedOn) == 0 || len(revoked.Missing) != 0 {
			t.Errorf("got %+v", revoked)
		}
		_, err = here.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}

func absentUserContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("is erased by a service", func(t *testing.T) {
		user, items := somebody(), s.hf.Items("drafts")
		own, other := s.logIn(t, user, nil), s.logIn(t, somebody(), nil)
		must.Get(items.Set(ctx, user, []byte("text"), time.Minute, holdfast.Owner(user)))(t)
		must.Do(t, s.hf.User(user).Erase(ctx))
		_, err := own.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
		_, err = items.Get(ctx, user)
		wantError(t, err, holdfast.ErrNotFound)
		if history := must.Get(s.hf.User(user).History(ctx))(t); len(history.Events) > 0 {
			t.Errorf("the history has %+v", history.Events)
		}
		must.Get(other.Get(ctx))(t)
	})
	t.Run("is changed in all sessions by a service", func(t *testing.T) {
		user := somebody()
		one, other := s.logIn(t, user, nil), s.logIn(t, user, nil)
		if updated := must.Get(s.hf.User(user).Update(ctx, object{"plan": "pro"}))(t); updated.Count != 2 || updated.Index == "" {
			t.Errorf("got %+v", updated)
		}
		wantData(t, must.Get(one.Get(ctx))(t), `{"plan":"pro"}`)
		wantData(t, must.Get(other.Get(ctx))(t), `{"plan":"pro"}`)
		wantData(t, must.Get(s.hf.ByID(one.id).Update(ctx, object{"plan": "free"}, holdfast.IfVersion(2)))(t), `{"plan":"free"}`)
		wantData(t, must.Get(s.hf.User(user).List(ctx))(t).Sessions[1], `{"plan":"free"}`)
		must.Do(t, s.hf.ByID(one.id).Revoke(ctx))
		_, err := s.hf.ByID(one.id).Get(ctx)
		wantError(t, err, holdfast.ErrNotFound)
		if revoked := must.Get(s.hf.User(user).RevokeAll(ctx))(t); revoked.Count != 1 {
			t.Errorf("got %+v", revoked)
		}
	})
	t.Run("is nobody if the ID or the owner is empty", func(t *testing.T) {
		guest, nobody, items := s.logIn(t, "", nil), s.hf.User(""), s.hf.Items("nobody")
		for name, err := range map[string]error{
			"List":        errorOf(nobody.List(ctx)),
			"History":     errorOf(nobody.History(ctx)),
			"Update":      errorOf(nobody.Update(ctx, object{"plan": "pro"})),
			"RevokeAll":   errorOf(nobody.RevokeAll(ctx)),
			"Erase":       nobody.Erase(ctx),
			"Impersonate": errorOf(s.logIn(t, somebody(), nil).Impersonate(ctx, holdfast.Impersonation{Reason: "support"})),
			"Keys":        errorOf(items.Keys(ctx, holdfast.Owner(""))),
			"DeleteOwned": errorOf(items.DeleteOwned(ctx, "")),
		} {
			if !errors.Is(err, &holdfast.Error{Code: holdfast.CodeInvalidRequest}) {
				t.Errorf("%s returns %v", name, err)
			}
		}
		wantData(t, must.Get(guest.Get(ctx))(t), `{}`)
	})
	t.Run("without a sid ends with any logout of its user at the identity provider", func(t *testing.T) {
		user := somebody()
		created := must.Get(s.hf.Login(s.issuer.Login(user)).Create(ctx, holdfast.NewSession{}))(t)
		must.Get(s.hf.Login(s.issuer.LoginWith(user, object{"sid": somebody()})).Create(ctx, holdfast.NewSession{}))(t)
		logout := s.issuer.LogoutWith(user, object{"sid": somebody()})
		if revoked := must.Get(s.hf.BackchannelLogout(ctx, logout))(t); revoked.Count != 1 {
			t.Errorf("got %+v", revoked)
		}
		_, err := s.hf.Session(created.Token).Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
	t.Run("is logged out by the identity provider", func(t *testing.T) {
		user := somebody()
		created := must.Get(s.hf.Login(s.issuer.Login(user)).Create(ctx, holdfast.NewSession{}))(t)
		if revoked := must.Get(s.hf.BackchannelLogout(ctx, s.issuer.Logout(user)))(t); revoked.Count != 1 {
			t.Errorf("got %+v", revoked)
		}
		_, err := s.hf.Session(created.Token).Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}

func writeContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("is made once for each idempotency key", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		once := holdfast.IdempotencyKey(rand.Text())
		must.Get(v.Update(ctx, object{"n": 1}, once))(t)
		if again := must.Get(v.Update(ctx, object{"n": 1}, once))(t); again.Version != 2 {
			t.Errorf("got version %d", again.Version)
		}
		_, err := v.Update(ctx, object{"n": 2}, once)
		wantError(t, err, holdfast.ErrIdempotencyConflict)
	})
	t.Run("that creates a session makes one, and returns the same token", func(t *testing.T) {
		login, once := holdfast.NewSession{UserID: somebody()}, holdfast.IdempotencyKey(rand.Text())
		lost, kept := must.Get(s.hf.Create(ctx, login, once))(t), must.Get(s.hf.Create(ctx, login, once))(t)
		if kept.Token != lost.Token {
			t.Error("the retry has returned another token")
		}
		if list := must.Get(s.hf.Session(kept.Token).List(ctx))(t); len(list.Sessions) != 1 {
			t.Errorf("%d sessions", len(list.Sessions))
		}
	})
}
