package webhooks

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// lookInterval is how often a worker looks for new events. The engine looks half as often for a change of the leader.
	lookInterval = 200 * time.Millisecond
	// saveInterval is how often a worker stores its progress. After a change of the leader, the events of this time are
	// delivered again.
	saveInterval = time.Second
	// savedBytesPerSecond limits what a worker stores on average. If many users wait, the progress is long and stored less
	// often: at the limits of both documents every 25 seconds.
	savedBytesPerSecond = 16 << 10
	// quietSaveInterval is how often it does so if there were no events for this webhook.
	quietSaveInterval = time.Minute
	// maxParallel limits the open requests of one webhook. They are always for different people.
	maxParallel = 16
	// maxReady is how many users with events to deliver a worker reads ahead.
	maxReady = 4 * maxParallel
	// MaxWaiting limits the users whose events wait. At the limit, the worker reads no new events.
	MaxWaiting = 1000
	readLimit  = 100
	// minDeletionTime is less than new events need until they are deleted. The event log can look as if events had been
	// deleted when it was empty before.
	minDeletionTime = time.Minute
)

// errGone means that the receiver wants no further requests.
var errGone = errors.New("the receiver responded with 410 Gone")

// worker delivers the events of one webhook while this node leads. One goroutine owns all fields, and each open request
// has a goroutine that only sends.
type worker struct {
	id        string
	hook      *record
	events    Events
	documents Documents
	sender    *sender
	secrets   func() []secret
	keys      func() session.KeyLimits
	// namedAfter returns the log index after which the ids of messages begin with the cluster, or 0.
	namedAfter func() uint64
	log        *slog.Logger
	totals     *totals
	state      *workerState  // for the metrics
	interval   time.Duration // between two looks for new events

	position session.EventID // every event up to this one was delivered or is in a queue
	caughtUp bool            // there were no further events at the last look
	current  time.Time       // when that was last the case
	grouping grouping
	queues   map[string]*queue
	ready    []*queue // the queues whose next event can be sent now, in this order
	open     int      // open requests
	firsts   int      // first attempts so far
	results  chan result
	health   health
	reported bool // the log says that the receiver fails

	stored    progress // what was stored last
	revision  uint64
	changed   bool // the progress has changed since then
	storedAt  time.Time
	savePause time.Duration // until the progress is stored again
	lookedAt  time.Time
	failures  failures
	lastError error // of storing the progress
}

type result struct {
	outcome
	queue  *queue
	id     string
	probe  bool // it was sent while the receiver was failing
	number int  // its position among all first attempts, or 0 for a retry
}

// run delivers events until ctx ends. It returns errGone if the receiver wants no more, and other errors if it must begin
// again from the stored progress.
func (w *worker) run(ctx context.Context) (err error) {
	sending, stopSending := context.WithCancel(ctx)
	defer stopSending()
	if err := w.load(ctx); err != nil {
		return err
	}
	for err == nil && ctx.Err() == nil {
		now := time.Now()
		if err = w.look(ctx, now); err != nil {
			break
		}
		if err = w.send(sending, now); err != nil {
			break
		}
		if now.Sub(w.storedAt) >= w.savePause {
			if err = w.save(ctx, now); err != nil {
				break
			}
		}
		w.state.behind.Store(!w.caughtUp && !w.health.down())
		pause := w.interval
		if !w.caughtUp && w.hasRoom() {
			pause = 0 // there are further events to read
		}
		select {
		case r := <-w.results:
			err = w.finished(ctx, &r)
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	stopSending()
	return errors.Join(err, w.stop(err))
}

// stop waits for the open requests, and stores the progress, so that fewer events are delivered again. If another leader
// has stored its own progress already, that one remains.
func (w *worker) stop(cause error) error {
	ctx, cancel := context.WithTimeout(context.Background(), saveInterval)
	defer cancel()
	for w.open > 0 {
		r := <-w.results
		if cause == nil && r.ok() {
			cause = w.finished(ctx, &r)
		} else {
			w.open--
		}
	}
	if errors.Is(cause, session.ErrVersionConflict) {
		return nil
	}
	w.changed = true
	if err := w.save(ctx, time.Now()); err != nil {
		w.log.Info("the progress of a webhook was not stored: some events will be delivered again", "webhook", w.id, "error", err)
	}
	return nil
}

func (w *worker) hasRoom() bool {
	if len(w.queues) >= MaxWaiting {
		return false
	}
	if w.health.down() {
		// There must be something to send. If the receiver rejects only certain events, it takes another one to find out that
		// it accepts the rest.
		return w.open == 0 && !slices.ContainsFunc(w.ready, func(q *queue) bool { return !q.tried() })
	}
	return len(w.ready) < maxReady
}

// look reads new events, and finds queues whose next attempt is due.
func (w *worker) look(ctx context.Context, now time.Time) error {
	if now.Sub(w.lookedAt) >= w.interval {
		w.lookedAt, w.caughtUp = now, false
		if err := w.regroup(ctx); err != nil {
			return err
		}
		if err := w.readFailed(ctx); err != nil {
			return err
		}
		for _, q := range w.queues {
			if !q.next.IsZero() && !now.Before(q.next) {
				w.makeReady(q)
			}
		}
	}
	if w.caughtUp || !w.hasRoom() {
		return nil
	}
	page, err := w.events.ListEvents(ctx, session.ListEvents{After: w.position, Limit: readLimit})
	if err != nil {
		return err
	}
	if page.Deleted != (session.EventID{}) && now.Sub(w.current) >= minDeletionTime {
		w.miss(w.position, page.Deleted)
	}
	for i := range page.Events {
		if e := &page.Events[i]; w.hook.wants(e) {
			w.add(e)
		}
	}
	if w.position, w.caughtUp = page.Next, !page.More; w.caughtUp {
		w.current = now
	}
	if end := (session.EventID{Index: page.Index.Index, Ordinal: math.MaxUint32}); w.caughtUp && end.Compare(w.position) > 0 {
		w.position = end // so that it does not fall behind the deleted events when there are no new ones
	}
	return nil
}

func (w *worker) add(e *session.Event) {
	w.changed = true
	q := w.newQueue(e)
	if known := w.queues[q.key]; known != nil {
		known.add(e)
		return
	}
	q.add(e)
	w.queues[q.key] = q
	w.makeReady(q)
}

func (w *worker) makeReady(q *queue) {
	q.next = time.Time{}
	w.ready = append(w.ready, q)
}

// miss notes that some events between "from" and "to" were deleted before they were delivered.
func (w *worker) miss(from, to session.EventID) {
	w.changed = true
	w.log.Warn("events were deleted before a webhook got them", "webhook", w.id, "from", from.String(), "to", to.String())
	q := w.queues[missedKey]
	if q == nil {
		q = &queue{key: missedKey, missed: &gap{From: from.String(), To: to.String(), At: stamp(time.Now())}}
		w.queues[missedKey] = q
		w.makeReady(q)
		return
	}
	wider := *q.missed
	if first, err := session.ParseEventID(wider.From); err == nil && from.Compare(first) < 0 {
		wider.From = from.String()
	}
	if last, err := session.ParseEventID(wider.To); err == nil && to.Compare(last) > 0 {
		wider.To = to.String()
	}
	q.missed = &wider
}

// send starts requests for the queues that are ready.
func (w *worker) send(ctx context.Context, now time.Time) error {
	for len(w.ready) > 0 && w.open < maxParallel && !now.Before(w.health.notBefore) {
		probe := w.health.down()
		if probe && w.open > 0 {
			return nil
		}
		if probe {
			w.chooseProbe()
		}
		q := w.ready[0]
		w.ready = w.ready[1:]
		skipped, err := w.skipErased(ctx, q)
		if err != nil {
			return err
		}
		if skipped {
			continue
		}
		w.open++
		m, secrets := q.message(), w.secrets()
		sent := m.named(w.hook.Cluster, w.namedAfter())
		r := result{queue: q, id: m.id, probe: probe}
		if q.attempts == 0 {
			w.firsts++
			r.number = w.firsts
		}
		go func() {
			r.outcome = w.sender.send(ctx, sent, secrets)
			w.results <- r
		}()
	}
	return nil
}

// chooseProbe moves the queue to the front that says most about the receiver: the one that it has rejected least often.
func (w *worker) chooseProbe() {
	best := 0
	for i, q := range w.ready {
		if cmp.Or(cmp.Compare(q.probes, w.ready[best].probes), cmp.Compare(q.attempts, w.ready[best].attempts)) < 0 {
			best = i
		}
	}
	w.ready[0], w.ready[best] = w.ready[best], w.ready[0]
}

// finished records the result of a request: the event is delivered, it is tried again later, or it is given up.
func (w *worker) finished(ctx context.Context, r *result) error {
	now, q := time.Now(), r.queue
	w.open--
	w.changed = true
	if r.ok() {
		w.totals.delivered.Add(1)
		w.stored.LastSuccess = stamp(now)
		w.recovered(w.health.worked(now))
		return w.advance(ctx, q, r.id)
	}
	if ctx.Err() != nil {
		w.ready = append(w.ready, q) // the request was cancelled
		return nil
	}
	w.totals.failed.Add(1)
	w.stored.LastFailure, w.stored.Problem = stamp(now), r.problem
	if r.status == 410 {
		return errGone
	}
	w.health.failed(now, r)
	if w.health.down() {
		q.probes++ // as far as one can tell, the event is not at fault
		w.ready = append(w.ready, q)
		if w.health.failures > 1 && !w.reported { // the first failures may be those of a few events
			w.reported = true
			w.log.Warn("a webhook's receiver is failing: its events are waiting", "webhook", w.id, "problem", r.problem)
		}
		return nil
	}
	q.attempts++
	if q.since.IsZero() {
		q.since = now
	}
	giveUp := q.since.Add(holdLimit)
	if q.redelivery || !now.Before(giveUp) {
		return w.giveUp(ctx, q, r, now)
	}
	q.next = now.Add(max(pauseAfter(q.attempts), r.retryAfter))
	if q.next.After(giveUp) {
		q.next = giveUp
	}
	return nil
}

// recovered is called after each request that succeeded. If the receiver had failed as a whole, that time does not count
// for the events that wait. After a long failure, all of them are tried again at once. After a short one, each event keeps its
// pause: a receiver that rejects many events, but not all of them, also looks as if it failed and recovered all the time.
func (w *worker) recovered(failed time.Duration) {
	if failed == 0 {
		return
	}
	if w.reported {
		w.reported = false
		w.log.Info("a webhook's receiver works again", "webhook", w.id, "failed_for", failed.Round(time.Second).String())
	}
	for _, q := range w.queues {
		if q.probes = 0; !q.since.IsZero() {
			q.since = q.since.Add(failed)
		}
	}
	if failed >= longFailure {
		w.releaseWaiting()
	}
}

// releaseWaiting makes all queues ready that wait for their next attempt.
func (w *worker) releaseWaiting() {
	for _, q := range w.queues {
		if !q.next.IsZero() {
			w.makeReady(q)
		}
	}
}

// giveUp moves the first event of a queue to the dead-letter list.
func (w *worker) giveUp(ctx context.Context, q *queue, r *result, now time.Time) error {
	w.log.Warn("a webhook's event kept failing: it moved to the failed list", "webhook", w.id, "event", r.id, "problem", r.problem)
	if q.missed == nil {
		w.totals.givenUp.Add(1)
		w.failures.add(failedEvent{Event: r.id, FailedAt: stamp(now), Attempts: q.attempts, Problem: r.problem})
	}
	return w.advance(ctx, q, r.id)
}

// advance removes the first event of a queue, which has the given id.
func (w *worker) advance(ctx context.Context, q *queue, id string) error {
	switch {
	case q.missed != nil:
		if q.missed.message().id != id { // more events were missed in the meantime
			w.makeReady(q)
			return nil
		}
		delete(w.queues, q.key)
		return nil
	case q.redelivery:
		w.failures.settle(id)
		delete(w.queues, q.key)
		return nil
	}
	if err := w.readMore(ctx, q); err != nil {
		w.ready = append(w.ready, q) // the first event is delivered again
		return err
	}
	q.events = q.events[1:]
	q.attempts, q.since, q.probes = 0, time.Time{}, 0
	if len(q.events) == 0 {
		delete(w.queues, q.key)
		return nil
	}
	w.makeReady(q)
	return nil
}
