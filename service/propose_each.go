package service

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// The commands for all sessions of a user treat every session alike. If the caller may not touch all of
// them, the node sends a command for each session instead, and the machine checks each one.

// These constants say how many of the commands are under way at a time. Each batch takes a round trip.
const (
	patchBatch = 64
	// Logouts are small. But the CLI sends 16 at once, and they must leave much of format.MaxOutstanding to other writes.
	revokeBatch = 256
)

// reachable returns a user's sessions that may be live, that the caller reaches, and that "wanted" selects. It
// includes every session whose creation was acknowledged before. If there is none, the machine gets no
// command to check, so reachable checks the actor again.
func (s *Sessions) reachable(ctx context.Context, a *session.Actor, access session.Access, user string, wanted func(*session.Session) (bool, error)) (ids []session.ID, err error) {
	err = s.eachOf(ctx, format.UserPrefix(user), 0, func(rec *format.SessionRecord, _ bool) error {
		if !access.Sees(&rec.Session) {
			return nil
		}
		selected, err := wanted(&rec.Session)
		if selected {
			ids = append(ids, rec.ID)
		}
		return err
	})
	if err == nil && len(ids) == 0 {
		_, err = s.checkActor(ctx, a, nil)
	}
	return ids, err
}

// isSharedID reports whether the caller is or names one person, whose user ID also has sessions that the caller must not touch.
func (s *Sessions) isSharedID(ctx context.Context, access session.Access, user string) (found bool, err error) {
	if access.UserID == "" && access.Person == nil {
		return false, nil
	}
	err = s.eachOf(ctx, format.UserPrefix(user), 0, func(rec *format.SessionRecord, _ bool) error {
		found = found || !access.Sees(&rec.Session)
		return nil
	})
	return found, err
}

// changeEach commits a command for each session, and adds the successes to the outcome. A session that
// has ended in the meantime is no error. The outcome's index also covers the sessions that other requests
// have ended, because "log out everywhere" waits only for that index.
func (s *Sessions) changeEach(ids []session.ID, atOnce int, all *session.Outcome, change func(session.ID) (format.Reply, error)) error {
	err := s.machine.View(func(v *fsm.View) error { // Machine.Index may be older than what the caller has read
		all.Index = s.machine.IndexAt(max(all.Index.Index, v.Index.Index))
		return nil
	})
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(ids, atOnce) {
		replies, faults := make([]format.Reply, len(batch)), make([]error, len(batch))
		var running sync.WaitGroup
		for i, id := range batch {
			running.Go(func() { replies[i], faults[i] = change(id) })
		}
		running.Wait()
		var first error
		for i, err := range faults {
			all.Index = s.machine.IndexAt(max(all.Index.Index, replies[i].Index))
			switch {
			case err == nil:
				all.Count++
			case session.CodeOf(err) != session.CodeNotFound && first == nil:
				first = err
			}
		}
		if first != nil {
			return partly(first, all.Count)
		}
	}
	return nil
}

// partly replaces an error that promises that nothing has happened, if some sessions were changed.
func partly(err error, changed int) error {
	switch code := session.CodeOf(err); {
	case changed == 0, code == session.CodePayloadTooLarge, code == session.CodeInvalidRequest, code == session.CodeInternal:
		return err
	}
	return session.ErrOutcomeUnknown.With("only some of the user's sessions were changed: send the request again")
}
