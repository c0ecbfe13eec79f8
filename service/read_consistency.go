package service

import (
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Index returns the log index up to which this node has applied the log.
func (s *Sessions) Index() session.Index { return s.machine.Index() }

// waitReadable waits until this node may serve a read with the given consistency. It
// returns an estimate of the log's current time, which is never too low. It returns an error if the
// request's credential was revoked in the meantime.
func (s *Sessions) waitReadable(ctx context.Context, at session.Consistency) (session.Time, error) {
	now, err := s.readLog(ctx, at)
	if err != nil {
		return 0, AsSession(err)
	}
	return session.Time(now), session.CredentialOf(ctx).Recheck()
}

// readLog calls Log.Read. It ignores at.AtLeast if that index is from another cluster. Before it
// decides that, it asks the leader, because a restore may have changed the id of this cluster, and this
// node may not know the new one yet.
func (s *Sessions) readLog(ctx context.Context, at session.Consistency) (now int64, err error) {
	foreign := func() bool { return at.AtLeast.Cluster != s.machine.Public() }
	if !at.AtLeast.IsZero() && foreign() {
		now, err := s.log.Read(ctx, 0, true)
		if err != nil || foreign() {
			return now, err
		}
	}
	return s.log.Read(ctx, at.AtLeast.Index, at.Strong)
}

// lookupResult says what a lookup in the table of this node has found. The zero value means that
// there is no such session or item, or that the secret is wrong.
type lookupResult struct {
	live    bool
	expired session.Time      // the expiry, if it has passed according to this node's estimate of the time
	reuse   *format.ReuseBody // set if the secret was replaced and is no longer valid
	client  session.Client    // the client that has presented the secret
}

// lookupMetered is lookupConfirmed for a function "look" that calls session.Hold.
func (s *Sessions) lookupMetered(ctx context.Context, at session.Consistency, look func(now session.Time) (lookupResult, error)) (bool, error) {
	return Metered(ctx, func() (bool, error) { return s.lookupConfirmed(ctx, at, look) })
}

// lookupConfirmed reports whether a live session or item exists. The function "look"
// searches the table of this node. If it finds a live session or item, the response is
// true. If not, this node may lag behind, so lookupConfirmed waits until the node is up
// to date and calls "look" again before it returns false.
//
// If a session has expired, lookupConfirmed returns false only after this node has
// applied a log entry whose time is at or after the expiry. If there is no such entry, it
// commits one. Without that entry, another node with a lower estimate of the time could
// still report the session as live.
//
// If the client has presented a secret that was replaced and is no longer valid,
// lookupConfirmed ends the session, unless this process has just stalled.
func (s *Sessions) lookupConfirmed(ctx context.Context, at session.Consistency, look func(now session.Time) (lookupResult, error)) (bool, error) {
	if at.Strong && at.InvalidTokens != nil {
		// Look before asking the leader, so that a client over its limit of invalid
		// tokens cannot cause calls to the leader.
		if seen, err := look(session.Time(s.log.Now())); err != nil || !seen.live {
			if err := cmp.Or(err, at.InvalidTokens.Check()); err != nil {
				return false, err
			}
		}
	}
	now, err := s.waitReadable(ctx, at)
	for confirmed := at.Strong; err == nil; confirmed = true {
		// Read the time first. An entry that arrives after the lookup may follow a touch that the lookup has missed.
		_, _, applied := s.machine.Applied()
		seen, err := look(now)
		switch {
		case err != nil:
			return false, err
		case seen.live:
			return true, nil
		case !confirmed:
			err = at.InvalidTokens.Check()
		case seen.reuse != nil && s.stalls.recent():
			err = errStalled
		case seen.reuse != nil:
			_, err = s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdReuse, Actor: &session.Actor{Client: seen.client}}, seen.reuse)
		case session.Time(applied) >= seen.expired:
			at.InvalidTokens.Count()
			return false, nil
		default:
			_, err = s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTick}, nil)
		}
		if err != nil {
			return false, err
		}
		if now, err = s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
			return false, err
		}
	}
	return false, err
}
