package fsm

import (
	"bytes"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// maxPatchUserBytes limits the total size of the sessions or items that one command may
// change or delete.
const maxPatchUserBytes = 64 << 20

// patch changes the data of a session, its label, or both.
func (e *entry) patch(env *format.Envelope) format.Reply {
	body := bodyOf[format.PatchBody](e, env)
	s, h, err := e.authorizeFor(env.Actor, body.Target)
	if err == nil {
		err = mayPatch(s.Access, &h.Session, body.Patch)
	}
	switch {
	case err != nil:
		return rejectError(err)
	case body.IfVersion != 0 && body.IfVersion != h.Version:
		return reject(format.CodeVersionConflict)
	}
	next, changed := h, false
	if len(body.Patch) > 0 {
		if next.Session, changed, err = next.Patched(body.Patch, e.now); err != nil {
			return rejectError(err)
		}
	}
	if body.Label != nil && *body.Label != h.Device.Label {
		changed = true
		if next.Session, err = next.Labelled(*body.Label); err != nil {
			return rejectError(err)
		}
	}
	if changed {
		e.save(&next)
		e.event(session.EventUpdated, &next, "")
	}
	return sessionReply(&next)
}

// mayPatch checks a patch, which may be empty, against the session's own list of writable keys. Only the
// proposing node knows the operator's lists.
func mayPatch(a session.Access, s *session.Session, patch []byte) error {
	if err := a.MayPatch(s, len(patch) > 0); err != nil || len(patch) == 0 || s.Writable == nil || a.WritesAnyField() {
		return err
	}
	keys, err := session.PatchKeys(patch)
	if err != nil {
		return err
	}
	return a.MayWrite(keys, session.FieldLimits{Writable: s.Writable})
}

// patchUser applies one merge patch to all live sessions of a user. If the data of one
// session would become too large, it changes none of them.
func (e *entry) patchUser(env *format.Envelope) format.Reply {
	body := bodyOf[format.PatchUserBody](e, env)
	if err := e.mayPatchUser(env.Actor, body.UserID); err != nil {
		return rejectError(err)
	}
	return e.patchAtOnce(e.userSessions(body.UserID), body.Patch)
}

// errBeyondTenant rejects a command for all sessions of a user from an actor that reaches only some of
// them. Nodes send a command for each session instead.
var errBeyondTenant = session.ErrForbidden.With("the caller is limited to a tenant, and this command is not")

func (e *entry) mayPatchUser(a *session.Actor, of string) error {
	s, err := e.authorize(a)
	switch {
	case err != nil:
		return err
	case s.TenantID != "":
		return errBeyondTenant
	}
	return s.MayPatchUser(of)
}

func (e *entry) patchAtOnce(sessions []format.SessionRecord, patch []byte) format.Reply {
	changed := make(map[int]format.SessionRecord, len(sessions))
	size := 0
	for i := range sessions {
		next := sessions[i]
		var differs bool
		var err error
		if next.Session, differs, err = next.Patched(patch, e.now); err != nil {
			return rejectError(err)
		}
		if size += len(next.Data); size > maxPatchUserBytes {
			return reject(format.CodePayloadTooLarge)
		}
		if differs {
			changed[i] = next
		}
	}
	for i := range sessions {
		if next, ok := changed[i]; ok {
			e.save(&next)
			e.event(session.EventUpdated, &next, "")
		}
	}
	return countReply(uint64(len(sessions)))
}

// patchUserV2 is version 2 of patchUser and can patch any number of sessions. If there
// are too many for one entry, later entries patch them. By then it is too late to reject
// the patch if the data of a session would become too large. So the proposing node must
// first reserve room for the patch in all sessions.
func (e *entry) patchUserV2(env *format.Envelope) format.Reply {
	body := bodyOf[format.PatchUserBody](e, env)
	if err := e.mayPatchUser(env.Actor, body.UserID); err != nil {
		return rejectError(err)
	}
	a, _ := e.account(body.UserID)
	if body.Reserved != 0 {
		o := e.m.ops.Reservation(body.UserID)
		if o == nil || o.Number != body.Reserved {
			return reject(format.CodeReserve)
		}
		e.dropOperation(o)
		count := e.affected(a.Live-e.unswept(body.UserID), body.Counted)
		e.beginOperation(format.Operation{Kind: format.OperationPatch, Scope: o.Scope, Patch: o.Patch})
		return countReply(count)
	}
	if !e.direct(a.Live + a.Ended) {
		return reject(format.CodeReserve)
	}
	sessions, size := e.userSessions(body.UserID), 0
	for i := range sessions {
		size += len(sessions[i].Stored)
	}
	if size > directBytes {
		return reject(format.CodeReserve)
	}
	return e.patchAtOnce(sessions, body.Patch)
}

// reserve reserves room for a patch in the data of all sessions of a user. The
// reservation ends when the patch is applied, when the proposing node no longer needs
// the room, after format.ReservationLifetime, or when another write needs the room. A user has
// at most one reservation. Requests with the same patch share it.
func (e *entry) reserve(env *format.Envelope) format.Reply {
	body := bodyOf[format.ReserveBody](e, env)
	if err := e.mayPatchUser(env.Actor, body.UserID); err != nil {
		return rejectError(err)
	}
	o := e.m.ops.Reservation(body.UserID)
	if body.Release != 0 {
		if o != nil && o.Number == body.Release {
			e.dropOperation(o)
		}
		return format.Reply{}
	}
	patch, err := session.CanonicalObject(body.Patch)
	if err != nil {
		return rejectError(err)
	}
	if o != nil && e.now >= o.At.Add(format.ReservationLifetime) {
		e.dropOperation(o)
		o = nil
	}
	switch {
	case o != nil && bytes.Equal(o.Patch, patch):
		// Another request has reserved room for the same patch. It may be an earlier attempt of
		// this request, through a node that has failed.
		return format.Reply{StoredReply: format.StoredReply{Version: o.Number}}
	case o != nil, e.m.ops.Patches(body.UserID) >= maxPatches:
		return rejectError(errPatchesPending)
	}
	number := e.beginOperation(format.Operation{Kind: format.OperationReserve, Scope: format.Scope{User: body.UserID}, Patch: patch})
	return format.Reply{StoredReply: format.StoredReply{Version: number}}
}

// maxPatches limits the pending patches of one user, because each read of a session
// applies them all.
const maxPatches = 8

var errPatchesPending = session.ErrOverloaded.With("other patches of all sessions of this user are still being written: try again in a few seconds")

// endUnusableReservation is called after each change of a session. If the user has a
// reservation, but its patch no longer fits into this session, the reservation ends.
func (e *entry) endUnusableReservation(rec *format.SessionRecord) {
	if o := e.m.ops.Reservation(rec.UserID); o != nil && !HasRoom(&rec.Session, o.Patch) {
		e.dropOperation(o)
	}
}

// HasRoom reports whether the session's data stays within its limits after a merge
// patch. The patch must be in canonical form.
func HasRoom(s *session.Session, patch []byte) bool {
	// A merge adds at most the length of the patch.
	if len(s.Data)+len(patch) <= session.MaxDataBytes {
		return true
	}
	_, _, err := s.Patched(patch, s.UpdatedAt)
	return err == nil
}
