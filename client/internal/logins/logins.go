// Package logins has what the stores for scs and gorilla/sessions share. It remembers which keys had a linked login, and moves such a
// login to a new key without undoing a logout.
package logins

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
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

// login is what this process last knew about a key. It's empty for guests and unlinked stores.
type login struct {
	user, session string
	from          string    // the old key, while a move is planned
	renewed       time.Time // when the move was planned, until the first save
}

// Found records the user of an item that was read, or "" if the item has no linked login.
func (i *Items) Found(key, user, session string) {
	if user != "" || i.HasLogin(key) {
		i.logins.Set(key, login{user: user, session: session})
	}
}

// HasLogin reports whether a key had a linked login when it was last read or saved, even if that login has ended since.
func (i *Items) HasLogin(key string) bool { return i.logins.Get(key).user != "" }

// PlanMove records that a key is to continue the login of another.
func (i *Items) PlanMove(from, to string) {
	l := i.logins.Get(from)
	l.from, l.renewed = from, time.Now()
	i.logins.Set(to, l)
}

// FinishMove executes the move to a key, if one is planned. After an error, the move stays planned.
func (i *Items) FinishMove(ctx context.Context, key string, value []byte, options ...holdfast.Option) error {
	l := i.logins.Get(key)
	if l.from == "" {
		return nil
	}
	err := i.Move(ctx, l.from, l.session, key, value, unsavedTTL, append(options, holdfast.Owner(l.user))...)
	if err == nil {
		i.logins.Set(key, login{user: l.user, renewed: l.renewed})
	}
	return err
}

// Save stores a session, and links it unless user is "". With mustExist, it returns holdfast.ErrSessionInvalid if the session has
// ended. The exception is a password change: a request that has moved a login and then logged its user out everywhere stays logged in.
func (i *Items) Save(ctx context.Context, key, user string, value []byte, ttl time.Duration, mustExist bool, options ...holdfast.Option) error {
	if err := i.FinishMove(ctx, key, value); err != nil {
		return err
	}
	l := i.logins.Get(key)
	changesPassword := !l.renewed.IsZero() && logouts.Of(i.Items).Has(ctx, l.user, l.renewed)
	if mustExist && !changesPassword {
		options = append(options, holdfast.IfMatch("*"))
	}
	if user != "" {
		options = append(options, holdfast.LinkSession())
	}
	_, err := i.Set(ctx, key, value, ttl, options...)
	if errors.Is(err, holdfast.ErrVersionConflict) {
		return holdfast.ErrSessionInvalid
	}
	if err == nil && (user != l.user || !l.renewed.IsZero()) {
		i.Found(key, user, "")
	}
	return err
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
