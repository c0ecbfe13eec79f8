package fsm

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// eraseBatch is how many events, sessions, or items one command deletes.
	eraseBatch = 256
	// deliveryPause is the time in which webhooks and streams can read the events about the end of a user's sessions, before
	// these events are erased.
	deliveryPause = time.Second
)

// EraseUser logs a user out everywhere, and deletes the user's items in all namespaces, events, and login history. Only the time
// of the logout stays. The caller must have checked that an operator asks for it. If ctx ends first, the result says so, and the same
// request continues.
func (s *Sessions) EraseUser(ctx context.Context, c session.EraseUser) (session.Erased, error) {
	if err := validErasure(&c); err != nil {
		return session.Erased{}, err
	}
	if err := s.requireCommand(ctx, format.CmdEraseEvents); err != nil {
		return session.Erased{}, err
	}
	e := eraser{s: s, EraseUser: c, tenants: make(map[string]bool)}
	err := e.run(ctx)
	e.result.Done, e.result.Tenants = err == nil, slices.Sorted(maps.Keys(e.tenants))
	if ctx.Err() != nil && !e.result.Index.IsZero() {
		return e.result, nil
	}
	return e.result, err
}

func validErasure(c *session.EraseUser) error {
	switch {
	case c.UserID == "":
		return session.ErrInvalidRequest.With("the user ID is missing")
	case len(c.Owners) > session.MaxErasedOwners:
		return session.ErrInvalidRequest.With("%d owners are too many: the limit is %d", len(c.Owners), session.MaxErasedOwners)
	case slices.Contains(c.Owners, ""):
		return session.ErrInvalidRequest.With("an owner is empty")
	}
	for _, owner := range c.Owners {
		if err := session.ValidOwner(owner); err != nil {
			return err
		}
	}
	return session.ValidUserID(c.UserID)
}

// eraser does the work of one call of EraseUser.
type eraser struct {
	session.EraseUser
	s       *Sessions
	result  session.Erased
	tenants map[string]bool
}

func (e *eraser) run(ctx context.Context) error {
	if err := e.endSessions(ctx); err != nil {
		return err
	}
	for _, owner := range session.SortedKeys(append([]string{e.UserID}, e.Owners...)) {
		if err := e.deleteItems(ctx, owner); err != nil {
			return err
		}
	}
	if !e.DryRun {
		if err := e.awaitRemoval(ctx); err != nil {
			return err
		}
	}
	return e.eraseEvents(ctx)
}

func (e *eraser) noteTenant(tenant string) {
	if tenant != "" {
		e.tenants[tenant] = true
	}
}

func (e *eraser) endSessions(ctx context.Context) error {
	live, err := e.s.eachOf(ctx, format.UserPrefix(e.UserID), 0, func(rec *format.SessionRecord) error {
		e.noteTenant(rec.TenantID)
		return nil
	})
	if err != nil {
		return err
	}
	ended := session.Outcome{Count: int(live), Index: e.s.machine.Index()}
	if !e.DryRun {
		ended, err = e.s.RevokeUser(ctx, session.RevokeUser{Actor: session.Actor{Service: true}, UserID: e.UserID})
	}
	e.result.Sessions, e.result.Index = ended.Count, ended.Index
	return err
}

func (e *eraser) deleteItems(ctx context.Context, owner string) error {
	names, err := e.s.namespaces(format.OwnerKey(owner, ""), math.MaxInt)
	if err != nil {
		return err
	}
	for _, namespace := range names {
		live, err := e.s.countItems(ctx, namespace, owner)
		if err == nil && !e.DryRun {
			_, err = e.s.DeleteItems(ctx, session.DeleteItems{Actor: session.Actor{Service: true}, Namespace: namespace, Owner: owner})
		}
		if err != nil {
			return err
		}
		e.result.Items += int(live)
	}
	return nil
}

// awaitRemoval completes the bulk changes that have ended the user's sessions and items, so that these leave the table.
// Removing a session causes its last event.
func (e *eraser) awaitRemoval(ctx context.Context) error {
	for {
		number, err := e.pendingOperation(ctx)
		if err != nil {
			return err
		}
		if number == 0 {
			break
		}
		if err := e.s.awaitBulk(ctx); err != nil {
			return err
		}
		body := e.s.sweepBody()
		body.Limit, body.Hold, body.Operation = eraseBatch, true, number
		if _, err := e.s.proposeSweep(ctx, body); err != nil {
			return err
		}
	}
	if e.result.Sessions == 0 {
		return nil
	}
	select {
	case <-time.After(deliveryPause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pendingOperation returns the number of a bulk change that removes sessions or items of the user, or 0 if there is none.
func (e *eraser) pendingOperation(ctx context.Context) (number uint64, err error) {
	if _, err := e.s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
		return 0, err
	}
	err = e.s.machine.View(func(v *machine.View) error {
		for _, o := range v.Ops.All() {
			if o.Kind == format.OperationEnd && o.User == e.UserID || o.Owner == e.UserID || slices.Contains(e.Owners, o.Owner) {
				number = o.Number
			}
		}
		return nil
	})
	return number, err
}

func (e *eraser) eraseEvents(ctx context.Context) error {
	keys, err := e.findEvents(ctx)
	if err != nil || e.DryRun {
		e.result.Events = len(keys)
		return err
	}
	for batch := range slices.Chunk(keys, eraseBatch) {
		if err := e.s.awaitBulk(ctx); err != nil {
			return err
		}
		p, err := e.s.propose(ctx, format.Envelope{Type: format.CmdEraseEvents}, &format.EraseEventsBody{UserID: e.UserID, Keys: batch})
		if err != nil {
			return err
		}
		e.result.Events += int(p.Count)
		e.result.Index = e.s.machine.IndexAt(p.Index)
	}
	return nil
}

// findEvents returns the keys of the user's events, the oldest first.
func (e *eraser) findEvents(ctx context.Context) (keys [][]byte, err error) {
	if _, err := e.s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
		return nil, err
	}
	add := func(events []session.Event) {
		for i := range events {
			keys = append(keys, format.EventKey(events[i].ID))
			e.noteTenant(events[i].TenantID)
		}
	}
	// Events move from the list into the history meanwhile, so the history is read last.
	for page := (session.EventPage{More: true}); page.More; {
		if page, err = e.s.readEvents(ctx, &session.ListEvents{UserID: e.UserID, After: page.Next, Limit: session.MaxEventLimit}); err != nil {
			return nil, err
		}
		add(page.Events)
	}
	for q := (session.ListHistory{UserID: e.UserID, Limit: session.MaxEventLimit}); ; {
		page, err := e.s.History(ctx, q)
		if err != nil {
			return nil, err
		}
		add(page.Events)
		if q.Cursor = page.Next; q.Cursor == (session.EventID{}) {
			slices.SortFunc(keys, bytes.Compare)
			return slices.CompactFunc(keys, bytes.Equal), nil
		}
	}
}
