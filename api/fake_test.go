package api

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/admin"
	"github.com/holdfastdb/holdfast/fsm/blinding"
	"github.com/holdfastdb/holdfast/fsm/events"
	"github.com/holdfastdb/holdfast/fsm/features"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/items"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/fsm/provider"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// memory is the session service of a single node whose log is in memory. Tests move its clock. It lists only events and
// audit entries that a test or a handler has added.
type memory struct {
	*fsm.Sessions
	*blinding.Keeper
	*items.Items
	*events.Events
	*admin.Admin
	*provider.Tokens
	*memoryLog
	policy   session.Policy
	provider struct{ provider.Provider } // tests that store refresh tokens set it
	forward  ForwardAuth                 // tests that confirm sessions set it

	events   []session.Event
	streams  []*memoryStream
	followed session.Follow // argument of the last Follow
	closed   int            // number of closed streams

	audits    []session.AuditEntry
	failAudit error // error of Audit

	client  session.Client      // client in the last Get
	touched bool                // whether the last read of a token counted as activity
	logout  session.RevokeLogin // argument of the last RevokeLogin
}

// memoryLog is a log with one member. Each entry advances the clock by a millisecond.
type memoryLog struct {
	mu      sync.Mutex
	machine *machine.Machine
	table   *storage.Table
	now     session.Time
	index   uint64
	fail    error               // if set, every call returns this error
	at      session.Consistency // of the last read
}

const testCluster = 0x1122334455667788

func newMemory(t testing.TB) *memory {
	t.Helper()
	table := must(storage.Open(filepath.Join(t.TempDir(), "state.db"), storage.Options{
		FlushInterval: time.Hour, FlushBytes: 1 << 40, InitialMmapSize: 1 << 20, Scattered: format.ScatteredKey, BufferBytes: 1 << 20,
	}))
	log := &memoryLog{machine: must(machine.Open(table)), table: table, now: session.FromStd(time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)), index: 10}
	log.machine.Begin(log.index-1, 1, int64(log.now), testCluster)
	level := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.KnownLevel})
	log.machine.Apply(log.index, 1, int64(log.now), [][]byte{level}, true)
	m := &memory{memoryLog: log, policy: session.Policy{
		IdleTimeout: time.Hour, AbsoluteTimeout: 24 * time.Hour, TouchInterval: time.Second, ProtectedKeys: []string{"plan"}, MaxPerUser: 5, RejectOverLimit: true,
	}}
	m.Sessions = must(fsm.Open(fsm.Config{
		Policy: m.policy, LoginLifetime: time.Hour, SweepInterval: 1000 * time.Hour, Rand: rand.Reader,
		SealKeys: func() [][]byte { return [][]byte{make([]byte, session.SealKeyLen)} },
	}, log, log.machine))
	all := features.Open(features.Options{Provider: &m.provider, Confirmer: &m.forward}, m.Sessions)
	m.Keeper = all.Blinding
	m.Items = all.Items
	m.Events = all.Events
	m.Admin = all.Admin
	m.Tokens = all.Tokens
	t.Cleanup(func() {
		if err := errors.Join(all.Close(), m.Sessions.Close(), table.Close()); err != nil {
			t.Error(err)
		}
	})
	return m
}

func (l *memoryLog) Propose(_ context.Context, command []byte) (reply []byte, index uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fail != nil {
		return nil, 0, l.fail
	}
	l.index++
	replies := l.machine.Apply(l.index, 1, int64(l.now), [][]byte{command}, true)
	l.now++
	return replies[0], l.index, nil
}

func (l *memoryLog) ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error) {
	for _, command := range commands {
		reply, index, err := l.Propose(ctx, command)
		replies, indexes, errs = append(replies, reply), append(indexes, index), append(errs, err)
	}
	return replies, indexes, errs
}

func (l *memoryLog) Read(_ context.Context, atLeast uint64, strong bool) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.at = session.Consistency{Strong: strong}
	if atLeast != 0 {
		l.at.AtLeast = l.machine.IndexAt(atLeast)
	}
	return int64(l.now), l.fail
}

func (l *memoryLog) Now() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(l.now)
}

func (*memoryLog) AdmitBulk() bool          { return true }
func (*memoryLog) ApplyTime() time.Duration { return 0 }
func (*memoryLog) Leading() bool            { return true }
func (*memoryLog) MemberLevel() uint16      { return format.KnownLevel }

func (m *memory) services() Services {
	return Services{Sessions: m, Items: m, Events: m, ProviderTokens: m, Admin: m}
}

func (m *memory) Index() session.Index { return m.Sessions.Index() }

func (m *memory) Get(ctx context.Context, token session.Token, client session.Client, touch bool, at session.Consistency) (session.View, error) {
	m.mu.Lock()
	m.client, m.touched = client, touch
	m.mu.Unlock()
	return m.Sessions.Get(ctx, token, client, false, at) // without a touch, which would write to the log at any time
}

func (m *memory) Introspect(ctx context.Context, q session.Introspect) (session.Introspected, error) {
	m.mu.Lock()
	m.touched, q.Touch = q.Touch, false
	m.mu.Unlock()
	return m.Sessions.Introspect(ctx, q)
}

func (m *memory) RevokeLogin(ctx context.Context, r session.RevokeLogin) (session.Outcome, error) {
	m.mu.Lock()
	m.logout = r
	m.mu.Unlock()
	return m.Sessions.RevokeLogin(ctx, r)
}

func (m *memory) ListEvents(_ context.Context, q session.ListEvents) (session.EventPage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = q.Consistency
	page := session.EventPage{Index: m.Index(), Next: q.After}
	for _, e := range m.events {
		if e.ID.Compare(q.After) <= 0 || q.UserID != "" && q.UserID != e.UserID || q.TenantID != "" && q.TenantID != e.TenantID || q.Type != 0 && q.Type != e.Type || !q.Session.IsZero() && q.Session != e.SessionID {
			continue
		}
		if page.More = len(page.Events) == q.Limit; page.More {
			break
		}
		page.Events, page.Next = append(page.Events, e), e.ID
	}
	return page, m.fail
}

// History returns all events of the user, newest first.
func (m *memory) History(_ context.Context, q session.ListHistory) (session.HistoryPage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = q.Consistency
	page := session.HistoryPage{Index: m.Index(), CompleteSince: m.now}
	for _, e := range slices.Backward(m.events) {
		if q.UserID != e.UserID || q.TenantID != "" && q.TenantID != e.TenantID || !q.Session.IsZero() && q.Session != e.SessionID || q.Cursor != (session.EventID{}) && e.ID.Compare(q.Cursor) > 0 {
			continue
		}
		if len(page.Events) == q.Limit {
			page.Next = e.ID
			break
		}
		page.Events = append(page.Events, e)
	}
	return page, m.fail
}

// RecordRefusal adds an event.
func (m *memory) RecordRefusal(_ context.Context, r session.Refusal) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.index++
	m.events = append(m.events, session.Event{
		ID: session.EventID{Index: m.index}, Type: session.EventRefused, Time: m.now, UserID: r.UserID, TenantID: r.TenantID, Reason: r.Reason,
		Device: session.Device{IP: r.Client.IP, UserAgent: r.Client.UserAgent},
	})
	return m.fail
}

// Follow returns a stream of the existing events, followed by new ones.
func (m *memory) Follow(ctx context.Context, f session.Follow) (session.Stream, error) {
	page, err := m.ListEvents(ctx, session.ListEvents{After: f.After, UserID: f.UserID, TenantID: f.TenantID, Session: f.Session, Type: f.Type, Limit: 1000})
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.followed = f
	stream := &memoryStream{m: m, live: make(chan session.Event, 100), gone: make(chan error, 1)}
	for _, e := range page.Events {
		stream.live <- e
	}
	m.streams = append(m.streams, stream)
	return stream, nil
}

// say stores an event and sends it to all streams.
func (m *memory) say(e session.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = append(m.events, e)
	for _, s := range m.streams {
		s.live <- e
	}
}

type memoryStream struct {
	m    *memory
	live chan session.Event
	gone chan error
}

func (s *memoryStream) Next(ctx context.Context) (session.Event, error) {
	select {
	case e := <-s.live:
		return e, nil
	case err := <-s.gone:
		return session.Event{}, err
	case <-ctx.Done():
		return session.Event{}, ctx.Err()
	}
}

func (s *memoryStream) Close() {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.m.closed++
	s.m.streams = slices.DeleteFunc(s.m.streams, func(o *memoryStream) bool { return o == s })
}

// OwnedNamespaces follows a list at that list's index. It keeps the list's consistency for last.
func (m *memory) OwnedNamespaces(ctx context.Context, owner string, at session.Consistency) ([]string, error) {
	_, _, ofList := m.last()
	names, err := m.Admin.OwnedNamespaces(ctx, owner, at)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = ofList
	return names, err
}

// last returns what the handlers passed in their latest calls: the client, whether the read counts as activity, and the
// consistency.
func (m *memory) last() (session.Client, bool, session.Consistency) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.client, m.touched, m.at
}

func (m *memory) failWith(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fail = err
}

func (m *memory) pass(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = m.now.Add(d)
}

// fixedCluster is a Cluster that returns the values of its fields.
type fixedCluster struct {
	leader bool
	checks []Check
	err    error

	on, missing []string // results of Applied
	asked       uint64   // index in the last call of Applied

	change MembershipChange // argument of the last Change
	refuse error            // error of Change and RotateKey
	key    string           // argument of the last RotateKey
}

func (f *fixedCluster) RotateKey(_ context.Context, step, key string) (KeyStep, error) {
	f.key = key
	return KeyStep{Step: step, Key: "7f52ebefae1bd2b8", Done: []string{"n1"}, Missing: []KeyMissing{}}, f.refuse
}

func (f *fixedCluster) Change(_ context.Context, c MembershipChange) (MembershipEffect, error) {
	f.change = c
	return MembershipEffect{
		Action: c.Action, Node: c.Node, Changed: !c.DryRun, Leader: "n1",
		VotersBefore: 3, Voters: 2, FailureToleranceBefore: 1,
	}, f.refuse
}

func (f *fixedCluster) Applied(_ context.Context, index uint64) (on, missing []string, err error) {
	f.asked = index
	return f.on, f.missing, f.err
}

func (f *fixedCluster) Status(context.Context) (clusterstatus.Status, error) {
	return clusterstatus.Status{
		Cluster: "1122334455667788", Leader: "n1", Term: 3, Healthy: true, FailureTolerance: 1, FeatureLevel: 2,
		Members: []clusterstatus.Member{{
			ID: "n1", HTTPAddr: "127.0.0.1:8081", State: "leader", Role: "voter", Zone: "z1", Voter: true, Healthy: true, FeatureLevel: 2,
			DiskFreeBytes: 1, DiskSizeBytes: 2, HealthySince: "2026-03-01T12:00:00.000Z", Clock: "2026-03-01T12:00:00.000Z", Started: "2026-03-01T11:59:00.000Z",
			ClusterKeys: []string{"7f52ebefae1bd2b8"}, PolicyDigest: "0123456789abcdef",
		}},
	}, f.err
}

func (f *fixedCluster) Ready(context.Context) []Check { return f.checks }
func (f *fixedCluster) IsLeader() bool                { return f.leader }

func (m *memory) Audit(_ context.Context, a session.AuditEntry) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failAudit != nil {
		return m.failAudit
	}
	m.now++
	a.ID, a.Time = session.AuditID(m.now*1000), m.now
	m.audits = append(m.audits, a.Trimmed())
	return nil
}

func (m *memory) ListAudit(_ context.Context, q session.ListAudit) (session.AuditPage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = q.Consistency
	page := session.AuditPage{Next: q.After, Index: m.Index()}
	for _, a := range m.audits {
		if a.ID <= q.After || !q.Matches(&a) {
			continue
		}
		if page.More = len(page.Entries) == q.Limit; page.More {
			break
		}
		page.Entries, page.Next = append(page.Entries, a), a.ID
	}
	return page, nil
}
