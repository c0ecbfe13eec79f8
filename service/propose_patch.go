package service

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// PatchUser applies one merge patch to all live sessions of a user, or to none of them. If the actor
// may not touch all of them, or has only the user's rights, it patches one session after the other.
func (s *Sessions) PatchUser(ctx context.Context, c session.PatchUser) (session.Outcome, error) {
	patch, err := session.ReceivedObject(c.Patch)
	if err = cmp.Or(err, session.ValidUserID(c.UserID)); err != nil {
		return session.Outcome{}, err
	}
	access, err := s.checkPatch(ctx, &c.Actor, c.Idempotency, patch)
	if err != nil {
		return session.Outcome{}, err
	}
	oneByOne := access.TenantID != "" || !access.WritesAnyField()
	if !oneByOne {
		if oneByOne, err = s.isSharedID(ctx, access, c.UserID); err != nil {
			return session.Outcome{}, err
		}
	}
	if oneByOne {
		return s.once(ctx, c.Idempotency, func() (session.Outcome, error) { return s.patchEach(ctx, &c.Actor, access, c.UserID, patch) })
	}
	body := format.PatchUserBody{UserID: c.UserID, Patch: patch}
	p, err := s.propose(ctx, format.Envelope{Type: format.CmdPatchUser, Actor: &c.Actor, Idem: c.Idempotency}, &body)
	for p.Code == format.CodeReserve {
		// The user has too many sessions for one entry, so first reserve room for the
		// patch in all of them. If another write needs the room before the patch is
		// applied, the reservation ends. The loop then tries to reserve again, and fails
		// because one session is too full.
		var index uint64
		if body.Reserved, index, err = s.reserve(ctx, c.Actor, &body); err != nil {
			return session.Outcome{}, err
		}
		p, err = s.proposeAs(ctx, format.CmdPatchUser, c.Actor, c.Idempotency, &body)
		if (err != nil && p.Code != format.CodeReserve) || (err == nil && p.Index < index) {
			// The patch was rejected, or was applied by an earlier attempt, so the
			// reservation was not used.
			s.release(ctx, &body)
		}
	}
	return s.outcome(p, err)
}

// patchEach patches the user's sessions with one command each. It changes none of them if the caller may
// not write the patch to all.
func (s *Sessions) patchEach(ctx context.Context, a *session.Actor, access session.Access, user string, patch []byte) (session.Outcome, error) {
	if err := access.MayPatchUser(user); err != nil {
		return session.Outcome{}, err
	}
	ids, err := s.reachable(ctx, a, access, user, func(x *session.Session) (bool, error) { return true, s.cfg.Policy.CheckPatch(access, x, patch) })
	if err != nil {
		return session.Outcome{}, err
	}
	var all session.Outcome
	err = s.changeEach(ids, patchBatch, &all, func(id session.ID) (format.Reply, error) {
		return s.propose(ctx, format.Envelope{Type: format.CmdPatch, Actor: a}, &format.PatchBody{Target: id, Patch: patch})
	})
	if err == nil {
		s.findOverwrite(a, access.Own, patch)()
	}
	return all, err
}

// reserveRetryInterval is the pause before the next attempt if room is already reserved
// for another patch.
const reserveRetryInterval = 50 * time.Millisecond

// reserve reserves room for a patch in all sessions of a user. It first writes the
// reservation to the log. Then it checks that the patch fits into each session, and
// counts the sessions. The reservation blocks no other write: a write that needs the room
// ends it. The results are the number that identifies the reservation, and the index of
// its log entry.
func (s *Sessions) reserve(ctx context.Context, a session.Actor, b *format.PatchUserBody) (number, index uint64, err error) {
	body := format.ReserveBody{UserID: b.UserID, Patch: b.Patch}
	p, err := s.proposeAs(ctx, format.CmdReserve, a, nil, &body)
	for p.Code == format.CodeOverloaded {
		select {
		case <-ctx.Done():
			return 0, 0, err
		case <-time.After(reserveRetryInterval):
		}
		p, err = s.proposeAs(ctx, format.CmdReserve, a, nil, &body)
	}
	if err != nil {
		return 0, 0, err
	}
	counted, err := s.checkRoom(ctx, b, p.Index)
	if err != nil {
		s.release(ctx, &format.PatchUserBody{UserID: b.UserID, Reserved: p.Version})
	}
	b.Counted = &counted
	return p.Version, p.Index, err
}

// releaseTimeout limits the command that releases reserved room. That command does not
// use the request's own deadline, which may have passed.
const releaseTimeout = time.Second

// release gives back the room that was reserved for a patch, so that other patches need
// not wait until the reservation expires. It acts as a service and not as the sender of
// the patch, because the sender's session may have ended, or its key may be revoked.
func (s *Sessions) release(ctx context.Context, b *format.PatchUserBody) {
	ctx, cancel := context.WithTimeout(session.WithCredential(context.WithoutCancel(ctx), nil), releaseTimeout)
	defer cancel()
	e := format.Envelope{Type: format.CmdReserve, Actor: &session.Actor{Service: true}}
	_, _ = s.propose(ctx, e, &format.ReserveBody{UserID: b.UserID, Release: b.Reserved})
}

// checkRoom waits until this node has applied the log entry with the given index, and then
// checks that the patch can be applied to all live sessions of the user. It returns the
// number of sessions, or the error of the first session that has no room.
func (s *Sessions) checkRoom(ctx context.Context, b *format.PatchUserBody, index uint64) (n uint64, err error) {
	err = s.eachOf(ctx, format.UserPrefix(b.UserID), index, func(rec *format.SessionRecord, _ bool) error {
		n++
		if fsm.HasRoom(&rec.Session, b.Patch) {
			return nil
		}
		_, _, err := rec.Patched(b.Patch, rec.UpdatedAt)
		return err
	})
	return n, err
}

// checkPatch checks the actor's credentials, and that it may write the patch to its own session. The
// patch is in canonical form, or empty.
func (s *Sessions) checkPatch(ctx context.Context, a *session.Actor, idem *session.Idempotency, patch []byte) (session.Access, error) {
	access, err := s.checkActor(ctx, a, idem)
	if err != nil || len(patch) == 0 {
		return access, err
	}
	return access, s.cfg.Policy.CheckPatch(access, access.Own, patch)
}

// Patch applies a merge patch to the data of a session, changes its label, or both.
func (s *Sessions) Patch(ctx context.Context, c session.Patch) (session.View, error) {
	if len(c.Patch) > 0 {
		var err error
		if c.Patch, err = session.ReceivedObject(c.Patch); err != nil {
			return session.View{}, err
		}
	}
	if c.Label != nil {
		if err := session.ValidLabel(*c.Label); err != nil {
			return session.View{}, err
		}
	}
	access, err := s.checkPatch(ctx, &c.Actor, c.Idempotency, c.Patch)
	if err != nil {
		return session.View{}, err
	}
	body := format.PatchBody{Target: c.Target, Patch: c.Patch, IfVersion: c.IfVersion, Label: c.Label}
	report := s.findOverwrite(&c.Actor, access.Own, c.Patch)
	p, err := s.propose(ctx, format.Envelope{Type: format.CmdPatch, Actor: &c.Actor, Idem: c.Idempotency}, &body)
	if err != nil {
		return session.View{}, err
	}
	report()
	return s.replyView(ctx, &p, c.Actor.Session)
}

// findOverwrite checks whether the user changes an existing field that no list covers, because a backend may have set it and may
// trust it. Call the result once the patch has succeeded. It doesn't refer to the session, so a patch that waits keeps no copy.
func (s *Sessions) findOverwrite(a *session.Actor, before *session.Session, patch []byte) (report func()) {
	if s.cfg.OnOverwrite == nil || a.Service && !a.ForUser || before == nil || len(patch) == 0 || s.cfg.Policy.LimitsOf(before).Writable != nil {
		return func() {}
	}
	key, ok := session.Overwritten(before.Data, patch)
	if !ok {
		return func() {}
	}
	return func() { s.cfg.OnOverwrite(key) }
}
