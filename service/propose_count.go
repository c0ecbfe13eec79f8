package service

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// The response to some commands says how many sessions they have ended or patched. The
// machine takes that number from the stored record about the user. If the stored number
// may include ended sessions, the proposing node counts the live ones first and sends
// their number with the command.

// countTimeout limits how long a node counts sessions. After that time, it sends the
// command without their number.
const countTimeout = time.Second

// countLive counts the live sessions that the scope selects, except the session "keep",
// which may be zero. ok is false if an error or countTimeout has stopped the count.
func (s *Sessions) countLive(ctx context.Context, of *format.Scope, keep session.ID) (n uint64, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	err := s.eachOf(ctx, of.Index(), 0, func(rec *format.SessionRecord, live bool) error {
		if live && rec.ID != keep && of.Covers(rec) {
			n++
		}
		return nil
	})
	return n, err == nil
}

// countEverywhere counts the sessions that "log out everywhere" will end. It returns nil
// if no count is needed, because the machine knows the number itself. It also returns nil
// if counting fails, because the logout must succeed without the number.
func (s *Sessions) countEverywhere(ctx context.Context, user string, keep session.ID) *uint64 {
	if user == "" || !s.mayCountEnded(ctx, user) {
		return nil
	}
	n, ok := s.countLive(ctx, &format.Scope{User: user}, keep)
	if !ok {
		return nil
	}
	return &n
}

// MayCountEnded reports whether the stored number of the user's sessions may include
// ended ones. For a user with few sessions it returns false, because the machine then
// reads the sessions and counts them itself. For other users it waits until this node is
// up to date, so that the node knows which sessions have ended.
func (s *Sessions) mayCountEnded(ctx context.Context, user string) bool {
	a, _, err := s.machine.Account(user)
	if err != nil || a.Live+a.Ended <= s.machine.AlwaysDirect() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	if _, err := s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
		return false
	}
	ended, err := s.machine.MayCountEnded(session.Time(s.log.Now()))
	return err == nil && ended
}
