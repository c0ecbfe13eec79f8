package events

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// maxHistoryRead limits the events that are read for one page of a history, including those that
// do not match the request.
const maxHistoryRead = 10_000

// History returns the logins of a user and their ends, the newest first.
func (s *Events) History(ctx context.Context, q session.ListHistory) (session.HistoryPage, error) {
	return service.Metered(ctx, func() (session.HistoryPage, error) { return s.history(ctx, q) })
}

func (s *Events) history(ctx context.Context, q session.ListHistory) (session.HistoryPage, error) {
	if q.Limit < 0 {
		return session.HistoryPage{}, session.ErrInvalidRequest.With("the limit must not be negative, and it is %d", q.Limit)
	}
	q.Limit = min(cmp.Or(q.Limit, session.DefaultEventLimit), session.MaxEventLimit)
	table, err := s.core.Read(ctx, q.Consistency)
	if err != nil {
		return session.HistoryPage{}, err
	}
	a, index, err := table.Account(q.UserID)
	if err != nil {
		return session.HistoryPage{}, err
	}
	page := session.HistoryPage{Index: index}
	if err := readHistory(ctx, table, &q, cmp.Or(q.Cursor, a.LastEvent), &page); err != nil {
		return session.HistoryPage{}, err
	}
	// The time is read last, because a sweep may delete events meanwhile.
	since, err := table.HistorySince()
	page.CompleteSince = cmp.Or(since, table.Now)
	return page, err
}

// readHistory adds the matching events to the page, beginning with the event "next".
func readHistory(ctx context.Context, table service.Reader, q *session.ListHistory, next session.EventID, page *session.HistoryPage) error {
	for read := 0; next != (session.EventID{}); read++ {
		raw, there, _, err := table.Get(format.EventKey(next))
		if err != nil || !there { // this event and all before it were deleted
			return err
		}
		e, err := format.DecodeEvent(next, raw)
		switch {
		case err != nil:
			return err
		case e.UserID != q.UserID:
			return session.ErrInvalidRequest.With("the cursor is not valid: use the one that the previous page has returned")
		case ctx.Err() != nil:
			return session.ErrOverloaded.With("the history took too long to read: ask for a smaller page")
		}
		matches := session.InTenant(q.TenantID, e.TenantID) && q.Person.IsIn(e.TenantID) && (q.Session.IsZero() || q.Session == e.SessionID)
		if matches && len(page.Events) == q.Limit || read == maxHistoryRead {
			page.Next = next
			return nil
		}
		if matches {
			page.Events = append(page.Events, e)
		}
		if err := session.Hold(ctx, len(page.Events)*eventBytes); err != nil {
			return err
		}
		next = e.Previous
	}
	return nil
}

const (
	// rejectionPause is the time between two events about the same reason in the history of a user.
	rejectionPause = time.Hour
	// maxRejections limits the events about rejected logins in the history of a user within rejectionPause.
	maxRejections = 10
)

// RecordRejection adds a rejected login to the history of its user. Within rejectionPause, it records
// each reason only once, and at most maxRejections for each tenant, so that repeated attempts do not fill
// the log.
func (s *Events) RecordRejection(ctx context.Context, r session.Rejection) error {
	table := s.core.Background().Table()
	if err := errors.Join(session.ValidUserID(r.UserID), session.ValidTenantID(r.TenantID)); err != nil {
		return err // a service key may have named anything
	}
	r = r.Trimmed()
	recent, err := s.History(ctx, session.ListHistory{UserID: r.UserID, TenantID: r.TenantID, Limit: maxRejections})
	if err != nil {
		return err
	}
	rejected, now := 0, s.core.Background().Now()
	for _, e := range recent.Events {
		if e.Type != session.EventRefused || e.TenantID != r.TenantID || now.Sub(e.Time) >= rejectionPause {
			continue
		}
		if rejected++; e.Reason == r.Reason || rejected == maxRejections {
			return nil
		}
	}
	account, _, err := table.Account(r.UserID)
	if err != nil {
		return err
	}
	// An erasure leaves a logout without a history. The person's devices keep trying, which must not bring their addresses back.
	known := func(e session.Event) bool { return e.Type != session.EventRefused || e.Device != session.Device{} }
	if account.NotBefore != 0 && !slices.ContainsFunc(recent.Events, known) {
		r.Client = session.Client{}
	}
	_, err = s.core.Propose(ctx, format.Envelope{Type: format.CmdRejection, Actor: &session.Actor{Client: r.Client}},
		&format.RejectionBody{UserID: r.UserID, TenantID: r.TenantID, Reason: r.Reason})
	return err
}
