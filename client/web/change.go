package web

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// The methods in this file that take a ResponseWriter set cookies. Call them before writing the response body.

// errBegun prevents a new token that the browser would never get.
var errBegun = errors.New("web: the response has begun, so the browser can't get a cookie: change the session earlier")

// SignIn creates a session after the application has authenticated the user. It ends the browser's previous session. If
// that session was anonymous, NewSession.Carry copies data from it. A double click on "Log in" creates only one
// session. Without NewSession.Auth, the user counts as having authenticated now.
//
// If a login has replaced the request's token during the request, or in the five seconds before it, an anonymous
// session lasts only for this request, because its cookie would overwrite the login's.
func (s *Sessions) SignIn(w http.ResponseWriter, r *http.Request, session holdfast.NewSession) (*holdfast.Session, error) {
	v := visitOf(r)
	if v.begun.Load() {
		return nil, errBegun
	}
	s.warnOfRejectedCookie(r)
	old, late := v.tokenAndLate()
	late = late && session.UserID == ""
	if session.UserID == "" && !late {
		var err error
		if late, err = s.wasReplaced(r.Context(), old, v.arrived); err != nil {
			return nil, err
		}
	}
	if late {
		old = "" // the login may still need the old session's data
	}
	created, err := s.createOnce(r.Context(), old, session, v.context)
	if err != nil {
		return nil, err
	}
	if old != "" && session.UserID != "" {
		v.login.CompareAndSwap(nil, &replacement{old, time.Now()})
	}
	user := s.hf.Session(created.Token, slices.Concat(v.context, []holdfast.Option{holdfast.WithIndex(created.Index)})...)
	v.setLate(late)
	s.keep(w, v, user, &holdfast.Refreshed{Token: created.Token, Session: created.Session})
	return created.Session, nil
}

// Update changes the data of the request's session with a merge patch, like holdfast.UserSession.Update. It returns
// ErrSessionInvalid if the user is signed out. If the browser wrote the patch, add the option
// holdfast.SessionAuthority, so that the patch cannot change data that needs a service key.
//
// If a login has replaced the request's token as SignIn describes, the change lasts only for this request.
func (s *Sessions) Update(w http.ResponseWriter, r *http.Request, patch any, options ...holdfast.Option) (*holdfast.Session, error) {
	v := visitOf(r)
	user := s.User(r)
	session, err := user.Update(r.Context(), patch, options...)
	if errors.Is(err, holdfast.ErrSessionInvalid) {
		v.saw(user, nil)
		token, _ := v.tokenAndLate()
		late, lookupErr := s.wasReplaced(r.Context(), token, v.arrived)
		if !late {
			return nil, cmp.Or(lookupErr, err)
		}
		v.setLate(true)
		if _, err = s.SignIn(w, r, holdfast.NewSession{}); err != nil {
			return nil, err
		}
		return s.Update(w, r, patch, options...)
	}
	if err != nil {
		return nil, err
	}
	s.keep(w, v, user, &holdfast.Refreshed{Session: session})
	return session, nil
}

// Refresh extends the session's idle expiry, and replaces the token if it is older than 30 s. Call it after a change of
// privileges. It is not needed to keep a session alive, because reading the session does that.
func (s *Sessions) Refresh(w http.ResponseWriter, r *http.Request) (*holdfast.Session, error) {
	v := visitOf(r)
	if v.begun.Load() {
		return nil, errBegun
	}
	user := s.User(r)
	refreshed, err := user.Refresh(r.Context(), holdfast.Rotate())
	if err != nil {
		return nil, err
	}
	s.keep(w, v, user, refreshed)
	return refreshed.Session, nil
}

// StepUp records that the user of the request has authenticated again, and gives the session a new token. The time in
// auth must be later than that of the session's last login.
func (s *Sessions) StepUp(w http.ResponseWriter, r *http.Request, auth holdfast.Auth) (*holdfast.Session, error) {
	v := visitOf(r)
	if v.begun.Load() {
		return nil, errBegun
	}
	user := s.User(r)
	stepped, err := user.StepUp(r.Context(), auth)
	if err != nil {
		return nil, err
	}
	s.keep(w, v, user, stepped)
	return stepped.Session, nil
}

// keep stores the state of the session after a write, and sets the cookies.
func (s *Sessions) keep(w http.ResponseWriter, v *requestState, user *holdfast.UserSession, changed *holdfast.Refreshed) {
	if changed.Token != "" {
		v.set(changed.Token, user, changed.Session)
	}
	v.saw(user, changed.Session)
	if _, late := v.tokenAndLate(); late {
		return
	}
	if changed.Token != "" {
		s.cookies.setToken(w, changed.Token, changed.Session.Lifetime(), changed.Session.Remember, v.more)
	}
	s.KeepIndex(w, user.Index())
}

// SignOut ends the session. If this fails, the browser keeps its cookies, because the token would still be valid.
func (s *Sessions) SignOut(w http.ResponseWriter, r *http.Request) error {
	if v := visitOf(r); v.withheld != "" {
		if err := s.hf.Session(v.withheld, v.context...).Revoke(r.Context()); err != nil {
			return err
		}
		v.setLate(false)
	}
	if err := s.User(r).Revoke(r.Context()); err != nil {
		return err
	}
	return s.forget(w, r)
}

// EndImpersonation ends the browser's impersonation, if it has one: the request's session, or one that a JavaScript
// frontend has begun. It never ends another session, and changes no cookie, so it's safe to repeat.
func (s *Sessions) EndImpersonation(r *http.Request) error {
	v := visitOf(r)
	if acting := s.cookies.acting(r); acting != "" && !s.isForeignSocket(r) {
		if err := s.hf.Session(acting, v.context...).Revoke(r.Context()); err != nil {
			return err
		}
	}
	if session := FromContext(r.Context()); session == nil || session.Impersonator == nil {
		return nil
	}
	user := s.User(r)
	if err := user.Revoke(r.Context()); err != nil {
		return err
	}
	v.saw(user, nil)
	return nil
}

// SignOutEverywhere ends all sessions of the user, on all devices. If the browser's own session has already ended, the
// user is unknown. SignOutEverywhere then returns ErrSessionInvalid, and the user's other sessions continue.
func (s *Sessions) SignOutEverywhere(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.User(r).RevokeAll(r.Context()); err != nil {
		return err
	}
	return s.forget(w, r)
}

// Devices returns the sessions of the request's user, newest first. That of this browser has IsCurrent set. It returns
// ErrSessionInvalid unless a user is signed in.
func (s *Sessions) Devices(r *http.Request) ([]*holdfast.Session, error) {
	if !isSignedIn(r) {
		return nil, holdfast.ErrSessionInvalid
	}
	var all []*holdfast.Session
	for next := ""; ; {
		page, err := s.User(r).List(r.Context(), holdfast.After(next), holdfast.Limit(largestPage))
		if err != nil {
			return nil, err
		}
		if all, next = append(all, page.Sessions...), page.Next; next == "" {
			return all, nil
		}
	}
}

// largestPage is the most sessions that a node lists at once.
const largestPage = 200

// SignOutDevice ends one of the sessions that Devices returns, and reports whether the user had a session with this id.
// It never ends another user's session, so the id may come from the browser.
func (s *Sessions) SignOutDevice(w http.ResponseWriter, r *http.Request, id string) (bool, error) {
	if !isSignedIn(r) {
		return false, holdfast.ErrSessionInvalid
	}
	if id == FromContext(r.Context()).ID {
		err := s.SignOut(w, r)
		return err == nil, err
	}
	user := s.User(r)
	err := user.Device(id).Revoke(r.Context())
	if errors.Is(err, holdfast.ErrNotFound) {
		return false, nil
	}
	s.KeepIndex(w, user.Index())
	return err == nil, err
}

// forget deletes the browser's cookies. Cookies of another domain or path cannot be deleted, so forget ends their
// sessions. Otherwise the browser would continue with one of these sessions.
func (s *Sessions) forget(w http.ResponseWriter, r *http.Request) error {
	v := visitOf(r)
	if v.more {
		token, _ := v.tokenAndLate()
		for _, other := range s.cookies.others(r, token) {
			if err := s.hf.Session(other, v.context...).Revoke(r.Context()); err != nil {
				return err
			}
		}
	}
	v.set("", nil, nil)
	s.cookies.setToken(w, "", 0, nil, v.more)
	s.cookies.setIndex(w, "")
	return nil
}

// User returns the holdfast.UserSession of the request. It has the calls that Sessions lacks, such as renaming a
// device. If the user is signed out, each call returns ErrSessionInvalid.
func (s *Sessions) User(r *http.Request) *holdfast.UserSession {
	v := visitOf(r)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.user == nil {
		return s.hf.Session("", v.context...)
	}
	return v.user
}

// KeepIndex stores the index of a write in a cookie, so that the browser's next requests see the write, whichever
// process and node answers. Call it after changes that were not made with Sessions, such as holdfast.User.Update.
func (s *Sessions) KeepIndex(w http.ResponseWriter, index string) {
	if index != "" {
		s.cookies.setIndex(w, index)
	}
}

func (v *requestState) tokenAndLate() (token string, late bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.token, v.late
}

func (v *requestState) setLate(late bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.late = late
}

func (v *requestState) set(token string, user *holdfast.UserSession, session *holdfast.Session) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.token, v.user, v.session = token, user, session
}

// saw stores the new state of the session, unless the request has a different session by now.
func (v *requestState) saw(user *holdfast.UserSession, session *holdfast.Session) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.user == user {
		v.session = session
	}
}
