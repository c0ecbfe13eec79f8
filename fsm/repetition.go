package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// A node proposes a command again if it got no response. The machine must not execute the
// command twice. So each proposing process identifies its commands by a random number
// (its incarnation) and a counter. The machine keeps the outcomes of all commands whose
// proposer may still wait for them.
const (
	// incarnationKept is how long the outcomes of a process's commands are kept after the
	// process has proposed its last command.
	incarnationKept = 10 * time.Minute
	// commandLifetime is the age at which a command becomes too old to be executed. The
	// age counts from the first attempt to propose the command. commandLifetime must be
	// shorter than incarnationKept: a late repetition then either finds the outcome of
	// the first attempt, or is rejected.
	commandLifetime = 5 * time.Minute
)

// runOnce executes a command, unless it was executed before. Then it returns the stored reply
// of the first execution. A command that is too old, or that its proposer no longer waits for,
// gets outcome_unknown, because an earlier attempt may have taken effect. A command whose API key was
// revoked is rejected, whatever its type.
func (e *entry) runOnce(env *format.Envelope, run func(*entry, *format.Envelope) format.Reply) format.Reply {
	request := env.Request
	if request == nil {
		return e.runHandler(env, run) // a repetition of this command does no harm
	}
	if request.Sequence < request.Lowest || request.Lowest == 0 {
		panic(fmt.Sprintf("fsm: entry %d: request %d is below its own lowest, %d", e.index, request.Sequence, request.Lowest))
	}
	inc := e.m.incarnations[request.Incarnation]
	if inc == nil {
		inc = &format.Incarnation{}
		e.m.incarnations[request.Incarnation] = inc
	}
	inc.Dirty, inc.LastSeen = true, e.now
	inc.Rise(request.Lowest)
	first, found := inc.StoredReply(request.Sequence)
	switch {
	case found:
		return format.Reply{StoredReply: first}
	case request.Sequence < inc.Lowest, e.now.Sub(env.ProposedAt) > commandLifetime:
		return reject(format.CodeOutcomeUnknown)
	case request.Sequence >= inc.Lowest+format.MaxOutstanding:
		return reject(format.CodeOverloaded)
	}
	p := reject(format.CodeKeyRevoked)
	if env.Key.Hash == (session.KeyHash{}) || !e.storedKeys().Revoked(env.Key.Hash) {
		p = e.runOncePerKey(env, run)
	}
	p.Index = cmp.Or(p.Index, e.index)
	inc.Add(request.Sequence, p.StoredReply)
	return p
}

// keepIncarnations writes the outcomes of this entry's commands to the table. There is
// one record for each process that proposes commands.
func (e *entry) keepIncarnations() {
	for _, id := range slices.Sorted(maps.Keys(e.m.incarnations)) {
		inc := e.m.incarnations[id]
		if !inc.Dirty {
			continue
		}
		raw := inc.Encode()
		if inc.Stored == nil {
			e.insert(format.IncarnationKey(id), raw)
		} else {
			e.replace(format.IncarnationKey(id), inc.Stored, raw)
		}
		inc.Stored, inc.Dirty = raw, false
	}
}

// forgetIncarnations deletes the record with the outcomes of a process's commands if the
// process has proposed no command for incarnationKept.
func (e *entry) forgetIncarnations() {
	for _, id := range slices.Sorted(maps.Keys(e.m.incarnations)) {
		inc := e.m.incarnations[id]
		if inc.Dirty || e.now.Sub(inc.LastSeen) <= incarnationKept {
			continue
		}
		e.remove(format.IncarnationKey(id), inc.Stored)
		delete(e.m.incarnations, id)
	}
}

func loadIncarnations(table *storage.Table) (map[uint64]*format.Incarnation, error) {
	incarnations := make(map[uint64]*format.Incarnation)
	prefix := []byte{format.PrefixIncarnation}
	var fault error
	err := table.Scan(prefix, format.PrefixEnd(prefix), func(key, value []byte) bool {
		var id uint64
		var inc *format.Incarnation
		if id, inc, fault = format.ParseIncarnation(key, slices.Clone(value)); fault != nil {
			return false
		}
		incarnations[id] = inc
		return true
	})
	if err == nil {
		err = fault
	}
	return incarnations, err
}

// recreateWindow is how long a client can repeat a request that creates a session. The time
// starts with the first attempt. A repetition creates no second session.
const recreateWindow = time.Minute

// runOncePerKey executes a command. If a command with the same Idempotency-Key has succeeded
// before, it returns the outcome of that command instead.
func (e *entry) runOncePerKey(env *format.Envelope, run func(*entry, *format.Envelope) format.Reply) format.Reply {
	if env.Idem == nil || env.Type == format.CmdLogout { // a repeated logout token is recognized by its own id
		return e.runHandler(env, run)
	}
	key := format.IdempotencyKey(env.Idem.Scope)
	raw, used := e.get(key)
	var first format.IdempotencyRecord
	if used {
		var err error
		if first, err = format.DecodeIdempotency(raw); err != nil {
			panic(fmt.Sprintf("fsm: %v", err))
		}
		if e.now < first.At.Add(format.IdempotencyKept) {
			return e.replyToRepetition(env, key, raw, &first)
		}
		// The key has expired, but no sweep has deleted it yet.
		e.forget(env.Idem.Scope, raw, &first)
	}
	p := e.runHandler(env, run)
	if p.Code != format.CodeOK {
		return p
	}
	p.Index = e.index
	first = format.IdempotencyRecord{Body: env.Idem.Body, Command: env.Type, At: e.now, StoredReply: p.StoredReply}
	switch env.Type {
	case format.CmdRemember:
		first.Sealed = bodyOf[format.RememberBody](e, env).Sealed
	case format.CmdCreate:
		body := bodyOf[format.CreateBody](e, env)
		first.Hash, first.Sealed = body.Hash, body.Sealed
	}
	e.put(key, format.EncodeIdempotency(&first))
	e.insert(format.ForgetKey(first.At.Add(format.IdempotencyKept), env.Idem.Scope), format.IndexValue)
	e.meta.Idempotencies++
	return p
}

// remember changes nothing itself. runOncePerKey stores its reply.
func (e *entry) remember(env *format.Envelope) format.Reply {
	return countReply(bodyOf[format.RememberBody](e, env).Count)
}

// replyToRepetition returns the reply to a request whose Idempotency-Key was used before.
func (e *entry) replyToRepetition(env *format.Envelope, key, raw []byte, first *format.IdempotencyRecord) format.Reply {
	switch {
	case first.Body != env.Idem.Body || first.Command != env.Type && first.Command != format.CmdRemember:
		return reject(format.CodeIdempotencyConflict)
	case env.Type == format.CmdCreate:
		return e.recreate(env, key, raw, first)
	}
	return format.Reply{StoredReply: first.StoredReply}
}

// recreate handles a repeated request to create a session. Only the first response
// contained the secret of the session, and the client has probably lost it. The proposing node
// decrypts that secret from the stored outcome. If the outcome lacks it, the session gets
// the new secret that the repeated command contains instead. The repetition is
// rejected if the session has ended or its secret has changed since the first attempt.
func (e *entry) recreate(env *format.Envelope, key, raw []byte, first *format.IdempotencyRecord) format.Reply {
	body := bodyOf[format.CreateBody](e, env)
	// Check the login JWT again. Since the first attempt, the user may have logged out
	// everywhere except in this session. Then somebody who has copied the JWT and the
	// request must not get the session's new secret.
	if c := e.mayCreate(env, &body); c != format.CodeOK {
		return reject(c)
	}
	if body.Reason != "" {
		if _, err := e.mayImpersonate(env); err != nil {
			return rejectError(err)
		}
	}
	rec, ok := e.session(first.StoredReply.ID)
	switch {
	case e.now.Sub(first.At) > recreateWindow,
		!ok || !rec.LiveAt(e.now) || !rec.SecretHash.Equal(first.Hash):
		return reject(format.CodeIdempotencyConflict)
	case e.reached(format.LevelRetention) && !provesSameLogin(&body, &rec.Session):
		return rejectError(errOtherLogin)
	case len(first.Sealed) == 0:
		rec.SecretHash, rec.SecretSetAt = body.Hash, e.now
		e.save(&rec)
		first.Hash, first.Sealed = body.Hash, body.Sealed
		e.replace(key, raw, format.EncodeIdempotency(first))
	}
	p := format.Reply{StoredReply: first.StoredReply, Record: rec.Stored}
	p.Index, p.Version = e.index, rec.Version
	return p
}

var errOtherLogin = session.ErrIdempotencyConflict.With("this Idempotency-Key was used with a login JWT that has another tenant, sid, acr, or amr, " +
	"or a later auth_time: use a new Idempotency-Key for each login")

// provesSameLogin reports whether a repeated command may have the session of the first one. The scope and the body of
// a request don't cover the claims of its login JWT, which the provider may have renewed between two attempts.
func provesSameLogin(b *format.CreateBody, first *session.Session) bool {
	return b.TenantID == first.TenantID && first.Auth.SameLogin(session.Auth{Issuer: b.Issuer, Subject: b.Subject, SID: b.SID}) &&
		b.Level == first.Auth.Level && b.Methods == first.Auth.Methods && b.AuthTime >= first.Auth.Time
}

// forget deletes the outcome of one Idempotency-Key, or the record of a provider's logout.
func (e *entry) forget(scope [32]byte, raw []byte, m *format.IdempotencyRecord) {
	e.remove(format.IdempotencyKey(scope), raw)
	if m.Command == format.CmdLogout {
		spared := format.LogoutEndKey(m.Until(), scope)
		if _, there := e.get(spared); there {
			e.remove(spared, format.IndexValue)
			return
		}
	}
	e.remove(format.ForgetKey(m.Until(), scope), format.IndexValue)
	e.meta.Idempotencies--
}
