// Package logins has what the stores for scs and gorilla/sessions share, above all the rule of decision 68: a request can't save a linked
// login that has ended since it read it, under any key. A request that has itself ended that user's sessions may log in again under a
// new key.
package logins

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"log/slog"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/logouts"
	"github.com/holdfastdb/holdfast/client/internal/recent"
)

// unsavedTTL is how long a login lives under its new key unless the request saves it.
const unsavedTTL = 5 * time.Minute

// Items are the items of a store.
type Items struct {
	*holdfast.Items
	logins recent.Map[login]
}

// login is what this process last knew about a key. It's empty for guests.
type login struct {
	user, session string
	linked        bool

	// The other fields are set only while the key is new: one request has made it, and no request has read it.
	since  time.Time       // when the request last moved or saved the login
	from   string          // the old key, while a move is planned
	moved  bool            // the login has moved to this key, and hasn't been saved since
	mover  logouts.Request // has moved the login
	spared bool            // the request had ended the user's sessions before the move
}

func (l login) isNew() bool { return !l.since.IsZero() }

// Owner describes whose session a store saves.
type Owner struct {
	User    string // "" for a guest
	Linked  bool
	Profile func() (email, name string) // may be nil
}

// Found records the user of an item that was read. An unlinked store may pass "" instead.
func (i *Items) Found(key, user, session string, linked bool) {
	i.remember(key, login{user: user, session: session, linked: linked})
}

func (i *Items) remember(key string, l login) {
	if l.user != "" {
		i.logins.Set(key, l)
	} else if i.logins.Get(key).user != "" {
		i.logins.Set(key, login{})
	}
}

// HasLogin reports whether a key had a linked login when it was last read or saved, even if that login has ended since.
func (i *Items) HasLogin(key string) bool { return i.logins.Get(key).linked }

// IsNew reports whether a request has made the key of a login, and no request has read it.
func (i *Items) IsNew(key string) bool { return i.logins.Get(key).isNew() }

// endedBy reports whether the request of ctx has itself ended the sessions of a login's user. Between a move and the next save, a
// logout also counts if only its connection is known.
func (i *Items) endedBy(ctx context.Context, l login) bool {
	log, request := logouts.Of(i.Items), logouts.RequestOf(ctx)
	if l.spared || log.Has(request, l.user, l.since) {
		return true
	}
	return l.moved && (log.Has(l.mover, l.user, l.since) || log.MayHave(request, l.user, l.since))
}

// HasLeft reports whether the request of ctx has ended the login under a key, and continues as a guest or as another user.
func (i *Items) HasLeft(ctx context.Context, key, user string) bool {
	l := i.logins.Get(key)
	return l.user != user && i.endedBy(ctx, l)
}

// PlanMove records that a new key is to continue the login of another.
func (i *Items) PlanMove(ctx context.Context, from, to string) {
	l := i.logins.Get(from)
	l.spared = i.endedBy(ctx, l)
	l.from = cmp.Or(l.from, from) // an earlier move may have failed
	l.since, l.moved, l.mover = time.Now(), true, logouts.RequestOf(ctx)
	logouts.Of(i.Items).Track(l.mover, l.user)
	i.logins.Set(to, l)
}

// FinishMove executes the move to a key, if one is planned. It returns holdfast.ErrSessionInvalid if someone else has ended the login.
// After an error, the move stays planned.
func (i *Items) FinishMove(ctx context.Context, key string, value []byte, options ...holdfast.Option) error {
	l := i.logins.Get(key)
	if l.from == "" {
		return nil
	}
	err := i.Move(ctx, l.from, l.session, key, value, unsavedTTL, append(options, holdfast.Owner(l.user))...)
	if errors.Is(err, holdfast.ErrSessionInvalid) && i.endedBy(ctx, l) {
		err = nil // the save logs the user in again
	}
	if err == nil {
		l.from, l.session = "", ""
		i.logins.Set(key, l)
	}
	return err
}

// Save stores a session. With mustExist, it returns holdfast.ErrSessionInvalid if the session has ended, unless the key is new and the
// rule allows the save.
func (i *Items) Save(
	ctx context.Context, key string, owner Owner, value []byte, ttl time.Duration, mustExist bool, options ...holdfast.Option,
) error {
	l := i.logins.Get(key)
	mayCreate := !mustExist || l.isNew() && (owner.User != l.user || i.endedBy(ctx, l))
	err := i.FinishMove(ctx, key, value)
	if err != nil && (!mayCreate || !errors.Is(err, holdfast.ErrSessionInvalid)) {
		return err
	}
	if !mayCreate {
		options = append(options, holdfast.IfMatch("*"))
	}
	if owner.Linked && owner.User != "" {
		options = append(append(options, holdfast.LinkSession()), profileOf(owner)...)
	}
	_, err = i.Set(ctx, key, value, ttl, options...)
	if errors.Is(err, holdfast.ErrVersionConflict) {
		return holdfast.ErrSessionInvalid
	}
	if err != nil {
		return err
	}
	saved := login{user: owner.User, linked: owner.Linked}
	if l.isNew() || !mustExist {
		saved.since = time.Now()
	}
	if saved.isNew() || saved.user != l.user {
		i.remember(key, saved)
	}
	return nil
}

// profileOf returns the option that sets an owner's profile. If the application's function panics, the session keeps the profile it has.
func profileOf(owner Owner) []holdfast.Option {
	if owner.Profile == nil {
		return nil
	}
	defer func() {
		if cause := recover(); cause != nil {
			slog.Warn("the session store's Profile function panicked: saving the login without a profile", "panic", cause)
		}
	}()
	return []holdfast.Option{holdfast.Profile(owner.Profile())}
}

// WarnDropped logs that a store ignores a save, for which Save has returned holdfast.ErrSessionInvalid.
func WarnDropped(ctx context.Context) {
	slog.WarnContext(ctx, "session not saved: a logout, a revocation, a key change, or its expiry has ended it during the request")
}

// End deletes a session. It returns holdfast.ErrSessionInvalid if the key had a linked login that someone else has ended, because the
// request must not save that login under a new key.
func (i *Items) End(ctx context.Context, key string) error {
	l := i.logins.Get(key)
	if !l.linked || i.endedBy(ctx, l) {
		return i.Delete(ctx, key)
	}
	err := i.Delete(ctx, key, holdfast.IfMatch("*"))
	if errors.Is(err, holdfast.ErrVersionConflict) {
		return holdfast.ErrSessionInvalid
	}
	if err == nil {
		logouts.Of(i.Items).NoteOwn(logouts.RequestOf(ctx), l.user)
	}
	return err
}

// RevokeOthers ends a user's sessions, and calls renew with a context that may move the request's login to a new key nevertheless.
func (i *Items) RevokeOthers(ctx context.Context, user string, renew func(context.Context) error) error {
	ctx, cancel := logouts.Isolate(ctx)
	defer cancel()
	if _, err := i.DeleteOwned(ctx, user); err != nil {
		return err
	}
	return renew(ctx)
}

// NameLargest adds the name of a session's largest field to an error about the session's size. It returns other errors unchanged.
func NameLargest[K comparable](err error, values map[K]any) error {
	if !errors.Is(err, &holdfast.Error{Code: holdfast.CodePayloadTooLarge}) {
		return err
	}
	named, most := err, 0
	for name, value := range values {
		var encoded bytes.Buffer
		if gob.NewEncoder(&encoded).Encode(&value) == nil && encoded.Len() > most {
			most = encoded.Len()
			named = fmt.Errorf("%w (the session's largest field is %#v, with %d bytes)", err, name, most)
		}
	}
	return named
}
