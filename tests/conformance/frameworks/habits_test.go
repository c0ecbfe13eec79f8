package frameworks

import (
	"crypto/rand"
	"encoding/base64"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// The scenarios in this file are what browsers and their users do every day.

// store puts a value into the session, and checks that the browser's next request finds it.
func (b *browser) store(key, value string) {
	b.t.Helper()
	b.patch(key, value).want(200)
	if next := b.get("/me").want(200); next.Data[key] != value {
		next.failf("the session has lost %q", key)
	}
}

// logInWithForm loads a form whose CSRF token is in the session, and submits it.
func (b *browser) logInWithForm(user string) {
	b.t.Helper()
	b.store("csrf", rand.Text())
	b.post("/login", body{"user": user}).want(200)
	b.get("/account").wantUser(user)
}

// passFirstFactor checks a password, and notes in the session whose second factor is next.
func (b *browser) passFirstFactor(user string) {
	b.t.Helper()
	b.store("csrf", rand.Text())
	if !b.shop.hasTokens() {
		b.post("/renew", nil).want(200)
	}
	b.store("pending", user)
}

// lostLoginResponse is a double click. The browser drops the first response with the new cookie, so the application rejects the second
// click, whose session is gone. The user then starts over.
func lostLoginResponse(t *testing.T, s *shop) {
	user := newUser()
	withToken, withFactor, switching := s.browser(t), s.browser(t), s.loggedIn(t, newUser())
	withToken.store("csrf", rand.Text())
	withFactor.passFirstFactor(user)
	browsers := []*browser{withToken, withFactor, switching}
	for _, b := range browsers {
		b.copy().post("/login", body{"user": user}).want(200)
	}
	if !s.hasTokens() {
		changingPassword := s.loggedIn(t, user)
		changingPassword.copy().post("/renew", nil).want(200)
		browsers = append(browsers, changingPassword)
	}
	for _, b := range browsers {
		b.get("/me").wantUser("").wantData(`{}`)
	}
	if s.lacks[lateResponses] == "" {
		// Holdfast is stricter than the usual stores: for five seconds, the old cookie counts as that of a late request.
		time.Sleep(5500 * time.Millisecond)
	}
	withFactor.passFirstFactor(user)
	for _, b := range browsers {
		b.logInWithForm(user)
	}
}

func twoTabs(t *testing.T, s *shop) {
	b, user := s.browser(t), newUser()
	b.store("csrf", "of the other tab")
	b.logInWithForm(user)
	b.logInWithForm(user) // the other tab still showed the form

	b.duringRequest(func() { b.store("cart", "tea") }).wantUser(user)
	if after := b.get("/account").wantUser(user); after.Data["theme"] != "dark" {
		after.failf("want the change of the slow tab")
	}

	other := b.copy() // its request is on its way during the logout
	b.post("/logout", nil).want(200)
	other.get("/account").want(401)
	other.post("/logout", nil).want(200)
	b.logInWithForm(user)
}

// backButton submits forms again, with the cookies that the browser has by then.
func backButton(t *testing.T, s *shop) {
	b, ada := s.guest(t), newUser()
	for _, user := range []string{ada, ada, newUser()} {
		for range 2 {
			b.post("/login", body{"user": user}).want(200)
			b.get("/account").wantUser(user)
		}
		for range 2 {
			b.post("/logout", nil).want(200)
			b.get("/account").want(401)
		}
		b.store("csrf", rand.Text())
	}
}

func loginInTwoSteps(t *testing.T, s *shop) {
	b, user := s.guest(t), newUser()
	b.passFirstFactor(user)
	b.get("/account").want(401)
	b.store("attempts", "1") // a wrong code
	halfway := b.copy()
	b.post("/login", body{"user": user, "carry": []string{"cart"}}).want(200)
	b.get("/account").wantUser(user).wantData(`{"cart":"tea"}`)
	halfway.get("/account").want(401)
}

// incompressible returns a text that takes about this many KiB in a store, whether or not the store compresses it.
func incompressible(kibibytes int) string {
	random := make([]byte, kibibytes<<10*3/4)
	rand.Read(random) // never fails
	return base64.StdEncoding.EncodeToString(random)
}

func largeSession(t *testing.T, s *shop) {
	b, user, draft := s.browser(t), newUser(), incompressible(300)
	b.store("draft", draft)
	b.post("/login", body{"user": user, "carry": []string{"draft"}}).want(200)
	b.post("/renew", nil).want(200)
	b.store("theme", "dark")

	// Holdfast is stricter than the usual stores: it rejects more than 512 KiB. The session stays as it was.
	if r := b.patch("second draft", incompressible(250)); (r.StatusCode == 200) != (s.usualStore != nil) {
		r.failf("want an error only from Holdfast")
	}
	if r := b.get("/account").wantUser(user); r.Data["draft"] != draft {
		r.failf("the session has lost the draft")
	}
	b.post("/logout", nil).want(200)
}

// overlappingKeyChanges lets two tabs change the key at once. The browser may keep the cookie of either.
func overlappingKeyChanges(t *testing.T, s *shop) {
	user := newUser()
	slow := s.loggedIn(t, user)
	quick, old := slow.copy(), slow.copy()
	slow.atGate("/renew", body{}, "gate", func() { quick.post("/renew", nil).want(200) }).want(200)
	slow.get("/account").wantUser(user)
	quick.get("/account").wantUser(user)
	old.get("/account").want(401)
}

func keyChangeDuringALogout(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser())
	thief := b.copy()
	thief.atGate("/renew", body{}, "gate", func() { b.post("/logout", nil).want(200) })
	thief.get("/account").want(401)
}

func keyChangeDuringRevokeUser(t *testing.T, s *shop) {
	for _, when := range []struct {
		gate       string
		overlapped bool // another request changes the key first
	}{{"gate", false}, {"later_gate", false}, {"gate", true}} {
		user := newUser()
		b := s.loggedIn(t, user)
		other := b.copy()
		b.atGate("/renew", body{}, when.gate, func() {
			if when.overlapped {
				other.post("/renew", nil).want(200)
			}
			if revoked := must.Get(s.hf.User(user).RevokeAll(t.Context()))(t); revoked.Count != 1 {
				t.Errorf("%+v: revoke-user found %d sessions, want 1", when, revoked.Count)
			}
		})
		b.get("/account").want(401)
		other.get("/account").want(401)
		b.post("/login", body{"user": user}).want(200) // with the password
		b.get("/account").wantUser(user)
	}
}

// passwordChange ends all other logins, including one whose key changes at that moment.
func passwordChange(t *testing.T, s *shop) {
	user := newUser()
	here, thief := s.loggedIn(t, user), s.loggedIn(t, user)
	thief.atGate("/renew", body{}, "gate", func() { here.post("/renew", body{"everywhere": true}).want(200) })
	here.get("/account").wantUser(user)
	thief.get("/account").want(401)
	if all := must.Get(s.hf.User(user).List(t.Context(), holdfast.Strong()))(t).Sessions; len(all) != 1 {
		t.Errorf("want one session, got %+v", all)
	}
}
