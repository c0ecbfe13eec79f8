package web

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/servicekey"
)

const (
	// repeatedLoginTime is how long a second, equal login by the same browser counts as a repetition.
	repeatedLoginTime = time.Minute
	// lateTime is how long after a login's response new requests with the old token set no cookie. A browser that sends the old token
	// after that has lost the response, as at a double click, and needs a new session for the login form.
	lateTime = 5 * time.Second
	// firstLoginTimeout is how long a repeated login waits for the result of the first one.
	firstLoginTimeout = 5 * time.Second
	pause             = 50 * time.Millisecond // between two checks whether the first login has a result
)

// createOnce creates a session that replaces the browser's previous session, whose token is the argument "old".
//
// After a double click on "Log in", the browser sends the same login twice, both times with the old token. The second
// call then returns the session of the first call. It must not create another session: the first call has ended the
// anonymous session and moved its data, so the second session would lack this data.
//
// The first call creates an item, whose name is a hash of the old token. When it has created the session, it stores the
// new token in the item. The second call finds the item and waits for the new token.
//
// The new token is encrypted with a key that is derived from the old token, the login, and the service key. The cluster
// stores only a hash of the service key. So an attacker who has the old token can't decrypt the new token, neither with a
// stolen disk nor by logging in as another user.
//
// Calls do not share a session if the login is anonymous, because it does not prove who the user is, or if the client
// has no service key.
func (s *Sessions) createOnce(ctx context.Context, old string, session holdfast.NewSession, about []holdfast.Option) (*holdfast.Created, error) {
	login, err := json.Marshal(session)
	key := servicekey.Of(s.hf)
	if old == "" || session.UserID == "" || key == "" || err != nil || ctx.Err() != nil {
		return s.create(ctx, old, session, about) // if the login could not be encoded or ctx has ended, this returns the error
	}
	// At the second click, the browser cancels its first request. That request must still store its result, or delete its item.
	lasting := context.WithoutCancel(ctx)
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		lasting, cancel = context.WithDeadline(lasting, deadline)
		defer cancel()
	}
	name, seal := signInName(old), sealer(key, old, login)
	_, err = s.signIns.Set(lasting, name, nil, repeatedLoginTime, holdfast.IfAbsent())
	if errors.Is(err, holdfast.ErrVersionConflict) {
		_ = s.signIns.Touch(ctx, name, repeatedLoginTime) // restarts lateTime
		first, err := s.awaitFirstLogin(ctx, name, seal, about)
		switch {
		case errors.Is(err, holdfast.ErrNotFound): // this login is the first now
			return s.createOnce(ctx, old, session, about)
		case err != nil:
			return s.create(ctx, old, session, about)
		}
		return first, nil
	}
	if err = s.unlessOptional(ctx, err); err != nil {
		return nil, err
	}
	// A request that is already canceled must not begin the login. The browser would lose its old session, and not get the new one.
	creating := lasting
	if ctx.Err() != nil {
		creating = ctx
	}
	created, err := s.create(creating, old, session, about)
	if err != nil {
		_ = s.signIns.Delete(context.WithoutCancel(ctx), name) // otherwise the next attempt would wait for this one
		return nil, err
	}
	_, _ = s.signIns.Set(lasting, name, seal.Seal(nil, nil, []byte(created.Token), nil), repeatedLoginTime)
	return created, nil
}

// create adds the defaults of this site to a session, and creates it.
func (s *Sessions) create(ctx context.Context, old string, session holdfast.NewSession, about []holdfast.Option) (*holdfast.Created, error) {
	options := slices.Concat(about, []holdfast.Option{holdfast.Replaces(old)})
	if session.Auth == nil && session.UserID != "" {
		session.Auth = &holdfast.Auth{Time: time.Now()}
	}
	if session.WritableKeys == nil {
		session.WritableKeys = s.config.BrowserWritable
	}
	return s.hf.Create(ctx, session, options...)
}

// wasReplaced reports whether a login has replaced this token during a request, or at most lateTime before it arrived.
func (s *Sessions) wasReplaced(ctx context.Context, token string, arrived time.Time) (bool, error) {
	if token == "" || servicekey.Of(s.hf) == "" {
		return false, nil
	}
	item, err := s.signIns.Get(ctx, signInName(token), holdfast.Strong())
	if err != nil {
		return false, s.unlessOptional(ctx, err)
	}
	return repeatedLoginTime-item.TTL <= time.Since(arrived)+lateTime, nil
}

// restartLateTime makes lateTime count from a login's response, if the handler took long after the login.
func (s *Sessions) restartLateTime(ctx context.Context, v *requestState) {
	if login := v.login.Load(); login != nil && time.Since(login.at) > time.Second {
		_ = s.signIns.Touch(ctx, signInName(login.old), repeatedLoginTime) // the login itself has succeeded
	}
}

// signInName returns the name of the item for the login that replaces a token. All clients use the same name.
func signInName(old string) string {
	sum := sha256.Sum256([]byte(old))
	return hex.EncodeToString(sum[:])
}

// unlessOptional returns the error of a call for an item of a login only if no node can answer. After any other error,
// the login continues without the item.
func (s *Sessions) unlessOptional(ctx context.Context, err error) error {
	if errors.Is(err, holdfast.ErrUnavailable) {
		return err
	}
	if errors.Is(err, holdfast.ErrForbidden) {
		s.warnOnce(ctx, "double clicks and late responses can undo logins: give the service key the namespace holdfast.sign-ins")
	}
	return nil
}

// awaitFirstLogin waits for the result of the first login, which the current request repeats, and returns its session. It
// returns holdfast.ErrNotFound if the first login failed, and another error if that login takes too long, if it was a different
// login, or if its session has ended.
func (s *Sessions) awaitFirstLogin(ctx context.Context, name string, seal cipher.AEAD, about []holdfast.Option) (*holdfast.Created, error) {
	ctx, cancel := context.WithTimeout(ctx, firstLoginTimeout)
	defer cancel()
	for {
		item, err := s.signIns.Get(ctx, name, holdfast.Strong())
		if err != nil {
			return nil, err
		}
		if len(item.Value) > 0 {
			token, err := seal.Open(nil, nil, item.Value, nil)
			if err != nil {
				return nil, err
			}
			user := s.hf.Session(string(token), about...)
			session, err := user.Get(ctx, holdfast.Strong())
			if err != nil {
				return nil, err
			}
			return &holdfast.Created{Token: string(token), Session: session, Index: user.Index()}, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
	}
}

// sealer returns a cipher that generates its own nonces. Its key is derived from the service key, the old token, and the
// login.
func sealer(serviceKey, old string, login []byte) cipher.AEAD {
	key, err := hkdf.Key(sha256.New, []byte(old), []byte(serviceKey), "holdfast sign-in "+string(login), 32)
	if err != nil {
		panic(err) // impossible: HKDF can derive 32 bytes
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // impossible: the key has 32 bytes
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // impossible: the cipher is AES
	}
	return aead
}
