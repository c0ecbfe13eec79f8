package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// TouchSendInterval is how often a node sends the collected touches. A touch records
	// that a session was used.
	TouchSendInterval = 2 * time.Second
	// touchTimeout limits one attempt to send the collected touches.
	touchTimeout = 5 * time.Second
	// maxTouches limits how many touches one command contains. A node applies no other command in that time.
	maxTouches = 256
	// touchPause is the least time between two attempts to send a queue. Without it, each urgent touch would need a log entry.
	touchPause = 100 * time.Millisecond
	// lastMoment is the time before an idle expiry in which a request waits for its touch. It covers a failed attempt and an
	// election, so an earlier touch arrives in time unless this node loses the majority.
	lastMoment = 2 * touchTimeout
)

// touches holds the activity that this node hasn't committed yet. Each queue has its own sender, so that urgent touches
// never wait behind a backlog.
type touches struct {
	ordinary, urgent *touchQueue
	wake             chan struct{} // receives a value when an urgent touch is added
}

func newTouches() touches {
	return touches{ordinary: newTouchQueue(), urgent: newTouchQueue(), wake: make(chan struct{}, 1)}
}

// recordUse checks whether the client is suspicious. If so, and if the policy is to end
// sessions with suspicious clients, it ends the session and returns
// session.ErrSessionInvalid. Otherwise, if "touch" is true, it records that the session
// was used. Just before the session's expiry, it waits for that record and updates v.
func (s *Sessions) recordUse(ctx context.Context, v *session.View, c session.Client, touch bool) error {
	if d := &v.Session.Device; c.IP != d.IP || c.UserAgent != d.UserAgent {
		c = c.Trimmed()
	}
	suspicious, first := s.compare(v, c)
	revokes := suspicious && s.cfg.Policy.ClientChange == session.ClientChangeRevoke
	if !revokes && s.queueTouch(v, c, touch, first || suspicious && s.mayReport(v)) {
		return nil
	}
	return s.commitUse(ctx, v, c)
}

// mayReport reports whether a session may get an event about a suspicious client. It gets at most one in each
// Policy.TouchInterval.
func (s *Sessions) mayReport(v *session.View) bool {
	return v.Session.SuspiciousAt == 0 || v.Now.Sub(v.Session.SuspiciousAt) >= s.cfg.Policy.TouchInterval
}

// peekLogin returns this node's copy of a linked session, and reports whether it's live. It never waits.
func (s *Sessions) peekLogin(id session.ID) (v session.View, live bool) {
	seen, err := s.lookup(&v, id, nil, session.Time(s.log.Now()))
	return v, err == nil && seen.live
}

// recordLoginRead records that a browser has read the item of a linked session. It waits only to end the session,
// and then returns session.ErrSessionInvalid.
func (s *Sessions) recordLoginRead(ctx context.Context, id session.ID, c session.Client) error {
	v, live := s.peekLogin(id)
	if !live {
		return nil
	}
	return s.recordUse(ctx, &v, c, true)
}

// checkLoginSave commits the use of a linked session by a new client, before that client saves the session's item. The
// save overwrites the device without a check, so a later touch would find nothing suspicious. If the check ends the
// session, the error is session.ErrSessionInvalid.
func (s *Sessions) checkLoginSave(ctx context.Context, id session.ID, c session.Client) error {
	v, live := s.peekLogin(id)
	if !live {
		return nil
	}
	c = c.Trimmed()
	if suspicious, first := s.compare(&v, c); !suspicious && !first {
		return nil
	}
	return s.commitUse(ctx, &v, c)
}

// commitUse commits the use of a session, and updates v. It returns session.ErrSessionInvalid if the session has ended.
func (s *Sessions) commitUse(ctx context.Context, v *session.View, c session.Client) error {
	at, err := s.awaitTouches(ctx, []format.Touch{touchOf(v, c)})
	if err != nil {
		return err
	}
	// The reply can't tell whether the session is live, because an earlier command may have ended it.
	live, err := s.readActivity(ctx, v, at)
	if err == nil && !live {
		err = session.AsOf(session.ErrSessionInvalid, v.Index)
	}
	return err
}

// compare reports whether the client is suspicious, and whether it is the session's
// first client over a second address family (IPv4 or IPv6).
func (s *Sessions) compare(v *session.View, c session.Client) (suspicious, first bool) {
	d := &v.Session.Device
	if s.cfg.Policy.ClientChange == session.ClientChangeOff || c.IP == d.IP && c.UserAgent == d.UserAgent {
		return false, false
	}
	return v.Session.Suspicious(c) != "", v.Session.NewAddressFamily(c)
}

// queueTouch queues the record that a session was used, at most once in each touch interval. It returns false if the caller
// must call awaitTouches instead, because the session is about to expire or the queue is full.
//
// The record is urgent if little of the idle timeout is left, or if the client is new: it's suspicious, or later clients of
// its address family (IPv4 or IPv6) are compared with it. A linked session has no idle timeout, so only a new client is
// urgent, and a full queue drops the record.
func (s *Sessions) queueTouch(v *session.View, c session.Client, active, newClient bool) bool {
	idle, timeout := v.Now.Sub(v.Session.LastActiveAt), v.Session.IdleTimeout
	isDue := idle >= s.cfg.Policy.TouchInterval || v.Session.Linked() && completes(c, &v.Session.Device)
	if (!active || !isDue) && !newClient {
		return true
	}
	t := heldTouch{touchOf(v, c), v.Session.ExpiresAt()}
	left := timeout - idle
	switch {
	case !active:
		t.Active = v.Session.LastActiveAt
	case v.Session.Linked():
		if !newClient {
			s.touches.ordinary.add(t, s.cfg.Policy.TouchInterval)
			return true
		}
	case left < min(lastMoment, timeout/2) && t.expires < v.Session.AbsoluteExpiresAt:
		return false
	case !newClient && left >= max(timeout/4, lastMoment+TouchSendInterval):
		return s.touches.ordinary.add(t, s.cfg.Policy.TouchInterval)
	}
	queued := s.touches.urgent.add(t, s.cfg.Policy.TouchInterval)
	select {
	case s.touches.wake <- struct{}{}:
	default:
	}
	return queued || !active || v.Session.Linked()
}

// completes reports whether a client has an address or a user agent that a device lacks, as after a migration.
func completes(c session.Client, d *session.Device) bool {
	return d.IP == "" && c.IP != "" || d.UserAgent == "" && c.UserAgent != ""
}

var errUnrecorded = session.ErrNoLeader.With("the session's activity could not be recorded in time: try again, or try another node")

// awaitTouches commits touches for a request, and returns the consistency with which a read sees them.
func (s *Sessions) awaitTouches(ctx context.Context, some []format.Touch) (session.Consistency, error) {
	p, err := s.proposeTouches(ctx, some)
	if err != nil && !errors.Is(err, session.ErrOverloaded) {
		err = errUnrecorded // the other errors would speak of a write that the client hasn't sent
	}
	return session.Consistency{AtLeast: s.machine.IndexAt(p.Index)}, err
}

// readActivity updates v after awaitTouches, and reports whether the touch has arrived before the session's end.
func (s *Sessions) readActivity(ctx context.Context, v *session.View, at session.Consistency) (live bool, err error) {
	// Keep the login: the caller's token may be from before a step-up.
	auth := v.Session.Auth
	*v, live, err = s.find(ctx, v.Session.ID, nil, session.Client{}, at)
	v.Session.Auth = auth
	return live, err
}

// touchOf returns the record that a session was used. It contains the client's address
// and user agent only if one of them has changed.
func touchOf(v *session.View, c session.Client) format.Touch {
	t := format.Touch{ID: v.Session.ID, Active: v.Now}
	if c.IP != v.Session.Device.IP || c.UserAgent != v.Session.Device.UserAgent {
		t.IP, t.UserAgent = c.IP, c.UserAgent
	}
	return t
}

func (s *Sessions) touchBody(some []format.Touch) *format.TouchBody {
	return &format.TouchBody{
		Touches: some, Change: uint8(s.cfg.Policy.ClientChange), GapMillis: s.cfg.Policy.TouchInterval.Milliseconds(),
	}
}

// runTouches sends the touches of a queue in each interval, and whenever "wake" receives a value, until ctx ends.
func (s *Sessions) runTouches(ctx context.Context, q *touchQueue, wake <-chan struct{}) {
	tick := time.NewTicker(TouchSendInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			q.forgetSent()
		case <-wake:
		}
		for again := q.len() > 0; again; {
			again = s.sendTouches(ctx, q) != nil
			select {
			case <-ctx.Done():
				return
			case <-time.After(touchPause):
			}
		}
	}
}

// FlushTouches commits all activity that this node has collected. Call it after the last request and before Close.
func (s *Sessions) FlushTouches(ctx context.Context) error {
	if err := s.sendTouches(ctx, s.touches.urgent); err != nil {
		return err
	}
	return s.sendTouches(ctx, s.touches.ordinary)
}

// sendTouches sends one command after the other, so that writes can pass between them. After a failure, the rest stays queued.
func (s *Sessions) sendTouches(ctx context.Context, q *touchQueue) error {
	for held := range slices.Chunk(q.pending(), maxTouches) {
		some := make([]format.Touch, len(held))
		for i := range held {
			some[i] = held[i].Touch
		}
		p, err := s.proposeTouches(ctx, some)
		if err != nil {
			return err
		}
		q.committed(held)
		for i := range held {
			if held[i].expires <= p.Now {
				s.figures.touchesLost.Add(1)
			}
		}
	}
	return nil
}

// proposeTouches commits one command. It needs no request number, because applying it twice does no harm.
func (s *Sessions) proposeTouches(ctx context.Context, some []format.Touch) (format.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, touchTimeout)
	defer cancel()
	p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTouch}, s.touchBody(some))
	s.figures.touches.Add(p.Count)
	return p, err
}
