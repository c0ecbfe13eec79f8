// Package fsm is the replicated state machine. It applies the entries of the log to the table of
// this node, and reads from the table. The same entries make the same table on every node and in
// every release.
//
// So this package does not read the clock, random numbers or the environment: a command brings the
// time and the random values that it needs. The settings of a node are in package service. Package
// session defines what a command does to one session; this package adds keys, indexes, events, and
// the stored outcomes that make a repeated command harmless.
//
// Most tests drive the machine through package service, on the in-memory log of package servicetest. The logs in testdata
// pin the effect of every released command.
//
// # Invariants
//
//   - Readers see either all changes of a log entry or none.
//   - The machine checks the API key and the actor of a command again when it applies the command.
//   - A command that changes a session does not create it if it is missing.
//   - Every change of a session appends its event in the same command.
//   - A session in which staff acts for a user ends in the same entry in which the record of
//     the staff member's session is removed.
//   - The expiry index holds each session exactly once, under its expiry or an earlier time.
//   - An impossible state panics, because a stopped node is better than diverging nodes.
//   - A rejection rolls nothing back, so a handler must finish its checks before it writes.
//
// A rejected command may change the state in only these ways, which servicetest.WatchRejections checks:
//
//   - Reading a session or an item completes what was decided earlier: a pending bulk change, or the
//     expiry of a linked item.
//   - A login at the session limit removes the user's ended sessions, so that its next attempt gets further.
//   - runOnce stores the outcome, and deletes an expired Idempotency-Key.
//
// # Items
//
// Items share the table, the expiry index, the sweep, the read rules and the request numbers with
// sessions. They differ in four ways:
//
//   - A version is a time in microseconds of the log's clock, greater than every earlier version.
//     Keys can be reused, so counting from 1 would let an old If-Match match a new item. A restore
//     would set a global counter back, and tombstones would have to outlive every ETag.
//   - A taken item is kept for 10 minutes, so that a retry gets the value if the response was lost.
//   - An item remembers the version with which it was created, so that a restore does not change a
//     different item with the same key.
//   - Items have no events. Session stores write on every request, and readers of events want to
//     know about logins.
package fsm

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// Machine applies log entries to the table of this node.
//
// Only the goroutine that applies the log may call Apply, Begin, Rename, Configure and
// Import. Any goroutine may call the other methods at any time.
type Machine struct {
	table *storage.Table
	// Limits has the same values on all nodes of a cluster, or their states diverge. Only tests
	// change it, before the first entry.
	Limits Limits
	// OnWritingRejection is called if a handler has changed the state and then rejected its command. Only tests set it.
	OnWritingRejection func(format.CommandType, format.Code)

	// Only the goroutine that applies the log uses these fields.
	logTable     logTable
	stage        stage
	meta         format.Meta
	metaRaw      []byte // encoded meta as stored; nil before the first entry
	incarnations map[uint64]*format.Incarnation
	swept        sweepMarks
	ops          *format.Operations // pending bulk changes, which later entries complete

	// position tells other goroutines which entry was applied last. It is replaced as a
	// whole after the entry was written to the table.
	position atomic.Pointer[position]
	// newEvents receives a value after an entry has added events, and decidedKeys after keys were
	// created or revoked.
	newEvents, decidedKeys chan struct{}
	keys                   atomic.Pointer[session.StoredKeys] // as in the table
	// writing is the index of the last entry whose write to the table has begun. If it
	// equals the index in position, the write is complete and position describes the
	// table.
	writing atomic.Uint64
	written atomic.Uint64 // see Written
}

// position describes the last log entry in the table.
type position struct {
	Seen
	term        uint64
	stamp       session.Time
	cluster     uint64 // the cluster's id for its members
	hash        uint64 // the state hash
	level       uint16
	named       uint64 // see Meta.JournalLevelAt
	sweptExpiry []byte // the expiry index has no keys below this one
}

// Open loads the state of the table. The table must stay open as long as the
// machine is used.
func Open(table *storage.Table) (*Machine, error) {
	m := &Machine{table: table, logTable: logTable{Table: table}, Limits: standardLimits, newEvents: make(chan struct{}, 1), decidedKeys: make(chan struct{}, 1)}
	if err := m.load(); err != nil {
		return nil, fmt.Errorf("open the machine: %w", err)
	}
	return m, nil
}

// Limits holds limits that tests lower, so that few sessions or items reach them.
type Limits struct {
	Rewrites   uint64 // sessions and items that the commands of one log entry may rewrite
	Unswept    int    // expired sessions that are read for one log entry
	OwnerBytes int    // size of the items that one version 1 command may delete
	TakenBytes uint64 // size of the stored copies of taken items
	ValueWork  int    // work of one log entry for values
	Audits     uint64 // entries of the audit trail
	OldHistory uint64 // events that are only in the histories of their users
}

var standardLimits = Limits{
	Rewrites: directSessions, Unswept: maxUnswept, OwnerBytes: maxPatchUserBytes, TakenBytes: maxTakenBytes, ValueWork: maxValueWork, Audits: maxAudits,
	OldHistory: maxOldHistory,
}

// load reads the machine's fields from the durable state of the table.
func (m *Machine) load() error {
	p := m.table.Durable()
	at := &position{Seen: Seen{Applied: p.Index}, term: p.Term}
	m.meta, m.metaRaw, m.swept = format.Meta{}, nil, sweepMarks{}
	raw, ok, err := m.table.Get(format.MetaStateKey)
	if err != nil {
		return err
	}
	if ok {
		if m.meta, err = format.DecodeMeta(raw); err != nil {
			return err
		}
		m.metaRaw = raw
		hash, _, err := m.table.Get(format.MetaHashKey)
		if err != nil {
			return err
		}
		if at.Index.Index, at.hash, err = format.DecodeHash(hash); err != nil {
			return err
		}
		if at.Index.Index > at.Applied {
			return fmt.Errorf("the table is damaged: it holds entry %d, but its last entry should be %d", at.Index.Index, at.Applied)
		}
	}
	if m.incarnations, err = loadIncarnations(m.table); err != nil {
		return err
	}
	if err := m.meta.CheckLevel(); err != nil {
		return err
	}
	err = m.table.View(func(r storage.Reader) (err error) {
		m.ops, err = readOperations(r)
		return err
	})
	if err != nil {
		return err
	}
	if err := m.loadKeys(); err != nil {
		return err
	}
	at.Index.Cluster, at.Ops = m.meta.Public(), m.ops
	at.stamp, at.cluster, at.level, at.named = m.meta.Stamp, m.meta.Cluster, m.meta.Level(), m.meta.JournalLevelAt
	m.stage = stage{table: &m.logTable, last: map[uint64]int{}, hash: at.hash}
	m.position.Store(at)
	m.writing.Store(at.Applied)
	return nil
}

// Apply applies one log entry and returns a reply for each command. It returns nil if the entry was already
// applied, or if awaited is false, which means that no caller needs the replies. stamp is the entry's time.
// If the previous entry has a later time, Apply uses that time instead.
func (m *Machine) Apply(index, term uint64, stamp int64, commands [][]byte, awaited bool) (replies [][]byte) {
	if index <= m.position.Load().Applied {
		return nil
	}
	previous := m.meta.Stamp
	e := m.begin(index, stamp)
	if e.reached(format.LevelOutages) { // a frozen leader may wake up and commit without an election
		e.pauseGracePeriods(previous)
	}
	if awaited {
		replies = make([][]byte, len(commands))
	}
	for i, command := range commands {
		p := e.apply(command)
		if awaited {
			p.Now, p.Index = e.now, cmp.Or(p.Index, index)
			replies[i] = format.EncodeReply(&p)
		}
	}
	m.finish(e, term)
	return replies
}

// Begin applies the entry with which a leader opens its term. The first such entry in
// the log sets the id of the cluster.
func (m *Machine) Begin(index, term uint64, stamp int64, cluster uint64) {
	if index <= m.position.Load().Applied {
		return
	}
	previous := m.meta.Stamp
	e := m.begin(index, stamp)
	if m.meta.Cluster == 0 {
		m.meta.Cluster = cluster
	}
	e.pauseGracePeriods(previous)
	m.finish(e, term)
}

// Rename gives the state a new cluster id. It is for a cluster that is recovered from
// the state of this node. The new log starts at the given index. Afterwards the cluster
// rejects nodes of the old cluster, and ignores log indexes that clients got from the
// old cluster.
func (m *Machine) Rename(index, term, cluster uint64) error {
	if at := m.position.Load().Applied; index <= at {
		return fmt.Errorf("cannot start a log at index %d: the state is already at index %d", index, at)
	}
	e := m.begin(index, 0)
	m.meta.Cluster, m.meta.Renamed = cluster, 0
	m.finish(e, term)
	return nil
}

// Configure stores the Raft configuration that the log entry with this index has set.
func (m *Machine) Configure(index uint64, configuration []byte) {
	if index > m.logTable.Durable().ConfigurationIndex {
		m.logTable.Configure(configuration, index)
	}
}

// entry is the context in which the commands of one log entry are applied.
type entry struct {
	*stage
	m             *Machine
	meta          *format.Meta
	index         uint64
	now           session.Time
	ordinal       uint32 // number of the next event in this entry
	budget        uint64 // how many sessions and items the entry may still rewrite
	written       uint64 // what the entry adds to Machine.Written
	cachedAccount accountCache
	previousEvent session.EventID // the event before the newest one in the history of the user in cachedAccount
	cachedOverdue *overdue        // expired sessions; nil until a command needs them
	orphans       []orphan        // sessions that endImpersonations must end
	actingKey     string          // name of the API key that causes the current events
	valueWork     int             // how much work for values and large items the entry may still do
	hasCaughtUp   bool            // whether a read of the current command has completed an earlier change
	valueCounts   map[string]*valueCount
	changedKeys   *session.StoredKeys // nil unless the entry has changed keys

	// The current command is decoded into these fields, so that not every command allocates its own.
	envelope format.Envelope
	creation format.CreateBody
}

func (m *Machine) begin(index uint64, stamp int64) *entry {
	m.meta.Stamp = max(m.meta.Stamp, session.Time(stamp))
	m.ops = m.ops.WithoutCompleted() // earlier entries have deleted the others from the table
	return &entry{
		stage: &m.stage, m: m,
		meta: &m.meta, index: index, now: m.meta.Stamp, budget: m.Limits.Rewrites, valueWork: m.Limits.ValueWork,
	}
}

func (m *Machine) finish(e *entry, term uint64) {
	e.keepIncarnations()
	e.keepValueCounts()
	raw := format.EncodeMeta(&m.meta)
	if m.metaRaw == nil {
		e.insert(format.MetaStateKey, raw)
	} else {
		e.replace(format.MetaStateKey, m.metaRaw, raw)
	}
	m.metaRaw = raw
	e.set(write{key: format.MetaHashKey, value: format.EncodeHash(e.index, e.hash)})

	if m.meta.Level() >= format.LevelDeferred {
		m.table.BufferScattered() // no member can go back to a release that cannot read the buffered changes
	}
	m.writing.Store(e.index)
	e.commit()
	m.logTable.Advance(e.index, term)
	m.written.Add(e.written)
	if e.changedKeys != nil {
		m.replaceKeys(e.changedKeys)
	}
	m.position.Store(&position{
		Seen: Seen{Index: session.Index{Cluster: m.meta.Public(), Index: e.index}, Ops: m.ops, Applied: e.index},
		term: term, stamp: e.now, cluster: m.meta.Cluster, hash: e.hash, level: m.meta.Level(), named: m.meta.JournalLevelAt, sweptExpiry: m.swept.expiry,
	})
	if e.ordinal > 0 {
		notify(m.newEvents)
	}
}

// EventsAdded returns a channel that receives a value after an entry has added events.
func (m *Machine) EventsAdded() <-chan struct{} { return m.newEvents }

func notify(waiting chan<- struct{}) {
	select {
	case waiting <- struct{}{}:
	default:
	}
}

// Flush makes all entries durable that were applied before the call. It stores the
// position of the last applied entry, or (index, term) if that is later.
func (m *Machine) Flush(index, term uint64) error {
	return m.table.Flush(context.Background(), index, term)
}
