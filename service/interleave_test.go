package service_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestInterleavedRequests")
	leastFor  = flag.Duration("for", 0, "minimum duration of TestInterleavedRequests")
)

// TestInterleavedRequests runs requests of all features at once. Their commands are reordered, packed into entries, repeated, and lost.
// It has no model. It checks that no machine panics, that the invariants and the state hash hold, that backups are valid, and that a
// successful logout leaves no session alive.
func TestInterleavedRequests(t *testing.T) {
	seed, end := *firstSeed, time.Now().Add(*leastFor)
	for ; !t.Failed() && (seed < *firstSeed+4 || time.Now().Before(end)); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &shuffler{t: t, r: rand.New(rand.NewPCG(seed, 7))}
				s.run(300)
				if !t.Failed() && seed%2 == 0 { // a new cluster serves requests while it restores the last backup
					s.run(150)
				}
			})
		})
	}
	t.Logf("ran seeds %d to %d", *firstSeed, seed-1)
}

// shuffler decides what happens to the commands that requests propose.
type shuffler struct {
	t       *testing.T
	r       *rand.Rand
	log     *Log
	archive []byte
	users   []string
	losses  int // one in this many commands is lost
	large   int // one in this many requests has a large text
	room    int // by how much the large text is shorter than the limit of a session's data

	mu      sync.Mutex // guards the fields below
	waiting []proposal
	tokens  []session.Token
	links   []session.ItemLogin
}

type proposal struct {
	command []byte
	done    chan committed // gets the zero value if the outcome is unknown
}

type committed struct {
	reply []byte
	index uint64
}

// shuffledLog is a member's view of the log, whose commands wait for the shuffler.
type shuffledLog struct {
	*Member
	s *shuffler
}

func (l shuffledLog) Propose(ctx context.Context, command []byte) ([]byte, uint64, error) {
	p := proposal{command, make(chan committed, 1)}
	l.s.mu.Lock()
	l.s.waiting = append(l.s.waiting, p)
	l.s.mu.Unlock()
	select {
	case c := <-p.done:
		if c.index != 0 {
			return c.reply, c.index, nil
		}
	case <-ctx.Done():
	}
	return nil, 0, Unavailable(session.CodeOutcomeUnknown)
}

func pick[T any](s *shuffler, of ...T) T { return of[s.r.IntN(len(of))] }

// open starts a cluster with random settings.
func (s *shuffler) open() *Log {
	limit, reject, change := pick(s, 0, 0, 2, 5), s.r.IntN(4) == 0, session.ClientChange(s.r.IntN(3))
	level := pick[uint16](s, format.BaseLevel, format.KnownLevel, format.KnownLevel)
	if s.archive != nil {
		level = format.KnownLevel
	}
	l := OpenLog(s.t, s.t.TempDir(), 2, func(c *Config) {
		c.Policy.MaxPerUser, c.Policy.RejectOverLimit, c.Policy.ClientChange = limit, reject, change
		c.FinalKey = func(key string) bool { return key == "a" }
	}, AtLevel(level))
	if s.archive != nil {
		l.Now = s.log.Now.Add(pick(s, time.Second, time.Minute))
	}
	rewrites, unswept := pick[uint64](s, 0, 0, 1, 3, DirectSessions), pick(s, 2, 2000)
	l.Limited(func(n *fsm.Limits) {
		n.Rewrites, n.Unswept, n.TakenBytes, n.OldHistory, n.ValueWork = rewrites, unswept, 200, 10, 1<<20
	})
	s.log, s.waiting, s.users = l, nil, pick(s, []string{"ada"}, []string{"ada", "ada", "bob"})
	s.losses, s.large, s.room = pick(s, 3, 12), pick(s, 2, 8, 30), pick(s, 11, 20, 30, 30)
	for _, m := range l.Members {
		must.Get(m.EnsureBlinder(s.t.Context(), nil))(s.t)
		m.ReopenOn(shuffledLog{m, s})
	}
	return l
}

func (s *shuffler) run(steps int) {
	l := s.open()
	ctx, cancel := context.WithCancel(s.t.Context())
	var requests sync.WaitGroup
	defer func() {
		if fault := recover(); fault != nil {
			s.t.Errorf("panic: %v\n%s", fault, debug.Stack())
			l.Set(func() { l.Entries, l.Leaderless = nil, true })
		}
		cancel()
		requests.Wait()
		for _, m := range l.Members {
			_, _ = m.Close(), m.Table.Close()
		}
	}()
	if archive := s.archive; archive != nil {
		requests.Go(func() { _, _ = l.Members[0].Restore(ctx, bytes.NewReader(archive), session.Restore{Sessions: "all"}) })
		synctest.Wait()
		s.commit()
	}
	// Each run uses only some kinds of requests, so that rare combinations come up.
	kinds := []string{"log in", "log in", "log in", "sweep"}
	if s.r.IntN(3) == 0 { // a bulk patch takes several commands, so it has the most ways to interleave
		kinds = append(kinds, slices.Repeat([]string{"patch user"}, 6)...)
	}
	for range 1 + s.r.IntN(pick(s, 3, 6, 15)) {
		kind := pick(s, slices.Sorted(maps.Keys(requestKinds))...)
		kinds = append(kinds, slices.Repeat([]string{kind}, pick(s, 1, 4))...)
	}
	for step := 0; step < steps && !s.t.Failed(); step++ {
		for range s.r.IntN(3) {
			synctest.Wait()
			if kind := pick(s, kinds...); kind != "sweep" || step%50 >= 35 { // sweeps pause, so that bulk changes pile up
				a := s.draw()
				requests.Go(func() {
					ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
					defer cancel()
					requestKinds[kind](ctx, a)
				})
			}
		}
		time.Sleep(50 * time.Millisecond)
		synctest.Wait()
		s.commit()
		synctest.Wait()
		CheckMachine(s.t, l.Members[0].Machine) // computes the state hash anew
		s.disturb()
	}
	if !s.t.Failed() {
		l.Check()
		s.save()
		must.Do(s.t, l.Members[0].Machine.Scrub(ctx, storage.Steady))
	}
}

func (s *shuffler) save() {
	s.archive = s.log.Members[0].Saved()
	ContentsOf(s.t, s.archive)
}

// commit puts some of the waiting commands into one entry.
func (s *shuffler) commit() {
	var entry, left, lost []proposal
	s.mu.Lock()
	s.r.Shuffle(len(s.waiting), func(i, k int) { s.waiting[i], s.waiting[k] = s.waiting[k], s.waiting[i] })
	for _, p := range s.waiting {
		switch roll := s.r.IntN(12); {
		case s.r.IntN(s.losses) == 0:
			lost = append(lost, p)
		case roll == 0:
			entry, left = append(entry, proposal{p.command, make(chan committed, 1)}), append(left, p)
		case roll < 4:
			left = append(left, p)
		default:
			entry = append(entry, p)
		}
	}
	s.waiting = left
	s.mu.Unlock()
	var commands, replies [][]byte
	for _, p := range entry {
		commands = append(commands, p.command)
	}
	if commands != nil {
		s.log.Set(func() { replies = s.log.Commit(commands...) })
	}
	for i, p := range entry {
		p.done <- committed{replies[i], uint64(len(s.log.Entries))}
		synctest.Wait()
	}
	for _, p := range lost {
		p.done <- committed{}
		synctest.Wait()
	}
}

func (s *shuffler) disturb() {
	l, follower := s.log, s.log.Members[1]
	switch roll := s.r.IntN(200); {
	case roll < 40:
		l.Advance(pick(s, time.Millisecond, time.Second, format.ReservationLifetime, session.RotationGrace, time.Minute))
	case roll < 41:
		l.Advance(pick(s, time.Hour, 25*time.Hour))
	case roll < 55:
		l.Set(func() { follower.Ahead, follower.Behind = pick(s, 0, time.Second, 5*time.Minute), s.r.IntN(3) == 0 })
	case roll < 57:
		s.save()
	case roll < 58: // the follower forgets all that it has only in memory
		l.Check()
		must.Do(s.t, follower.Machine.Import(bytes.NewReader(l.Members[0].Exported())))
	case roll < 62: // an outage loses all waiting commands, and the sweep comes first afterwards
		s.mu.Lock()
		s.waiting = nil
		s.mu.Unlock()
		l.Advance(format.ReservationLifetime)
		l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, follower.SweepBody()))
	case roll < 67:
		level, _ := l.Members[0].Machine.Level()
		l.RaisedTo(min(level+1, format.KnownLevel))
	}
}
