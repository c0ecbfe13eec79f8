package fsm

import (
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// getTries is how often Get tries to read without a transaction, before it uses
// one. An attempt fails if an entry is written at the same time.
const getTries = 3

// Seen describes the state of the table that a read has seen.
type Seen struct {
	// Index is the log index for clients: that of the last entry that has changed the state.
	// It is the same on all nodes with the same state. Applied may be higher, because a node
	// that has restarted also counts entries without commands.
	Index   session.Index
	Ops     *format.Operations // pending bulk changes
	Applied uint64             // log index of the last applied entry; 0 in a View, whose Ops are read with it
}

// Get reads a value from the current state, and describes that state.
func (m *Machine) Get(key []byte) (value []byte, ok bool, s Seen, err error) {
	for range getTries {
		p := m.position.Load()
		if value, ok, err = m.table.Get(key); err != nil {
			return nil, false, s, err
		}
		if m.writing.Load() == p.Applied {
			return value, ok, p.Seen, nil
		}
	}
	err = m.View(func(v *View) (err error) {
		s = v.Seen
		value, ok, err = v.Get(key)
		return err
	})
	return value, ok, s, err
}

// Session reads a session from the current state. Pending bulk changes are applied to it.
func (m *Machine) Session(id session.ID) (rec format.SessionRecord, there bool, err error) {
	raw, there, seen, err := m.Get(format.SessionKey(id))
	if err != nil || !there {
		return rec, false, err
	}
	return seen.Session(id, raw)
}

// Account reads the record about a user from the current state, and returns the log index of that
// state. The record is zero if none is stored.
func (m *Machine) Account(user string) (a format.Account, at session.Index, err error) {
	raw, ok, seen, err := m.Get(format.AccountKey(user))
	if err == nil && ok {
		a, err = format.DecodeAccount(raw)
	}
	return a, seen.Index, err
}

// Logouts reads the logouts that concern a login from the current state, and returns the log index of
// that state.
func (m *Machine) Logouts(l *session.Login, now session.Time) (session.Logouts, session.Index, error) {
	a, _, err := m.Account(l.UserID)
	if err != nil {
		return session.Logouts{}, session.Index{}, err
	}
	cutoff, err := readCutoff(l.TenantID, m.table.Get)
	if err != nil {
		return session.Logouts{}, session.Index{}, err
	}
	logouts := session.Logouts{Everywhere: max(a.NotBefore, cutoff)}
	raw, there, seen, err := m.Get(format.LogoutKey(l.Issuer, l.SID, l.Subject))
	if err != nil || !there {
		return logouts, seen.Index, err
	}
	ended, err := format.DecodeIdempotency(raw)
	logouts.AtProvider = ended.LogoutAt(now)
	return logouts, seen.Index, err
}

// Session reads a session from this state of the table.
func (v *View) Session(id session.ID) (rec format.SessionRecord, there bool, err error) {
	raw, there, err := v.Get(format.SessionKey(id))
	if err != nil || !there {
		return rec, false, err
	}
	return v.Seen.Session(id, raw)
}

// CountedSession reads a session without applying pending bulk changes. It also reports whether
// the stored number of the user's sessions includes this session. Even an ended session
// may be included.
func (v *View) CountedSession(id session.ID) (rec format.SessionRecord, counted bool, err error) {
	raw, there, err := v.Get(format.SessionKey(id))
	if err != nil || !there {
		return rec, false, err
	}
	err = rec.Decode(id, raw)
	return rec, err == nil && !v.Ops.EndsUser(&rec, v.Applied), err
}

// Session decodes a session and applies pending bulk changes to it. It reports whether
// the session exists in this state.
func (s *Seen) Session(id session.ID, raw []byte) (rec format.SessionRecord, there bool, err error) {
	if err = rec.Decode(id, raw); err == nil {
		there = s.Ops.Apply(&rec, s.Applied)
	}
	return rec, there, err
}

// Index returns the log index up to which this node has applied the log, together with
// the cluster id that clients know.
func (m *Machine) Index() session.Index { return m.position.Load().Index }

// IndexAt returns the index of a log entry, together with the cluster id that clients
// know.
func (m *Machine) IndexAt(entry uint64) session.Index {
	return session.Index{Cluster: m.Public(), Index: entry}
}

// View is one consistent state of the table.
type View struct {
	storage.Reader
	Seen
	Meta format.Meta // zero before the first entry
}

// holds reports whether there is a key with from ≤ key < to.
func (v *View) holds(from, to []byte) (found bool, err error) {
	err = v.Scan(from, to, func(_, _ []byte) bool {
		found = true
		return false
	})
	return found, err
}

// due reports whether one of these time-ordered indexes has a key with the time "now" or an earlier
// one.
func (v *View) due(now session.Time, indexes ...byte) (bool, error) {
	for _, prefix := range indexes {
		if found, err := v.holds([]byte{prefix}, format.DueEnd(prefix, now)); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// View calls fn with the current state. Writers wait until fn returns, so fn must be
// short.
func (m *Machine) View(fn func(*View) error) error {
	return m.table.View(func(r storage.Reader) error {
		v := View{Reader: r, Seen: Seen{Index: m.Index()}}
		var err error
		if v.Ops, err = readOperations(r); err != nil {
			return err
		}
		raw, ok, err := r.Get(format.MetaHashKey)
		if err != nil {
			return err
		}
		if ok {
			// This pair belongs to the last entry in the table. m.position may be older.
			index, _, err := format.DecodeHash(raw)
			if err != nil {
				return err
			}
			state, _, err := r.Get(format.MetaStateKey)
			if err != nil {
				return err
			}
			if v.Meta, err = format.DecodeMeta(state); err != nil {
				return err
			}
			v.Index = session.Index{Cluster: v.Meta.Public(), Index: index}
		}
		return fn(&v)
	})
}

// WarmBack prepares a call of ScanBack that reads n keys. Don't call it inside View.
func (m *Machine) WarmBack(from, to []byte, n int) { m.table.WarmBack(from, to, n) }

// Applied returns the index, the term and the time in milliseconds of the last applied
// entry. All are 0 if there is none.
func (m *Machine) Applied() (index, term uint64, stamp int64) {
	p := m.position.Load()
	return p.Applied, p.term, int64(p.stamp)
}

// Cluster returns the id of the cluster, or 0 if the node has none yet.
func (m *Machine) Cluster() uint64 { return m.position.Load().cluster }

// Public returns the cluster id in the indexes that clients get. A restore changes it.
func (m *Machine) Public() uint64 { return m.position.Load().Index.Cluster }

// Hash returns the state hash and the index of the entry after which it was computed.
func (m *Machine) Hash() (index, hash uint64) {
	p := m.position.Load()
	return p.Index.Index, p.hash
}

// Durable returns the log position and the Raft configuration that would be left after a
// power failure.
func (m *Machine) Durable() (index, term uint64, configuration []byte, configurationIndex uint64) {
	p := m.table.Durable()
	return p.Index, p.Term, p.Configuration, p.ConfigurationIndex
}

// PeekAll calls fn with the value of each key, as storage.Table.Peek does. All values are from one state: if the state
// changes, PeekAll starts again with the first key.
func (m *Machine) PeekAll(keys [][]byte, fn func(i int, s *Seen, value []byte, borrowed bool) error) error {
	var i int
	var seen *Seen
	each := func(value []byte, borrowed bool) error { return fn(i, seen, value, borrowed) }
	for range getTries {
		p, unchanged := m.position.Load(), true
		for i, seen = 0, &p.Seen; i < len(keys) && unchanged; i++ {
			if err := m.table.Peek(keys[i], each); err != nil {
				return err
			}
			unchanged = m.writing.Load() == p.Applied
		}
		if unchanged {
			return nil
		}
	}
	return m.View(func(v *View) error {
		for i, key := range keys {
			err := v.Peek(key, func(value []byte, borrowed bool) error { return fn(i, &v.Seen, value, borrowed) })
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Item reads an item from this state of the table.
func (v *View) Item(namespace, key string) (is format.ItemRecord, there bool, err error) {
	raw, there, err := v.Get(format.ItemKey(format.ItemName(namespace, key)))
	if err != nil || !there {
		return is, false, err
	}
	return v.DecodeItem(namespace, raw)
}

// DecodeItem is Seen.Item, but also notices that a pending bulk change has ended the item's session.
func (v *View) DecodeItem(namespace string, raw []byte) (is format.ItemRecord, there bool, err error) {
	is, there, err = v.Seen.Item(namespace, raw)
	if there && v.MayHaveEnded(&is) {
		_, there, err = v.Session(is.Session)
	}
	return is, there, err
}

// MayHaveEnded reports whether only a View can tell if an item exists.
func (s *Seen) MayHaveEnded(is *format.ItemRecord) bool { return !is.Session.IsZero() && s.Ops.Any() }

// Item decodes an item and reports whether it exists in this state. An item no longer
// exists if it was deleted together with many others, although it is still in the table.
func (s *Seen) Item(namespace string, raw []byte) (is format.ItemRecord, there bool, err error) {
	is, err = format.DecodeItem(raw)
	return is, err == nil && !s.Ops.Deleted(&is, namespace, s.Applied), err
}
