package fsm

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// create starts a new session. If the actor presents the token of a live session, that
// session ends in the same command. The new session never keeps the old token, which
// prevents session fixation.
//
// Version 1 rejects a new session for a user who already has maxUserSessions. Version 2
// can end some of these sessions instead, and can create a session in which the actor acts for
// another user. In version 3, the proposing node guarantees that the data is canonical.
// Version 5 dates the session by its login JWT even if that JWT has no time of authentication.
func (e *entry) create(env *format.Envelope) format.Reply {
	e.creation = format.CreateBody{}
	body := &e.creation
	e.decodeBody(env, body)
	if env.Version > 1 && body.Reason != "" {
		return e.impersonate(env, body)
	}
	a := env.Actor
	if c := e.mayCreate(env, body); c != format.CodeOK {
		return reject(c)
	}
	var shown *format.SessionRecord
	if h, ok := e.actorSession(a); ok {
		shown = &h
	} else if a.Session != nil {
		e.endReused(a.Session.ID, a.Session.Hash, a.Client) // an invalid token does not prevent a login
	}
	if a.Login == nil && shown != nil && shown.UserID != "" && shown.UserID != body.UserID {
		return reject(format.CodeForbidden)
	}
	if a.Login == nil && shown != nil && shown.Impersonated() {
		return reject(format.CodeImpersonated) // the new session would be like one of the user
	}
	if _, there := e.session(body.ID); there {
		// Session ids are random, so an existing id means that this command was executed before
		// and that its stored outcome was deleted since. A create never overwrites a session.
		return reject(format.CodeOutcomeUnknown)
	}
	rec, err := e.newSession(env, body, shown)
	if err != nil {
		return rejectError(err)
	}
	evicted, rejection := e.makeRoom(env.Version, body, shown)
	if rejection.Code != format.CodeOK {
		return rejection
	}

	if shown != nil {
		e.end(shown, session.EventRevoked, reasonReplaced)
	}
	for i := range evicted {
		e.end(&evicted[i], session.EventEvicted, reasonLimit)
	}
	e.add(&rec, "")
	return sessionReply(&rec)
}

// mayCreate checks that the caller may create this session.
func (e *entry) mayCreate(env *format.Envelope, b *format.CreateBody) format.Code {
	a := env.Actor
	switch {
	case a == nil, a.Login == nil && !a.Service:
		return format.CodeForbidden
	case a.Login == nil:
		return format.CodeOK
	}
	// Older commands name the provider's login only in the body. After the provider has ended a
	// login, version 1 also rejects newer JWTs with the same sid.
	account, _ := e.account(a.Login.UserID)
	logouts := session.Logouts{Everywhere: max(account.NotBefore, e.cutoff(b.TenantID)), AtProvider: e.providerLogout(b.Issuer, b.SID, b.Subject)}
	switch {
	case a.Login.Check(logouts) != nil, env.Version == 1 && logouts.AtProvider != 0:
		return format.CodeLoginInvalid
	case a.Login.UserID != b.UserID:
		return format.CodeForbidden
	}
	return format.CodeOK
}

// newSession returns the record to store for the new session.
func (e *entry) newSession(env *format.Envelope, b *format.CreateBody, shown *format.SessionRecord) (format.SessionRecord, error) {
	data, canonical := b.Data, env.Version > 2
	if len(b.Carry) > 0 && shown != nil && shown.UserID == "" {
		canonical = false
		var err error
		if data, err = mergeCarried(b.Data, shown.Data, b.Carry); err != nil {
			return format.SessionRecord{}, err
		}
	}
	s, err := session.New(session.Start{
		ID: b.ID, Hash: b.Hash, UserID: b.UserID, TenantID: b.TenantID, Data: data, Canonical: canonical,
		Idle:     time.Duration(b.IdleMillis) * time.Millisecond,
		Absolute: time.Duration(b.AbsMillis) * time.Millisecond,
		Auth:     session.Auth{Issuer: b.Issuer, Subject: b.Subject, SID: b.SID, Method: b.Method, Time: b.AuthTime, Level: b.Level, Methods: b.Methods},
		Client:   env.Actor.Client, Label: b.Label, Writable: b.Writable, Remember: b.Remember, Profile: b.Profile,
		Confined: b.WithinTenant && e.reached(format.LevelAccess),
	}, e.now)
	if login := env.Actor.Login; env.Version >= 5 && login != nil && b.AuthTime == 0 {
		s.LoginIssuedAt = login.IssuedAt
	}
	return format.SessionRecord{Session: s}, err
}

// mergeCarried adds the given keys of an anonymous session's data to the data of the
// new session. If both have a key, the value of the new session is kept.
func mergeCarried(data, anonymous []byte, keys []string) ([]byte, error) {
	if len(data) == 0 {
		return session.Pick(anonymous, keys)
	}
	own, err := session.PatchKeys(data)
	if err != nil {
		return nil, err
	}
	picked, err := session.Pick(anonymous, slices.DeleteFunc(slices.Clone(keys), func(k string) bool {
		return slices.Contains(own, k)
	}))
	if err != nil || string(picked) == "{}" {
		return data, err
	}
	canonical, err := session.CanonicalObject(data)
	if err != nil || string(canonical) == "{}" {
		return picked, err
	}
	// Both texts are non-empty JSON objects without common keys, so they can be joined.
	joined := append(picked[:len(picked)-1:len(picked)-1], ',')
	return append(joined, canonical[1:]...), nil
}
