package webhooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// workerState is what the metrics show about a worker.
type workerState struct {
	waiting atomic.Int64 // users whose events wait
	oldest  atomic.Int64 // time of the oldest event that waits, in Unix milliseconds; 0 if there is none
	down    atomic.Bool
	// behind is set while the worker has events left to read, unless its receiver is down.
	behind atomic.Bool
}

// load continues from the stored progress.
func (w *worker) load(ctx context.Context) error {
	w.queues, w.ready, w.results = map[string]*queue{}, nil, make(chan result, maxParallel)
	w.storedAt, w.savePause = time.Now(), saveInterval
	stored, revision, err := read[progress](ctx, w.documents, progressPrefix+w.id, session.Consistency{Strong: true})
	if err != nil {
		return err
	}
	w.stored, w.revision = stored, revision
	w.stored.adaptTo(w.hook)
	if !stored.continues(w.hook) {
		w.changed = true
		if err := documents.Delete(ctx, w.documents, failedPrefix+w.id); err != nil {
			return err
		}
	}
	if w.position, err = session.ParseEventID(w.stored.Position); err != nil {
		return fmt.Errorf("progress of the webhook: %w", err)
	}
	if g := groupBy(w.keys()); g.digest == w.stored.Grouping {
		w.grouping = g
	}
	w.current = w.stored.Current
	w.health = health{downSince: w.stored.DownSince, failures: w.stored.Failures}
	if w.stored.Missed != nil {
		q := &queue{key: missedKey, missed: w.stored.Missed}
		w.queues[q.key] = q
		w.makeReady(q)
	}
	for i := range w.stored.Waiting {
		if err := w.resume(ctx, &w.stored.Waiting[i]); err != nil {
			return err
		}
	}
	return nil
}

// resume continues the queue that began with the given event.
func (w *worker) resume(ctx context.Context, waiting *waitingEvent) error {
	id, err := session.ParseEventID(waiting.Event)
	if err != nil {
		return fmt.Errorf("progress of the webhook: %w", err)
	}
	e, err := w.events.Event(id)
	if err != nil {
		return err
	}
	if e == nil { // deleted; so its user is unknown, and with it the later events that waited
		w.miss(preceding(id), w.position)
		return nil
	}
	q := w.newQueue(e)
	if w.queues[q.key] != nil { // an older entry covers this one
		return nil
	}
	q.events, q.last, q.more = []session.Event{*e}, id, true
	w.queues[q.key] = q
	if !w.hook.wants(e) { // an operator has changed the webhook
		w.changed = true
		return w.advance(ctx, q, waiting.Event)
	}
	q.attempts, q.since = waiting.Attempts, waiting.Since
	if waiting.Next.IsZero() || w.health.down() {
		w.makeReady(q)
	} else {
		q.next = waiting.Next
	}
	return nil
}

// snapshot returns the progress as it is now.
func (w *worker) snapshot() progress {
	p := progress{
		Cluster: w.hook.Cluster, Position: w.position.String(), Current: stamp(w.current), DownSince: stamp(w.health.downSince), Failures: w.health.failures,
		LastSuccess: w.stored.LastSuccess, LastFailure: w.stored.LastFailure, Problem: w.stored.Problem,
		Grouping: w.grouping.digest, URLSince: w.hook.urlSince(),
	}
	for _, q := range w.queues {
		if q.redelivery {
			continue // these are marked in the dead-letter list
		}
		if at := q.time(); p.Oldest.IsZero() || at.Before(p.Oldest) {
			p.Oldest = at
		}
		if q.missed != nil {
			p.Missed = q.missed
			continue
		}
		p.Waiting = append(p.Waiting, waitingEvent{
			Event: q.events[0].ID.String(), Attempts: q.attempts, Since: stamp(q.since), Next: stamp(q.next),
		})
	}
	slices.SortFunc(p.Waiting, func(a, b waitingEvent) int { return compareEventIDs(a.Event, b.Event) })
	return p
}

// save stores the progress if it has changed. It first stores the events that were given up, because they are no longer
// part of the progress.
func (w *worker) save(ctx context.Context, now time.Time) error {
	p := w.snapshot()
	w.state.waiting.Store(int64(len(p.Waiting)))
	if w.state.oldest.Store(0); !p.Oldest.IsZero() {
		w.state.oldest.Store(p.Oldest.UnixMilli())
	}
	w.state.down.Store(w.health.down())
	moved := p.Position != w.stored.Position && now.Sub(w.storedAt) >= quietSaveInterval
	if !w.changed && !moved && !w.failures.changed() {
		return nil
	}
	w.storedAt = now
	value := encode(p)
	var revision uint64
	size, err := w.saveFailed(ctx)
	if err == nil {
		revision, err = w.documents.PutDocument(ctx, session.PutDocument{Name: progressPrefix + w.id, Value: value, IfRevision: w.revision})
	}
	w.savePause = max(saveInterval, time.Duration(size+len(value))*time.Second/savedBytesPerSecond)
	switch {
	case err == nil:
		w.stored, w.revision, w.changed, w.lastError = p, revision, false, nil
		return nil
	case errors.Is(err, session.ErrVersionConflict), errors.Is(err, session.ErrOutcomeUnknown), ctx.Err() != nil:
		return err
	}
	// Deliveries go on. If another node leads already, this one stops within a second.
	if w.lastError == nil {
		w.log.Warn("the progress of a webhook cannot be stored: after a change of the leader, events will be delivered again", "webhook", w.id, "error", err)
	}
	w.lastError = err
	return nil
}

// failures are the changes of the dead-letter list that were not stored yet.
type failures struct {
	added    map[string]failedEvent
	settled  map[string]bool // delivered after all
	revision uint64          // of the list that was read last
	retried  time.Time       // the list's RetryAt, if the waiting events were released for it
}

func (f *failures) add(e failedEvent) {
	if f.added == nil {
		f.added = map[string]failedEvent{}
	}
	f.added[e.Event] = e
}

// settle removes an event from the list, unless it has just failed again.
func (f *failures) settle(id string) {
	if _, failed := f.added[id]; failed {
		return
	}
	if f.settled == nil {
		f.settled = map[string]bool{}
	}
	f.settled[id] = true
}

func (f *failures) changed() bool { return len(f.added)+len(f.settled) > 0 || !f.retried.IsZero() }

// readFailed looks for events in the dead-letter list that an operator wants to be delivered.
func (w *worker) readFailed(ctx context.Context) error {
	d, err := w.documents.Document(ctx, failedPrefix+w.id, session.Consistency{})
	if err != nil || d.Revision == w.failures.revision {
		return err
	}
	list, err := documents.Decode[failedEvents](d)
	if err != nil {
		return err
	}
	w.failures.revision = d.Revision
	if !list.RetryAt.IsZero() && !list.RetryAt.Equal(w.failures.retried) {
		w.failures.retried = list.RetryAt
		w.health.notBefore = time.Time{}
		w.releaseWaiting()
	}
	repeated := 0
	for i := range list.Events {
		f := &list.Events[i]
		if !f.Again {
			continue
		}
		if repeated++; repeated > maxRepeated {
			break // the list is read again when some of these have left it
		}
		if _, failed := w.failures.added[f.Event]; failed || w.failures.settled[f.Event] || w.queues[againKey+f.Event] != nil {
			continue
		}
		id, err := session.ParseEventID(f.Event)
		if err != nil {
			return err
		}
		e, err := w.events.Event(id)
		if err != nil {
			return err
		}
		if e == nil {
			w.failures.add(failedEvent{Event: f.Event, FailedAt: f.FailedAt, Attempts: f.Attempts, Problem: "the event is no longer kept"})
			continue
		}
		q := &queue{key: againKey + f.Event, events: []session.Event{*e}, redelivery: true, attempts: f.Attempts}
		w.queues[q.key] = q
		w.makeReady(q)
	}
	return nil
}

// saveFailed changes the stored dead-letter list, and returns its size if it did. Beyond maxFailed, it drops the oldest
// events.
func (w *worker) saveFailed(ctx context.Context) (size int, err error) {
	if !w.failures.changed() {
		return 0, nil
	}
	_, err = documents.Update(ctx, w.documents, session.PutDocument{Name: failedPrefix + w.id}, func(list *failedEvents) error {
		kept := list.Events[:0]
		for _, f := range list.Events {
			if _, again := w.failures.added[f.Event]; !again && !w.failures.settled[f.Event] {
				kept = append(kept, f)
			}
		}
		for _, f := range w.failures.added {
			kept = append(kept, f)
		}
		list.Events = kept
		list.trim()
		if list.RetryAt.Equal(w.failures.retried) {
			list.RetryAt = time.Time{}
		}
		size = len(encode(list))
		return nil
	})
	if err == nil {
		w.failures = failures{revision: w.failures.revision}
	}
	return size, err
}

// trim sorts the list by the events' age, and drops the oldest events beyond maxFailed.
func (f *failedEvents) trim() {
	slices.SortFunc(f.Events, func(a, b failedEvent) int { return compareEventIDs(a.Event, b.Event) })
	if excess := len(f.Events) - maxFailed; excess > 0 {
		f.Events = f.Events[excess:]
	}
}

func compareEventIDs(a, b string) int {
	first, err := session.ParseEventID(a)
	second, other := session.ParseEventID(b)
	if err != nil || other != nil {
		return strings.Compare(a, b)
	}
	return first.Compare(second)
}
