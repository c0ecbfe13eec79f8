// Package scsstore is a store for github.com/alexedwards/scs/v2 in Holdfast:
//
//	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR and HOLDFAST_KEY
//	sessions := scs.New()
//	sessions.Store = scsstore.New(hf.Items("shop"))
//
// If a session is destroyed, renewed or expires during a request, that request cannot restore it: its commit is dropped
// with a warning in the log. Many other stores would save the session again and undo the logout. There is one exception: if the
// request calls RenewToken, the session is saved again under a new token. Store.LinkSessions and Store.Renew prevent this.
//
// The cluster only gets the SHA-256 hash of a token. Do not set scs's own option HashTokenInStore: Iterate could then not
// end sessions. The encoded data of a session may have up to 512 KiB.
package scsstore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"github.com/alexedwards/scs/v2"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/logins"
)

// longest is the maximum lifetime of an item: 400 days, like that of a cookie.
const longest = 400 * 24 * time.Hour

// Store is an scs.CtxStore and an scs.IterableCtxStore.
type Store struct {
	// Local makes FindCtx read from any node without asking the leader. This is faster, but a request may miss what
	// another process has written in the last milliseconds. Use it if there is only one process, or if the load balancer
	// always sends a browser to the same process. Set it before the first request.
	Local bool
	// Owner returns the id of the user to whom a session belongs. Its argument is the session's data, as encoded by the
	// session manager's Codec. Items.DeleteOwned can then end all sessions of a user in one step. Default: sessions have
	// no owner. Set it before the first request.
	Owner func(data []byte) string
	// LinkSessions makes each session with an Owner a Holdfast session, which operators can see and end. If someone else
	// ends such a login during a request, that request's Renew, RenewToken, and Destroy return holdfast.ErrSessionInvalid,
	// so that no new token undoes the logout. After Destroy, treat this error as success. Set it before the first request.
	LinkSessions bool
	// Profile returns the email address and the name of a linked session's user, by which operators find that user. Return only an
	// address that you have verified, because anyone can enter another person's. Each commit calls it, and logs a panic
	// instead of failing. Default: sessions have neither. Set it before the first request.
	Profile func(data []byte) (email, name string)

	items   *logins.Items
	tokens  tokens
	deleted deletions
}

// New returns a store that keeps sessions in a namespace of items. Nothing else should use this namespace.
func New(items *holdfast.Items) *Store { return &Store{items: &logins.Items{Items: items}} }

// stored is the prefix of the keys that All returns instead of tokens. The rest of such a key is the hash of the token.
// The key can be used to delete or overwrite the session, but not to read it.
const stored = "sha256:"

// key returns the key of the item for a token: the SHA-256 hash of the token.
func key(token string) string {
	if hash, ok := strings.CutPrefix(token, stored); ok {
		return hash
	}
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// FindCtx returns the data of the session with this token.
func (s *Store) FindCtx(ctx context.Context, token string) (b []byte, found bool, err error) {
	if strings.HasPrefix(token, stored) {
		return nil, false, nil // refuse a hash, which may have been read from a stolen disk
	}
	var options []holdfast.Option
	if !s.Local {
		options = append(options, holdfast.Strong())
	}
	name := key(token)
	item, err := s.items.Get(ctx, name, options...)
	if errors.Is(err, holdfast.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	s.tokens.note(ctx, name, token)
	user := ""
	if s.LinkSessions && s.Owner != nil {
		user = s.Owner(item.Value)
	}
	s.items.Found(name, user, item.SessionID, s.LinkSessions)
	return item.Value, true, nil
}

// CommitCtx stores the data of a session until expiry, rounded up to a second. Session managers call it at the end of a
// request.
//
// If this Store has found or stored the token before, but the cluster no longer has the session, another request has
// ended it. CommitCtx then stores nothing, logs a warning, and returns nil. There is one exception: if the token was deleted with the
// same ctx, the request itself has deleted the session, and CommitCtx stores it again.
func (s *Store) CommitCtx(ctx context.Context, token string, b []byte, expiry time.Time) error {
	if ctx.Value(renewing{}) != nil {
		err := s.items.FinishMove(ctx, key(token), b)
		if errors.Is(err, holdfast.ErrSessionInvalid) && s.Owner(b) == "" {
			return nil // the request has logged the user out, and continues as a guest
		}
		return nameLargest(err, b)
	}
	return s.set(ctx, token, b, expiry, !s.deleted.take(ctx, key(token)) && s.tokens.has(key(token)))
}

func (s *Store) set(ctx context.Context, token string, b []byte, expiry time.Time, mustExist bool) error {
	ttl := min(time.Until(expiry), longest)
	if ttl <= 0 {
		return s.delete(ctx, token)
	}
	owner, options := logins.Owner{Linked: s.LinkSessions}, []holdfast.Option(nil)
	if s.Owner != nil {
		owner.User = s.Owner(b)
		options = append(options, holdfast.Owner(owner.User))
	} else if s.LinkSessions {
		return errors.New("scsstore: LinkSessions needs Owner")
	}
	if s.Profile != nil {
		owner.Profile = func() (string, string) { return s.Profile(b) }
	}
	err := s.items.Save(ctx, key(token), owner, b, ttl, mustExist || strings.HasPrefix(token, stored), options...)
	if errors.Is(err, holdfast.ErrSessionInvalid) {
		logins.WarnDropped(ctx)
		return nil
	}
	if err == nil {
		s.tokens.note(ctx, key(token), token)
	}
	return nameLargest(err, b)
}

// nameLargest adds the largest field to an error about a session's size, if the data comes from scs's default codec.
func nameLargest(err error, b []byte) error {
	if err == nil {
		return nil
	}
	_, values, _ := scs.GobCodec{}.Decode(b)
	return logins.NameLargest(err, values)
}

// renewing is a key in the contexts that Renew passes to the session manager.
type renewing struct{}

// Renew replaces manager.RenewToken. With LinkSessions, a login moves to its new token at once, so a logout ends it under either
// token. If someone else has ended it, and the session still has an Owner, Renew returns holdfast.ErrSessionInvalid. RenewToken ends
// the login and the commit creates another, which undoes a logout between the two.
//
// A request that calls Renew, and then Items.DeleteOwned with its context, stays logged in. RevokeOthers is safer: if that context has
// its own deadline, DeleteOwned also spares other requests on the same HTTP/2 connection.
func (s *Store) Renew(ctx context.Context, manager *scs.SessionManager) error {
	old := key(manager.Token(ctx))
	if !s.items.HasLogin(old) {
		return manager.RenewToken(ctx)
	}
	ctx = context.WithValue(ctx, renewing{}, true)
	if err := manager.RenewToken(ctx); err != nil {
		return err
	}
	next := manager.Token(ctx)
	s.items.PlanMove(ctx, old, key(next))
	s.tokens.note(ctx, key(next), next)
	_, _, err := manager.Commit(ctx)
	return err
}

// RevokeOthers ends all sessions of a user, except that the request's session continues under a new token. Call it at a password
// change. It needs Owner.
func (s *Store) RevokeOthers(ctx context.Context, manager *scs.SessionManager, user string) error {
	if s.Owner == nil {
		return errors.New("scsstore: RevokeOthers needs Owner")
	}
	return s.items.RevokeOthers(ctx, user, func(ctx context.Context) error { return s.Renew(ctx, manager) })
}

// DeleteCtx deletes a session. It returns no error if the session does not exist, except as LinkSessions describes.
func (s *Store) DeleteCtx(ctx context.Context, token string) error {
	if ctx.Value(renewing{}) != nil {
		return nil // the move deletes the old key
	}
	if strings.HasPrefix(token, stored) || !s.items.HasLogin(key(token)) {
		return s.delete(ctx, token)
	}
	err := s.items.End(ctx, key(token))
	if err == nil {
		s.deleted.note(ctx, key(token))
	}
	return err
}

func (s *Store) delete(ctx context.Context, token string) error {
	if token == "" {
		return nil // the session was never committed
	}
	err := s.items.Delete(ctx, key(token))
	if err == nil {
		s.deleted.note(ctx, key(token))
	}
	return err
}

// AllCtx returns the data of all sessions, for SessionManager.Iterate. It reads each session separately, so it suits
// thousands of sessions but not millions. The cluster does not store tokens, so the keys of the map contain hashes. The
// methods Destroy and Commit of the session manager work with these keys. Only the session of the request of ctx has
// its token as the key, so a loop can recognize it.
func (s *Store) AllCtx(ctx context.Context) (map[string][]byte, error) {
	all := make(map[string][]byte)
	for next, more := "", true; more; more = next != "" {
		page, err := s.items.Keys(ctx, holdfast.Strong(), holdfast.Limit(200), holdfast.After(next))
		if err != nil {
			return nil, err
		}
		for _, key := range page.Keys {
			item, err := s.items.Get(ctx, key)
			switch {
			case err == nil:
				all[s.tokens.nameFor(ctx, key)] = item.Value
			case !errors.Is(err, holdfast.ErrNotFound): // a session that has ended since the listing is left out
				return nil, err
			}
		}
		next = page.Next
	}
	return all, nil
}

// Find is FindCtx without a context.
func (s *Store) Find(token string) (b []byte, found bool, err error) {
	return s.FindCtx(context.Background(), token)
}

// Commit stores the data of a session until expiry, even if the token was deleted before. Session managers call
// CommitCtx instead.
func (s *Store) Commit(token string, b []byte, expiry time.Time) error {
	return s.set(context.Background(), token, b, expiry, false)
}

// Delete deletes a session, if it exists. Session managers call DeleteCtx instead.
func (s *Store) Delete(token string) error { return s.delete(context.Background(), token) }

// All is AllCtx without a context.
func (s *Store) All() (map[string][]byte, error) { return s.AllCtx(context.Background()) }
