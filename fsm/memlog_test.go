package fsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// midnight is the time at which the log of every test begins.
const midnight = session.Time(1_767_225_600_000) // 2026-01-01T00:00:00Z

// Each release must have the same limits, or the states of its nodes differ from those of other
// releases. So the tests repeat them.
const (
	directSessions  = 256              // sessions and items that the commands of one entry may rewrite
	directBytes     = 1 << 20          // size of the sessions that one entry may patch for one command
	commandLifetime = 5 * time.Minute  // the age up to which a command is executed
	incarnationKept = 10 * time.Minute // how long the outcomes of a process that has stopped are kept
	takenKept       = 10 * time.Minute // how long a copy of a taken item is kept
	restoreGivenUp  = 2 * time.Minute  // the time without progress after which another restore may begin
)

// testCluster is the cluster id in all tests.
const testCluster = 0xc1

// tester has the methods that testing.TB and rapid.T have in common.
type tester interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Fatal(args ...any)
}

// memLog is a replicated log in memory with one or more members. The first member is
// the leader. By default, the log's time stands still until a test advances it.
type memLog struct {
	t   tester
	dir string

	mu      sync.Mutex // also ensures that only one goroutine at a time applies entries
	entries []logEntry
	members []*member
	clock   func() session.Time
	now     session.Time // the log's time, unless a test replaces the function "clock"
	lowered []func(*machine.Limits)

	// Faults that a test can cause.
	leaderless  bool
	memberLevel uint16      // highest feature level that all members know; 0 if a member does not answer
	answersLost int         // number of commands to commit twice, as if the first answer was lost
	lagging     atomic.Bool // a member is falling behind
	applyTime   atomic.Int64

	// Counters and hooks for tests.
	proposals int
	barriers  int
	onBarrier func() // called before a linearizable read, without holding mu
	onCommit  func() // called after a command was committed, while mu is held
}

type logEntry struct {
	stamp    session.Time
	commands [][]byte // nil for the entry with which a leader opens its term
}

// member is one node: a table, its machine, and the log as this node sees it.
type member struct {
	*Sessions
	log     *memLog
	path    string
	table   *storage.Table
	machine *machine.Machine

	behind  bool          // applies new entries only when a read waits for them
	stale   bool          // cannot tell whether it is up to date, so every read needs the leader
	newborn bool          // has not heard from the leader since its start, so it does not know the log's current time
	ahead   time.Duration // by how much this member's estimate of the log's current time is too high
}

// newTestLog returns a log with new members. At the end of the test they are closed,
// and their states are checked.
func newTestLog(t testing.TB, members int, configure ...func(*Config)) *memLog {
	t.Helper()
	l := newLog(t, t.TempDir(), members, configure...)
	t.Cleanup(l.close)
	return l
}

func newLog(t tester, dir string, members int, configure ...func(*Config)) *memLog {
	t.Helper()
	l := &memLog{t: t, dir: dir, now: midnight, entries: []logEntry{{stamp: midnight}}}
	l.clock = func() session.Time { return l.now }
	chance := testRand(1)
	for i := range members {
		m := &member{log: l, path: filepath.Join(dir, fmt.Sprintf("n%d.db", i+1))}
		m.open()
		l.members = append(l.members, m)
		cfg := Config{
			Policy: session.DefaultPolicy(), LoginLifetime: time.Hour, LogoutKept: time.Hour, SweepInterval: 1000 * time.Hour, Rand: chance,
			SealKeys: func() [][]byte { return [][]byte{make([]byte, session.SealKeyLen)} },
		}
		cfg.Policy.ProtectedKeys = []string{"plan"}
		for _, f := range configure {
			f(&cfg)
		}
		m.Sessions = must.Get(Open(cfg, m, m.machine))(t)
	}
	return l
}

// newTestMember returns the only member of a new log.
func newTestMember(t testing.TB, configure ...func(*Config)) *member {
	t.Helper()
	return newTestLog(t, 1, configure...).members[0]
}

// testRand returns a random source with the same bytes in every run.
func testRand(seed byte) io.Reader { return &lockedRand{src: rand.NewChaCha8([32]byte{seed})} }

type lockedRand struct {
	mu  sync.Mutex
	src *rand.ChaCha8
}

func (r *lockedRand) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.src.Read(p)
}

// close closes all members, and checks that their states are valid and equal.
func (l *memLog) close() {
	l.t.Helper()
	for _, m := range l.members {
		if err := m.Close(); err != nil {
			l.t.Errorf("close the service: %v", err)
		}
	}
	l.check()
	for _, m := range l.members {
		if err := m.table.Close(); err != nil {
			l.t.Errorf("close the table: %v", err)
		}
	}
}

// check applies all entries on every member. Then it checks the invariants, and that
// all states are equal.
func (l *memLog) check() {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, m := range l.members {
		m.catchUp()
		checkMachine(l.t, m.machine)
		index, hash := m.machine.Hash()
		if i1, h1 := l.members[0].machine.Hash(); i1 != index || h1 != hash {
			l.t.Errorf("member %d has hash %x at %d, the leader %x at %d", i+1, hash, index, h1, i1)
		}
	}
}

// set calls the given function while it holds the lock. Tests use it to cause faults
// while other goroutines run.
func (l *memLog) set(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
}

// advance adds d to the time that the next log entries get.
func (l *memLog) advance(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = l.now.Add(d)
}

// commit appends one entry, applies it on the members, and returns the leader's
// replies. The caller must hold the lock.
func (l *memLog) commit(commands ...[]byte) [][]byte {
	stamp := max(l.clock(), l.entries[len(l.entries)-1].stamp)
	l.entries = append(l.entries, logEntry{stamp: stamp, commands: commands})
	var replies [][]byte
	for i, m := range l.members {
		switch {
		case i == 0:
			replies = m.catchUp()
		case !m.behind:
			m.catchUp()
		}
	}
	return replies
}

// entry commits commands as one entry and returns the replies.
func (l *memLog) entry(commands ...[]byte) []format.Reply {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	var replies []format.Reply
	for _, raw := range l.commit(commands...) {
		p := must.Get(format.DecodeReply(raw))(l.t)
		replies = append(replies, p)
	}
	return replies
}

// deferring raises the feature level to the newest one, at which the cluster writes changes of
// many sessions in several entries. The argument "budget" is how many sessions and items one
// entry may rewrite.
func (l *memLog) deferring(budget uint64) *memLog {
	l.t.Helper()
	l.memberLevel = format.KnownLevel
	must.Do(l.t, l.members[0].raiseLevel(context.Background()))
	return l.limited(func(n *machine.Limits) { n.Rewrites = budget })
}

// limited lowers limits of all machines.
func (l *memLog) limited(lower func(*machine.Limits)) *memLog {
	l.lowered = append(l.lowered, lower)
	for _, m := range l.members {
		lower(&m.machine.Limits)
	}
	return l
}

// tick commits an entry that only advances the log's clock, by which sessions expire.
func (l *memLog) tick() {
	l.t.Helper()
	l.entry(format.EncodeCommand(format.Envelope{Type: format.CmdTick}, nil))
}

// quiet returns options with which the table is flushed only on request.
func quiet() storage.Options {
	return storage.Options{
		FlushInterval: time.Hour, FlushBytes: 1 << 40, InitialMmapSize: 1 << 20, Scattered: format.ScatteredKey, BufferBytes: 2 << 10,
	}
}

func (m *member) open() {
	m.log.t.Helper()
	m.table = must.Get(storage.Open(m.path, quiet()))(m.log.t)
	m.machine = must.Get(machine.Open(m.table))(m.log.t)
	for _, lower := range m.log.lowered {
		lower(&m.machine.Limits)
	}
	m.catchUp()
}

// crash discards everything that was not flushed, and opens the table and the machine
// again. m.Sessions still uses the old machine. Use restart to replace both.
func (m *member) crash() {
	m.log.t.Helper()
	file := must.Get(os.ReadFile(m.path))(m.log.t)
	must.Do(m.log.t, m.table.Close())
	must.Do(m.log.t, os.WriteFile(m.path, file, 0o600))
	m.open()
}

// flush makes all entries durable that the member has applied.
func (m *member) flush() {
	m.log.t.Helper()
	must.Do(m.log.t, m.machine.Flush(0, 0))
}

// catchUp applies the entries that the machine lacks, and returns the replies of the
// last one. The caller must hold the log's lock.
func (m *member) catchUp() (replies [][]byte) {
	at, _, _ := m.machine.Applied()
	for i := int(at); i < len(m.log.entries); i++ {
		e := m.log.entries[i]
		if e.commands == nil {
			m.machine.Begin(uint64(i+1), 1, int64(e.stamp), testCluster)
			continue
		}
		replies = m.machine.Apply(uint64(i+1), 1, int64(e.stamp), e.commands, true)
	}
	return replies
}

// unavailable is the error of a log that cannot answer. Its value is the error code.
type unavailable session.Code

func (u unavailable) Error() string       { return "the log is not available: " + string(u) }
func (u unavailable) Unavailable() string { return string(u) }

// Propose implements Log.
func (m *member) Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error) {
	l := m.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leaderless {
		return nil, 0, unavailable(session.CodeNoLeader)
	}
	l.proposals++
	if l.answersLost > 0 {
		l.answersLost--
		l.commit(command)
	}
	replies := l.commit(command)
	if l.onCommit != nil {
		l.onCommit()
	}
	return replies[0], uint64(len(l.entries)), nil
}

// ProposeAll implements Log.
func (m *member) ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error) {
	for _, command := range commands {
		reply, index, err := m.Propose(ctx, command)
		replies, indexes, errs = append(replies, reply), append(indexes, index), append(errs, err)
	}
	return replies, indexes, errs
}

// Read implements Log.
func (m *member) Read(ctx context.Context, atLeast uint64, strong bool) (now int64, err error) {
	l := m.log
	if hook := l.onBarrier; strong && hook != nil {
		hook()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch at, _, _ := m.machine.Applied(); {
	case strong && l.leaderless:
		return 0, unavailable(session.CodeNoLeader)
	case (m.stale || m.newborn || at < atLeast) && l.leaderless:
		return 0, unavailable(session.CodeStaleNode)
	case strong, m.stale, m.newborn, at < atLeast:
		l.barriers++
		m.newborn = false
		m.catchUp()
	}
	return m.bound(), nil
}

// Now implements Log.
func (m *member) Now() int64 {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	if m.newborn {
		return 0
	}
	return m.bound()
}

// bound returns this node's estimate of the log's current time, which may be too high.
// The caller must hold the lock.
func (m *member) bound() int64 { return int64(m.log.clock().Add(m.ahead)) }

// MemberLevel returns the feature level that the test has set.
func (m *member) MemberLevel() uint16 {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	return m.log.memberLevel
}

// AdmitBulk implements Log.
func (m *member) AdmitBulk() bool { return !m.log.lagging.Load() }

// ApplyTime implements Log.
func (m *member) ApplyTime() time.Duration { return time.Duration(m.log.applyTime.Load()) }

// Leading implements Log.
func (m *member) Leading() bool {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	return !m.log.leaderless && m.log.members[0] == m
}

// counted returns how many commands were proposed.
func (l *memLog) counted() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.proposals
}

// Actors of commands.

func service() session.Actor { return session.Actor{Service: true} }

func holder(token session.Token) session.Actor {
	p := token.Proof()
	return session.Actor{Session: &p}
}

func backendOf(token session.Token) session.Actor {
	a := holder(token)
	a.Service = true
	return a
}

func loginOf(user string, at session.Time) session.Actor {
	return session.Actor{Login: &session.Login{UserID: user, IssuedAt: at / 1000 * 1000}}
}

func idem(key, body byte) *session.Idempotency {
	return &session.Idempotency{Scope: [32]byte{key}, Body: [32]byte{body}}
}

// login creates a session for a user at the request of a service.
func (m *member) login(user, data string) session.Created {
	m.log.t.Helper()
	return m.created(session.Create{Actor: service(), UserID: user, Data: canonical(data)})
}

func (m *member) created(c session.Create) session.Created {
	m.log.t.Helper()
	created, err := m.Create(context.Background(), c)
	if err != nil {
		m.log.t.Fatalf("create: %v", err)
	}
	return created
}

// get reads a session by its token, with the default consistency.
func (m *member) get(token session.Token) (session.View, error) {
	return m.Get(context.Background(), token, session.Client{}, false, session.Consistency{})
}

// mustLive fails the test unless the token is accepted.
func (m *member) mustLive(token session.Token) session.View {
	m.log.t.Helper()
	v, err := m.get(token)
	if err != nil {
		m.log.t.Fatalf("get %v: %v", token, err)
	}
	return v
}

// mustDead fails the test unless the token is refused.
func (m *member) mustDead(token session.Token) {
	m.log.t.Helper()
	_, err := m.get(token)
	wantCode(m.log.t, err, session.CodeSessionInvalid)
}

// wantCode fails the test unless err has the code. An empty code means that err must be
// nil.
func wantCode(t tester, err error, want session.Code) {
	t.Helper()
	if got := session.CodeOf(err); got != want {
		t.Fatalf("got %q (%v), want %q", got, err, want)
	}
	if _, ok := errors.AsType[*session.Error](err); err != nil && !ok {
		t.Fatalf("%v is no error of the domain", err)
	}
}

// events returns all events in the table.
func (m *member) events() []session.Event {
	m.log.t.Helper()
	var all []session.Event
	must.Do(m.log.t, m.table.Scan([]byte{format.PrefixEvent}, format.PrefixEnd([]byte{format.PrefixEvent}), func(key, value []byte) bool {
		e := must.Get(format.DecodeEvent(format.ParseEventKey(key), value))(m.log.t)
		all = append(all, e)
		return true
	}))
	return all
}

// happened returns the types and reasons of all events except the first n.
func (m *member) happened(n int) []string {
	m.log.t.Helper()
	var all []string
	for _, e := range m.events()[n:] {
		what := e.Type.String()
		if e.Reason != "" {
			what += " " + e.Reason
		}
		all = append(all, what)
	}
	return all
}

// stored returns the value of a key in the member's table, or nil.
func (m *member) stored(key []byte) []byte {
	m.log.t.Helper()
	value, _, err := m.table.Get(key)
	if err != nil {
		m.log.t.Fatal(err)
	}
	return value
}

// meta returns the counts that the member's table holds.
func (m *member) meta() format.Meta {
	m.log.t.Helper()
	kept := must.Get(format.DecodeMeta(m.stored(format.MetaStateKey)))(m.log.t)
	return kept
}

// pending returns the pending bulk changes.
func (m *member) pending() (all *format.Operations) {
	m.log.t.Helper()
	must.Do(m.log.t, m.machine.View(func(v *machine.View) error { all = v.Ops; return nil }))
	return all
}

// incarnations returns how many processes have commands whose outcomes are stored.
func (m *member) incarnations() (n int) {
	m.log.t.Helper()
	must.Do(m.log.t, m.table.Scan([]byte{format.PrefixIncarnation}, format.PrefixEnd([]byte{format.PrefixIncarnation}), func(_, _ []byte) bool { n++; return true }))
	return n
}

// fixed returns an array of ascending bytes, the first of which has the given value.
func fixed[T ~[16]byte | ~[32]byte](first byte) (b T) {
	for i := range len(b) {
		b[i] = first + byte(i)
	}
	return b
}

// canonical parses the data of a new session.
func canonical(text string) session.Canonical {
	data, err := session.ParseCanonical([]byte(text))
	if err != nil {
		panic(err)
	}
	return data
}
