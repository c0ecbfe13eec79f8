package service

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// lookup reads a session from the current state of this node into v. It also checks the hash
// of the presented secret, unless that is nil because the caller has only an id. If there is no
// live session, v has only the Index.
func (s *Sessions) lookup(v *session.View, id session.ID, hash *session.SecretHash, now session.Time) (lookupResult, error) {
	raw, there, seen, err := s.machine.Get(format.SessionKey(id))
	if *v = (session.View{Index: seen.Index}); err != nil {
		return lookupResult{}, err
	}
	if !there {
		raw = dummyRecord
	}
	rec, exists, err := seen.Session(id, raw)
	if err != nil {
		return lookupResult{}, err
	}
	standing := session.SecretCurrent
	if hash != nil {
		standing = rec.SecretStatus(*hash, now)
	}
	switch {
	case !there, !exists, standing == session.SecretUnknown, s.saved.covers(&rec):
		return lookupResult{}, nil
	case !rec.LiveAt(now):
		return lookupResult{expired: rec.ExpiresAt()}, nil
	case standing == session.SecretUsedUp:
		return lookupResult{reuse: &format.ReuseBody{ID: id, Hash: *hash}}, nil
	}
	if rec.Impersonated() { // the staff member's session may have ended, and still await its removal
		if staff, err := s.lookup(new(session.View), rec.Impersonator.SessionID, nil, now); !staff.live {
			return staff, err
		}
	}
	if v.Session, v.Now = rec.Session, now; hash != nil {
		showLogin(&v.Session, hash)
	}
	return lookupResult{live: true}, nil
}

// showLogin changes the login of a session to the one that the holder of a secret may see.
// If a step-up has replaced the secret, that is the login from before the step-up.
func showLogin(of *session.Session, hash *session.SecretHash) {
	if f := of.Former(*hash); f != nil {
		of.Auth = f.Auth
	}
}

// dummyRecord is decoded if a session does not exist, so that the response time does
// not reveal whether an id exists.
var dummyRecord = format.EncodeSession(&format.SessionRecord{Session: session.Session{
	UserID: "nobody", TenantID: "nowhere", Data: []byte("{}"), Version: 1, CreatedAt: 1, UpdatedAt: 1, LastActiveAt: 1,
	IdleTimeout: time.Hour, AbsoluteExpiresAt: 2,
	Device:     session.Device{IP: "192.0.2.1", UserAgent: "nothing", FirstIP: "192.0.2.1", FirstUserAgent: "nothing"},
	SecretHash: session.SecretHash{1}, SecretSetAt: 1,
}, QueuedAt: 1})

// find returns the live session with this id, and reports whether there is one. If "hash" is
// not nil, the client has presented a secret with this hash, and it must be the session's. Use
// the Index of the returned view for the response, even if there is no session: Sessions.Index
// may still return an older index.
func (s *Sessions) find(ctx context.Context, id session.ID, hash *session.SecretHash, client session.Client, at session.Consistency) (session.View, bool, error) {
	var v session.View
	if hash != nil && s.LoggedOut(id, *hash) {
		return session.View{Index: s.machine.Index()}, false, nil
	}
	ok, err := s.lookupMetered(ctx, at, func(now session.Time) (seen lookupResult, err error) {
		seen, err = s.lookup(&v, id, hash, now)
		seen.client = client
		if err == nil {
			err = session.Hold(ctx, len(v.Session.Data)) // one session always fits, but a batch of them may not
		}
		if err != nil {
			v.Session = session.Session{}
		}
		return seen, err
	})
	return v, ok, err
}

// LoggedOut reports whether a saved logout ends the session of a token. That is certain even
// if this node lags behind: a later login of the session has given it another secret.
func (s *Sessions) LoggedOut(id session.ID, hash session.SecretHash) bool {
	if len(s.saved.list()) == 0 {
		return false
	}
	rec, there, err := s.machine.Session(id)
	return err == nil && there && rec.SecretStatus(hash, session.Time(s.log.Now())) != session.SecretUnknown && s.saved.covers(&rec)
}

// Get returns the live session of a token, or session.ErrSessionInvalid. If "touch" is
// true, the read counts as a use of the session. Get waits for that record only just before the expiry.
func (s *Sessions) Get(ctx context.Context, token session.Token, client session.Client, touch bool, at session.Consistency) (session.View, error) {
	hash := token.Hash()
	v, ok, err := s.find(ctx, token.ID, &hash, client, at)
	switch {
	case err != nil:
		return session.View{}, err
	case !ok:
		return session.View{}, session.AsOf(session.ErrSessionInvalid, v.Index)
	}
	err = s.recordUse(ctx, &v, client, touch)
	return v, err
}

// ByID returns a live session by its id, or session.ErrNotFound.
func (s *Sessions) ByID(ctx context.Context, id session.ID, at session.Consistency) (session.View, error) {
	v, ok, err := s.find(ctx, id, nil, session.Client{}, at)
	if err == nil && !ok {
		err = session.AsOf(session.ErrNotFound, v.Index)
	}
	return v, err
}

// CheckLogin returns session.ErrLoginInvalid if a logout has ended the login.
func (s *Sessions) CheckLogin(ctx context.Context, l session.Login, at session.Consistency) error {
	now, err := s.waitReadable(ctx, at)
	if err != nil {
		return err
	}
	return s.checkLogin(&l, now)
}

// LastLogout returns when a user was last logged out everywhere, alone or with all other users, or 0. It doesn't wait.
func (s *Sessions) LastLogout(user string) (session.Time, error) {
	logouts, _, err := s.machine.Logouts(&session.Login{UserID: user}, session.Time(s.log.Now()))
	return logouts.Everywhere, err
}

// Recheck returns an error if this node knows that the actor's token or login JWT, which it has accepted before, is no longer
// good. It doesn't wait.
func (s *Sessions) Recheck(a *session.Actor) error {
	now := session.Time(s.log.Now())
	if a.Login != nil {
		return s.checkLogin(a.Login, now)
	}
	var v session.View
	seen, err := s.lookup(&v, a.Session.ID, &a.Session.Hash, now)
	if err == nil && !seen.live {
		err = session.AsOf(session.ErrSessionInvalid, v.Index)
	}
	return err
}

// checkLogin checks a login against the logouts that this node knows. A rejection is right even if this
// node lags behind, because nothing undoes a logout.
func (s *Sessions) checkLogin(l *session.Login, now session.Time) error {
	if s.saved.coversLogin(l) {
		return session.ErrLoginInvalid
	}
	logouts, index, err := s.machine.Logouts(l, now)
	if err != nil {
		return err
	}
	if err := l.Check(logouts); err != nil {
		return session.AsOf(err, index)
	}
	return nil
}

// Introspect returns the sessions of several tokens. If this node does not find the
// session of a token, the session may be new. So the node waits until it is up to date,
// at most once for all tokens, and looks again.
func (s *Sessions) Introspect(ctx context.Context, q session.Introspect) (session.Introspected, error) {
	return Metered(ctx, func() (session.Introspected, error) { return s.introspect(ctx, q) })
}

func (s *Sessions) introspect(ctx context.Context, q session.Introspect) (session.Introspected, error) {
	if len(q.Tokens) > session.MaxIntrospect {
		return session.Introspected{}, session.ErrInvalidRequest.With("%d tokens are too many for one call: the limit is %d", len(q.Tokens), session.MaxIntrospect)
	}
	now, err := s.waitReadable(ctx, q.Consistency)
	if err != nil {
		return session.Introspected{}, err
	}
	all := session.Introspected{Results: make([]session.Introspection, len(q.Tokens)), Now: now, Index: s.machine.Index()}
	confirmed := q.Consistency.Strong
	var live []session.View
	var size int
	for i, token := range q.Tokens {
		if token == nil {
			continue
		}
		hash := token.Hash()
		if s.LoggedOut(token.ID, hash) {
			continue
		}
		var v session.View
		seen, err := s.lookup(&v, token.ID, &hash, now)
		if err == nil && !seen.live && !confirmed {
			// After this wait, the node is up to date for the remaining tokens as well.
			if now, err = s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
				return session.Introspected{}, err
			}
			confirmed, all.Now = true, now
			seen, err = s.lookup(&v, token.ID, &hash, now)
		}
		if err == nil && (seen.expired != 0 || seen.reuse != nil) {
			// Before this node may report that a session has expired or a secret is no
			// longer valid, it may have to commit a command. The method "find" does that.
			v, seen.live, err = s.find(ctx, token.ID, &hash, session.Client{}, session.Consistency{Strong: true})
		}
		if err != nil {
			return session.Introspected{}, err
		}
		if v.Index.Index > all.Index.Index {
			all.Index = v.Index // a client that sends this index with its next read gets no older state
		}
		if !seen.live || !session.KeyAccess(q.TenantID).Reaches(&v.Session) {
			continue
		}
		size += v.Session.ReadSize()
		if err := session.Hold(ctx, size); err != nil {
			return session.Introspected{}, err
		}
		if q.Touch {
			live = append(live, v)
		}
		all.Results[i] = session.Introspection{Active: true, Session: v.Session}
	}
	var awaited []format.Touch
	for i := range live {
		if !s.queueTouch(&live[i], session.Client{}, true, false) {
			awaited = append(awaited, touchOf(&live[i], session.Client{}))
		}
	}
	if len(awaited) == 0 {
		return all, nil
	}
	q.Touch = false
	if q.Consistency, err = s.awaitTouches(ctx, awaited); err != nil {
		return session.Introspected{}, err
	}
	return s.Introspect(ctx, q)
}
