// Package gorillastore is a store for github.com/gorilla/sessions in Holdfast:
//
//	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR and HOLDFAST_KEY
//	store := gorillastore.New(hf.Items("shop"))
//	session, err := store.Get(r, "session")
//
// The cookie contains a random id with 256 bits, so no secret keys are needed. The cluster only gets the SHA-256 hash of
// the id.
//
// If a session is deleted or expires during a request, that request cannot restore it: its changes are dropped without
// an error. Many other stores would save the session again and undo the logout.
package gorillastore

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/gob"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/logins"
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
	// one step. Default: sessions have no owner.
	Owner func(*sessions.Session) string
	// LinkSessions makes each session with an Owner a Holdfast session, which operators can see and end. The device's
	// address is the request's RemoteAddr.
	LinkSessions bool
	// Profile returns the email address and the name of a linked session's user, by which operators find that user. Return only an
	// address that you have verified, because anyone can enter another person's. Default: sessions have neither.
	Profile func(*sessions.Session) (email, name string)

	items *logins.Items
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
	ids, indexes := read(r, name)
	for _, id := range ids {
		item, err := s.items.Get(r.Context(), key(id), indexes...)
		if errors.Is(err, holdfast.ErrNotFound) {
			continue // the new session gets another id, because an attacker may have chosen this one
		}
		session.ID = id
		if err != nil {
			session.Values[unread{}] = err
			return session, err
		}
		if err := gob.NewDecoder(bytes.NewReader(item.Value)).Decode(&session.Values); err != nil {
			return session, fmt.Errorf("gorillastore: decode session %q: %w", name, err)
		}
		session.IsNew = false
		if s.LinkSessions && s.Owner != nil {
			s.items.Found(key(id), s.Owner(session), item.SessionID)
		}
		return session, nil
	}
	return session, nil
}

// Save saves a session of at most 512 KiB and sets its cookie. Call it before writing the response body.
func (s *Store) Save(r *http.Request, w http.ResponseWriter, session *sessions.Session) error {
	if session.Options.MaxAge < 0 {
		if err := s.delete(r, session); err != nil {
			return err
		}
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
	user, options := "", []holdfast.Option(nil)
	if s.Owner != nil {
		user = s.Owner(session)
		options = append(options, holdfast.Owner(user))
	} else if s.LinkSessions {
		return errors.New("gorillastore: LinkSessions needs Owner")
	}
	if s.LinkSessions {
		options = append(options, device(r))
	} else {
		user = ""
	}
	if user != "" && s.Profile != nil {
		options = append(options, holdfast.Profile(s.Profile(session)))
	}
	ttl := time.Duration(min(session.Options.MaxAge, longest)) * time.Second
	if ttl == 0 {
		ttl = min(s.BrowserSession, longest*time.Second)
	}
	id := cmp.Or(session.ID, newID())
	err := s.items.Save(r.Context(), key(id), user, value.Bytes(), ttl, session.ID != "", options...)
	if errors.Is(err, holdfast.ErrSessionInvalid) {
		return nil // the session has ended
	}
	if err != nil {
		return logins.NameLargest(err, session.Values)
	}
	session.ID = id
	http.SetCookie(w, sessions.NewCookie(session.Name(), id+"."+s.items.Index(), session.Options))
	return nil
}

// device describes the browser of a request.
func device(r *http.Request) holdfast.Option {
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	return holdfast.ForClient(cmp.Or(ip, r.RemoteAddr), r.UserAgent())
}

// Renew ends the session's id, and the next Save sets a cookie with a new one. Call Renew before a change of privileges, such as a
// login, so that a stolen or planted id becomes useless.
//
// With LinkSessions, a login moves to its new id at once, so a logout ends it under either id. If it has already ended, and the
// session still has an Owner, Renew returns holdfast.ErrSessionInvalid.
//
// After a password change, you can log the user out everywhere except in this browser. Make three calls in this order: Renew,
// Items.DeleteOwned with the request's context, and Save.
//
// Other sessions are deleted, and the next Save creates a new session with the same values, even if the old one has ended.
func (s *Store) Renew(r *http.Request, session *sessions.Session) error {
	if !s.items.HasLogin(key(session.ID)) {
		return s.abandon(r, session)
	}
	old, id := session.ID, newID()
	s.items.PlanMove(key(old), key(id))
	err := s.items.FinishMove(r.Context(), key(id), nil, device(r))
	if errors.Is(err, holdfast.ErrSessionInvalid) && s.Owner(session) == "" {
		return s.abandon(r, session) // the request has logged the user out, and continues as a guest
	}
	if err != nil {
		return err
	}
	session.ID = id
	return s.deleteOthers(r, session.Name(), old)
}

// abandon deletes a session, so that the next Save creates another.
func (s *Store) abandon(r *http.Request, session *sessions.Session) error {
	err := s.delete(r, session)
	if err == nil {
		session.ID = ""
	}
	return err
}

// delete deletes a session, and the others that the browser has under its name.
func (s *Store) delete(r *http.Request, session *sessions.Session) error {
	if err := s.deleteOthers(r, session.Name(), session.ID); err != nil || session.ID == "" {
		return err
	}
	return s.items.Delete(r.Context(), key(session.ID))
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
