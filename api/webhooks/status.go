package webhooks

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// The states of a webhook.
const (
	StateOK       = "ok"
	StateRetrying = "retrying" // the events of some users fail
	StateDown     = "down"     // the receiver as a whole fails
	StateDisabled = "disabled"
	StateNoSecret = "secret_unreadable" // the cluster key that encrypts the secret is gone
)

// Status is the state of the deliveries, at most a few seconds old.
type Status struct {
	State         string  `json:"state"`
	WaitingUsers  int     `json:"waiting_users"` // users whose events wait for another attempt or for a response
	FailingUsers  int     `json:"failing_users"` // those of them whose event has failed
	FailedEvents  int     `json:"failed_events"` // length of the dead-letter list
	OldestWaiting *string `json:"oldest_waiting_at"`
	OldestUnknown bool    `json:"oldest_waiting_unknown,omitempty"` // events may wait, although OldestWaiting is nil
	SkipsEvents   bool    `json:"skips_events,omitempty"`           // once enabled, it starts with the next event
	LastSuccess   *string `json:"last_success_at"`
	LastFailure   *string `json:"last_failure_at"`
	LastProblem   string  `json:"last_problem,omitempty"`
}

// Stopped reports whether the webhook sends nothing until an operator acts.
func (s *Status) Stopped() bool { return s.State == StateDisabled || s.State == StateNoSecret }

// Untried reports whether no delivery has succeeded or failed yet. Tests don't count.
func (s *Status) Untried() bool { return s.LastSuccess == nil && s.LastFailure == nil }

// LastFailed reports whether no delivery has succeeded since the last one that failed. StateOK only means that none is being retried.
func (s *Status) LastFailed() bool {
	return s.LastFailure != nil && (s.LastSuccess == nil || *s.LastFailure > *s.LastSuccess) // the texts sort like the times
}

// status describes the deliveries of a webhook.
func (e *Engine) status(ctx context.Context, id string, hook *record) (*Status, error) {
	p, _, err := read[progress](ctx, e.cfg.Documents, progressPrefix+id, session.Consistency{})
	if err != nil {
		return nil, err
	}
	failed, _, err := read[failedEvents](ctx, e.cfg.Documents, failedPrefix+id, session.Consistency{})
	if err != nil {
		return nil, err
	}
	if p.LastSuccess.Before(hook.MovedAt) && p.LastFailure.Before(p.LastSuccess) { // only the former URL is known to work
		p.LastSuccess, p.LastFailure, p.Problem = time.Time{}, time.Time{}, ""
	}
	s := &Status{
		State: StateOK, FailedEvents: len(failed.Events), SkipsEvents: e.isForeign(hook),
		LastSuccess: optionalTime(p.LastSuccess), LastFailure: optionalTime(p.LastFailure), LastProblem: p.Problem,
	}
	if s.SkipsEvents {
		s.State = StateDisabled
		return s, nil
	}
	if !p.continues(hook) { // no worker has stored its progress yet
		p = progress{Position: hook.Start}
	}
	s.WaitingUsers, s.OldestWaiting = len(p.Waiting), optionalTime(p.Oldest)
	for _, waiting := range p.Waiting {
		if waiting.Attempts > 0 {
			s.FailingUsers++
		}
	}
	_, unreadable := openSecret(e.cfg.SealKeys(), id, hook.Secret)
	switch {
	case !hook.Enabled:
		s.State = StateDisabled
	case unreadable != nil:
		s.State, s.LastProblem = StateNoSecret, unreadable.Error()
	case !p.DownSince.IsZero():
		s.State = StateDown
	case s.FailingUsers > 0:
		s.State = StateRetrying
	}
	if s.Stopped() && s.OldestWaiting == nil { // no worker reads the new events
		var oldest time.Time
		oldest, s.OldestUnknown, err = e.firstWanted(ctx, hook, p.Position)
		s.OldestWaiting = optionalTime(oldest)
	}
	return s, err
}

// maxSearched limits the events that one status reads, because the console asks every few seconds.
const maxSearched = 10_000

// firstWanted returns the time of the webhook's first event after a position, or zero. It gives up after maxSearched events.
func (e *Engine) firstWanted(ctx context.Context, hook *record, position string) (at time.Time, gaveUp bool, err error) {
	after, err := session.ParseEventID(position)
	if err != nil {
		return time.Time{}, false, err
	}
	for range maxSearched / readLimit {
		page, err := e.cfg.Events.ListEvents(ctx, session.ListEvents{After: after, Limit: readLimit})
		if err != nil {
			return time.Time{}, false, err
		}
		for i := range page.Events {
			if event := &page.Events[i]; hook.wants(event) {
				return event.Time.Std(), false, nil
			}
		}
		if !page.More {
			return time.Time{}, false, nil
		}
		after = page.Next
	}
	return time.Time{}, true, nil
}
