package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Defaults of Config.
const (
	defaultSweepInterval   = time.Second
	defaultMaxEvents       = 1_000_000
	defaultMaxIdempotences = 100_000
)

// Config configures Sessions. If a duration or a count is zero, the default applies. Rand
// is required.
type Config struct {
	Policy session.Policy
	// LoginLifetime is the longest time for which a login JWT is valid, including the
	// tolerance for different clocks. The logout of one login is stored for that long, so
	// that its JWTs are rejected until they have expired.
	LoginLifetime time.Duration
	// LogoutKept is how long the logout of a user from all devices is stored. During this
	// time, the user's earlier logins are rejected, even if a refresh token gives them new
	// JWTs. Refresh tokens often live for months, so the default is 400 days, or
	// LoginLifetime if that is longer.
	LogoutKept time.Duration
	// SweepInterval is how often the leader looks for expired sessions and items. The
	// default is one second.
	SweepInterval time.Duration
	// UpkeepInterval is how often chores run, such as raising the feature level. The default is SweepInterval, but at
	// most a second, because requests wait for the level. Only tests set it.
	UpkeepInterval time.Duration
	// BaseLevel is format.BaseLevel by default. Only tests lower it, to check the effect of entries in old logs.
	BaseLevel uint16
	// Events and histories are deleted after EventsKept (by default 30 days). Events are deleted earlier if there are
	// more than MaxEvents (by default 1,000,000).
	EventsKept time.Duration
	MaxEvents  uint64
	// MaxIdempotencyKeys limits the stored idempotency keys, except those of the last minute. The default is 100,000.
	MaxIdempotencyKeys uint64
	// DiskLow reports whether this node's disk is nearly full. If so, writes that need
	// more space are rejected. If DiskLow is nil, they are never rejected.
	DiskLow func() bool
	// WebhooksBehind reports whether webhooks have events left to read. Sweeps then remove the sessions that
	// RevokeAll has ended only slowly, because each causes an event. It may be nil.
	WebhooksBehind func() bool
	// SealKeys returns the cluster's keys for secrets, the newest first. A rotation
	// encrypts the new secret with the first key. For decryption, all keys are tried. Each
	// has session.SealKeyLen bytes. Rotation fails if there is none.
	SealKeys func() [][]byte
	// Rand is the source of random bytes, for example for tokens. It is
	// crypto/rand.Reader, except in tests.
	Rand io.Reader
	// LogoutsFile is the path of a file for logouts by identity providers that wait for a
	// majority. If it is empty, such a logout fails.
	LogoutsFile string
	// OnOverwrite is called when a user changes an existing key of the data that only session.AnyKey
	// lets them write. It must be fast, and may be nil.
	OnOverwrite func(key string)
	Logger      *slog.Logger // optional
}

func (c Config) withDefaults() Config {
	if c.SweepInterval == 0 {
		c.SweepInterval = defaultSweepInterval
	}
	if c.UpkeepInterval == 0 {
		c.UpkeepInterval = min(c.SweepInterval, time.Second)
	}
	if c.BaseLevel == 0 {
		c.BaseLevel = format.BaseLevel
	}
	if c.LogoutKept == 0 {
		c.LogoutKept = max(session.MaxAbsolute, c.LoginLifetime)
	}
	if c.EventsKept == 0 {
		c.EventsKept = session.DefaultEventRetention
	}
	if c.MaxEvents == 0 {
		c.MaxEvents = defaultMaxEvents
	}
	if c.MaxIdempotencyKeys == 0 {
		c.MaxIdempotencyKeys = defaultMaxIdempotences
	}
	if c.DiskLow == nil {
		c.DiskLow = func() bool { return false }
	}
	if c.WebhooksBehind == nil {
		c.WebhooksBehind = func() bool { return false }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c Config) validate() error {
	var faults []error
	if c.Rand == nil {
		faults = append(faults, errors.New("a source of randomness is required: set Rand"))
	}
	if c.SweepInterval < 0 || c.EventsKept < 0 || c.LoginLifetime < 0 || c.LogoutKept < 0 {
		faults = append(faults, errors.New("SweepInterval, EventsKept, LoginLifetime, and LogoutKept must not be negative"))
	}
	return errors.Join(append(faults, c.Policy.Validate())...)
}

// Sessions proposes commands and serves reads from the machine of this node. Any
// goroutine may call its methods. The errors that callers need to distinguish are those
// of package session.
type Sessions struct {
	cfg       Config
	log       Log
	machine   *listedMachine
	ids       session.Sequence
	numbers   requestNumbers
	touches   touches
	stalls    stallWatch
	writes    [writeQueues]writeQueue
	figures   figures
	evictions evictionQueues
	saved     *savedLogouts
	inVain    logoutsInVain
	searches  [session.Searchers]searchShare

	onLogoutSaved func(ended func(session.ID) bool) // see Background.OnLogoutSaved

	running context.Context // of the background goroutines
	stop    func()          // ends it
	done    sync.WaitGroup
}

// Open returns a Sessions and starts its background goroutines: the sweeper
// and the sender of touches. A touch records that a session was used. Close stops
// the goroutines.
func Open(cfg Config, log Log, machine *fsm.Machine) (*Sessions, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("open the session service: %w", err)
	}
	cfg = cfg.withDefaults()
	saved, err := openSavedLogouts(cfg.LogoutsFile)
	if err != nil {
		cfg.Logger.Error("back-channel logouts from before the start can't be read: their sessions stay valid", "file", cfg.LogoutsFile, "error", err,
			"until", "restart", "remedy", "repeat the logouts since the outage with holdfast sessions revoke-user or revoke-all")
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sessions{
		cfg: cfg, log: log, machine: newListedMachine(machine), saved: saved, numbers: requestNumbers{rand: cfg.Rand},
		touches: newTouches(), searches: newSearchShares(), stop: cancel,
		stalls: stallWatch{beat: time.Now()}, running: ctx, onLogoutSaved: func(func(session.ID) bool) {},
	}
	for i := range s.writes {
		s.writes[i].admitted = semaphore.NewWeighted(admittedBytes)
	}
	s.done.Go(func() { s.runSweeper(ctx) })
	s.done.Go(func() { s.runRaises(ctx) })
	s.done.Go(func() { s.runTouches(ctx, s.touches.ordinary, nil) })
	s.done.Go(func() { s.runTouches(ctx, s.touches.urgent, s.touches.wake) })
	s.done.Go(func() { s.stalls.run(ctx) })
	s.done.Go(func() { s.runGraceTicks(ctx) })
	s.done.Go(func() { s.runSavedLogouts(ctx) })
	return s, nil
}

// Close stops the background goroutines and waits for them. Without FlushTouches, the latest activity is lost.
func (s *Sessions) Close() error {
	s.stop()
	s.done.Wait()
	return nil
}

// Log is the replicated log as Sessions uses it. *cluster.Node implements it.
type Log interface {
	// Propose commits one command. It returns the machine's reply and the index of the log
	// entry. The machine may receive the same command more than once.
	Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error)
	// ProposeAll commits many commands at once, with a result for each.
	ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error)
	// Read waits until this node may serve a read. It returns an estimate of the log's
	// current time in milliseconds, which is never too low. If "strong" is false, the node
	// may lag a little behind the leader, but must have applied the log up to the index
	// "atLeast". If "strong" is true, the node must have applied every entry that was
	// committed before the call.
	Read(ctx context.Context, atLeast uint64, strong bool) (now int64, err error)
	// Now returns an estimate of the log's current time in milliseconds, which is never
	// too low. It returns 0 until this node has learned the time from the leader for the
	// first time.
	Now() int64
	// Leading reports whether this node is the leader.
	Leading() bool
	// MemberLevel returns the highest feature level that all members know. It returns 0 if
	// this node is not the leader or if a member has not responded lately. While an upgrade can
	// be rolled back, it returns the cluster's level.
	MemberLevel() uint16
	// AdmitBulk reports whether bulk work may send its next command now. It doesn't while a member is falling behind.
	AdmitBulk() bool
	// ApplyTime returns how long this node's machine has spent applying entries.
	ApplyTime() time.Duration
}

// errReadOnly is the error for all writes, logouts included, while the file systems of most nodes are read-only.
var errReadOnly = session.ErrDiskLow.With("the file systems of most nodes are read-only: nothing can be changed until they are repaired")

// AsSession converts an error of the log to an error of package session. An error of the
// log has a method Unavailable, which returns the code of the matching error of package
// session. Other errors are returned unchanged.
func AsSession(err error) error {
	reason, ok := errors.AsType[interface {
		error
		Unavailable() string
	}](err)
	if !ok {
		return err
	}
	for _, known := range []*session.Error{
		session.ErrNoLeader, session.ErrStaleNode, session.ErrOverloaded, session.ErrOutcomeUnknown, session.ErrDraining,
		errReadOnly,
	} {
		if string(known.Code) == reason.Unavailable() {
			return known
		}
	}
	return err
}
