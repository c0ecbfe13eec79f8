// Package scsstore is a store for github.com/alexedwards/scs/v2 in Holdfast:
//
//	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR and HOLDFAST_KEY
//	sessions := scs.New()
//	sessions.Store = scsstore.New(hf.Items("shop"))
//
// If a session is destroyed, renewed or expires during a request, that request cannot restore it: its commit is dropped
// without an error. Many other stores would save the session again and undo the logout. There is one exception: if the
// request calls RenewToken, the session is saved again under a new token, unless Store.LinkSessions is set.
//
// The cluster only gets the SHA-256 hash of a token. Do not set scs's own option HashTokenInStore: Iterate could then not
// end sessions. The encoded data of a session may have up to 64 KiB.
package scsstore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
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
	// LinkSessions makes each session with an Owner a Holdfast session, which operators can see and end. If such a login
	// ends during a request, that request's RenewToken and Destroy return holdfast.ErrSessionInvalid, so that no new
	// token undoes the logout. Set it before the first request.
	LinkSessions bool

	items   *holdfast.Items
	found   recent
	logins  recent // the keys that had a linked session when they were found
	deleted deletions
}

// New returns a store that keeps sessions in a namespace of items. Nothing else should use this namespace.
func New(items *holdfast.Items) *Store { return &Store{items: items} }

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
	item, err := s.items.Get(ctx, key(token), options...)
	if errors.Is(err, holdfast.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	s.found.add(key(token))
	if s.LinkSessions && s.Owner != nil && s.Owner(item.Value) != "" {
		s.logins.add(key(token))
	}
	return item.Value, true, nil
}

// CommitCtx stores the data of a session until expiry, rounded up to a second. Session managers call it at the end of a
// request.
//
// If this Store has found or stored the token before, but the cluster no longer has the session, another request has
// ended it. CommitCtx then stores nothing and returns nil. There is one exception: if the token was deleted with the
// same ctx, the request itself has deleted the session, and CommitCtx stores it again.
func (s *Store) CommitCtx(ctx context.Context, token string, b []byte, expiry time.Time) error {
	if !s.deleted.take(ctx, key(token)) && s.found.has(key(token)) {
		return s.set(ctx, token, b, expiry, holdfast.IfMatch("*"))
	}
	return s.set(ctx, token, b, expiry)
}

func (s *Store) set(ctx context.Context, token string, b []byte, expiry time.Time, options ...holdfast.Option) error {
	ttl := min(time.Until(expiry), longest)
	if ttl <= 0 {
		return s.delete(ctx, token)
	}
	if strings.HasPrefix(token, stored) {
		options = append(options, holdfast.IfMatch("*"))
	}
	if s.Owner != nil {
		options = append(options, holdfast.Owner(s.Owner(b)))
	} else if s.LinkSessions {
		return errors.New("scsstore: LinkSessions needs Owner")
	}
	if s.LinkSessions {
		options = append(options, holdfast.LinkSession())
	}
	_, err := s.items.Set(ctx, key(token), b, ttl, options...)
	if errors.Is(err, holdfast.ErrVersionConflict) {
		return nil // the session has ended
	}
	if err == nil {
		s.found.add(key(token))
	}
	return err
}

// DeleteCtx deletes a session. It returns no error if the session does not exist, except as LinkSessions describes.
func (s *Store) DeleteCtx(ctx context.Context, token string) error {
	if strings.HasPrefix(token, stored) || !s.logins.has(key(token)) {
		return s.delete(ctx, token)
	}
	err := s.delete(ctx, token, holdfast.IfMatch("*"))
	if errors.Is(err, holdfast.ErrVersionConflict) {
		return holdfast.ErrSessionInvalid
	}
	return err
}

func (s *Store) delete(ctx context.Context, token string, options ...holdfast.Option) error {
	if token == "" {
		return nil // the session was never committed
	}
	err := s.items.Delete(ctx, key(token), options...)
	if err == nil {
		s.deleted.note(ctx, key(token))
	}
	return err
}

// AllCtx returns the data of all sessions, for SessionManager.Iterate. It reads each session separately, so it suits
// thousands of sessions but not millions. The cluster does not store tokens, so the keys of the map contain hashes. The
// methods Destroy and Commit of the session manager work with these keys.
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
				all[stored+key] = item.Value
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
	return s.set(context.Background(), token, b, expiry)
}

// Delete deletes a session, if it exists. Session managers call DeleteCtx instead.
func (s *Store) Delete(token string) error { return s.delete(context.Background(), token) }

// All is AllCtx without a context.
func (s *Store) All() (map[string][]byte, error) { return s.AllCtx(context.Background()) }
