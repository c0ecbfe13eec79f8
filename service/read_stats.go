package service

import (
	"context"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/session"
)

// Backlog describes the queues of a node.
type Backlog struct {
	fsm.Backlog
	// Touches is the number of touches that were not sent yet. A touch records that a
	// session was used.
	Touches int
}

// Backlog returns the current queues of this node.
func (s *Sessions) Backlog() (Backlog, error) {
	b := Backlog{Touches: s.touches.ordinary.len() + s.touches.urgent.len()}
	var err error
	b.Backlog, err = s.machine.Backlog(session.Time(s.log.Now()))
	return b, err
}

// figures holds the counters that Figures returns.
type figures struct {
	sweeps, swept        atomic.Uint64
	touches, touchesLost atomic.Uint64
}

// Figures counts the work of this process since its start.
type Figures struct {
	Sweeps      uint64 // sweep commands
	Swept       uint64 // sessions and items that sweeps have removed
	Touches     uint64 // touches (records that a session was used) that took effect
	TouchesLost uint64 // touches that were committed only after the expiry that they were to extend
}

// Figures returns the counters of this process.
func (s *Sessions) Figures() Figures {
	return Figures{
		Sweeps: s.figures.sweeps.Load(), Swept: s.figures.swept.Load(),
		Touches: s.figures.touches.Load(), TouchesLost: s.figures.touchesLost.Load(),
	}
}

// Stats returns the counts of this node's table.
func (s *Sessions) Stats(ctx context.Context, at session.Consistency) (session.Stats, error) {
	if _, err := s.waitReadable(ctx, at); err != nil {
		return session.Stats{}, err
	}
	return s.machine.Stats()
}
