package fsm

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// sweepBatch is how many sessions, and how many items, one sweep command removes. That
	// takes about 0.5 ms, in which a node applies no other command.
	sweepBatch = 50
	// cheapSweepBatch is the limit of a sweep that only deletes events and idempotency keys. It takes no longer than one that removes sweepBatch sessions.
	cheapSweepBatch = 500
	// sweepPause is the pause between two sweep commands. With it, two cores remove 6,000
	// expired sessions a second, and the p99 latency of reads is 1.8 times the usual one.
	// Batches of 200 sessions every 25 ms remove as many, but the latency is then 2.6
	// times the usual one.
	sweepPause = 5 * time.Millisecond
	// sweepTimeout limits one sweep command.
	sweepTimeout = 10 * time.Second
	// sweepAnyway is the number of intervals after which the leader sweeps even if
	// nothing has expired. Such a sweep deletes the stored outcomes of commands whose
	// proposing process has stopped.
	sweepAnyway = 60
)

// runSweeper sweeps on the leader until ctx ends. After a change of the leader, the next one
// continues what is pending. During an election, two nodes may sweep at the same time. That is
// harmless, because a sweep changes only what is due by the time of its log entry.
func (s *Sessions) runSweeper(ctx context.Context) {
	tick := time.NewTicker(s.cfg.SweepInterval)
	defer tick.Stop()
	for idle := 0; ; idle++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		// Decrypt the blinding key as soon as it exists, so that the node has it even if it
		// misses a change of the cluster key.
		_ = s.CheckValues() // the node reports an error as a finding
		if !s.log.Leading() {
			continue
		}
		if err := s.raiseLevel(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("the feature level could not be raised", "error", err)
		}
		if err := s.resealBlinding(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("the blinding key could not be encrypted with the new cluster key", "error", err)
		}
		due, err := s.machine.SweepDue(session.Time(s.log.Now()), s.sweepBody())
		if err == nil && (due || idle >= sweepAnyway) {
			idle = 0
			_, err = s.sweep(ctx, sweepPause)
		}
		if err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("sweep failed", "error", err)
		}
	}
}

// Sweep removes everything that has expired, and completes the changes of many sessions that are
// pending.
func (s *Sessions) Sweep(ctx context.Context) (session.Outcome, error) {
	return s.sweep(ctx, 0)
}

// sweep sends sweep commands until nothing more has expired.
func (s *Sessions) sweep(ctx context.Context, rest time.Duration) (session.Outcome, error) {
	var all session.Outcome
	for first := true; ; first = false {
		// The first command never waits for webhooks, so that a slow receiver can't stop the progress.
		p, err := s.sweepOnce(ctx, !first && rest > 0 && s.cfg.WebhooksBehind())
		one, err := s.outcome(p, err)
		if err != nil {
			return all, err
		}
		all.Count += one.Count
		all.Index = one.Index
		if !p.More {
			return all, nil
		}
		timer := time.NewTimer(rest)
		select {
		case <-ctx.Done():
			timer.Stop()
			return all, session.ErrOverloaded.With("the sweep did not finish in time: repeat it to remove the rest")
		case <-timer.C:
		}
	}
}

func (s *Sessions) sweepOnce(ctx context.Context, hold bool) (format.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	body := s.sweepBody()
	body.Hold = hold && s.version(format.CmdSweep) > 1
	cheap, err := s.machine.CheapSweep(session.Time(s.log.Now()))
	if err != nil {
		return format.Reply{}, err
	}
	if cheap {
		body.Limit = cheapSweepBatch
	}
	p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdSweep}, body)
	if err == nil {
		s.figures.sweeps.Add(1)
		s.figures.swept.Add(p.Count)
	}
	return p, err
}

func (s *Sessions) sweepBody() *format.SweepBody {
	return &format.SweepBody{
		Limit: sweepBatch, EventMillis: s.cfg.EventsKept.Milliseconds(), EventCount: s.cfg.MaxEvents,
		IdempotencyKeys: s.cfg.MaxIdempotencyKeys,
	}
}
