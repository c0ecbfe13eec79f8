package service

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// A sweep is a series of commands, and each may remove a limited number of rows. The limit has two parts:
//
//   - A share of what was written since the previous command. With it, removal outruns any rate of writes.
//   - Spare work, which removes a backlog at a steady rate. A command covers a whole round trip, so the latency between
//     the nodes doesn't matter. Spare work yields to requests and to members that fall behind.
const (
	// sweepBatch is the least spare work of a command. Removing that many sessions takes about 0.5 ms, in which a node
	// applies no other command.
	sweepBatch = 50
	// sweepPause is the time that a sweep leaves to requests after a command. Spare work is sweepBatch for each sweepPause
	// of a round trip.
	sweepPause = 5 * time.Millisecond
	// A sweep waits for its command before it sends the next one, unless sweepOwed records were written in the meantime.
	// So commands stay small under any load. At most sweepsAtOnce are in flight.
	sweepOwed    = 512
	sweepsAtOnce = 64
	// sweepTimeout limits one sweep command.
	sweepTimeout = 10 * time.Second
	// sweepAnyway is the number of intervals after which the leader sweeps even if
	// nothing has expired. Such a sweep deletes the stored outcomes of commands whose
	// proposing process has stopped.
	sweepAnyway = 60
)

// every calls chore once in each interval, until ctx ends.
func every(ctx context.Context, interval time.Duration, chore func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			chore()
		}
	}
}

// runSweeper sweeps on the leader until ctx ends. After a change of the leader, the next one
// continues what is pending. During an election, two nodes may sweep at the same time. That is
// harmless, because a sweep changes only what is due by the time of its log entry.
func (s *Sessions) runSweeper(ctx context.Context) {
	idle := 0
	every(ctx, s.cfg.SweepInterval, func() {
		if !s.log.Leading() {
			return
		}
		due, err := s.machine.SweepDue(session.Time(s.log.Now()), s.sweepBody())
		if idle++; err == nil && (due || idle > sweepAnyway) {
			idle = 0
			_, err = s.sweep(ctx, true)
		}
		if err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("sweep failed", "error", err)
		}
	})
}

// Sweep removes everything that has expired, and completes the changes of many sessions that are
// pending.
func (s *Sessions) Sweep(ctx context.Context) (session.Outcome, error) {
	return s.sweep(ctx, false)
}

// sweep sends commands until one of them leaves nothing to remove. A sweep in the background also ends when this node
// stops leading, and it waits for webhooks.
func (s *Sessions) sweep(ctx context.Context, background bool) (session.Outcome, error) {
	commands := sweepCommands{s: s, ended: make(chan sweepResult, sweepsAtOnce)}
	pace := s.newSweepPace()
	tick := time.NewTicker(sweepPause)
	defer tick.Stop()
	commands.send(ctx, sweepBatch, false)
	for unheld := time.Now(); !commands.done; {
		select {
		case result := <-commands.ended:
			if commands.receive(result); commands.flying == 0 {
				tick.Reset(sweepPause)
			}
			continue
		case <-ctx.Done():
			commands.stop(session.ErrOutcomeUnknown.With("the sweep did not finish in time: repeat it to remove the rest"))
			continue
		case <-tick.C:
		}
		if background && !s.log.Leading() {
			break
		}
		limit := pace.next(commands.flying)
		if limit == 0 {
			continue
		}
		// One command in each interval doesn't wait for webhooks, so that a slow receiver can't stop the progress.
		hold := background && time.Since(unheld) < s.cfg.SweepInterval && s.cfg.WebhooksBehind()
		if !hold {
			unheld = time.Now()
		}
		commands.send(ctx, limit, hold)
	}
	return commands.wait()
}

// sweepCommands sends the commands of one sweep, and adds up their results.
type sweepCommands struct {
	s      *Sessions
	ended  chan sweepResult
	flying int
	all    session.Outcome
	done   bool
	err    error // the first error
}

type sweepResult struct {
	reply format.Reply
	err   error
}

func (c *sweepCommands) send(ctx context.Context, limit uint64, hold bool) {
	body := c.s.sweepBody()
	body.Limit, body.Hold = limit, hold
	c.flying++
	go func() {
		reply, err := c.s.proposeSweep(ctx, body)
		c.ended <- sweepResult{reply, err}
	}()
}

func (c *sweepCommands) receive(r sweepResult) {
	c.flying--
	if r.err != nil || !r.reply.More {
		c.stop(r.err)
	}
	if r.err == nil {
		c.all.Count += int(r.reply.Count)
		c.all.Index = c.s.machine.IndexAt(max(c.all.Index.Index, r.reply.Index))
	}
}

func (c *sweepCommands) stop(err error) { c.done, c.err = true, cmp.Or(c.err, err) }

// wait waits for the commands in flight, and returns the outcome of all commands.
func (c *sweepCommands) wait() (session.Outcome, error) {
	for c.flying > 0 {
		c.receive(<-c.ended)
	}
	return c.all, c.err
}

// sweepPace chooses the limits of the commands of one sweep.
type sweepPace struct {
	s       *Sessions
	written uint64        // the part of Machine.Written that earlier commands have covered
	spare   uint64        // the last spare work
	spareAt time.Time     // when it was sent
	busy    time.Duration // Log.ApplyTime at that moment
	trip    time.Duration // the shortest round trip of a command with spare work
}

func (s *Sessions) newSweepPace() *sweepPace {
	return &sweepPace{s: s, written: s.machine.Written(), spare: sweepBatch, spareAt: time.Now(), busy: s.log.ApplyTime(), trip: sweepTimeout}
}

// next returns the limit of the next command, or 0 if it's too early for one.
func (p *sweepPace) next(flying int) uint64 {
	owed := min(p.s.machine.Written()-p.written, fsm.MaxSweep/2)
	limit := owed + owed/4
	switch {
	case flying == 0 && p.s.log.AdmitBulk():
		limit += p.spareWork()
	case owed < sweepOwed || flying == sweepsAtOnce:
		return 0
	}
	p.written += owed
	return limit
}

// spareWork returns the spare work for one round trip. Only the shortest trip counts: a longer one means that commands
// queue up, and more work would delay writes further. The work halves while the machine is busy most of the time, for
// example because the rows must be read from a slow disk.
func (p *sweepPace) spareWork() uint64 {
	elapsed, busy := time.Since(p.spareAt), p.s.log.ApplyTime()
	most := min(2*p.spare, fsm.MaxSweep/4)
	if busy-p.busy > elapsed/2 {
		most = p.spare / 2
	}
	p.trip = min(p.trip, max(elapsed-sweepPause, 0))
	p.spare = max(min(uint64(sweepBatch*p.trip/sweepPause), most), sweepBatch)
	p.spareAt, p.busy = time.Now(), busy
	return p.spare
}

// proposeSweep commits one sweep command.
func (s *Sessions) proposeSweep(ctx context.Context, body *format.SweepBody) (format.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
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

// awaitBulk waits until bulk work may send its next command.
func (s *Sessions) awaitBulk(ctx context.Context) error {
	for !s.log.AdmitBulk() {
		select {
		case <-ctx.Done():
			return session.ErrOverloaded.With("a member of the cluster is falling behind: try again")
		case <-time.After(bulkPause):
		}
	}
	return nil
}

// bulkPause is how often waiting bulk work asks whether it may continue.
const bulkPause = 2 * time.Millisecond
