package servicetest

import (
	"bytes"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// CheckMachine checks the invariants of the state between two entries.
func CheckMachine(t Tester, m *fsm.Machine) {
	t.Helper()
	if err := m.Check(); err != nil {
		t.Errorf("%v", err)
	}
	c := census{Tester: t, m: m, pairs: map[string][]byte{}, live: map[string]uint64{}, ended: map[string]uint64{}, pools: map[format.Pool]format.Tally{}, indexes: map[string]bool{}, versions: map[uint64]bool{}, values: map[string]uint64{}, history: map[string]session.EventID{}}
	must.Do(t, m.View(func(v *fsm.View) error {
		c.ops = v.Ops
		return v.Scan([]byte{0}, nil, func(key, value []byte) bool {
			c.pairs[string(key)] = bytes.Clone(value)
			return true
		})
	}))
	if len(c.pairs) == 0 {
		return
	}
	c.meta = must.Get(format.DecodeMeta(c.pairs[string(format.MetaStateKey)]))(t)
	for _, key := range slices.Sorted(maps.Keys(c.pairs)) {
		c.count([]byte(key), c.pairs[key])
	}
	c.checkIndexes()
	c.checkAccounts()
	c.checkTallies()
	c.checkMeta()
	c.checkValueCounts()
	c.checkHash()
}

// census counts everything in the table. The result is compared with the counts that the
// machine stores.
type census struct {
	Tester
	m     *fsm.Machine
	pairs map[string][]byte
	meta  format.Meta        // the counts that the table holds
	ops   *format.Operations // pending bulk changes

	sessions, events, idempotencies uint64
	created                         uint64            // events about the creation of a session
	live                            map[string]uint64 // sessions of each user
	pools                           map[format.Pool]format.Tally
	ended                           map[string]uint64 // ended sessions that are still in the table, by user
	operations                      []uint64
	indexes                         map[string]bool // all index keys that the table must hold
	oldest                          session.EventID
	items, takenBytes, tallies      uint64
	versions                        map[uint64]bool   // versions of all items
	values                          map[string]uint64 // values of the Redis port, by namespace
	documents, audits, oldAudits    uint64
	massEvents, oldMassEvents       uint64
	oldHistory                      uint64                     // events that are only in histories
	history                         map[string]session.EventID // the newest event in the history of each user
}

func (c *census) count(key, value []byte) {
	c.Helper()
	switch key[0] {
	case format.PrefixSession:
		c.countSession(format.TailID(key), value)
	case format.PrefixUser, format.PrefixTenant, format.PrefixSID, format.PrefixSubject, format.PrefixExpiry, format.PrefixGrace, format.PrefixNotBefore, format.PrefixForget,
		format.PrefixLogoutEnd, format.PrefixItemOwner, format.PrefixItemExpiry:
		if !bytes.Equal(value, format.IndexValue) {
			c.Errorf("index key %x has the value %x", key, value)
		}
	case format.PrefixAccount:
		a, err := format.DecodeAccount(value)
		if err != nil || a == (format.Account{}) || !bytes.Equal(format.EncodeAccount(a), value) {
			c.Errorf("account %q: %+v, %v", key[1:], a, err)
		}
		if a.Until != 0 {
			c.indexes[string(format.NotBeforeKey(a.Until, string(key[1:])))] = true
		}
	case format.PrefixTokens:
		if r, err := format.DecodeTokens(value); err != nil || !bytes.Equal(format.EncodeTokens(&r), value) {
			c.Errorf("tokens of %s: %v", format.TailID(key), err)
		}
	case format.PrefixCutoff:
		if at, err := format.DecodeCutoff(value); err != nil || at > c.meta.Stamp {
			c.Errorf("cutoff of %q: %d, %v", key[1:], at, err)
		}
	case format.PrefixEvent:
		c.countEvent(format.ParseEventKey(key), value)
	case format.PrefixIdempotency:
		c.countIdempotency(key, value)
	case format.PrefixIncarnation:
		c.countIncarnation(uint64(format.KeyTime(key)), value)
	case format.PrefixItem:
		c.countItem(key, value)
	case format.PrefixTaken:
		c.takenBytes += uint64(len(value))
		c.countVersion(uint64(format.KeyTime(key)))
	case format.PrefixOperation:
		c.countOperation(format.OperationNumber(key), value)
	case format.PrefixProgress:
		if !slices.Contains(c.operations, format.OperationNumber(key)) {
			c.Errorf("there is progress of operation %d, which is not there", format.OperationNumber(key))
		}
	case format.PrefixDocument:
		c.documents++
		if d, err := format.DecodeArchivedDocument(key, value); err != nil || !bytes.Equal(format.EncodeDocument(&d), value) {
			c.Errorf("document %q: %v", key, err)
		}
	case format.PrefixAudit:
		c.audits++
		a, err := format.DecodeArchivedAudit(key, value)
		if b := format.AuditBodyOf(&a); err != nil || !bytes.Equal(b.Append(nil), value) || uint64(a.ID) > c.meta.LastAudit {
			c.Errorf("audit entry %x: %v", key, err)
		}
		if uint64(a.ID) < c.meta.AuditFloor {
			c.oldAudits++
		}
	case format.PrefixStoredKey:
		c.countKey(key, value)
	case format.PrefixTally:
		c.tallies++
	case format.PrefixMeta, format.PrefixValueCount:
	default:
		c.Errorf("key %x is of no kind", key)
	}
}

func (c *census) countIdempotency(key, value []byte) {
	c.Helper()
	r, err := format.DecodeIdempotency(value)
	if err != nil || !bytes.Equal(format.EncodeIdempotency(&r), value) {
		c.Errorf("idempotency key %x: %v", key, err)
	}
	if spared := string(format.LogoutEndKey(r.Until(), [32]byte(key[1:]))); r.Command == format.CmdLogout && c.pairs[spared] != nil {
		c.indexes[spared] = true
		return
	}
	c.idempotencies++
	c.indexes[string(format.ForgetKey(r.Until(), [32]byte(key[1:])))] = true
}

func (c *census) countKey(key, value []byte) {
	c.Helper()
	if len(key) == 1 {
		if nodes, err := format.DecodeInformed(value); err != nil || !bytes.Equal(format.EncodeInformed(nodes), value) {
			c.Errorf("informed nodes: %v", err)
		}
		return
	}
	hash, k, err := format.ParseStoredKey(key, value)
	if err != nil || !bytes.Equal(format.EncodeStoredKey(&k), value) || !bytes.Equal(format.StoredKeyKey(hash), key) {
		c.Errorf("key %x: %+v, %v", key[1:], k, err)
	}
}

func (c *census) countSession(id session.ID, value []byte) {
	c.Helper()
	rec := must.Get(format.DecodeSession(id, value))(c)
	if !bytes.Equal(format.EncodeSession(&rec), value) {
		c.Errorf("the record of %s is spelt in another way than it would be written", id)
	}
	if data, err := session.CanonicalObject(rec.Data); err != nil || !bytes.Equal(data, rec.Data) {
		c.Errorf("the data of %s is not canonical: %v", id, err)
	}
	if rec.QueuedAt > rec.ExpiresAt() {
		c.Errorf("%s expires at %d and is queued for %d: it would be served late", id, rec.ExpiresAt(), rec.QueuedAt)
	}
	if rec.AppliedOperation > c.meta.Operations {
		c.Errorf("%s has seen operation %d of %d", id, rec.AppliedOperation, c.meta.Operations)
	}
	switch {
	case c.ops.EndsUser(&rec, 0):
		c.ended[rec.UserID]++
	default:
		c.sessions++
		if rec.UserID != "" {
			c.live[rec.UserID]++
		}
		c.pools[rec.Pool()] = c.pools[rec.Pool()].Plus(format.TallyOf(&rec), 1)
		if rec.Impersonated() && rec.LiveAt(c.meta.Stamp) {
			c.checkImpersonation(&rec)
		}
	}
	if rec.Linked() && c.pairs[string(format.MetaRestoreKey)] == nil {
		is, err := format.DecodeItem(c.pairs[string(format.ItemKey(format.ItemName(rec.Item.Namespace, rec.Item.Key)))])
		if err != nil || is.Session != id {
			c.Errorf("session %s is linked to %+v, which names %s: %v", id, rec.Item, is.Session, err)
		}
	}
	if rec.HasTokens {
		c.indexes[string(format.TokensKey(id))] = true
	}
	for key := range format.IndexKeys(&rec) {
		c.indexes[string(key)] = true
	}
}

// checkImpersonation checks that the staff member's session names a live session in which
// staff acts for a user, so that both end together.
func (c *census) checkImpersonation(rec *format.SessionRecord) {
	c.Helper()
	raw, there := c.pairs[string(format.SessionKey(rec.Impersonator.SessionID))]
	staff, err := format.DecodeSession(rec.Impersonator.SessionID, raw)
	if !there || err != nil || staff.UserID != rec.Impersonator.UserID || !slices.Contains(staff.Impersonations, rec.ID) {
		c.Errorf("the session %s of %+v is not named by %+v: %v", rec.ID, rec.Impersonator, staff.Session, err)
	}
	if rec.UserID == rec.Impersonator.UserID {
		c.Errorf("in session %s, %q acts for itself", rec.ID, rec.UserID)
	}
}

func (c *census) countOperation(number uint64, value []byte) {
	c.Helper()
	o, err := format.DecodeOperation(number, value)
	if err != nil || number > c.meta.Operations || !bytes.Equal(format.EncodeOperation(o), value) {
		c.Fatalf("operation %d of %d: %+v, %v", number, c.meta.Operations, o, err)
	}
	c.operations = append(c.operations, number)
}

func (c *census) countItem(key, value []byte) {
	c.Helper()
	is, err := format.DecodeArchivedItem(key, value)
	if err != nil || !bytes.Equal(format.EncodeItem(&is), value) {
		c.Errorf("item %q: %+v, %v", key, is, err)
	}
	c.items++
	name, _ := format.ParseItemName(key)
	if format.IsValue(is.Kind) && !c.ops.Deleted(&is, name.Namespace, 0) {
		c.values[name.Namespace]++
	}
	if !is.Session.IsZero() {
		rec, err := format.DecodeSession(is.Session, c.pairs[string(format.SessionKey(is.Session))])
		if err != nil || rec.Item != name || rec.ExpiresAt() != is.ExpiresAt {
			c.Errorf("item %q, which expires at %d, is linked to %+v: %v", key, is.ExpiresAt, rec.Session, err)
		}
	}
	c.countVersion(is.Version)
	for key := range is.IndexKeys(string(key[1:])) {
		c.indexes[string(key)] = true
	}
}

// countVersion checks that the version was assigned to only one item.
func (c *census) countVersion(version uint64) {
	c.Helper()
	if c.versions[version] || version > c.meta.ItemVersion {
		c.Errorf("version %d is there twice, or was not drawn yet: the last was %d", version, c.meta.ItemVersion)
	}
	c.versions[version] = true
}

func (c *census) countEvent(id session.EventID, value []byte) {
	c.Helper()
	e, err := format.DecodeEvent(id, value)
	if err != nil || e.Type.String() == "unknown" || e.SessionID.IsZero() && e.Type != session.EventRefused || !bytes.Equal(format.EncodeEvent(&e), value) {
		c.Errorf("event %s: %+v, %v", id, e, err)
	}
	if e.Type == session.EventCreated {
		c.created++
	}
	c.countHistory(&e)
	if e.Reason == "revoke_all" && id.Compare(c.meta.EventFloor) < 0 {
		c.oldMassEvents++
	} else if e.Reason == "revoke_all" {
		c.massEvents++
	}
	switch {
	case id.Compare(c.meta.EventFloor) < 0:
		c.oldHistory++
	case c.events == 0:
		c.oldest = id
		fallthrough
	default:
		c.events++
	}
}

// countHistory checks that an event links to the previous one in its user's history. It also checks that an event
// that has left the list of all events is kept only as part of a history.
func (c *census) countHistory(e *session.Event) {
	c.Helper()
	kept := e.UserID != "" && e.Type != session.EventUpdated && e.Type != session.EventRefreshed && (e.Type != session.EventRotated || e.Reason == "step_up")
	if c.meta.JournalLevelAt == 0 || e.ID.Index <= c.meta.JournalLevelAt || !kept {
		if e.ID.Compare(c.meta.EventFloor) < 0 || e.Previous != (session.EventID{}) || e.Device != (session.Device{}) {
			c.Errorf("event %+v is in a history, and does not belong there", e)
		}
		return
	}
	if last, there := c.history[e.UserID]; there && e.Previous != last {
		c.Errorf("event %+v is not linked with %s", e, last)
	}
	c.history[e.UserID] = e.ID
}

func (c *census) countIncarnation(id uint64, value []byte) {
	c.Helper()
	inc, err := format.DecodeIncarnation(value)
	if err != nil || !bytes.Equal(inc.Encode(), value) {
		c.Fatalf("incarnation %x: %v", id, err)
	}
	for _, o := range inc.Replies {
		if o.Sequence < inc.Lowest || o.Sequence-inc.Lowest >= format.MaxOutstanding {
			c.Errorf("incarnation %x keeps outcome %d; its lowest is %d", id, o.Sequence, inc.Lowest)
		}
	}
}

// checkIndexes checks that the table holds exactly the index keys that its records need.
func (c *census) checkIndexes() {
	c.Helper()
	for key := range c.indexes {
		if _, ok := c.pairs[key]; !ok {
			c.Errorf("index key %x is missing", key)
		}
	}
	for key := range c.pairs {
		isIndex := key[0] > format.PrefixSession && key[0] <= format.PrefixGrace || key[0] == format.PrefixNotBefore || key[0] == format.PrefixForget ||
			key[0] == format.PrefixTokens || key[0] == format.PrefixLogoutEnd || key[0] == format.PrefixItemOwner || key[0] == format.PrefixItemExpiry
		if isIndex && !c.indexes[key] {
			c.Errorf("index key %x points at nothing", key)
		}
	}
}
