// Package gorillastore is a store for github.com/gorilla/sessions in Holdfast:
//
//	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR and HOLDFAST_KEY
//	store := gorillastore.New(hf.Items("shop"))
//	session, err := store.Get(r, "session")
//
// The cookie contains a random id with 256 bits, so no secret keys are needed. The cluster only gets the SHA-256 hash of
// the id.
//
// If a session is deleted or expires during a request, that request cannot restore it: its changes are dropped with a
// warning in the log. Many other stores would save the session again and undo the logout.
package gorillastore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"
	"weak"

	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/logins"
	"github.com/holdfastdb/holdfast/client/internal/recent"
	"github.com/holdfastdb/holdfast/client/internal/secret"
)

// longest is the maximum lifetime of an item in seconds: 400 days, like that of a cookie.
const longest = 400 * 24 * 60 * 60

// Store is a sessions.Store.
type Store struct {
	// Options are copied to each new session, whose own Options may then be changed. With a MaxAge of 0 the cookie lasts
	// until the browser is closed. With a negative MaxAge, Save deletes the session. The cluster keeps a session for at
	// most 400 days after the last Save, as browsers keep cookies. Default: 30 days, Path "/", Secure, HttpOnly,
	// SameSite=Lax. Set Secure to false for development over http.
	Options *sessions.Options
	// BrowserSession is how long the cluster keeps a session with a MaxAge of 0 after the last Save. Default: 30 days.
	BrowserSession time.Duration
	// Owner returns the id of the user to whom a session belongs. Items.DeleteOwned can then end all sessions of a user in
	// one step. Save gives a session a new id when it gets another user. Default: sessions have no owner.
	Owner func(*sessions.Session) string
	// LinkSessions makes each session with an Owner a Holdfast session, which operators can see and end. The device's
	// address is the RemoteAddr of its browser's last request that read or saved the session.
	LinkSessions bool
	// Profile returns the email address and the name of a linked session's user, by which operators find that user. Return only an
	// address that you have verified, because anyone can enter another person's. Each Save calls it, and logs a panic
	// instead of failing. Default: sessions have neither.
	Profile func(*sessions.Session) (email, name string)

	items   *logins.Items
	deleted recent.Map[deletion]  // by handle
	owners  recent.Map[ownership] // by handle, because concurrent requests share a session's id
}

// ownership records whose session a request has last read or saved.
type ownership struct {
	session weak.Pointer[sessions.Session] // tells it from a later session at the same address
	user    string
}

// deletion records that Save has deleted a session, whose request may save it again.
type deletion struct {
	session weak.Pointer[sessions.Session] // tells it from a later session at the same address
	next    secret.Text                    // see Store.delete
}

// New returns a store that keeps sessions in a namespace of items. Nothing else should use this namespace.
func New(items *holdfast.Items) *Store {
	return &Store{items: &logins.Items{Items: items}, BrowserSession: 30 * 24 * time.Hour, Options: &sessions.Options{
		Path: "/", MaxAge: 30 * 24 * 60 * 60, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	}}
}

// unread is a key in Session.Values. If Store.New cannot read a session, it stores the error under this key, and Save
// returns it.
type unread struct{}

// Get returns the session that the request's cookie names, or a new one. All calls for one request return the same session.
func (s *Store) Get(r *http.Request, name string) (*sessions.Session, error) {
	return sessions.GetRegistry(r).Get(s, name)
}

// New reads the session that the request's cookie names. If there is none, or if it has ended, New returns a new
// session whose field IsNew is true.
//
// A browser may send several cookies with the same name, for example one for the whole domain or one of another store.
// New uses the first one that names a live session.
//
// New returns a session even with an error. If no node could answer, Save returns the error again and the browser keeps
// its cookie. So nobody is logged out if the application ignores the error of New.
func (s *Store) New(r *http.Request, name string) (*sessions.Session, error) {
	session := sessions.NewSession(s, name)
	options := *s.Options
	session.Options, session.IsNew = &options, true
	ids, reading := read(r, name)
	if s.LinkSessions {
		reading = append(reading, holdfast.Touch(), device(r))
	}
	for _, id := range ids {
		item, err := s.items.Get(r.Context(), key(id), reading...)
		if errors.Is(err, holdfast.ErrNotFound) {
			continue // the new session gets another id, because an attacker may have chosen this one
		}
		session.ID = id
		if err != nil {
			session.Values[unread{}] = err
			return session, err
		}
		if err := gob.NewDecoder(bytes.NewReader(item.Value)).Decode(&session.Values); err != nil {
			s.noteOwner(session, "")
			return session, fmt.Errorf("gorillastore: decode session %q: %w", name, err)
		}
		session.IsNew = false
		if s.Owner != nil {
			user := s.Owner(session)
			s.items.Found(key(id), user, item.SessionID, s.LinkSessions)
			s.noteOwner(session, user)
		}
		return session, nil
	}
	return session, nil
}

// Save saves a session of at most 512 KiB and sets its cookie. Call it before writing the response body.
//
// A request that has deleted its session can save it again, for example with a flash message. The session then gets a new id.
// So does a session for which Owner returns another user, so that a copy of the old cookie doesn't get that login.
func (s *Store) Save(r *http.Request, w http.ResponseWriter, session *sessions.Session) error {
	if session.Options.MaxAge < 0 {
		next, err := s.delete(r, session)
		if err != nil {
			return err
		}
		s.deleted.Set(handle(session), deletion{weak.Make(session), secret.Hide(next)})
		http.SetCookie(w, sessions.NewCookie(session.Name(), "", session.Options))
		return nil
	}
	if err, ok := session.Values[unread{}].(error); ok {
		return err
	}
	var value bytes.Buffer
	if err := gob.NewEncoder(&value).Encode(session.Values); err != nil {
		return fmt.Errorf("gorillastore: encode session %q: %w", session.Name(), err)
	}
	owner, options := logins.Owner{Linked: s.LinkSessions}, []holdfast.Option(nil)
	if s.Owner != nil {
		owner.User = s.Owner(session)
		options = append(options, holdfast.Owner(owner.User))
	} else if s.LinkSessions {
		return errors.New("gorillastore: LinkSessions needs Owner")
	}
	if s.Profile != nil {
		owner.Profile = func() (string, string) { return s.Profile(session) }
	}
	ttl := time.Duration(min(session.Options.MaxAge, longest)) * time.Second
	if ttl == 0 {
		ttl = min(s.BrowserSession, longest*time.Second)
	}
	current, isLogin := s.currentID(session), s.isNewOwner(session, owner.User)
	if isLogin {
		current = ""
	}
	if s.LinkSessions && s.isOwn(r, session.Name(), current) {
		options = append(options, device(r))
	}
	id := cmp.Or(current, newID())
	err := s.items.Save(r.Context(), key(id), owner, value.Bytes(), ttl, current != "", options...)
	if errors.Is(err, holdfast.ErrSessionInvalid) && s.items.HasLeft(r.Context(), key(id), owner.User) {
		id = newID()
		err = s.items.Save(r.Context(), key(id), owner, value.Bytes(), ttl, false, options...)
	}
	if errors.Is(err, holdfast.ErrSessionInvalid) {
		logins.WarnDropped(r.Context())
		withdrawCookie(w, session.Name(), id)
		return nil
	}
	if err != nil {
		return logins.NameLargest(err, session.Values)
	}
	if isLogin { // only now, so that a rejected login leaves the visitor's session alone
		if _, err := s.delete(r, session); err != nil {
			return err
		}
	}
	session.ID = id
	s.noteOwner(session, owner.User)
	http.SetCookie(w, sessions.NewCookie(session.Name(), id+"."+s.items.Index(), session.Options))
	return nil
}

// handle identifies one request's copy of a session.
func handle(session *sessions.Session) string { return fmt.Sprintf("%p %s", session, key(session.ID)) }

// noteOwner records the user who owns a session under its present id.
func (s *Store) noteOwner(session *sessions.Session, user string) {
	if s.Owner != nil {
		s.owners.Set(handle(session), ownership{weak.Make(session), user})
	}
}

// isNewOwner reports whether a user has taken over a session since its request last read or saved it.
func (s *Store) isNewOwner(session *sessions.Session, user string) bool {
	last := s.owners.Get(handle(session))
	return user != "" && last.session.Value() == session && last.user != user
}

// currentID returns the id under which a session continues, or "" if it needs a new one. A deleted session keeps its field ID, which the
// application may still need.
func (s *Store) currentID(session *sessions.Session) string {
	if d := s.deleted.Get(handle(session)); d.session.Value() == session {
		return d.next.Reveal()
	}
	return session.ID
}

// isOwn reports whether an id is in the request's cookies or is new. Staff may also save the session of another user's browser.
func (s *Store) isOwn(r *http.Request, name, id string) bool {
	sent, _ := read(r, name)
	return id == "" || slices.Contains(sent, id) || s.items.IsNew(key(id))
}

// device describes the browser of a request.
func device(r *http.Request) holdfast.Option {
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	return holdfast.ForClient(cmp.Or(ip, r.RemoteAddr), r.UserAgent())
}

// Renew ends the session's id, and the next Save sets a cookie with a new one. Call Renew before a change of privileges, such as a
// login, so that a stolen or planted id becomes useless.
//
// With LinkSessions, a login moves to its new id at once, so a logout ends it under either id. If someone else has ended it, and the
// session still has an Owner, Renew returns holdfast.ErrSessionInvalid. Other sessions are deleted, and the next Save creates a new
// session with the same values, even if the old one has ended.
//
// A request that calls Renew, Items.DeleteOwned with its context, and Save stays logged in. RevokeOthers is safer: if that context has
// its own deadline, DeleteOwned also spares other requests on the same HTTP/2 connection.
func (s *Store) Renew(r *http.Request, session *sessions.Session) error {
	session.ID = s.currentID(session)
	if !s.items.HasLogin(key(session.ID)) {
		next, err := s.delete(r, session)
		if err == nil {
			session.ID = next
		}
		return err
	}
	old, id := session.ID, newID()
	s.items.PlanMove(r.Context(), key(old), key(id))
	err := s.items.FinishMove(r.Context(), key(id), nil, device(r))
	if errors.Is(err, holdfast.ErrSessionInvalid) && s.Owner(session) == "" {
		err = nil // the request has logged the user out, and continues as a guest
	}
	if err != nil {
		return err
	}
	session.ID = id
	return s.deleteOthers(r, session.Name(), old)
}

// RevokeOthers ends all sessions of a user, except that the next Save continues the request's session under a new id. Call it at a
// password change. It needs Owner.
func (s *Store) RevokeOthers(r *http.Request, session *sessions.Session, user string) error {
	if s.Owner == nil {
		return errors.New("gorillastore: RevokeOthers needs Owner")
	}
	return s.items.RevokeOthers(r.Context(), user, func(ctx context.Context) error { return s.Renew(r.WithContext(ctx), session) })
}

// delete deletes a session, and the others that the browser has under its name. It returns the id under which the request may continue:
// "", or one that rejects the session's login if someone else had ended that.
func (s *Store) delete(r *http.Request, session *sessions.Session) (next string, err error) {
	id := s.currentID(session)
	if err := s.deleteOthers(r, session.Name(), id); err != nil || id == "" {
		return "", err
	}
	err = s.items.End(r.Context(), key(id))
	if !errors.Is(err, holdfast.ErrSessionInvalid) {
		return "", err
	}
	next = newID()
	s.items.PlanMove(r.Context(), key(id), key(next))
	return next, nil
}

// deleteOthers deletes the sessions in the request's other cookies with this name. Otherwise the browser would continue with one of
// these.
func (s *Store) deleteOthers(r *http.Request, name, own string) error {
	ids, _ := read(r, name)
	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == own }) {
		if err := s.items.Delete(r.Context(), key(id)); err != nil {
			return err
		}
	}
	return nil
}

// key returns the key of the item for a session id: the SHA-256 hash of the id.
func key(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:])
}
