package webhooks

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// The conditions of a webhook. Only conditionOf decides which one applies.
const (
	StateUntried    = "no_events_yet"
	StateAwaiting   = "waiting_for_first_response"
	StateOK         = "ok"
	StateLastFailed = "last_delivery_failed" // and no event is being retried
	StateRetrying   = "retrying"             // the events of some people fail
	StateDown       = "down"                 // the receiver as a whole fails
	StateDisabled   = "disabled"
	StateNoSecret   = "secret_unreadable" // the cluster key that encrypts the secret is gone
)

// Status is the state of the deliveries, at most a few seconds old.
type Status struct {
	Condition     string  `json:"condition"`
	State         string  `json:"state"`         // the condition, but StateOK whenever the webhook runs and retries nothing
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

// Shown returns the condition. A node of release 0.21.0 sends only the state, whose StateOK doesn't mean that a delivery has succeeded.
func (s *Status) Shown() string {
	switch {
	case s.Condition != "" || s.State != StateOK:
		return cmp.Or(s.Condition, s.State)
	case s.LastFailure != nil && (s.LastSuccess == nil || *s.LastFailure > *s.LastSuccess):
		return StateLastFailed
	case s.LastSuccess == nil:
		return StateUntried
	}
	return StateOK
}

// history is all that a webhook's condition depends on.
type history struct {
	attempts   progress // at the current URL
	disabled   bool
	secretLost bool
	waits      bool // an event isn't delivered yet
}

// conditionOf returns the condition of a webhook.
func conditionOf(h *history) string {
	switch p := &h.attempts; {
	case h.disabled:
		return StateDisabled
	case h.secretLost:
		return StateNoSecret
	case !p.DownSince.IsZero():
		return StateDown
	case p.failing() > 0:
		return StateRetrying
	case p.LastFailure.After(p.LastSuccess):
		return StateLastFailed
	case !p.LastSuccess.IsZero():
		return StateOK
	case h.waits:
		return StateAwaiting
	}
	return StateUntried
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
	p.adaptTo(hook)
	s := &Status{
		FailedEvents: len(failed.Events), SkipsEvents: e.isForeign(hook),
		LastSuccess: optionalTime(p.LastSuccess), LastFailure: optionalTime(p.LastFailure), LastProblem: p.Problem,
	}
	_, unreadable := openSecret(e.cfg.SealKeys(), id, hook.Secret)
	h := &history{attempts: p, disabled: !hook.Enabled || s.SkipsEvents, secretLost: unreadable != nil}
	if !s.SkipsEvents {
		// A stopped webhook has no worker that reads new events, and a worker stores its first ones only after a second.
		oldest, stopped := p.Oldest, h.disabled || h.secretLost
		if oldest.IsZero() && (stopped || p.LastSuccess.IsZero()) {
			var gaveUp bool
			if oldest, gaveUp, err = e.firstWanted(ctx, hook, p.Position); err != nil {
				return nil, err
			}
			s.OldestUnknown = gaveUp && stopped
		}
		s.WaitingUsers, s.FailingUsers, s.OldestWaiting = len(p.Waiting), p.failing(), optionalTime(oldest)
		h.waits = !oldest.IsZero()
	}
	s.Condition = conditionOf(h)
	s.State = s.Condition
	switch s.Condition {
	case StateUntried, StateAwaiting, StateLastFailed:
		s.State = StateOK
	case StateNoSecret:
		s.LastProblem = unreadable.Error()
	}
	return s, nil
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
