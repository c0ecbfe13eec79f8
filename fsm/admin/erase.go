package admin

import (
	"bytes"
	"cmp"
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

// EraseUser logs a user out, and deletes the user's items, events, and login history. Only the time of the logout stays. The
// caller must have checked that an operator asks for it. If ctx ends first, the result says so, and the same request continues.
func (s *Admin) EraseUser(ctx context.Context, c session.EraseUser) (session.Erased, error) {
	if err := validErasure(&c); err != nil {
		return session.Erased{}, err
	}
	needed := format.CmdEraseEvents
	if c.Limited() {
		needed = format.CmdErase
	}
	if err := s.core.RequireCommand(ctx, needed); err != nil {
		return session.Erased{}, err
	}
	thorough, err := s.core.Reached(ctx, format.LevelRetention)
	if err != nil {
		return session.Erased{}, err
	}
	c.Owners = session.SortedKeys(append([]string{c.UserID}, c.Owners...))
	e := eraser{s: s, EraseUser: c, thorough: thorough, tenants: map[string]bool{}, namespaces: map[string]bool{}}
	err = e.run(ctx)
	e.result.Done, e.result.WithoutTenant = err == nil, e.tenants[""]
	e.result.Tenants, e.result.Namespaces = sortedNames(e.tenants), sortedNames(e.namespaces)
	e.result.Untouched = session.SortedKeys(e.result.Untouched)
	if ctx.Err() != nil && !e.result.Index.IsZero() {
		return e.result, nil
	}
	return e.result, err
}

func sortedNames(set map[string]bool) []string {
	delete(set, "")
	return slices.Sorted(maps.Keys(set))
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
	err := cmp.Or(session.NoCredential("user_id", c.UserID), session.ValidUserID(c.UserID), session.ValidTenantID(c.TenantID))
	for _, owner := range c.Owners {
		err = cmp.Or(err, session.NoCredential("an owner", owner), session.ValidOwner(owner))
	}
	for _, namespace := range c.Namespaces {
		err = cmp.Or(err, session.ValidNamespace(namespace))
	}
	return err
}

// eraser does the work of one call of EraseUser. Its Owners include the user.
type eraser struct {
	session.EraseUser
	s                   *Admin
	thorough            bool // the cluster knows format.CmdErase
	result              session.Erased
	tenants, namespaces map[string]bool
}

func (e *eraser) run(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		e.endSessions, e.deleteItems, e.deleteTaken, e.removeEnded, e.awaitRemoval, e.eraseDevices, e.eraseEvents,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (e *eraser) coversTenant(tenant string) bool { return e.TenantID == "" || e.TenantID == tenant }

func (e *eraser) coversNamespace(namespace string) bool {
	return !e.Limited() || slices.Contains(e.Namespaces, namespace)
}

// commit proposes one command for each batch of keys, unless this is a dry run. It returns the sum of the replies' counts.
func (e *eraser) commit(ctx context.Context, what format.CommandType, keys [][]byte, body func(batch [][]byte) format.CommandBody) (count int, err error) {
	if e.DryRun {
		return len(keys), nil
	}
	for batch := range slices.Chunk(keys, eraseBatch) {
		if err := e.s.core.AwaitBulk(ctx); err != nil {
			return count, err
		}
		p, err := e.s.core.Propose(ctx, format.Envelope{Type: what}, body(batch))
		if err != nil {
			return count, err
		}
		count += int(p.Count)
		e.result.Index = e.s.core.IndexAt(p.Index)
	}
	return count, nil
}

func (e *eraser) endSessions(ctx context.Context) error {
	var ended session.Outcome
	err := e.s.core.EachSession(ctx, e.UserID, func(rec *format.SessionRecord) error {
		if e.coversTenant(rec.TenantID) {
			e.tenants[rec.TenantID], e.namespaces[rec.Item.Namespace] = true, true
			ended.Count++
			if rec.Linked() && !e.DryRun { // deleteItems won't find its item anymore
				e.result.Items++
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	ended.Index = e.s.core.Background().Table().Index()
	if !e.DryRun {
		ended, err = e.s.cfg.Sessions.RevokeUser(ctx, session.RevokeUser{Actor: session.Actor{Service: true, TenantID: e.TenantID}, UserID: e.UserID})
	}
	e.result.Sessions, e.result.Index = ended.Count, ended.Index
	return err
}

func (e *eraser) deleteItems(ctx context.Context) error {
	table, err := e.s.core.Read(ctx, session.Consistency{})
	if err != nil {
		return err
	}
	for _, owner := range e.Owners {
		names, err := namespaces(table, format.OwnerKey(owner, ""), math.MaxInt)
		if err != nil {
			return err
		}
		for _, namespace := range names {
			if err := e.deleteItemsIn(ctx, namespace, owner); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *eraser) deleteItemsIn(ctx context.Context, namespace, owner string) error {
	if !e.coversNamespace(namespace) {
		e.result.Untouched = append(e.result.Untouched, namespace)
		return nil
	}
	live, err := e.s.cfg.Items.CountItems(ctx, namespace, owner)
	if err == nil && !e.DryRun {
		_, err = e.s.cfg.Items.DeleteItems(ctx, session.DeleteItems{Actor: session.Actor{Service: true}, Namespace: namespace, Owner: owner})
	}
	if err == nil && live > 0 {
		e.result.Items += int(live)
		e.namespaces[namespace] = true
	}
	return err
}

// deleteTaken deletes the copies that let a client repeat the take of an item.
func (e *eraser) deleteTaken(ctx context.Context) error {
	if !e.thorough {
		return nil
	}
	table, err := e.s.core.Read(ctx, session.Consistency{})
	if err != nil {
		return err
	}
	var keys [][]byte
	_, err = table.Walk(ctx, []byte{format.PrefixTaken}, []byte{format.PrefixTaken + 1}, func(_ *machine.View, key, value []byte) (bool, error) {
		taken, err := format.DecodeItem(value)
		if err == nil && slices.Contains(e.Owners, taken.Owner) && e.coversNamespace(taken.TakenFrom) {
			keys = append(keys, bytes.Clone(key))
			e.namespaces[taken.TakenFrom] = true
		}
		return err == nil, err
	})
	if err == nil {
		_, err = e.commit(ctx, format.CmdErase, keys, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Taken: batch} })
	}
	if err == nil {
		e.result.Items += len(keys)
	}
	return err
}

// removeEnded removes the sessions that had ended or expired before the erasure, and still await a sweep. That sweep would add
// events with the person's address.
func (e *eraser) removeEnded(ctx context.Context) error {
	if !e.thorough {
		return nil
	}
	table, err := e.s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return err
	}
	var keys [][]byte
	prefix := format.UserPrefix(e.UserID)
	_, err = table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *machine.View, key, _ []byte) (bool, error) {
		rec, _, err := v.CountedSession(format.TailComplement(key))
		if err == nil && e.coversTenant(rec.TenantID) {
			keys = append(keys, format.SessionKey(rec.ID))
		}
		return err == nil, err
	})
	if err == nil {
		_, err = e.commit(ctx, format.CmdErase, keys, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Sessions: batch} })
	}
	return err
}

// awaitRemoval completes the bulk changes that have ended the user's sessions and items, so that these leave the table.
// Removing a session causes its last event.
func (e *eraser) awaitRemoval(ctx context.Context) error {
	if e.DryRun {
		return nil
	}
	for {
		number, err := e.pendingOperation(ctx)
		if err != nil {
			return err
		}
		if number == 0 {
			break
		}
		if err := e.s.core.AwaitBulk(ctx); err != nil {
			return err
		}
		if err := e.s.core.Continue(ctx, number, eraseBatch); err != nil {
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

// pendingOperation returns the number of a bulk change that names the user or an owner, or 0 if there is none.
func (e *eraser) pendingOperation(ctx context.Context) (number uint64, err error) {
	table, err := e.s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return 0, err
	}
	err = table.View(func(v *machine.View) error {
		for _, o := range v.Ops.All() {
			if o.Kind != format.OperationReserve && o.User == e.UserID || slices.Contains(e.Owners, o.Owner) {
				number = o.Number
			}
		}
		return nil
	})
	return number, err
}

// eraseDevices removes the person's address and browser from the histories of the users whom the person has impersonated. The audit
// trail names those users, which saves a search of all histories.
func (e *eraser) eraseDevices(ctx context.Context) error {
	if !e.thorough {
		return nil
	}
	users := make(map[string]bool)
	for page := (session.AuditPage{More: true}); page.More; {
		var err error
		page, err = e.s.ListAudit(ctx, session.ListAudit{Action: "session.impersonate", UserID: e.UserID, After: page.Next, Limit: session.MaxEventLimit})
		if err != nil {
			return err
		}
		for i := range page.Entries {
			users[page.Entries[i].Target] = true
		}
	}
	found := make(map[session.EventID][]byte)
	for _, user := range sortedNames(users) {
		err := e.eachInHistory(ctx, user, func(event *session.Event, _ session.EventID) {
			if event.Impersonator == e.UserID && event.Device != (session.Device{}) && e.coversTenant(event.TenantID) {
				found[event.ID] = format.EventKey(event.ID)
			}
		})
		if err != nil {
			return err
		}
	}
	keys := slices.SortedFunc(maps.Values(found), bytes.Compare)
	_, err := e.commit(ctx, format.CmdErase, keys, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Devices: batch} })
	if err == nil {
		e.result.Impersonations = len(keys)
	}
	return err
}

func (e *eraser) eraseEvents(ctx context.Context) error {
	for {
		keys, err := e.findEvents(ctx)
		if err != nil {
			return err
		}
		what, body := format.CmdErase, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Events: batch} }
		if !e.thorough {
			what, body = format.CmdEraseEvents, func(batch [][]byte) format.CommandBody { return &format.EraseEventsBody{UserID: e.UserID, Keys: batch} }
		}
		erased, err := e.commit(ctx, what, keys, body)
		e.result.Events += erased
		if err != nil || erased == len(keys) { // otherwise, a sweep or another erasure has changed the history
			return err
		}
	}
}

// findEvents returns the user's events as the command needs them, the oldest first.
func (e *eraser) findEvents(ctx context.Context) (keys [][]byte, err error) {
	if _, err := e.s.core.Read(ctx, session.Consistency{Strong: true}); err != nil {
		return nil, err
	}
	following := make(map[session.EventID]session.EventID) // the next event in the history, by the event to delete
	add := func(event *session.Event, next session.EventID) {
		if e.coversTenant(event.TenantID) {
			following[event.ID], e.tenants[event.TenantID] = next, true
		}
	}
	// Events move from the list into the history meanwhile, so the history is read last.
	for page := (session.EventPage{More: true}); page.More; {
		if page, err = e.s.cfg.Events.ListEvents(ctx, session.ListEvents{UserID: e.UserID, After: page.Next, Limit: session.MaxEventLimit}); err != nil {
			return nil, err
		}
		for i := range page.Events {
			add(&page.Events[i], session.EventID{})
		}
	}
	err = e.eachInHistory(ctx, e.UserID, add)
	for _, id := range slices.SortedFunc(maps.Keys(following), session.EventID.Compare) {
		if e.thorough {
			keys = append(keys, format.EventLink(id, following[id]))
		} else {
			keys = append(keys, format.EventKey(id))
		}
	}
	return keys, err
}

// eachInHistory calls "use" with each event in a user's history and the ID of the next newer one. It starts over if another
// erasure deletes the event that it's about to read, so "use" can get an event twice. This node must be up to date.
func (e *eraser) eachInHistory(ctx context.Context, user string, use func(event *session.Event, next session.EventID)) error {
	var last, none session.EventID
	unread, err := e.eventBefore(user, none)
	for more := unread != none; more && err == nil; {
		var page session.HistoryPage
		page, err = e.s.cfg.Events.History(ctx, session.ListHistory{UserID: user, Cursor: unread, Limit: session.MaxEventLimit})
		for _, event := range page.Events {
			use(&event, last)
			last, unread = event.ID, event.Previous
		}
		more = page.Next != none
	}
	if err != nil || unread == none {
		return err
	}
	// An erasure changes the link to a deleted event. A sweep doesn't, but it leaves no older events.
	if link, err := e.eventBefore(user, last); err != nil || link == unread {
		return err
	}
	return e.eachInHistory(ctx, user, use)
}

// eventBefore returns the link from an event to the previous one, or zero if the event was deleted. For the zero ID, it returns the
// user's newest event.
func (e *eraser) eventBefore(user string, id session.EventID) (session.EventID, error) {
	if id == (session.EventID{}) {
		account, _, err := e.s.core.Background().Table().Account(user)
		return account.LastEvent, err
	}
	event, err := e.s.cfg.Events.Event(id)
	if event == nil {
		return session.EventID{}, err
	}
	return event.Previous, err
}
