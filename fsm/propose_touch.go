package fsm

import (
	"context"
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
	// maxTouches limits how many touches one command contains, and so how many a node
	// sends in each interval. Otherwise a node that reads many different sessions could
	// fill the log.
	maxTouches = 1024
	// maxOrdinaryTouches limits those of them that are not urgent. With a higher limit, reads of
	// many different sessions would use much of the processor to record their own times. A
	// touch that has to wait until it is urgent is not lost, because the next read of the
	// session creates it again.
	maxOrdinaryTouches = 256
	// maxTouchesHeld limits how many touches (records that a session was used) wait to be
	// sent. Further ones are dropped, because the next read of the session creates them
	// again.
	maxTouchesHeld = 1 << 17
)

// touches collects touches until they are sent to the log. A touch records that a session
// was used. There is at most one for each session. If the node fails, its touches are
// lost, and their sessions may expire earlier by up to one touch interval.
type touches struct {
	wake chan struct{} // receives a value when an urgent touch is added

	mu      sync.Mutex
	urgent  map[session.ID]format.Touch // are sent first
	waiting map[session.ID]format.Touch
	sent    map[session.ID]format.Touch // the last touches that were sent; this node may not have applied them yet
}

func newTouches() touches {
	return touches{
		wake: make(chan struct{}, 1), urgent: make(map[session.ID]format.Touch), waiting: make(map[session.ID]format.Touch),
	}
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
	s.touches.add(t, urgent || idle > v.Session.IdleTimeout*3/4)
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

func (t *touches) add(one format.Touch, urgent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.urgent)+len(t.waiting) >= maxTouchesHeld {
		return
	}
	for _, known := range []map[session.ID]format.Touch{t.urgent, t.sent} {
		if _, ok := known[one.ID]; ok {
			return
		}
	}
	_, waits := t.waiting[one.ID]
	switch {
	case urgent:
		delete(t.waiting, one.ID)
		t.urgent[one.ID] = one
		t.notify()
	case !waits:
		t.waiting[one.ID] = one
	}
}

func (t *touches) notify() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// take removes up to maxTouches touches and returns them: first the urgent ones, and then
// others up to a total of maxOrdinaryTouches. The rest waits for the next interval.
func (t *touches) take() []format.Touch {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent = make(map[session.ID]format.Touch)
	var some []format.Touch
	take := func(from map[session.ID]format.Touch, limit int) {
		for id, one := range from {
			if len(some) >= limit {
				return
			}
			some = append(some, one)
			t.sent[id] = one
			delete(from, id)
		}
	}
	take(t.urgent, maxTouches)
	take(t.waiting, maxOrdinaryTouches)
	if len(t.urgent) > 0 {
		t.notify()
	}
	return some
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
		if some := s.touches.take(); len(some) > 0 {
			s.sendTouches(ctx, some)
		}
	}
}

// sendTouches sends touches (records that sessions were used) in one command. The command
// needs no request number, because applying it twice does no harm.
func (s *Sessions) sendTouches(ctx context.Context, some []format.Touch) {
	ctx, cancel := context.WithTimeout(ctx, touchTimeout)
	defer cancel()
	p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdTouch}, s.touchBody(some))
	if err != nil {
		s.figures.touchesLost.Add(uint64(len(some)))
		return
	}
	s.figures.touches.Add(p.Count)
}
