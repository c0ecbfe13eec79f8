package admin

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// eraseBatch is how many events, sessions, or items one command deletes.
	eraseBatch = 256
	// eraseWorkers is how many users of a list have a command under way at once.
	eraseWorkers = 16
	// deliveryPause is the time in which webhooks and streams can read the events about the end of a user's sessions, before
	// these events are erased.
	deliveryPause = time.Second
)

// EraseUsers logs users out, and deletes their items, events, and login histories. Only the time of each logout stays. It returns
// one result for each request. The caller must have checked the requester's rights. If ctx ends first, the results say so,
// and the same requests continue.
func (s *Admin) EraseUsers(ctx context.Context, requests []session.EraseUser) ([]session.Erased, error) {
	all := erasure{s: s, byUser: map[string]*eraser{}, byOwner: map[string][]*eraser{}}
	for _, c := range requests {
		if err := all.add(c); err != nil {
			return nil, err
		}
	}
	if len(requests) == 0 {
		return nil, nil
	}
	err := all.run(ctx)
	var results []session.Erased
	for _, e := range all.users {
		e.result.Done, e.result.WithoutTenant = err == nil, e.tenants[""]
		e.result.Tenants, e.result.Namespaces = sortedNames(e.tenants), sortedNames(e.namespaces)
		e.result.Loose = session.SortedKeys(e.result.Loose)
		e.result.Untouched = slices.DeleteFunc(slices.Clone(e.result.Loose), e.Covers)
		results = append(results, e.result)
	}
	if ctx.Err() != nil && slices.ContainsFunc(results, func(r session.Erased) bool { return !r.Index.IsZero() }) {
		return results, nil
	}
	return results, err
}

func sortedNames(set map[string]bool) []string {
	delete(set, "")
	return slices.Sorted(maps.Keys(set))
}

func validErasure(c *session.EraseUser) error {
	switch {
	case len(c.Owners) > session.MaxErasedOwners:
		return session.ErrInvalidRequest.With("%d owners are too many: the limit is %d", len(c.Owners), session.MaxErasedOwners)
	case slices.Contains(c.Owners, ""):
		return session.ErrInvalidRequest.With("an owner is empty")
	}
	err := cmp.Or(session.ValidErasedUser(c.UserID), session.ValidTenantID(c.TenantID))
	for _, owner := range c.Owners {
		err = cmp.Or(err, session.NoCredential("an owner", owner), session.ValidOwner(owner))
	}
	for _, namespace := range c.Namespaces {
		err = cmp.Or(err, session.ValidNamespace(namespace))
	}
	return err
}

// erasure does the work of one call of EraseUsers. Its own steps scan or wait once for all users.
type erasure struct {
	s       *Admin
	users   []*eraser
	byUser  map[string]*eraser
	byOwner map[string][]*eraser
}

// eraser does the work for one user. Its Owners are all those whose items it deletes.
type eraser struct {
	session.EraseUser
	*erasure
	result              session.Erased
	tenants, namespaces map[string]bool
	sessions            map[session.ID]bool // of everybody with the user ID

	// The scans fill these fields.
	taken        [][]byte
	impersonated []string
	following    map[session.EventID]session.EventID // the next event in the history, by the event to delete; nil once all are gone
}

func (all *erasure) add(c session.EraseUser) error {
	if err := validErasure(&c); err != nil {
		return err
	}
	if all.byUser[c.UserID] != nil {
		return session.ErrInvalidRequest.With("the list has the user %q twice", c.UserID)
	}
	c.Owners = slices.Clone(c.Owners)
	if !c.OnlyOwners {
		c.Owners = append(c.Owners, c.UserID)
	}
	c.Owners = session.SortedKeys(c.Owners)
	e := &eraser{EraseUser: c, erasure: all, tenants: map[string]bool{}, namespaces: map[string]bool{}, sessions: map[session.ID]bool{}}
	all.users, all.byUser[c.UserID] = append(all.users, e), e
	for _, owner := range c.Owners {
		all.byOwner[owner] = append(all.byOwner[owner], e)
	}
	return nil
}

func (all *erasure) run(ctx context.Context) error {
	steps := []func(context.Context) error{
		all.each((*eraser).endSessions), all.each((*eraser).deleteItems),
		all.findTaken, all.each((*eraser).deleteTaken), all.each((*eraser).removeEnded), all.awaitRemoval,
		all.findImpersonated, all.each((*eraser).eraseDevices), all.eraseEvents,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// each returns a step that does the same work for every user.
func (all *erasure) each(work func(*eraser, context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var workers errgroup.Group
		workers.SetLimit(eraseWorkers)
		for _, e := range all.users {
			workers.Go(func() error { return work(e, ctx) })
		}
		return workers.Wait()
	}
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
		e.sessions[rec.ID] = true
		if e.Person().Has(&rec.Session) {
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
		actor := session.Actor{Service: true, TenantID: e.TenantID}
		ended, err = e.s.cfg.Sessions.RevokeUser(ctx, session.RevokeUser{Actor: actor, UserID: e.UserID, Person: e.Person()})
	}
	e.result.Sessions, e.result.Index = ended.Count, ended.Index
	return err
}

func (e *eraser) deleteItems(ctx context.Context) error {
	isLoose := func(link session.ID) bool { return !e.sessions[link] }
	for _, owner := range e.Owners {
		loose, names, err := e.s.ownedNamespaces(ctx, owner, session.Consistency{}, math.MaxInt, isLoose)
		if err != nil {
			return err
		}
		e.result.Loose = append(e.result.Loose, loose...)
		for _, namespace := range names {
			if err := e.deleteItemsIn(ctx, namespace, owner); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *eraser) deleteItemsIn(ctx context.Context, namespace, owner string) error {
	if !e.Covers(namespace) {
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

// findTaken finds the copies that let a client repeat the take of an item.
func (all *erasure) findTaken(ctx context.Context) error {
	table, err := all.s.core.Read(ctx, session.Consistency{})
	if err != nil {
		return err
	}
	_, err = table.Walk(ctx, []byte{format.PrefixTaken}, []byte{format.PrefixTaken + 1}, func(_ *fsm.View, key, value []byte) (bool, error) {
		taken, err := format.DecodeItem(value)
		if err != nil {
			return false, err
		}
		for _, e := range all.byOwner[taken.Owner] {
			e.result.Loose = append(e.result.Loose, taken.TakenFrom)
			if e.Covers(taken.TakenFrom) {
				e.taken, e.namespaces[taken.TakenFrom] = append(e.taken, bytes.Clone(key)), true
			}
		}
		return true, nil
	})
	return err
}

func (e *eraser) deleteTaken(ctx context.Context) error {
	_, err := e.commit(ctx, format.CmdErase, e.taken, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Taken: batch} })
	if err == nil {
		e.result.Items += len(e.taken)
	}
	return err
}

// removeEnded removes the sessions that had ended or expired before the erasure, and still await a sweep. That sweep would add
// events with the person's address.
func (e *eraser) removeEnded(ctx context.Context) error {
	table, err := e.s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return err
	}
	var keys [][]byte
	prefix := format.UserPrefix(e.UserID)
	_, err = table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, _ []byte) (bool, error) {
		rec, _, err := v.CountedSession(format.TailComplement(key))
		if err == nil && e.Person().Has(&rec.Session) {
			keys = append(keys, format.SessionKey(rec.ID))
		}
		return err == nil, err
	})
	if err == nil {
		_, err = e.commit(ctx, format.CmdErase, keys, func(batch [][]byte) format.CommandBody { return &format.EraseBody{Sessions: batch} })
	}
	return err
}

// awaitRemoval completes the bulk changes that have ended the users' sessions and items, so that these leave the table.
// Removing a session causes its last event.
func (all *erasure) awaitRemoval(ctx context.Context) error {
	for {
		number, err := all.pendingOperation(ctx)
		if err != nil {
			return err
		}
		if number == 0 {
			break
		}
		if err := all.s.core.AwaitBulk(ctx); err != nil {
			return err
		}
		if err := all.s.core.Continue(ctx, number, eraseBatch); err != nil {
			return err
		}
	}
	// An app's library ends the logins in its own store just before it asks for the erasure.
	hasLoggedOut := func(e *eraser) bool { return !e.DryRun && (e.result.Sessions > 0 || e.Key != nil) }
	if !slices.ContainsFunc(all.users, hasLoggedOut) {
		return nil
	}
	select {
	case <-time.After(deliveryPause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pendingOperation returns the number of a bulk change that names a user or an owner, or 0 if there is none. Dry runs don't count.
func (all *erasure) pendingOperation(ctx context.Context) (number uint64, err error) {
	changing := slices.DeleteFunc(slices.Clone(all.users), func(e *eraser) bool { return e.DryRun })
	if len(changing) == 0 {
		return 0, nil
	}
	table, err := all.s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return 0, err
	}
	err = table.View(func(v *fsm.View) error {
		for _, o := range v.Ops.All() {
			for _, e := range changing {
				if o.Kind != format.OperationReserve && o.User == e.UserID || slices.Contains(e.Owners, o.Owner) {
					number = o.Number
				}
			}
		}
		return nil
	})
	return number, err
}

// findImpersonated finds the users whom each person has impersonated. The audit trail names them, which saves a search of all
// histories.
func (all *erasure) findImpersonated(ctx context.Context) error {
	for page := (session.AuditPage{More: true}); page.More; {
		var err error
		page, err = all.s.ListAudit(ctx, session.ListAudit{Action: "session.impersonate", After: page.Next, Limit: session.MaxEventLimit})
		if err != nil {
			return err
		}
		for i := range page.Entries {
			if e, target := all.byUser[page.Entries[i].UserID], page.Entries[i].Target; e != nil && target != "" {
				e.impersonated = append(e.impersonated, target)
			}
		}
	}
	return nil
}

// eraseDevices removes the person's address and browser from the histories of the users whom the person has impersonated.
func (e *eraser) eraseDevices(ctx context.Context) error {
	found := make(map[session.EventID][]byte)
	for _, user := range session.SortedKeys(e.impersonated) {
		err := e.eachInHistory(ctx, user, func(event *session.Event, _ session.EventID) {
			if event.Impersonator == e.UserID && event.Device != (session.Device{}) && e.Person().IsIn(event.TenantID) {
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

func (all *erasure) eraseEvents(ctx context.Context) error {
	for _, e := range all.users {
		e.following = map[session.EventID]session.EventID{}
	}
	for slices.ContainsFunc(all.users, func(e *eraser) bool { return e.following != nil }) {
		// Events move from the list into the history meanwhile, so the history is read last.
		if err := all.findListed(ctx); err != nil {
			return err
		}
		if err := all.each((*eraser).eraseHistory)(ctx); err != nil {
			return err
		}
	}
	return nil
}

// findListed finds the users' events in the list of all events.
func (all *erasure) findListed(ctx context.Context) error {
	table, err := all.s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return err
	}
	var floor []byte
	if err := table.View(func(v *fsm.View) error { floor = format.EventKey(v.Meta.EventFloor); return nil }); err != nil {
		return err
	}
	_, err = table.Walk(ctx, floor, []byte{format.PrefixEvent + 1}, func(_ *fsm.View, key, value []byte) (bool, error) {
		e := all.byUser[format.EventUser(value)]
		if e == nil || e.following == nil {
			return true, nil
		}
		event, err := format.DecodeEvent(format.ParseEventKey(key), value)
		if err == nil {
			e.addEvent(&event, session.EventID{})
		}
		return err == nil, err
	})
	return err
}

func (e *eraser) addEvent(event *session.Event, next session.EventID) {
	if e.Person().IsIn(event.TenantID) {
		e.following[event.ID], e.tenants[event.TenantID] = next, true
	}
}

// eraseHistory deletes the events that findListed has found and those in the user's history, the oldest first.
func (e *eraser) eraseHistory(ctx context.Context) error {
	if e.following == nil {
		return nil
	}
	if err := e.eachInHistory(ctx, e.UserID, e.addEvent); err != nil {
		return err
	}
	var keys [][]byte
	for _, id := range slices.SortedFunc(maps.Keys(e.following), session.EventID.Compare) {
		keys = append(keys, format.EventLink(id, e.following[id]))
	}
	body := func(batch [][]byte) format.CommandBody { return &format.EraseBody{Events: batch} }
	erased, err := e.commit(ctx, format.CmdErase, keys, body)
	e.result.Events += erased
	clear(e.following)
	if erased == len(keys) { // otherwise, a sweep or another erasure has changed the history
		e.following = nil
	}
	return err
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
