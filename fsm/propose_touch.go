package fsm

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// touchSendInterval is how often a node sends the collected touches. A touch records
	// that a session was used.
	touchSendInterval = 2 * time.Second
	// touchTimeout limits one attempt to send the collected touches.
	touchTimeout = 5 * time.Second
	// maxTouches limits how many touches one command contains. A node applies no other command in that time.
	maxTouches = 256
	// maxTouchesHeld limits how many touches wait to be sent. Further ones are lost, until the next read of the session
	// creates them again.
	maxTouchesHeld = 1 << 17
)

// touches collects touches until they are sent to the log. There is at most one for each session. All of them are sent in the
// next interval, however many there are: a session whose touch stayed behind could expire long before its idle timeout. If the node
// fails, its touches are lost, and their sessions may expire earlier by up to one touch interval.
type touches struct {
	wake chan struct{} // receives a value when an urgent touch is added

	mu      sync.Mutex
	waiting map[session.ID]heldTouch
	sent    map[session.ID]heldTouch // the last touches that were taken; this node may not have applied them yet
}

type heldTouch struct {
	format.Touch
	urgent bool
}

func newTouches() touches {
	return touches{wake: make(chan struct{}, 1), waiting: make(map[session.ID]heldTouch)}
}

// recordUse checks whether the client is suspicious. If so, and if the policy is to end
// sessions with suspicious clients, it ends the session and returns
// session.ErrSessionInvalid. Otherwise, if "touch" is true, it records that the session
// was used.
func (s *Sessions) recordUse(ctx context.Context, v *session.View, c session.Client, touch bool) error {
	if d := &v.Session.Device; c.IP != d.IP || c.UserAgent != d.UserAgent {
		c = c.Trimmed()
	}
	suspicious, first := s.compare(v, c)
	if suspicious && s.cfg.Policy.ClientChange == session.ClientChangeRevoke {
		version := s.version(format.CmdTouch)
		p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTouch}, s.touchBody([]format.Touch{touchOf(v, c)}))
		if err == nil && (p.ID == v.Session.ID || version == format.FirstVersion && p.Count > 0) {
			err = session.AsOf(session.ErrSessionInvalid, s.machine.IndexAt(p.Index))
		}
		return err
	}
	// A session gets at most one event about suspicious clients in each
	// Policy.TouchInterval.
	told := v.Session.SuspiciousAt != 0 && v.Now.Sub(v.Session.SuspiciousAt) < s.cfg.Policy.TouchInterval
	s.touch(v, c, touch, first || suspicious && !told)
	return nil
}

// compare reports whether the client is suspicious, and whether it is the session's
// first client over a second address family (IPv4 or IPv6).
func (s *Sessions) compare(v *session.View, c session.Client) (suspicious, first bool) {
	d := &v.Session.Device
	switch {
	case s.cfg.Policy.ClientChange == session.ClientChangeOff, c.IP == d.IP && c.UserAgent == d.UserAgent:
		return false, false
	case s.version(format.CmdTouch) == format.FirstVersion:
		return d.Suspicious(c) != "", false
	}
	return v.Session.Suspicious(c) != "", v.Session.NewAddressFamily(c)
}

// touch records that a session was used, at most once in each touch interval. The record
// is sent at once if it is urgent, or if less than a quarter of the session's idle
// timeout is left. Records of suspicious clients are urgent. So is the record of the
// first client over the session's second address family (IPv4 or IPv6), because later
// clients are compared with that client.
func (s *Sessions) touch(v *session.View, c session.Client, active, urgent bool) {
	idle := v.Now.Sub(v.Session.LastActiveAt)
	if (!active || idle < s.cfg.Policy.TouchInterval) && !urgent {
		return
	}
	t := touchOf(v, c)
	if !active {
		t.Active = v.Session.LastActiveAt
	}
	if !s.touches.add(t, urgent || idle > v.Session.IdleTimeout*3/4) {
		s.figures.touchesLost.Add(1)
	}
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

// add queues a touch, and returns false if the queue is full. It ignores the touch if its session already has one, except that an
// urgent touch replaces a queued ordinary touch.
func (t *touches) add(one format.Touch, urgent bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, sent := t.sent[one.ID]
	held, waits := t.waiting[one.ID]
	switch {
	case sent, waits && (held.urgent || !urgent):
		return true
	case !waits && len(t.waiting) >= maxTouchesHeld:
		return false
	}
	t.waiting[one.ID] = heldTouch{one, urgent}
	if urgent {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
	return true
}

// take removes all touches and returns them, the urgent ones first. Otherwise they're in the order of the table, in which
// neighbors share a page.
func (t *touches) take() []format.Touch {
	t.mu.Lock()
	taken := t.waiting
	t.sent, t.waiting = taken, make(map[session.ID]heldTouch)
	t.mu.Unlock()
	var urgent, ordinary []format.Touch
	for _, held := range taken {
		if held.urgent {
			urgent = append(urgent, held.Touch)
		} else {
			ordinary = append(ordinary, held.Touch)
		}
	}
	slices.SortFunc(ordinary, func(a, b format.Touch) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return append(urgent, ordinary...)
}

// runTouches sends the collected touches until ctx ends. A touch records that a session
// was used.
func (s *Sessions) runTouches(ctx context.Context) {
	tick := time.NewTicker(touchSendInterval)
	defer tick.Stop()
	for urgent := s.touches.wake; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			urgent = s.touches.wake
		case <-urgent:
			urgent = nil // further urgent touches wait for the tick, because otherwise each one would need a log entry
		}
		s.sendTouches(ctx, s.touches.take())
	}
}

// sendTouches sends one command after the other, so that writes can pass between them. After a failure, the rest is lost.
func (s *Sessions) sendTouches(ctx context.Context, all []format.Touch) {
	left := len(all)
	for some := range slices.Chunk(all, maxTouches) {
		if s.proposeTouches(ctx, some) != nil {
			s.figures.touchesLost.Add(uint64(left))
			return
		}
		left -= len(some)
	}
}

// proposeTouches commits one command. It needs no request number, because applying it twice does no harm.
func (s *Sessions) proposeTouches(ctx context.Context, some []format.Touch) error {
	ctx, cancel := context.WithTimeout(ctx, touchTimeout)
	defer cancel()
	p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTouch}, s.touchBody(some))
	if err == nil {
		s.figures.touches.Add(p.Count)
	}
	return err
}
