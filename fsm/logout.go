package fsm

import (
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// logout applies a logout token of an identity provider. If the token has a sid, logout
// ends the sessions with that sid. Otherwise it ends all sessions of the token's subject,
// and the login JWTs that the user got before the logout become invalid. A logout token
// can be used only once.
func (e *entry) logout(env *format.Envelope) format.Reply {
	body := bodyOf[format.LogoutBody](e, env)
	if !e.firstUse(body.Token) {
		return reject(format.CodeIdempotencyConflict)
	}
	p := e.logoutAtOnce(&body)
	if body.SID != "" {
		e.firstUse(format.EndedLogin(body.Issuer, body.SID))
	}
	e.rejectSubject(&body)
	return p
}

// logoutV2 is version 2 of logout and can end any number of sessions. It allows a new
// login with the sid of an ended login, because some providers reuse sids. A repeated
// logout token succeeds and changes nothing, because the provider may not have received
// the first response.
//
// Version 3 of the command may come long after the logout. It also has the field ReceivedAt,
// and so ends only logins from before the logout.
func (e *entry) logoutV2(env *format.Envelope) format.Reply {
	body := bodyOf[format.LogoutBody](e, env)
	if seen := e.repeated(body.Token, body.Digest()); seen != nil {
		if seen.Body != body.Digest() {
			return reject(format.CodeIdempotencyConflict)
		}
		return format.Reply{}
	}
	p, later := format.Reply{}, false
	for _, of := range body.Scopes() {
		prefix := of.Index()
		if pairs := e.scan(prefix, format.PrefixEnd(prefix), int(e.mostDirect())+1); e.direct(uint64(len(pairs))) {
			p.Count += e.endLogins(&of)
		} else {
			e.beginOperation(format.Operation{Kind: format.OperationEnd, Scope: of, Reason: reasonProvider})
			later = true
		}
	}
	if later {
		p.Count = body.Counted
	}
	if body.SID != "" {
		e.endLogin(format.EndedLogin(body.Issuer, body.SID), &body)
	}
	if body.WithoutSID {
		e.endLogin(format.EndedSubject(body.Issuer, body.Subject), &body)
	}
	e.rejectSubject(&body)
	return p
}

func (e *entry) logoutAtOnce(body *format.LogoutBody) format.Reply {
	return countReply(e.endLogins(&format.Scope{Issuer: body.Issuer, SID: body.SID, Subject: body.Subject}))
}

// endLogins ends all live sessions that the scope selects, and returns their number.
func (e *entry) endLogins(of *format.Scope) (n uint64) {
	prefix := of.Index()
	for _, pair := range e.scan(prefix, format.PrefixEnd(prefix), e.scanLimit(maxUserSessions+1)) {
		h, ok := e.indexed(pair.key, format.TailID(pair.key))
		if !ok || !h.LiveAt(e.now) || !of.Covers(&h) {
			continue
		}
		e.end(&h, session.EventRevoked, reasonProvider)
		n++
	}
	return n
}

// rejectSubject makes all login JWTs invalid that the user got before the logout. It does
// nothing if the logout was only for the sessions with a certain sid.
func (e *entry) rejectSubject(body *format.LogoutBody) {
	if body.SID == "" && body.UserID != "" {
		e.rejectLogins(body.UserID, e.endedAt(body), time.Duration(body.KeepMillis)*time.Millisecond)
	}
}

// endedAt returns the time of a logout. Login JWTs that were issued at or before that
// time are rejected. Version 3 of the command uses the provider's time, because JWTs have
// the times of the same clock. Earlier versions use the time of the log entry if that is
// later.
func (e *entry) endedAt(b *format.LogoutBody) session.Time {
	if b.ReceivedAt != 0 {
		return b.IssuedAt
	}
	return max(e.now, b.IssuedAt)
}

// endLogin stores that the identity provider has ended a login. The record is stored
// until all login JWTs from before the logout have expired. If an earlier logout is
// stored for the same login, endLogin stores the later time of the two.
func (e *entry) endLogin(login [32]byte, b *format.LogoutBody) {
	ended := format.IdempotencyRecord{Command: format.CmdLogout, At: e.endedAt(b), KeepMillis: b.KeepMillis}
	if late := e.now.Sub(ended.At); late > 0 {
		// The record must expire after this entry, as sweepMarks requires of new index keys.
		ended.KeepMillis += late.Milliseconds() + 1
	}
	if raw, there := e.get(format.IdempotencyKey(login)); there {
		seen := e.remembered(raw)
		ended.At, ended.KeepMillis = max(ended.At, seen.At), max(ended.KeepMillis, seen.KeepMillis)
		e.forget(login, raw, seen)
	}
	e.rememberToken(login, &ended)
}

// providerLogout returns when the identity provider has ended a login, or 0 if no such logout is in
// force.
func (e *entry) providerLogout(issuer, sid, subject string) session.Time {
	raw, there := e.get(format.LogoutKey(issuer, sid, subject))
	if !there {
		return 0
	}
	return e.remembered(raw).LogoutAt(e.now)
}

func (e *entry) remembered(raw []byte) *format.IdempotencyRecord {
	m, err := format.DecodeIdempotency(raw)
	if err != nil {
		panic("fsm: " + err.Error())
	}
	return &m
}

// firstUse stores a logout token and reports whether this is its first use.
func (e *entry) firstUse(token [32]byte) bool { return e.repeated(token, [32]byte{}) == nil }

// repeated returns what is stored about a logout token that was used before. A new token
// is stored together with its digest, and the result is nil. Logout tokens are stored
// like idempotency keys.
func (e *entry) repeated(token [32]byte, asked [32]byte) *format.IdempotencyRecord {
	key := format.IdempotencyKey(token)
	if raw, used := e.get(key); used {
		seen := e.remembered(raw)
		if e.now < seen.Until() {
			return seen
		}
		e.forget(token, raw, seen)
	}
	e.rememberToken(token, &format.IdempotencyRecord{Command: format.CmdLogout, At: e.now, Body: asked})
	return nil
}

func (e *entry) rememberToken(token [32]byte, m *format.IdempotencyRecord) {
	e.insert(format.IdempotencyKey(token), format.EncodeIdempotency(m))
	e.insert(format.ForgetKey(m.Until(), token), format.IndexValue)
	e.meta.Idempotencies++
}
