package servicetest

import (
	"cmp"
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

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/admin"
	"github.com/holdfastdb/holdfast/service/blinding"
	"github.com/holdfastdb/holdfast/service/events"
	"github.com/holdfastdb/holdfast/service/features"
	"github.com/holdfastdb/holdfast/service/items"
	"github.com/holdfastdb/holdfast/service/provider"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// Config configures the members of a log.
type Config struct {
	service.Config
	features.Options
}

// Midnight is the time at which the log of every test begins.
const Midnight = session.Time(1_767_225_600_000) // 2026-01-01T00:00:00Z

// Each release must have the same limits, or the states of its nodes differ from those of other
// releases. So the tests repeat them.
const (
	DirectSessions  = 256              // sessions and items that the commands of one entry may rewrite
	DirectBytes     = 1 << 20          // size of the sessions that one entry may patch for one command
	CommandLifetime = 5 * time.Minute  // the age up to which a command is executed
	IncarnationKept = 10 * time.Minute // how long the outcomes of a process that has stopped are kept
	TakenKept       = 10 * time.Minute // how long a copy of a taken item is kept
	RestoreGivenUp  = 2 * time.Minute  // the time without progress after which another restore may begin
)

// Cluster is the cluster id in all tests.
const Cluster = 0xc1

// Tester has the methods that testing.TB and rapid.T have in common.
type Tester interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Fatal(args ...any)
}

// Log is a replicated log in memory with one or more members. The first member is
// the leader. By default, the log's time stands still until a test advances it.
type Log struct {
	T   Tester
	Dir string

	Mu      sync.Mutex // also ensures that only one goroutine at a time applies entries
	Entries []Entry
	Members []*Member
	Clock   func() session.Time
	Now     session.Time // the log's time, unless a test replaces the function "clock"
	lowered []func(*fsm.Limits)

	// Faults that a test can cause.
	Leaderless    bool
	MemberLevel   uint16      // highest feature level that all members know; 0 if a member does not respond
	ResponsesLost int         // number of commands to commit twice, as if the first response was lost
	Lagging       atomic.Bool // a member is falling behind
	ApplyTime     atomic.Int64

	// Counters and hooks for tests.
	Proposals int
	Barriers  int
	OnBarrier func() // called before a linearizable read, without holding mu
	OnCommit  func() // called after a command was committed, while mu is held
}

// Entry is an entry of the log.
type Entry struct {
	Stamp    session.Time
	Commands [][]byte // nil for the entry with which a leader opens its term
}

// Member is one node: a table, its machine, and the log as this node sees it.
type Member struct {
	*service.Sessions
	*blinding.Keeper
	*items.Items
	*events.Events
	*admin.Admin
	*provider.Tokens
	Config   Config // takes effect when the service is reopened
	features *features.All
	Log      *Log
	Path     string
	Table    *storage.Table
	Machine  *fsm.Machine

	Behind  bool          // applies new entries only when a read waits for them
	Stale   bool          // cannot tell whether it is up to date, so every read needs the leader
	Newborn bool          // has not heard from the leader since its start, so it does not know the log's current time
	Ahead   time.Duration // by how much this member's estimate of the log's current time is too high
}

// NewLog returns a log with new members. At the end of the test they are closed,
// and their states are checked.
func NewLog(t testing.TB, members int, configure ...func(*Config)) *Log {
	t.Helper()
	l := OpenLog(t, t.TempDir(), members, configure...)
	t.Cleanup(l.Close)
	return l
}

// OpenLog is like NewLog, but the caller must close the log.
func OpenLog(t Tester, dir string, members int, configure ...func(*Config)) *Log {
	t.Helper()
	l := &Log{T: t, Dir: dir, Now: Midnight, Entries: []Entry{{Stamp: Midnight}}}
	l.Clock = func() session.Time { return l.Now }
	chance := Rand(1)
	for i := range members {
		m := &Member{Log: l, Path: filepath.Join(dir, fmt.Sprintf("n%d.db", i+1))}
		m.Open()
		l.Members = append(l.Members, m)
		cfg := Config{Config: service.Config{
			Policy: session.DefaultPolicy(), LoginLifetime: time.Hour, LogoutKept: time.Hour, SweepInterval: 1000 * time.Hour, Rand: chance,
			SealKeys: func() [][]byte { return [][]byte{make([]byte, session.SealKeyLen)} },
		}}
		cfg.UpkeepInterval = cfg.SweepInterval
		cfg.Policy.Writable, cfg.Policy.ProtectedKeys = []string{session.AnyKey}, []string{"plan"}
		for _, f := range configure {
			f(&cfg)
		}
		m.Config = cfg
		m.Reopen()
	}
	return l.RaisedTo(cmp.Or(l.Members[0].Config.BaseLevel, format.KnownLevel))
}

// AtLevel starts a log at an older feature level than the newest one. Below format.BaseLevel, the members stand in for
// an old release, but they don't leave out the fields that it lacked.
func AtLevel(level uint16) func(*Config) { return func(c *Config) { c.BaseLevel = level } }

// NewMember returns the only member of a new log.
func NewMember(t testing.TB, configure ...func(*Config)) *Member {
	t.Helper()
	return NewLog(t, 1, configure...).Members[0]
}

// Rand returns a random source with the same bytes in every run.
func Rand(seed byte) io.Reader { return &lockedRand{src: rand.NewChaCha8([32]byte{seed})} }

type lockedRand struct {
	mu  sync.Mutex
	src *rand.ChaCha8
}

func (r *lockedRand) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.src.Read(p)
}

// Close closes all members, and checks that their states are valid and equal.
func (l *Log) Close() {
	l.T.Helper()
	for _, m := range l.Members {
		if err := m.Close(); err != nil {
			l.T.Errorf("close the service: %v", err)
		}
	}
	l.Check()
	for _, m := range l.Members {
		if err := m.Table.Close(); err != nil {
			l.T.Errorf("close the table: %v", err)
		}
	}
}

// Check applies all entries on every member. Then it checks the invariants, and that
// all states are equal.
func (l *Log) Check() {
	l.T.Helper()
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for i, m := range l.Members {
		m.CatchUp()
		CheckMachine(l.T, m.Machine)
		index, hash := m.Machine.Hash()
		if i1, h1 := l.Members[0].Machine.Hash(); i1 != index || h1 != hash {
			l.T.Errorf("member %d has hash %x at %d, the leader %x at %d", i+1, hash, index, h1, i1)
		}
	}
}

// Set calls the given function while it holds the lock. Tests use it to cause faults
// while other goroutines run.
func (l *Log) Set(change func()) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	change()
}

// Advance moves the log's clock forward by d.
func (l *Log) Advance(d time.Duration) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	l.Now = l.Now.Add(d)
}

// AdvanceHealthy is like Advance, but commits a leader's ticks while a grace period runs. Without them, the time would
// count as an outage.
func (l *Log) AdvanceHealthy(d time.Duration) {
	l.T.Helper()
	for d > fsm.GraceTick && l.Members[0].Machine.GraceTickDue(l.Now.Add(fsm.GraceTick)) {
		l.Advance(fsm.GraceTick)
		l.Tick()
		d -= fsm.GraceTick
	}
	l.Advance(d)
}

// Commit appends one entry, applies it on the members, and returns the leader's
// replies. The caller must hold the lock.
func (l *Log) Commit(commands ...[]byte) [][]byte {
	stamp := max(l.Clock(), l.Entries[len(l.Entries)-1].Stamp)
	l.Entries = append(l.Entries, Entry{Stamp: stamp, Commands: commands})
	var replies [][]byte
	for i, m := range l.Members {
		switch {
		case i == 0:
			replies = m.CatchUp()
		case !m.Behind:
			m.CatchUp()
		}
	}
	return replies
}

// Entry commits commands as one entry and returns the replies.
func (l *Log) Entry(commands ...[]byte) []format.Reply {
	l.T.Helper()
	l.Mu.Lock()
	defer l.Mu.Unlock()
	var replies []format.Reply
	for _, raw := range l.Commit(commands...) {
		p := must.Get(format.DecodeReply(raw))(l.T)
		replies = append(replies, p)
	}
	return replies
}

// Deferring sets how many sessions and items one entry may rewrite. Larger changes take several entries.
func (l *Log) Deferring(budget uint64) *Log {
	l.T.Helper()
	return l.Limited(func(n *fsm.Limits) { n.Rewrites = budget })
}

// Limited lowers limits of all machines.
func (l *Log) Limited(lower func(*fsm.Limits)) *Log {
	l.lowered = append(l.lowered, lower)
	for _, m := range l.Members {
		lower(&m.Machine.Limits)
	}
	return l
}

// Tick commits an entry that only advances the log's clock, by which sessions expire.
func (l *Log) Tick() {
	l.T.Helper()
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdTick}, nil))
}

// Quiet returns options with which the table is flushed only on request.
func Quiet() storage.Options {
	return storage.Options{
		FlushInterval: time.Hour, FlushBytes: 1 << 40, InitialMmapSize: 1 << 20, Scattered: format.ScatteredKey, BufferBytes: 2 << 10,
	}
}

// Open opens the member's table and machine, and applies the log.
func (m *Member) Open() {
	m.Log.T.Helper()
	m.Table = must.Get(storage.Open(m.Path, Quiet()))(m.Log.T)
	m.Machine = must.Get(fsm.Open(m.Table))(m.Log.T)
	WatchRejections(m.Log.T, m.Machine)
	for _, lower := range m.Log.lowered {
		lower(&m.Machine.Limits)
	}
	m.CatchUp()
}

// ReopenOn replaces the service by one that uses another view of the log.
func (m *Member) ReopenOn(log service.Log) {
	m.Log.T.Helper()
	if m.Sessions != nil {
		must.Do(m.Log.T, m.Close())
	}
	m.Sessions = must.Get(service.Open(m.Config.Config, log, m.Machine))(m.Log.T)
	m.features = features.Open(m.Config.Options, m.Sessions)
	m.Keeper = m.features.Blinding
	m.Items = m.features.Items
	m.Events = m.features.Events
	m.Admin = m.features.Admin
	m.Tokens = m.features.Tokens
}

// Reopen replaces the service, which forgets all that isn't in the table.
func (m *Member) Reopen() { m.ReopenOn(m) }

// Close closes the features and the service.
func (m *Member) Close() error { return errors.Join(m.features.Close(), m.Sessions.Close()) }

// Index returns the log index that the member has applied.
func (m *Member) Index() session.Index { return m.Sessions.Index() }

// Restart restarts a member. Everything that was not flushed is lost.
func (m *Member) Restart() {
	m.Log.T.Helper()
	must.Do(m.Log.T, m.Close())
	m.Log.Set(m.Crash) // other members may propose in the background
	m.Reopen()
}

// RaisedTo raises the feature level.
func (l *Log) RaisedTo(level uint16) *Log {
	l.T.Helper()
	l.Set(func() { l.MemberLevel = level })
	reached, _ := l.Members[0].Machine.Level()
	if reached > level {
		l.T.Fatalf("the log is already at level %d: start it with AtLevel(%d)", reached, level)
	}
	if reached < level {
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: level}))
	}
	return l
}

// Crash discards everything that was not flushed, and opens the table and the machine
// again. m.Sessions still uses the old machine. Use Restart to replace both.
func (m *Member) Crash() {
	m.Log.T.Helper()
	file := must.Get(os.ReadFile(m.Path))(m.Log.T)
	must.Do(m.Log.T, m.Table.Close())
	must.Do(m.Log.T, os.WriteFile(m.Path, file, 0o600))
	m.Open()
}

// Flush makes all entries durable that the member has applied.
func (m *Member) Flush() {
	m.Log.T.Helper()
	must.Do(m.Log.T, m.Machine.Flush(0, 0))
}

// CatchUp applies the entries that the machine lacks, and returns the replies of the
// last one. The caller must hold the log's lock.
func (m *Member) CatchUp() (replies [][]byte) {
	at, _, _ := m.Machine.Applied()
	for i := int(at); i < len(m.Log.Entries); i++ {
		e := m.Log.Entries[i]
		if e.Commands == nil {
			m.Machine.Begin(uint64(i+1), 1, int64(e.Stamp), Cluster)
			continue
		}
		replies = m.Machine.Apply(uint64(i+1), 1, int64(e.Stamp), e.Commands, true)
	}
	return replies
}
