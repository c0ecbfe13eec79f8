package machine

import (
	"cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// A linked item and its session name each other, and have the same expiry. The session of a linked item is always in the table.
// The reverse is true except during a restore, which inserts sessions first.
//
// Only commands of format.LevelVisitors create links. Older commands keep or end a link that exists, so old logs replay unchanged.

// reasonAdopted is the reason in the event about a session for a login that already existed.
const reasonAdopted = "adopted"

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

// linkForPut keeps, moves, ends, or creates the session of an item, and sets next.Session. After a refusal, no live session or
// item has changed.
func (e *entry) linkForPut(h *storedItem, next *format.ItemRecord, b *format.ItemBody, client session.Client) (refusal format.Reply) {
	before := h
	if b.Replaces != "" && !h.LiveAt(e.now) {
		if before = e.item(format.ItemName(b.Namespace, b.Replaces)); !before.LiveAt(e.now) {
			return refuse(format.CodeNotFound) // a new key must not undo a logout
		}
	}
	old := e.sessionOf(before)
	sameOwner := before.LiveAt(e.now) && before.Owner == next.Owner
	switch {
	case old != nil && sameOwner && (b.Login == nil || isSameLogin(old, b.Login)):
		old.Item.Key = b.Key
		e.followItem(old, next, b.Login, client)
	case b.Login == nil:
		e.endKeepingItem(old, reasonLogout)
	case e.idTaken(b.Login.ID):
		return refuse(format.CodeOutcomeUnknown)
	case sameOwner && (old == nil || old.UserID == b.Login.UserID):
		e.endKeepingItem(old, reasonReplaced)
		e.addLinked(next, b, client, before)
	default:
		evicted, refusal := e.selectEvictionsV2(b.Login, old)
		if refusal.Code != format.CodeOK {
			return refusal
		}
		e.endKeepingItem(old, reasonReplaced)
		for i := range evicted {
			e.end(&evicted[i], session.EventEvicted, reasonLimit)
		}
		e.addLinked(next, b, client, nil)
	}
	if before != h {
		left := before.ItemRecord
		left.Session, left.ExpiresAt = session.ID{}, min(left.ExpiresAt, e.now.Add(session.ReplacedItemTTL))
		e.saveItem(before, left)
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
		return refuseError(err)
	}
	if b.Login == nil || e.idTaken(b.Login.ID) {
		return refuse(format.CodeInvalidRequest)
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
		b.Login.Issuer, b.Login.Subject, b.Login.SID = old.Auth.Issuer, old.Auth.Subject, old.Auth.SID
		client = cmp.Or(client, session.Client{IP: old.Device.IP, UserAgent: old.Device.UserAgent})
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
		Item:   session.ItemName{Namespace: b.Namespace, Key: b.Key},
		Auth:   session.Auth{Issuer: login.Issuer, Subject: login.Subject, SID: login.SID},
		Device: session.Device{IP: client.IP, UserAgent: client.UserAgent, FirstIP: client.IP, FirstUserAgent: client.UserAgent},
	}}, reason)
}

// followItem records a use of a linked session, without an event. The session gets the item's expiry, and the provider's claims of
// the login, which may be nil.
func (e *entry) followItem(rec *format.SessionRecord, item *format.ItemRecord, login *format.CreateBody, client session.Client) {
	item.Session = rec.ID
	next := *rec
	next.Session = rec.Touched(e.now, client)
	next.AbsoluteExpiresAt, next.QueuedAt = item.ExpiresAt, min(rec.QueuedAt, item.ExpiresAt)
	if login != nil && login.Issuer != "" {
		next.Auth = session.Auth{Issuer: login.Issuer, Subject: login.Subject, SID: login.SID}
	}
	if next.QueuedAt != rec.QueuedAt || next.Auth != rec.Auth {
		e.removeAll(format.IndexKeys(rec))
		e.insertAll(format.IndexKeys(&next))
	}
	e.save(&next)
}

// lacksSession reports whether an archived item is linked to a session that this cluster doesn't have for it.
func (e *entry) lacksSession(archived *storedItem) bool {
	if archived.Session.IsZero() {
		return false
	}
	rec := e.sessionOf(archived)
	return rec == nil || format.ItemName(rec.Item.Namespace, rec.Item.Key) != archived.name
}
