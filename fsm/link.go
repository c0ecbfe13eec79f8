package fsm

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// A linked item and its session name each other, and have the same expiry. The session of a linked item is always in the table.
// The reverse is true except during a restore, which inserts sessions first.
//
// Only commands of format.LevelVisitors create links. Older commands keep or end a link that exists, so old logs replay unchanged.

// reasonAdopted is the reason in the event about a session for a login that already existed.
const reasonAdopted = "adopted"

var errKeyInUse = session.ErrVersionConflict.With("a login can't move to a key that is in use: choose a new key")

// sessionOf returns the session of an item, or nil.
func (e *entry) sessionOf(h *storedItem) *format.SessionRecord {
	if h.Session.IsZero() {
		return nil
	}
	rec, ok := e.session(h.Session)
	if !ok {
		return nil
	}
	return &rec
}

// removeIfEnded removes a linked item with its session if that has expired, or a bulk change has ended it. It reports whether it has.
func (e *entry) removeIfEnded(h *storedItem) bool {
	if !h.LiveAt(e.now) {
		e.endItem(h, "")
		return true
	}
	return e.m.ops.Any() && e.sessionOf(h) == nil // the read completes the logout
}

// endItem deletes an item, and ends its session.
func (e *entry) endItem(h *storedItem, reason string) {
	e.removeItem(h) // first, so that dropLinkedItem finds nothing
	switch rec := e.sessionOf(h); {
	case rec == nil:
	case rec.LiveAt(e.now):
		e.end(rec, session.EventRevoked, reason)
	default:
		e.end(rec, session.EventExpired, "")
	}
}

// endItemFor is endItem for an item that a bulk change has deleted.
func (e *entry) endItemFor(h *storedItem, o *format.Operation) {
	reader, reason := e.actingKey, reasonEverywhere
	if o.Owner == "" {
		reason = reasonAll
	}
	e.actingKey = o.Key
	e.endItem(h, reason)
	e.actingKey = reader
}

// dropLinkedItem deletes the item of a session that ends.
func (e *entry) dropLinkedItem(rec *format.SessionRecord) {
	if !rec.Linked() {
		return
	}
	if h := e.rawItem(format.ItemName(rec.Item.Namespace, rec.Item.Key)); h.Session == rec.ID {
		e.chargeItem(h)
		e.removeItem(h)
	}
}

// endKeepingItem ends a session, which may be nil. The caller saves the item without the link.
func (e *entry) endKeepingItem(rec *format.SessionRecord, reason string) {
	if rec != nil {
		rec.Item.Key = "" // no item has this key
		e.end(rec, session.EventRevoked, reason)
	}
}

// isSameLogin reports whether a session, which may be nil, can stand for a login. A tenant's key needs a session that it reaches.
func isSameLogin(rec *format.SessionRecord, login *format.CreateBody) bool {
	return rec != nil && rec.UserID == login.UserID && (!login.WithinTenant || rec.TenantID == login.TenantID)
}

// linkForPut links the item of a put that names no session. If the put replaces a key, the old item stays for a minute, unlinked.
func (e *entry) linkForPut(h *storedItem, next *format.ItemRecord, b *format.ItemBody, client session.Client) (rejection format.Reply) {
	if b.Replaces == "" || h.LiveAt(e.now) {
		return e.link(h, next, b, client)
	}
	before := e.item(format.ItemName(b.Namespace, b.Replaces))
	if !before.LiveAt(e.now) {
		return reject(format.CodeNotFound) // a new key must not undo a logout
	}
	if rejection = e.link(before, next, b, client); rejection.Code == format.CodeOK {
		left := before.ItemRecord
		left.Session, left.ExpiresAt = session.ID{}, min(left.ExpiresAt, e.now.Add(session.ReplacedItemTTL))
		e.chargeItem(before)
		e.saveItem(before, left)
	}
	return rejection
}

// overlappingMoves is how many sessions beyond the user's limit can come from requests that change the same key at once.
const overlappingMoves = 4

// moveLogin links the item of a put that continues a session under a new key, and deletes the old key.
func (e *entry) moveLogin(h *storedItem, next *format.ItemRecord, b *format.ItemBody, client session.Client) (rejection format.Reply) {
	rec, ok := e.session(b.Continues)
	if !ok || rec.Item.Namespace != b.Namespace || b.Login == nil {
		return reject(format.CodeNotFound)
	}
	if h.Session == rec.ID { // this is a retry of a put that succeeded
		return e.link(h, next, b, client)
	}
	if e.full() {
		return rejectError(errEntryFull)
	}
	before := e.item(format.ItemName(b.Namespace, rec.Item.Key)) // a pending bulk change may have deleted only the item
	switch {
	case before.Session != rec.ID:
		return reject(format.CodeNotFound)
	case h.LiveAt(e.now):
		return rejectError(errKeyInUse)
	case rec.Item.Key == b.Replaces:
		if rejection = e.link(before, next, b, client); rejection.Code == format.CodeOK {
			e.chargeItem(before)
			e.removeItem(before)
		}
		return rejection
	case isSameLogin(&rec, b.Login):
		// A concurrent request has already moved the login to a third key. The browser may keep the cookie of either response, so
		// this request gets a second session.
		inherit(b, &rec)
		if b.Login.MaxPerUser != 0 {
			b.Login.MaxPerUser += overlappingMoves
		}
	}
	return e.link(h, next, b, client)
}

// inherit completes a login with the provider's claims and the profile of an earlier session of the same user.
func inherit(b *format.ItemBody, from *format.SessionRecord) {
	if b.Login.Issuer == "" {
		b.Login.Issuer, b.Login.Subject, b.Login.SID = from.Auth.Issuer, from.Auth.Subject, from.Auth.SID
	}
	if !b.HasProfile {
		b.Login.Profile = from.Profile
	}
}

// link keeps, moves, ends, or creates the session of the item "before", and sets next.Session. After a rejection, no live session or
// item has changed.
func (e *entry) link(before *storedItem, next *format.ItemRecord, b *format.ItemBody, client session.Client) format.Reply {
	old := e.sessionOf(before)
	sameOwner := before.LiveAt(e.now) && before.Owner == next.Owner
	switch {
	case old != nil && sameOwner && (b.Login == nil || isSameLogin(old, b.Login)):
		old.Item.Key = b.Key
		e.followItem(old, next, b, client)
	case b.Login == nil:
		e.endKeepingItem(old, reasonLogout)
	case e.idTaken(b.Login.ID):
		return reject(format.CodeOutcomeUnknown)
	case sameOwner && (old == nil || old.UserID == b.Login.UserID):
		if old != nil && e.reached(format.LevelOutages) {
			inherit(b, old)
		}
		e.endKeepingItem(old, reasonReplaced)
		e.addLinked(next, b, client, before)
	default:
		evicted, rejection := e.selectEvictionsV2(b.Login, old)
		if rejection.Code != format.CodeOK {
			return rejection
		}
		e.endKeepingItem(old, reasonReplaced)
		for i := range evicted {
			e.end(&evicted[i], session.EventEvicted, reasonLimit)
		}
		e.addLinked(next, b, client, nil)
	}
	return format.Reply{}
}

func (e *entry) idTaken(id session.ID) bool {
	_, there := e.stored(id)
	return there
}

// linkItem adopts the login in an item, regardless of the user's limit. The count of the reply is 1 if it has created a session.
func (e *entry) linkItem(env *format.Envelope) format.Reply {
	b, h, err := e.liveItemCommand(env)
	if err != nil {
		return rejectError(err)
	}
	if b.Login == nil || e.idTaken(b.Login.ID) {
		return reject(format.CodeInvalidRequest)
	}
	old, user, next := e.sessionOf(h), h.Owner, h.ItemRecord
	if old != nil {
		user = old.UserID
	}
	b.Login.UserID = cmp.Or(b.Login.UserID, user)
	noLogin := b.Login.UserID == "" || len(h.Value) == 0 || !h.LiveAt(e.now.Add(session.ReplacedItemTTL))
	if noLogin || isSameLogin(old, b.Login) {
		return itemReply(next, 0)
	}
	client := env.Actor.Client
	if old != nil && b.Login.Issuer == "" { // the session moves to a tenant, and back-channel logout must still find it
		client = cmp.Or(client, session.Client{IP: old.Device.IP, UserAgent: old.Device.UserAgent})
	}
	if old != nil {
		b.HasProfile = b.HasProfile || old.UserID != b.Login.UserID // a profile never passes to another user
		inherit(&b, old)
	}
	e.endKeepingItem(old, reasonReplaced)
	e.addLinked(&next, &b, client, h)
	e.saveItem(h, next)
	return itemReply(next, 1)
}

// addLinked creates the session of an item. "adopted" is the item that already contained the login, or nil for a new login.
func (e *entry) addLinked(item *format.ItemRecord, b *format.ItemBody, client session.Client, adopted *storedItem) {
	login, created, reason := b.Login, e.now, ""
	if adopted != nil {
		created, reason = min(e.now, max(1, session.Time(adopted.Born/1000))), reasonAdopted // see nextItemVersion
	}
	item.Session = login.ID
	e.add(&format.SessionRecord{Session: session.Session{
		ID: login.ID, UserID: login.UserID, TenantID: login.TenantID, Confined: login.WithinTenant, Data: []byte("{}"), Version: 1,
		CreatedAt: created, UpdatedAt: created, LastActiveAt: e.now, AbsoluteExpiresAt: item.ExpiresAt,
		Item: session.ItemName{Namespace: b.Namespace, Key: b.Key}, Profile: login.Profile,
		Auth:   session.Auth{Issuer: login.Issuer, Subject: login.Subject, SID: login.SID},
		Device: session.Device{IP: client.IP, UserAgent: client.UserAgent, FirstIP: client.IP, FirstUserAgent: client.UserAgent},
	}}, reason)
}

// followItem records a use of a linked session, without an event. The session gets the item's expiry, and the provider's claims and
// the profile that the command has.
func (e *entry) followItem(rec *format.SessionRecord, item *format.ItemRecord, b *format.ItemBody, client session.Client) {
	item.Session = rec.ID
	next := *rec
	next.Session = rec.Touched(e.now, client)
	next.AbsoluteExpiresAt, next.QueuedAt = item.ExpiresAt, min(rec.QueuedAt, item.ExpiresAt)
	if b.Login != nil && b.Login.Issuer != "" {
		next.Auth = session.Auth{Issuer: b.Login.Issuer, Subject: b.Login.Subject, SID: b.Login.SID}
	}
	if b.Login != nil && b.HasProfile {
		next.Profile = b.Login.Profile
	}
	if next.QueuedAt != rec.QueuedAt || next.Auth != rec.Auth {
		e.removeAll(format.IndexKeys(rec))
		e.insertAll(format.IndexKeys(&next))
	}
	e.save(&next)
}

// keyChangeTTL is the longest life that a store gives a login's new key until the request saves it.
const keyChangeTTL = 5 * time.Minute

// changesUser reports whether restoring the value of a live item could log its user out, or log an earlier one in. Besides an item
// with another owner, that's one that the archive has caught in the middle of a key change, when it may have no user yet.
func changesUser(live, archived *storedItem) bool {
	changingKey := !archived.Session.IsZero() && archived.Born == archived.Version &&
		archived.ExpiresAt.Sub(session.Time(archived.Born/1000)) <= keyChangeTTL
	return live.Owner != archived.Owner || changingKey
}

// lacksSession reports whether an archived item is linked to a session that this cluster doesn't have for it.
func (e *entry) lacksSession(archived *storedItem) bool {
	if archived.Session.IsZero() {
		return false
	}
	rec := e.sessionOf(archived)
	return rec == nil || format.ItemName(rec.Item.Namespace, rec.Item.Key) != archived.name
}
