package service

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// clock returns an estimate of the log's current time, which is never too low. If the
// node has not heard from the leader since its start, clock asks the leader first. The
// node then also learns the id of the cluster, which is part of the log indexes in its
// responses.
func (s *Sessions) clock(ctx context.Context) (session.Time, error) {
	if now := s.log.Now(); now != 0 {
		return session.Time(now), nil
	}
	now, err := s.log.Read(ctx, 0, false)
	return session.Time(now), AsSession(err)
}

// entryFullPause is the pause before a command is proposed again, because large items or values have filled its log entry.
const entryFullPause = 5 * time.Millisecond

// propose commits a command that must take effect only once.
func (s *Sessions) propose(ctx context.Context, e format.Envelope, body format.CommandBody) (format.Reply, error) {
	for {
		p, err := s.proposeOnce(ctx, e, body)
		if p.Code != format.CodeEntryFull {
			return p, err
		}
		select {
		case <-ctx.Done():
			return p, err
		case <-time.After(entryFullPause):
		}
	}
}

func (s *Sessions) proposeOnce(ctx context.Context, e format.Envelope, body format.CommandBody) (format.Reply, error) {
	command, request, err := s.numberCommand(ctx, e, body)
	if err != nil {
		return format.Reply{}, err
	}
	defer s.numbers.end(request)
	permit, err := s.admit(ctx, &e, body, len(command))
	if err != nil {
		return format.Reply{}, err
	}
	defer permit.release()
	return s.decodeReply(s.log.Propose(ctx, command))
}

// numberCommand encodes a command with a request id, by which the machine recognizes the
// command if it is proposed again. The caller must pass the id to s.numbers.end when it no
// longer waits for the command.
func (s *Sessions) numberCommand(ctx context.Context, e format.Envelope, body format.CommandBody) (command []byte, request format.RequestID, err error) {
	if grows(e.Type, body) && s.cfg.DiskLow() && !s.isLogout(ctx, &e, body) {
		return nil, request, session.ErrDiskLow
	}
	if err := noCredentials(body); err != nil {
		return nil, request, err
	}
	now, err := s.clock(ctx)
	if err != nil {
		return nil, request, err
	}
	if err := s.requireLevel(ctx, s.cfg.BaseLevel); err != nil {
		return nil, request, err
	}
	if e.Key, err = s.checkCredential(ctx); err != nil {
		return nil, request, err
	}
	if request, err = s.numbers.begin(); err != nil {
		return nil, request, err
	}
	e.Request, e.ProposedAt, e.Version = &request, now, s.version(e.Type)
	command, err = format.EncodeChecked(e, body)
	if err != nil {
		s.numbers.end(request)
	}
	return command, request, err
}

// noCredentials returns an error if a command would store a credential that was sent in place of an ID.
func noCredentials(body format.CommandBody) error {
	var user, tenant, subject, owner string
	switch b := body.(type) {
	case *format.CreateBody:
		user, tenant, subject = b.UserID, b.TenantID, b.Subject
	case *format.StepUpBody:
		subject = b.Subject
	case *format.RejectionBody:
		user, tenant = b.UserID, b.TenantID
	case *format.RevokeUserBody:
		user = b.UserID
	case *format.PatchUserBody:
		user = b.UserID
	case *format.ReserveBody:
		user = b.UserID
	case *format.RevokeAllBody:
		tenant = b.TenantID
	case *format.ItemBody:
		owner = b.Owner
	}
	return cmp.Or(session.NoCredential("user_id", user), session.NoCredential("tenant_id", tenant),
		session.NoCredential("auth.subject", subject), session.NoCredential("the owner", owner))
}

// checkCredential checks the API key or console login of a request that is about to propose a command.
// It returns the key, which the machine checks again. The machine knows nothing of keys files and console
// logouts, so a node that may have missed a revocation waits until it's up to date.
func (s *Sessions) checkCredential(ctx context.Context) (session.KeyRef, error) {
	c := session.CredentialOf(ctx)
	if c == nil {
		return session.KeyRef{}, nil
	}
	if !c.Revocable() {
		return c.Key, nil
	}
	_, err := s.waitReadable(ctx, session.Consistency{})
	if errors.Is(err, session.ErrStaleNode) {
		err = session.ErrNoLeader // as for any write that no leader has received
	}
	return c.Key, err
}

// proposeRepeatable commits a command that may take effect more than once. Such a command
// needs no request number.
func (s *Sessions) proposeRepeatable(ctx context.Context, e format.Envelope, body format.CommandBody) (format.Reply, error) {
	if e.Type != format.CmdLevel {
		if err := s.requireLevel(ctx, s.cfg.BaseLevel); err != nil {
			return format.Reply{}, err
		}
	}
	e.Version = s.version(e.Type)
	command, err := format.EncodeChecked(e, body)
	if err != nil {
		return format.Reply{}, err
	}
	return s.decodeReply(s.log.Propose(ctx, command))
}

// decodeReply decodes the reply to a command and returns a rejection as an error.
func (s *Sessions) decodeReply(raw []byte, index uint64, err error) (format.Reply, error) {
	if err != nil {
		return format.Reply{}, AsSession(err)
	}
	p, err := format.DecodeReply(raw)
	if err != nil {
		return format.Reply{}, err
	}
	if err := p.Err(); err != nil {
		// The rejection may depend on an entry that this node has not applied yet. With the
		// index, the client can wait for that entry in its next read.
		return p, session.AsOf(err, s.machine.IndexAt(index))
	}
	return p, nil
}

// proposeAs commits a command on behalf of an actor. It first checks the actor's credentials, because
// otherwise anybody could fill the log with invalid ones. The machine checks them again when it applies
// the command.
func (s *Sessions) proposeAs(ctx context.Context, what format.CommandType, a session.Actor, idem *session.Idempotency, body format.CommandBody) (format.Reply, error) {
	if _, err := s.checkActor(ctx, &a, idem); err != nil {
		return format.Reply{}, err
	}
	return s.propose(ctx, format.Envelope{Type: what, Actor: &a, Idem: idem}, body)
}

// checkActor checks the actor's session token and login JWT, and returns what the actor may touch. It
// accepts an ended session or login only if the Idempotency-Key was used before: the first attempt may
// have ended it, and the machine then responds with the outcome of that attempt.
func (s *Sessions) checkActor(ctx context.Context, a *session.Actor, idem *session.Idempotency) (session.Access, error) {
	own, err := s.actorSession(ctx, a)
	if err == nil && a.Login != nil {
		err = s.checkLogin(a.Login, session.Time(s.log.Now()))
	}
	ended := errors.Is(err, session.ErrSessionInvalid) || errors.Is(err, session.ErrLoginInvalid)
	if ended && idem != nil {
		if _, used, _, err := s.machine.Get(format.IdempotencyKey(idem.Scope)); used || err != nil {
			return a.Access(own), err
		}
	}
	return a.Access(own), err
}

// actorSession reads the actor's session as Get does: it can wait for the leader, and it can end the
// session of a suspicious client. It returns nil if the actor has no token.
func (s *Sessions) actorSession(ctx context.Context, a *session.Actor) (*session.Session, error) {
	if a.Session == nil {
		return nil, nil
	}
	v, found, err := s.find(ctx, a.Session.ID, &a.Session.Hash, a.Client, session.Consistency{InvalidTokens: a.InvalidTokens})
	if err == nil && !found {
		err = session.AsOf(session.ErrSessionInvalid, v.Index)
	}
	if err == nil {
		err = s.recordUse(ctx, &v, a.Client, a.Active)
	}
	if err != nil {
		return nil, err
	}
	return &v.Session, nil
}

// replyView returns the session for the response to a command, as the actor may see it.
func (s *Sessions) replyView(ctx context.Context, p *format.Reply, actor *session.Proof) (session.View, error) {
	v, err := s.changedView(ctx, p, actor)
	if err == nil && actor != nil {
		showLogin(&v.Session, &actor.Hash)
	}
	return v, err
}

// changedView returns the session that a command has changed.
func (s *Sessions) changedView(ctx context.Context, p *format.Reply, actor *session.Proof) (session.View, error) {
	at := s.machine.IndexAt(p.Index)
	if p.Record == nil {
		return s.repeatedView(ctx, p.ID, actor, at)
	}
	rec, err := format.DecodeSession(p.ID, p.Record)
	return session.View{Session: rec.Session, Now: p.Now, Index: at}, err
}

// repeatedView is changedView for a repeated command, whose reply holds no session. It reads the
// session from the table. It also checks that the actor's own session, if it has one, is still
// live, because the machine has checked that only for the first attempt.
func (s *Sessions) repeatedView(ctx context.Context, id session.ID, actor *session.Proof, at session.Index) (session.View, error) {
	v, err := s.currentView(ctx, id, actor, at)
	switch session.CodeOf(err) {
	case session.CodeNoLeader, session.CodeStaleNode, session.CodeOverloaded, session.CodeDraining:
		// These errors would tell the client that nothing was changed, but the command took
		// effect.
		err = session.ErrOutcomeUnknown
	}
	return v, err
}

func (s *Sessions) currentView(ctx context.Context, id session.ID, actor *session.Proof, at session.Index) (session.View, error) {
	if actor != nil {
		v, found, err := s.find(ctx, actor.ID, &actor.Hash, session.Client{}, session.Consistency{AtLeast: at})
		if err != nil {
			return session.View{}, err
		}
		if !found {
			return session.View{}, session.AsOf(session.ErrSessionInvalid, v.Index)
		}
	}
	v, found, err := s.find(ctx, id, nil, session.Client{}, session.Consistency{AtLeast: at})
	if err == nil && !found {
		err = session.AsOf(session.ErrSessionInvalid.With("the session has ended since this request first succeeded"), v.Index)
	}
	return v, err
}

// outcome returns the result of a command that responds with a count and not with a
// session.
func (s *Sessions) outcome(p format.Reply, err error) (session.Outcome, error) {
	if err != nil {
		return session.Outcome{}, err
	}
	return session.Outcome{Count: int(p.Count), Index: s.machine.IndexAt(p.Index)}, nil
}

// maxPendingRequests limits how far the number of the next command may be ahead of the
// number of the oldest pending one. It must stay below format.MaxOutstanding, because the
// machine rejects commands that are further ahead.
const maxPendingRequests = format.MaxOutstanding / 2

// requestNumbers assigns a request id to each command of this process: a random number
// (the incarnation) and a counter. If one command waits so long that maxPendingRequests
// is reached, the next commands use a new random number.
type requestNumbers struct {
	rand io.Reader

	mu    sync.Mutex          // guards the fields below
	next  format.RequestID    // the id of the next command; zero before the first one
	ended map[uint64]struct{} // numbers above next.Lowest of commands for which no caller waits any more
}

// begin returns the id of the next command. The caller must call the method "end" when it
// no longer waits for the command.
func (n *requestNumbers) begin() (format.RequestID, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ended == nil || n.next.Sequence-n.next.Lowest >= maxPendingRequests {
		var raw [8]byte
		if _, err := io.ReadFull(n.rand, raw[:]); err != nil {
			return format.RequestID{}, fmt.Errorf("draw an incarnation: %w", err)
		}
		n.next = format.RequestID{Incarnation: binary.BigEndian.Uint64(raw[:]), Sequence: 1, Lowest: 1}
		n.ended = make(map[uint64]struct{})
	}
	id := n.next
	n.next.Sequence++
	return id, nil
}

func (n *requestNumbers) end(id format.RequestID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id.Incarnation != n.next.Incarnation {
		return // no further command has this incarnation
	}
	n.ended[id.Sequence] = struct{}{}
	for {
		if _, ok := n.ended[n.next.Lowest]; !ok {
			return
		}
		delete(n.ended, n.next.Lowest)
		n.next.Lowest++
	}
}
