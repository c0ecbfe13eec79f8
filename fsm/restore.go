package fsm

import (
	"bytes"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// A restore takes three kinds of commands. One begins it, others bring the archive's
// key-value pairs in chunks, and one ends it. The cluster serves requests meanwhile. Each
// chunk is applied to the sessions as they are at that moment.
//
// A restore never brings back a session that has ended in this cluster. If the cluster
// has had sessions, only those that are still live get their data from the archive. If it
// has never had a session, the operator decides whether the sessions of the archive are
// inserted.

var (
	errNeverHad = session.ErrInvalidRequest.With("this cluster has never had a session or an item, so it does not know which ones in the backup have ended: " +
		"add sessions=all to restore all that have not expired, including sessions that were logged out after the backup was made, " +
		"or sessions=none to restore only the times before which logins are rejected")
	errHasHad = session.ErrInvalidRequest.With("this cluster has had sessions or items, so a restore only updates those that still exist: " +
		"remove the parameter sessions, which is for a cluster that has never had any")
	errHalfFilled = session.ErrInvalidRequest.With("a restore of this backup with sessions=all is not finished: " +
		"add sessions=all to continue it, because otherwise the remaining sessions would be lost")
	errUnderWay = session.ErrInvalidRequest.With("another restore is in progress, and nothing was changed: wait until it has ended; " +
		"a restore that makes no progress can be replaced after two minutes")
	ErrOtherRestore = session.ErrInvalidRequest.With("this restore is no longer in progress, because another one has replaced it: start it again")
	errGaps         = session.ErrInvalidRequest.With("not all chunks of this restore have been applied")
	errChunkAhead   = session.ErrOverloaded.With("earlier chunks of this restore have not been applied yet")
	errChunkContent = session.ErrInvalidRequest.With("a chunk contains a record that is not a session, an item, a logout time, an ended login, a document or an audit entry")
)

// restoring returns the state of the last restore. raw is nil if there was none.
func (e *entry) restoring() (at format.RestoreState, raw []byte) {
	raw, ok := e.get(format.MetaRestoreKey)
	if !ok {
		return format.RestoreState{}, nil
	}
	at, err := format.DecodeRestore(raw)
	if err != nil {
		panic("fsm: " + err.Error())
	}
	return at, raw
}

func (e *entry) saveRestoring(at *format.RestoreState, old []byte) {
	next := format.EncodeRestore(at)
	if old == nil {
		e.insert(format.MetaRestoreKey, next)
		return
	}
	e.replace(format.MetaRestoreKey, old, next)
}

// restoreGivenUp is the time without progress after which another restore may replace
// an unfinished one. It is longer than the time for which a node retries a chunk.
const restoreGivenUp = 2 * time.Minute

// restoreBegin begins a restore, or continues it if the same restore has begun before. If
// a restore of all sessions is complete, the same request succeeds again, because the
// client may not have received the first response.
func (e *entry) restoreBegin(env *format.Envelope) format.Reply {
	body := bodyOf[format.RestoreBeginBody](e, env)
	mode := format.RestoreMode(body.Mode)
	at, raw := e.restoring()
	if raw != nil && at.ID == body.ID && at.Mode == mode && (!at.Done || mode == format.RestoreAll) {
		return format.Reply{}
	}
	switch fresh := e.meta.Created == 0 && e.meta.ItemVersion == 0; {
	case mode > format.RestoreNone || body.Size == 0:
		return reject(format.CodeInvalidRequest)
	case fresh && mode == format.RestoreData:
		return rejectError(errNeverHad)
	case !fresh && mode != format.RestoreData:
		return rejectError(errHasHad)
	case fresh, raw == nil, at.Done: // allowed, because no unfinished restore has inserted sessions
	case at.ID == body.ID && at.Mode == format.RestoreAll:
		return rejectError(errHalfFilled)
	case e.now < at.Moved.Add(restoreGivenUp):
		return rejectError(errUnderWay)
	}
	e.saveRestoring(&format.RestoreState{ID: body.ID, Mode: mode, Size: body.Size, Moved: e.now}, raw)
	return format.Reply{}
}

// restoreChunk applies a chunk, unless it was applied before.
func (e *entry) restoreChunk(env *format.Envelope) format.Reply {
	body := bodyOf[format.RestoreChunkBody](e, env)
	at, raw := e.restoring()
	if raw == nil || at.ID != body.ID {
		return rejectError(ErrOtherRestore)
	}
	applied, ok := at.Has(body.Number)
	switch {
	case applied || at.Done:
		return format.Reply{}
	case !ok:
		return rejectError(errChunkAhead)
	}
	things, ok := decodeChunk(body.Pairs, e.meta.Level())
	if !ok {
		return rejectError(errChunkContent)
	}
	for _, thing := range things {
		switch {
		case thing.session != nil && at.Mode == format.RestoreAll:
			e.insertArchived(thing.session, &at.Applied)
		case thing.session != nil && at.Mode == format.RestoreData:
			e.restoreSession(thing.session, &at.Applied)
		case thing.item != nil:
			e.restoreItem(thing.item, at.Mode, &at.Applied)
		case thing.account != nil:
			e.restoreNotBefore(thing.user, thing.account)
		case thing.cutoff != 0:
			e.raiseCutoff(thing.tenant, min(thing.cutoff, e.now))
		case thing.ended != nil:
			e.restoreEnded(thing.scope, thing.ended)
		case thing.document != nil:
			e.restoreDocument(thing.document)
		case thing.audit != nil:
			e.restoreAudit(thing.audit)
		}
	}
	at.Mark(body.Number)
	at.Moved = e.now
	e.saveRestoring(&at, raw)
	return format.Reply{}
}

// restoreEnd ends a restore after all chunks were applied. It gives the cluster a new id
// for clients, so that nodes ignore the log indexes that clients have from before the
// restore.
func (e *entry) restoreEnd(env *format.Envelope) format.Reply {
	body := bodyOf[format.RestoreEndBody](e, env)
	at, raw := e.restoring()
	switch {
	case raw == nil || at.ID != body.ID || body.Cluster == 0:
		return rejectError(ErrOtherRestore)
	case at.Done:
		return format.Reply{StoredReply: format.StoredReply{Index: at.Index}}
	case at.Low != body.Chunks || at.Mask != 0:
		return rejectError(errGaps)
	}
	at.Done, at.Index = true, e.index
	e.meta.Renamed = body.Cluster
	e.saveRestoring(&at, raw)
	return format.Reply{}
}

// chunkItem is one decoded pair of a chunk: a session, an item, the record about a user, a cutoff,
// the record that an identity provider has ended a login, a document, or an entry of the audit
// trail. The fields for the others are empty.
type chunkItem struct {
	session  *format.SessionRecord
	item     *storedItem // the archived item
	account  *format.Account
	user     string
	cutoff   session.Time
	tenant   string
	ended    *format.IdempotencyRecord
	scope    [32]byte
	document *session.Document
	audit    *session.AuditEntry
}

// decodeChunk decodes all pairs of a chunk before any of them is applied. ok is false if
// one is malformed. The proposing node has already checked the archive more strictly with
// format.ReadArchive.
func decodeChunk(pairs [][]byte, level uint16) (things []chunkItem, ok bool) {
	if len(pairs)%2 != 0 {
		return nil, false
	}
	things = make([]chunkItem, len(pairs)/2)
	for i := range things {
		key, value := pairs[2*i], pairs[2*i+1]
		isCutoff := len(key) > 0 && key[0] == format.PrefixCutoff && level >= format.LevelAccess
		if len(key) < 2 && !isCutoff {
			return nil, false
		}
		var err error
		switch t := &things[i]; key[0] {
		case format.PrefixSession:
			if len(key) != 1+len(session.ID{}) {
				return nil, false
			}
			t.session = new(format.SessionRecord)
			err = t.session.Decode(format.TailID(key), value)
		case format.PrefixAccount:
			var a format.Account
			a, err = format.DecodeAccount(value)
			t.account, t.user = &a, string(key[1:])
		case format.PrefixIdempotency:
			var m format.IdempotencyRecord
			m, err = format.DecodeIdempotency(value)
			if len(key) != 1+len(t.scope) || m.Command != format.CmdLogout {
				return nil, false
			}
			t.ended, t.scope = &m, [32]byte(key[1:])
		case format.PrefixItem:
			t.item = &storedItem{name: string(key[1:])}
			t.item.ItemRecord, err = format.DecodeItem(value)
		case format.PrefixDocument:
			var d session.Document
			d, err = format.DecodeArchivedDocument(key, value)
			t.document = &d
		case format.PrefixAudit:
			var a session.AuditEntry
			a, err = format.DecodeArchivedAudit(key, value)
			t.audit = &a
		default:
			if !isCutoff {
				return nil, false
			}
			t.tenant = string(key[1:])
			t.cutoff, err = format.DecodeCutoff(value)
		}
		if err != nil {
			return nil, false
		}
	}
	return things, true
}

// reasonRestored is the reason in events that a restore causes.
const reasonRestored = "restored"

// restoreSession replaces the data of a live session by the session's data in the
// archive.
func (e *entry) restoreSession(rec *format.SessionRecord, n *session.RestoreCounts) {
	h, ok := e.live(rec.ID)
	if !ok || h.UserID != rec.UserID {
		n.Dead++
		return
	}
	next := h
	var differs bool
	if next.Session, differs = h.Restored(&rec.Session, e.now); !differs {
		n.Unchanged++
		return
	}
	n.Restored++
	e.save(&next)
	e.event(session.EventUpdated, &next, reasonRestored)
}

// insertArchived inserts a session of the archive, unless it has expired or was logged
// out in this cluster. It drops sessions in which staff acts for a user.
func (e *entry) insertArchived(rec *format.SessionRecord, n *session.RestoreCounts) {
	if _, there := e.session(rec.ID); there {
		n.Unchanged++ // an existing session is never overwritten
		return
	}
	rec.Session, rec.Apart = rec.Reinstated(e.now), e.belongsApart(rec)
	a, _ := e.account(rec.UserID)
	begun := rec.CreatedAt
	if e.reached(format.LevelJoinIndex) && rec.Auth.Method == session.MethodJWT && rec.Auth.Time != 0 {
		begun = min(begun, rec.Auth.Time) // of the provider's clock, as are the times of its logouts
	}
	if rec.LoginIssuedAt != 0 {
		begun = min(begun, rec.LoginIssuedAt)
	}
	ended := e.providerLogout(rec.Auth.Issuer, rec.Auth.SID, rec.Auth.Subject)
	switch {
	case !rec.LiveAt(e.now),
		rec.Impersonated(),
		begun <= e.cutoff(rec.TenantID),
		rec.UserID != "" && a.NotBefore != 0 && begun <= a.NotBefore,
		rec.UserID != "" && e.tally(rec.Pool()).Live >= maxUserSessions,
		ended != 0 && (begun <= ended || !e.reached(format.LevelDeferred)):
		n.Dead++
		return
	}
	n.Restored++
	e.add(rec, reasonRestored)
}

// restoreItem restores one item. In the mode format.RestoreAll, it inserts the item if there is
// no live one with its name, and otherwise changes nothing. In the other modes, it gives
// a live item its archived value, unless the item was deleted and created again after the
// archive was made, or has another user now.
func (e *entry) restoreItem(from *storedItem, mode format.RestoreMode, n *session.RestoreCounts) {
	h := e.item(from.name)
	if from.Kind != session.NoValue {
		e.restoreValue(h, from, mode, n)
		return
	}
	next, alive := h.ItemRecord, h.LiveAt(e.now)
	value, differs := h.Restored(&from.Item)
	next.Item = value
	switch {
	case e.lacksSession(from):
		n.Dead++
		return
	case alive && (mode == format.RestoreAll || h.Born == from.Born && !differs):
		n.Unchanged++
		return
	case alive && e.reached(format.LevelOutages) && changesUser(h, from):
		n.Dead++
		return
	case alive && h.Born == from.Born:
		next.Version = e.nextItemVersion()
	case !alive && mode == format.RestoreAll && from.LiveAt(e.now):
		// The item keeps its archived version, which no other value of the item has had.
		next = from.ItemRecord
		e.meta.ItemVersion = max(e.meta.ItemVersion, next.Version)
	default:
		n.Dead++
		return
	}
	n.Restored++
	e.saveItem(h, next)
}

// restoreValue is restoreItem for a value of the Redis port. A value that was deleted finally
// stays deleted.
func (e *entry) restoreValue(h, from *storedItem, mode format.RestoreMode, n *session.RestoreCounts) {
	next, alive := h.ItemRecord, h.LiveAt(e.now)
	switch {
	case alive && (mode == format.RestoreAll || h.Kind == from.Kind && bytes.Equal(h.Value, from.Value)):
		n.Unchanged++
		return
	case alive && h.Born == from.Born && format.IsValue(h.Kind) && format.IsValue(from.Kind):
		next.Kind, next.Value = from.Kind, from.Value
	case !alive && mode == format.RestoreAll && from.LiveAt(e.now):
		next = from.ItemRecord
		e.meta.ItemVersion = max(e.meta.ItemVersion, next.Version)
	default:
		n.Dead++
		return
	}
	// Unlike other items, a value never keeps its archived version, because a pending
	// FlushValues would delete it.
	next.Version = e.nextItemVersion()
	n.Restored++
	e.saveItem(h, next)
}

// restoreNotBefore restores the time of a user's last "log out everywhere", unless a
// later time is stored already. Login JWTs that were issued at or before that time are
// rejected. If the archived time is in the future, the current time is used instead, so
// that new JWTs are accepted.
func (e *entry) restoreNotBefore(user string, from *format.Account) {
	a, raw := e.account(user)
	before := min(from.NotBefore, e.now)
	if user == "" || from.Until <= e.now || before <= a.NotBefore {
		return
	}
	if a.Until != 0 {
		e.remove(format.NotBeforeKey(a.Until, user), format.IndexValue)
	}
	a.NotBefore, a.Until = before, max(a.Until, from.Until)
	e.saveAccount(user, a, raw)
	e.insert(format.NotBeforeKey(a.Until, user), format.IndexValue)
}

// restoreEnded stores an archived record, unless the record has expired. The record says
// that an identity provider has ended a login, or that a logout token was used.
func (e *entry) restoreEnded(scope [32]byte, from *format.IdempotencyRecord) {
	ended := format.IdempotencyRecord{Command: format.CmdLogout, At: min(from.At, e.now)}
	if e.reached(format.LevelDeferred) {
		ended.Body, ended.KeepMillis = from.Body, from.KeepMillis
	}
	if _, there := e.get(format.IdempotencyKey(scope)); !there && e.now < ended.Until() {
		e.rememberToken(scope, &ended)
	}
}
