package service

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// The tests are in another package, because servicetest imports this one. These are the internals that they need.

const (
	ListBatch        = listBatch
	MaxSearched      = maxSearched
	SavedLogoutPause = savedLogoutPause
	SearchBurst      = searchBurst
	SweepAnyway      = sweepAnyway
	SweepBatch       = sweepBatch
	SweepOwed        = sweepOwed
	SweepPause       = sweepPause
)

func (s *Sessions) RaiseLevel(ctx context.Context) error { return s.raiseLevel(ctx) }
func (s *Sessions) NewSweepPace() *sweepPace             { return s.newSweepPace() }
func (p *sweepPace) Next(flying int) uint64              { return p.next(flying) }

func (s *Sessions) ReachedLevel(ctx context.Context, level uint16) (uint16, error) {
	return s.reachedLevel(ctx, level)
}

func (s *Sessions) SweepWith(ctx context.Context, background bool) (session.Outcome, error) {
	return s.sweep(ctx, background)
}

func (s *Sessions) ProposeSweep(ctx context.Context, body *format.SweepBody) (format.Reply, error) {
	return s.proposeSweep(ctx, body)
}

func (s *Sessions) ProposeLogout(ctx context.Context, body format.LogoutBody) (session.Outcome, error) {
	return s.proposeLogout(ctx, body)
}

func (s *Sessions) CountEverywhere(ctx context.Context, user string, keep session.ID) *uint64 {
	return s.countEverywhere(ctx, user, keep)
}

func (s *Sessions) ChangeEach(ids []session.ID, all *session.Outcome, change func(session.ID) (format.Reply, error)) error {
	return s.changeEach(ids, patchBatch, all, change)
}

func (s *Sessions) Once(ctx context.Context, idem *session.Idempotency, write func() (session.Outcome, error)) (session.Outcome, error) {
	return s.once(ctx, idem, write)
}

func (s *Sessions) Walk(ctx context.Context, from, to []byte, each func(*fsm.View, []byte, []byte) (bool, error)) (session.Index, error) {
	return walk(ctx, s.machine, from, to, each)
}

// Stall pretends that the process has just been frozen.
func (s *Sessions) Stall() {
	s.stalls.mu.Lock()
	defer s.stalls.mu.Unlock()
	s.stalls.beat = s.stalls.beat.Add(-minStall)
}

// SpendSearches pretends that a group's searches have just read this many batches.
func (s *Sessions) SpendSearches(by session.Searcher, batches int) {
	s.searches[by].saved.ReserveN(time.Now(), batches)
}
