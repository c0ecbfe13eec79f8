package frameworks

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

func logInAndOut(t *testing.T, s *shop) {
	b, user := s.browser(t), newUser()
	b.get("/me").wantUser("").wantNoCookie()
	b.get("/account").want(401)
	b.post("/login", body{"user": user, "data": body{"theme": "light"}}).want(200)
	b.patch("cart", "tea").want(200)
	b.get("/account").wantUser(user).wantData(`{"cart":"tea","theme":"light"}`)
	thief := b.copy()
	if b.post("/logout", nil).wantUser(""); b.token() != "" {
		t.Error("the browser has kept its cookie")
	}
	thief.get("/account").want(401)
	s.browser(t).post("/logout", nil).want(200)
	s.guest(t).get("/account").want(401)
}

func loginReplacesTheSession(t *testing.T, s *shop) {
	b, ada, bob := s.guest(t), newUser(), newUser()
	planted := b.copy()
	b.post("/login", body{"user": ada, "carry": []string{"cart"}}).want(200)
	b.get("/me").wantUser(ada).wantData(`{"cart":"tea"}`)
	planted.get("/me").wantUser("").wantData(`{}`)

	before := b.copy()
	b.post("/login", body{"user": bob, "carry": []string{"cart"}}).want(200)
	b.get("/me").wantUser(bob).wantData(`{}`)
	before.get("/account").want(401)
}

// inBackground sends a POST. The result waits for the response, and gives it to the browser.
func (b *browser) inBackground(path string, content body) func() *response {
	request := b.request(http.MethodPost, path, must.Get(json.Marshal(content))(b.t))
	var got *http.Response
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = transport.RoundTrip(request)
		done <- err
	}()
	return func() *response {
		b.t.Helper()
		err := <-done
		return b.receive(got, err)
	}
}

func doubleClick(t *testing.T, s *shop) {
	guest, user := s.guest(t), newUser()
	login := body{"user": user, "carry": []string{"cart"}}
	second, _ := s.second()
	clicks := []*browser{guest.copy(), guest.at(second), guest.copy()}
	overlapping := []func() *response{clicks[0].inBackground("/login", login), clicks[1].inBackground("/login", login)}
	for _, await := range overlapping {
		await().want(200)
	}
	clicks[2].post("/login", login).want(200)
	for _, b := range clicks {
		if b.get("/me").wantUser(user).wantData(`{"cart":"tea"}`); b.token() != clicks[0].token() {
			t.Error("the clicks have different sessions")
		}
	}

	// Someone who knows the guest's token doesn't get that session, and a session that has ended isn't given out again.
	eve := newUser()
	guest.copy().post("/login", body{"user": eve, "carry": []string{"cart"}}).wantUser(eve).wantData(`{}`)
	clicks[0].post("/logout", nil).want(200)
	guest.post("/login", login).want(200)
	guest.get("/account").wantUser(user)
}

func failedLoginCanBeRepeated(t *testing.T, s *shop) {
	b, user := s.guest(t), newUser()
	b.post("/login", body{"user": user, "data": body{"large": string(slices.Repeat([]byte("x"), 70_000))}}).want(413).wantNoCookie()
	b.patch("theme", "dark").want(200)
	b.post("/login", body{"user": user, "carry": []string{"cart"}}).wantUser(user).wantData(`{"cart":"tea"}`)
}

// lateRequest sends requests with the guest's token after the login, as when the login's response is slow or lost.
func lateRequest(t *testing.T, s *shop) {
	b, user := s.guest(t), newUser()
	late := b.copy()
	b.post("/login", body{"user": user, "carry": []string{"cart"}}).want(200)
	late.get("/me").wantUser("").wantNoCookie()
	late.patch("theme", "dark").wantUser("").wantData(`{"theme":"dark"}`).wantNoCookie()
	late.get("/account").want(401).wantNoCookie()
	b.get("/me").wantUser(user).wantData(`{"cart":"tea"}`)

	late.post("/login", body{"user": user}).want(200)
	late.get("/account").wantUser(user)
}

// duringRequest runs "during" while a request of the browser that has already read its session waits. It returns the
// response, which arrives last.
func (b *browser) duringRequest(during func()) *response {
	b.t.Helper()
	return b.atGate("/data", body{"patch": body{"theme": "dark"}}, "gate", during)
}

// atGate is duringRequest for any POST. The request waits at the URL in the named field of its body.
func (b *browser) atGate(path string, content body, field string, during func()) *response {
	b.t.Helper()
	arrived, proceed := make(chan struct{}), make(chan struct{})
	gate := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		close(arrived)
		<-proceed
	}))
	defer gate.Close()
	content[field] = gate.URL
	await := b.inBackground(path, content)
	<-arrived
	func() {
		defer close(proceed)
		during()
	}()
	return await()
}

func requestInFlight(t *testing.T, s *shop) {
	b, user := s.guest(t), newUser()
	b.duringRequest(func() { b.post("/login", body{"user": user, "carry": []string{"cart"}}).want(200) }).wantUser("").wantNoCookie()
	b.get("/me").wantUser(user).wantData(`{"cart":"tea"}`)

	// Nor does it undo a logout.
	thief := b.copy()
	b.duringRequest(func() { b.post("/logout", nil).want(200) }).wantNoCookie()
	thief.get("/account").want(401)
}

func lateRequestOfThePreviousUser(t *testing.T, s *shop) {
	b, bob := s.loggedIn(t, newUser()), newUser()
	late := b.copy()
	b.post("/login", body{"user": bob}).want(200)
	late.get("/me").wantUser("").wantNoCookie()
	late.patch("theme", "dark").wantUser("").wantNoCookie()
	b.get("/account").wantUser(bob)
}

func endedSessionBecomesAGuest(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser())
	b.copy().post("/logout", nil).want(200)
	b.patch("cart", "tea").want(200)
	b.get("/me").wantUser("").wantData(`{"cart":"tea"}`)
}

func logOutEverywhere(t *testing.T, s *shop) {
	user := newUser()
	here, there, stranger := s.loggedIn(t, user), s.loggedIn(t, user), s.loggedIn(t, newUser())
	if here.post("/logout", body{"everywhere": true}).want(200); here.token() != "" {
		t.Error("the browser has kept its cookie")
	}
	there.copy().get("/account").want(401)
	stranger.get("/account").want(200)
	there.post("/logout", body{"everywhere": true}).want(401) // the user is unknown, so success would be a false promise
}

func logOutOthers(t *testing.T, s *shop) {
	user := newUser()
	here, there := s.loggedIn(t, user), s.loggedIn(t, user)
	here.post("/logout-others", nil).want(200)
	here.get("/account").wantUser(user)
	there.get("/account").want(401)
}

// current returns the device that a browser finds marked in its list.
func (b *browser) current(headers ...string) Device {
	b.t.Helper()
	all := b.get("/devices", headers...).want(200)
	marked := slices.DeleteFunc(slices.Clone(all.Devices), func(each Device) bool { return !each.IsCurrent })
	if len(marked) != 1 {
		all.failf("want one current device")
	}
	return marked[0]
}

func devices(t *testing.T, s *shop) {
	user := newUser()
	phone, stranger, laptop := s.loggedIn(t, user, "User-Agent: phone"), s.loggedIn(t, newUser()), s.loggedIn(t, user)
	own, other := laptop.current(), phone.current("User-Agent: phone")
	if all := laptop.get("/devices"); len(all.Devices) != 2 || own.ID == other.ID || other.UserAgent != "phone" {
		all.failf("want the laptop and the phone, got %+v and %+v", own, other)
	}
	end := func(id string, want bool) {
		t.Helper()
		if r := laptop.post("/devices/logout", body{"id": id}).want(200); r.Ended != want {
			r.failf("%q: want ended = %v", id, want)
		}
	}
	for _, id := range []string{stranger.current().ID, stranger.token(), "", "null", "../current", "é ?#"} {
		end(id, false)
	}
	stranger.get("/account").want(200)

	end(other.ID, true)
	end(other.ID, false)
	if all := laptop.get("/devices"); len(all.Devices) != 1 {
		all.failf("want only the laptop")
	}
	laptop.get("/account").want(200)
	thief := laptop.copy()
	end(own.ID, true)
	laptop.get("/account").want(401)
	thief.get("/account").want(401)
	phone.get("/account").want(401)
}

func devicesOfAGuest(t *testing.T, s *shop) {
	victim := s.loggedIn(t, newUser())
	id := victim.current().ID
	for _, b := range []*browser{s.browser(t), s.guest(t)} {
		b.get("/devices").want(401)
		b.post("/devices/logout", body{"id": id}).want(401)
	}
	victim.get("/account").want(200)
}

func operatorEndsLogins(t *testing.T, s *shop) {
	user := newUser()
	phone, laptop := s.loggedIn(t, user, "User-Agent: phone"), s.loggedIn(t, user)
	all := must.Get(s.hf.User(user).List(t.Context(), holdfast.Strong()))(t).Sessions
	if len(all) != 2 || all[0].Device.UserAgent != "phone" && all[1].Device.UserAgent != "phone" {
		t.Fatalf("want the laptop and the phone, got %+v", all)
	}
	laptop.copy().duringRequest(func() { must.Get(s.hf.User(user).RevokeAll(t.Context()))(t) })
	laptop.get("/account").want(401)
	phone.get("/account").want(401)
}
