package fsm

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var (
	errItemOther  = session.ErrVersionConflict.With("the item's version does not meet the condition of the request: read the item and try again")
	errOwnerLarge = session.ErrPayloadTooLarge.With("this owner has more items than one command may delete: list their keys, and delete them one by one")
)

// storedItem is an item together with its encoded value in the table. raw is nil if the
// table does not hold the item.
type storedItem struct {
	format.ItemRecord
	name string
	raw  []byte
}

// item reads an item, and applies pending bulk changes to it. The item may have expired, unless it's linked to a session.
func (e *entry) item(name string) *storedItem {
	defer e.noteCatchUp(e.hash)
	h := e.rawItem(name)
	if h.raw != nil && e.m.ops.Any() {
		of, _ := format.ParseItemName(format.ItemKey(name))
		if o := e.m.ops.Deleting(&h.ItemRecord, of.Namespace, e.index); o != nil {
			return e.removeEmptied(h, o)
		}
	}
	if !h.Session.IsZero() && e.removeIfEnded(h) {
		return &storedItem{name: name}
	}
	return h
}

// rawItem reads an item as it is in the table.
func (e *entry) rawItem(name string) *storedItem {
	h := &storedItem{name: name}
	raw, ok := e.get(format.ItemKey(name))
	if !ok {
		return h
	}
	var err error
	if h.ItemRecord, err = format.DecodeItem(raw); err != nil {
		panic(fmt.Sprintf("fsm: %x: %v", name, err))
	}
	h.raw = raw
	return h
}

// liveVersion returns the version of the item, or 0 if it has expired or does not
// exist.
func (h *storedItem) liveVersion(now session.Time) uint64 {
	if !h.LiveAt(now) {
		return 0
	}
	return h.Version
}

// saveItem replaces the stored item h by the item "next", or inserts "next" if the table
// does not hold h. A new item also gets the field "born", the version with which it was
// created.
func (e *entry) saveItem(h *storedItem, next format.ItemRecord) {
	if next.Born == 0 {
		next.Born = next.Version
	}
	// Move the key in the expiry index only if the item now expires earlier. If it expires
	// later, the sweep moves the key when it finds the item still live.
	next.QueuedAt = next.ExpiresAt
	e.recount(h.name, h.Kind, next.Kind)
	if h.raw == nil {
		e.insert(format.ItemKey(h.name), format.EncodeItem(&next))
		e.insertAll(next.IndexKeys(h.name))
		e.meta.Items++
		return
	}
	next.QueuedAt = min(next.QueuedAt, h.QueuedAt)
	e.replace(format.ItemKey(h.name), h.raw, format.EncodeItem(&next))
	if next.QueuedAt != h.QueuedAt || next.Owner != h.Owner {
		e.removeAll(h.IndexKeys(h.name))
		e.insertAll(next.IndexKeys(h.name))
	}
}

// removeItem deletes an item and its index keys. If the item may be linked, call endItem instead.
func (e *entry) removeItem(h *storedItem) {
	e.recount(h.name, h.Kind, session.NoValue)
	e.remove(format.ItemKey(h.name), h.raw)
	e.removeAll(h.IndexKeys(h.name))
	e.meta.Items--
}

// nextItemVersion returns a version that no item has had. It is the time of the log
// entry in microseconds, but at least 1 more than the version that was assigned last.
func (e *entry) nextItemVersion() uint64 {
	e.meta.ItemVersion = max(e.meta.ItemVersion+1, uint64(max(e.now, 0))*1000)
	return e.meta.ItemVersion
}

// itemCommand decodes a command for one item and reads the item. It returns an error if
// the actor is not a service, the name is invalid, the item does not meet the
// condition of the command, or the entry has no room for another large item.
func (e *entry) itemCommand(env *format.Envelope) (b format.ItemBody, h *storedItem, err error) {
	b = bodyOf[format.ItemBody](e, env)
	if _, err := e.authorize(env.Actor); err != nil || !env.Actor.Service {
		return b, nil, session.ErrForbidden
	}
	if err := session.ValidItemName(session.ItemName{Namespace: b.Namespace, Key: b.Key}); err != nil {
		return b, nil, err
	}
	full := e.full()
	h = e.item(format.ItemName(b.Namespace, b.Key))
	if e.chargeItem(h) && full {
		return b, nil, errEntryFull
	}
	if !(session.Condition{Absent: b.IfAbsent, Present: b.IfPresent, Version: b.IfVersion}).Holds(h.liveVersion(e.now)) {
		err = errItemOther
	}
	return b, h, err
}

// liveItemCommand is like itemCommand, but also returns an error if the item does not
// exist or has expired.
func (e *entry) liveItemCommand(env *format.Envelope) (b format.ItemBody, h *storedItem, err error) {
	if b, h, err = e.itemCommand(env); err == nil && !h.LiveAt(e.now) {
		err = session.ErrNotFound
	}
	return b, h, err
}

// itemReply returns the reply of a command that has written an item. It omits the
// value, which the client has sent itself.
func itemReply(next format.ItemRecord, count uint64) format.Reply {
	next.Value = nil
	return format.Reply{StoredReply: format.StoredReply{Version: next.Version, Count: count}, Record: format.EncodeItem(&next)}
}

// putItem creates or replaces an item. The count of the reply is 1 if the item is new
// and 0 otherwise. Its ID is the session that the put has continued, if any.
func (e *entry) putItem(env *format.Envelope) format.Reply {
	b, h, err := e.itemCommand(env)
	if err != nil {
		return rejectError(err)
	}
	if env.Version < 3 && len(b.Value) > session.SmallItemBytes {
		return rejectError(session.ItemTooLarge(len(b.Value), session.SmallItemBytes))
	}
	next, made := format.ItemRecord{}, uint64(1)
	if h.LiveAt(e.now) {
		next.Born, made = h.Born, 0
	}
	next.Item, err = session.NewItem(session.Content{Value: b.Value, ContentType: b.ContentType, Owner: b.Owner, TTL: b.TTL()}, e.now)
	if err != nil {
		return rejectError(err)
	}
	link := e.linkForPut
	if !b.Continues.IsZero() {
		link = e.moveLogin
	}
	if rejection := link(h, &next, &b, env.Actor.Client); rejection.Code != format.CodeOK {
		return rejection
	}
	next.Version = e.nextItemVersion()
	e.saveItem(h, next)
	p := itemReply(next, made)
	p.ID = b.Continues
	return p
}

// touchItem restarts an item's time to live.
func (e *entry) touchItem(env *format.Envelope) format.Reply {
	b, h, err := e.liveItemCommand(env)
	if err != nil {
		return rejectError(err)
	}
	next := h.ItemRecord
	if next.Item, err = h.Extended(b.TTL(), e.now); err != nil {
		return rejectError(err)
	}
	if linked := e.sessionOf(h); linked != nil {
		e.followItem(linked, &next, &format.ItemBody{}, env.Actor.Client)
	}
	e.saveItem(h, next)
	return itemReply(next, 1)
}

// incrementItem adds a number to an item that holds an integer, or creates the item. The
// count of the reply is the sum. A negative sum is encoded in two's complement.
func (e *entry) incrementItem(env *format.Envelope) format.Reply {
	b, h, err := e.itemCommand(env)
	if err != nil {
		return rejectError(err)
	}
	next := h.ItemRecord
	if !h.LiveAt(e.now) {
		next = format.ItemRecord{}
		if next.Item, err = session.NewCounter(b.Owner, b.TTL(), e.now); err != nil {
			return rejectError(err)
		}
	}
	var sum int64
	if next.Item, sum, err = next.Incremented(b.By); err != nil {
		return rejectError(err)
	}
	next.Version = e.nextItemVersion()
	e.saveItem(h, next)
	return itemReply(next, uint64(sum))
}

// deleteItem deletes an item. It also succeeds if the item does not exist.
func (e *entry) deleteItem(env *format.Envelope) format.Reply {
	_, h, err := e.itemCommand(env)
	switch {
	case err != nil:
		return rejectError(err)
	case !h.LiveAt(e.now):
		return format.Reply{}
	}
	e.endItem(h, reasonLogout)
	return countReply(1)
}

// deleteItems deletes all items of an owner in one namespace. If they are too many or too
// large for one log entry, it deletes none of them and returns an error.
func (e *entry) deleteItems(env *format.Envelope) format.Reply {
	b := bodyOf[format.ItemBody](e, env)
	if !e.mayDeleteItems(env.Actor, &b) {
		return reject(format.CodeForbidden)
	}
	items, ok := e.itemsOf(&b, maxUserSessions, e.m.Limits.OwnerBytes)
	if !ok {
		return rejectError(errOwnerLarge)
	}
	return e.dropAll(items)
}

// deleteItemsV2 is version 2 of deleteItems and has no limit. If there are too many items
// for one log entry, it hides them from readers, and later entries remove them from the
// table.
func (e *entry) deleteItemsV2(env *format.Envelope) format.Reply {
	b := bodyOf[format.ItemBody](e, env)
	if !e.mayDeleteItems(env.Actor, &b) {
		return reject(format.CodeForbidden)
	}
	if items, ok := e.itemsOf(&b, int(e.mostDirect()), directDeleted); ok && e.direct(uint64(len(items))) {
		return e.dropAll(items)
	}
	e.beginOperation(format.Operation{Kind: format.OperationDelete, Scope: format.Scope{Owner: b.Owner, Namespace: b.Namespace}, Version: e.nextItemVersion()})
	return countReply(b.Counted)
}

func (e *entry) mayDeleteItems(a *session.Actor, b *format.ItemBody) bool {
	_, err := e.authorize(a)
	return err == nil && a.Service && b.Owner != ""
}

// itemsOf reads all items of an owner in one namespace. ok is false if their number
// exceeds "most" or their total size exceeds "bytes".
func (e *entry) itemsOf(b *format.ItemBody, most, bytes int) (items []*storedItem, ok bool) {
	prefix := format.OwnerKey(b.Owner, format.ItemName(b.Namespace, ""))
	pairs := e.scan(prefix, format.PrefixEnd(prefix), most+1)
	if len(pairs) > most {
		return nil, false
	}
	items, size, name := make([]*storedItem, 0, len(pairs)), 0, len(format.OwnerKey(b.Owner, ""))
	for _, p := range pairs {
		h := e.item(string(p.key[name:]))
		if h.raw == nil {
			continue // an earlier command has deleted all items of this owner
		}
		items = append(items, h)
		if size += len(h.raw); size > bytes {
			return nil, false
		}
	}
	return items, true
}

func (e *entry) dropAll(items []*storedItem) (p format.Reply) {
	for _, h := range items {
		if h.LiveAt(e.now) {
			p.Count++
		}
		e.endItem(h, reasonEverywhere)
	}
	return p
}

// takenKept is how long a copy of an item is stored after takeItem has deleted the item.
// With the copy, the client can repeat the request if the response was lost. If all copies
// together exceed maxTakenBytes, the oldest ones are deleted earlier.
const (
	takenKept     = 10 * time.Minute
	maxTakenBytes = 64 << 20
)

// takeItem returns an item and deletes it in the same command. It stores a copy, in case
// the client repeats the request. The version in the reply identifies the copy. From version 2
// of the command on, the copy names its namespace, so that an erasure can be limited to some.
func (e *entry) takeItem(env *format.Envelope) format.Reply {
	b, h, err := e.liveItemCommand(env)
	if err != nil {
		return rejectError(err)
	}
	e.endItem(h, reasonLogout)
	version, copied := e.nextItemVersion(), h.raw
	if env.Version > 1 {
		h.TakenFrom = b.Namespace
		copied = format.EncodeItem(&h.ItemRecord)
	}
	e.insert(format.TakenKey(version), copied)
	e.meta.TakenBytes += uint64(len(copied))
	return format.Reply{StoredReply: format.StoredReply{Version: version, Count: 1}, Record: h.raw}
}

// takenUntil returns a key. The copies of taken items that are stored below this key can
// be deleted. The argument "most" limits the size of all copies.
func takenUntil(m *format.Meta, now session.Time, most uint64) []byte {
	if m.TakenBytes > most {
		return format.PrefixEnd([]byte{format.PrefixTaken})
	}
	return format.TakenKey(uint64(max(now.Add(-takenKept), 0)) * 1000)
}

// dropTaken deletes the copies of taken items that are older than takenKept. If the
// copies together exceed maxTakenBytes, it also deletes the oldest ones: as many as necessary if "spare"
// is set, and otherwise as many as the limit allows. It reports whether there may be more to delete.
func (e *entry) dropTaken(limit int, spare bool) (more bool) {
	pairs := e.scanSince(format.PrefixTaken, &e.m.swept.taken, takenUntil(e.meta, e.now, e.m.Limits.TakenBytes), limit)
	for _, p := range pairs {
		if spare && bytes.Compare(p.key, takenUntil(e.meta, e.now, e.m.Limits.TakenBytes)) >= 0 {
			e.m.swept.taken = p.key
			return false
		}
		e.remove(p.key, p.value)
		e.meta.TakenBytes -= uint64(len(p.value))
	}
	return len(pairs) == limit
}
