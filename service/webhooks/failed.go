package webhooks

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// FailedEvent is an event that was given up. Without a Type, the event was deleted.
type FailedEvent struct {
	EventID     string  `json:"event_id"`
	Type        string  `json:"type,omitempty"`
	Time        string  `json:"time,omitempty"`
	SessionID   string  `json:"session_id,omitempty"`
	UserID      string  `json:"user_id,omitempty"`
	TenantID    *string `json:"tenant_id"`
	FailedAt    string  `json:"failed_at"`
	Attempts    int     `json:"attempts"`
	Problem     string  `json:"problem"`
	Redelivered bool    `json:"redelivery_requested"`
}

// Failed returns the dead-letter list of a webhook, the oldest event first.
func (e *Engine) Failed(ctx context.Context, id string) ([]FailedEvent, error) {
	if _, err := e.find(ctx, id); err != nil {
		return nil, err
	}
	list, _, err := read[failedEvents](ctx, e.cfg.Documents, failedPrefix+id, session.Consistency{})
	if err != nil {
		return nil, err
	}
	all := make([]FailedEvent, len(list.Events))
	for i, f := range list.Events {
		all[i] = FailedEvent{EventID: f.Event, FailedAt: timeText(f.FailedAt), Attempts: f.Attempts, Problem: f.Problem, Redelivered: f.Again}
		known, err := e.eventOf(f)
		if err != nil {
			return nil, err
		}
		if known != nil {
			all[i].Type, all[i].Time, all[i].SessionID, all[i].UserID = typeOf(known), known.Time.String(), known.SessionID.String(), known.UserID
			if known.TenantID != "" {
				all[i].TenantID = &known.TenantID
			}
		}
	}
	return all, nil
}

// eventOf returns the event that was given up, or nil if it's no longer kept.
func (e *Engine) eventOf(f failedEvent) (*session.Event, error) {
	id, err := session.ParseEventID(f.Event)
	if err != nil {
		return nil, err
	}
	return e.cfg.Events.Event(id)
}

// Redeliver delivers failed events again: the given ones, or all if there are none given. Events that wait for another
// attempt are tried at once too. It returns how many failed events will be delivered, as soon as the webhook sends events.
// That excludes events that are no longer kept, and those that enabling the webhook discards.
func (e *Engine) Redeliver(ctx context.Context, id string, events []string) (count int, err error) {
	hook, err := e.recordOf(ctx, id)
	if err != nil {
		return 0, err
	}
	_, err = documents.Update(ctx, e.cfg.Documents, session.PutDocument{Name: failedPrefix + id}, func(list *failedEvents) error {
		count = 0
		for _, event := range events {
			if !slices.ContainsFunc(list.Events, func(f failedEvent) bool { return f.Event == event }) {
				return session.ErrNotFound.With("the event %q is not among the failed events of this webhook", clip(event))
			}
		}
		for i, f := range list.Events {
			if e.isForeign(&hook) || len(events) > 0 && !slices.Contains(events, f.Event) {
				continue
			}
			known, err := e.eventOf(f)
			if err != nil {
				return err
			}
			if known != nil {
				list.Events[i].Again = true
				count++
			}
		}
		if at := stamp(time.Now()); at.After(list.RetryAt) {
			list.RetryAt = at
		} else {
			list.RetryAt = list.RetryAt.Add(time.Millisecond)
		}
		return nil
	})
	return count, err
}

// Tested is the result of a test event.
type Tested struct {
	OK      bool   `json:"ok"`
	Status  int    `json:"status,omitempty"` // of the receiver's response
	Problem string `json:"problem,omitempty"`
	Millis  int64  `json:"duration_ms"`
}

// Test sends an event of the type webhook.test from this node, and returns what became of it. The receiver has SendTimeout, as
// for any event, so the request has a context of its own: "sending" should have no deadline.
func (e *Engine) Test(ctx, sending context.Context, id string) (Tested, error) {
	hook, err := e.recordOf(ctx, id)
	if err != nil {
		return Tested{}, err
	}
	now := time.Now()
	secrets, err := hook.opened(e.cfg.SealKeys(), id, now)
	if err != nil {
		return Tested{}, session.ErrChangeRefused.With("%v", err)
	}
	sender := newSender(hook.URL, *e.cfg.Network, e.cfg.Allow)
	defer sender.close()
	o := sender.send(sending, testMessage("test-"+randomID(), now), secrets)
	if o.status == 0 && sending.Err() != nil { // the receiver isn't at fault
		return Tested{}, session.ErrDraining.With("this node stopped the test before the receiver responded: try again")
	}
	return Tested{OK: o.ok(), Status: o.status, Problem: o.problem, Millis: o.took.Milliseconds()}, nil
}
