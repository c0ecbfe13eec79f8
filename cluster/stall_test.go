package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// hangingLog is a log store whose appends can be slowed down or blocked, as on a bad disk.
type hangingLog struct {
	raft.LogStore
	mu   sync.Mutex
	hold chan struct{}
	slow time.Duration
}

func (h *hangingLog) StoreLogs(logs []*raft.Log) error {
	h.mu.Lock()
	hold, slow := h.hold, h.slow
	h.mu.Unlock()
	if hold != nil {
		<-hold
	}
	time.Sleep(slow)
	return h.LogStore.StoreLogs(logs)
}

func (h *hangingLog) setDelay(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.slow = d
}

func (h *hangingLog) delay() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.slow
}

// hang blocks appends until the returned function is called.
func (h *hangingLog) hang() (goOn func()) {
	hold := make(chan struct{})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hold = hold
	return sync.OnceFunc(func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.hold = nil
		close(hold)
	})
}

func (h *hangingLog) StoreLog(l *raft.Log) error { return h.StoreLogs([]*raft.Log{l}) }

// A leader whose main loop hangs does not check its lease. It still believes that it leads
// while the other nodes have a new leader. It must not serve stale reads, because no
// majority confirms any more that it leads.
func TestRead_HungLeaderServesNothingStale(t *testing.T) {
	logs, configure := slowDisks(0)
	simulate(t, 3, configure, func(s *sim) {
		old := s.leader()
		s.mustSet(old, "k", "old")
		goOn := logs[old.id].hang()
		defer goOn()
		s.isolate(old.id)
		hung := make(chan error, 1)
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, _, err := old.node.Propose(ctx, []byte("hung set other x"))
			hung <- err
		}()
		s.mustSet(s.leader(old.id), "k", "new")
		if !old.node.Leading() {
			t.Fatal("the old leader stepped down: this tests nothing")
		}
		if got, err := s.read(old, "k", 0, true, time.Second); err == nil {
			t.Errorf("a strong read gave %q", got)
		}
		time.Sleep(5 * time.Second)
		if got, err := s.read(old, "k", 0, false, time.Second); err == nil {
			t.Errorf("a local read after max staleness gave %q", got)
		}
		if err := <-hung; !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("the write that hung ended with %v", err)
		}
		goOn()
		s.net.HealAll()
		s.eventually(5*time.Second, "the node is ready", func() bool { return old.node.Ready() == nil })
		s.mustRead(old, "k", "new", 0, true)
		s.converge()
	})
}

// The age of a proof is the time since the node asked for it. If the node takes long to
// apply the index in the proof, the proof may be too old by then.
func TestFreshness_ProofAgeCountsFromRequest(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.MaxStaleness = time.Second }, func(s *sim) {
		leader := s.leader()
		slow := s.others(leader.id)[0]
		goOn := slow.machine.pause()
		s.mustSet(leader, "k", "old")
		time.Sleep(500 * time.Millisecond) // by now the node has a proof, and waits until it has applied this entry
		s.isolate(slow.id)
		s.mustSet(leader, "k", "new")
		time.Sleep(3 * time.Second)
		goOn()
		s.eventually(time.Second, "the entry is applied", func() bool { return slow.machine.get("k") == "old" })
		if got, err := s.read(slow, "k", 0, false, 500*time.Millisecond); !errors.Is(err, ErrStale) {
			t.Errorf("a proof of three seconds ago serves %q, %v", got, err)
		}
		s.net.HealAll()
		s.mustRead(slow, "k", "new", 0, true)
	})
}

func TestSharedResult_NeverJoinsRoundInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharedResult[int]()
		responses := make(chan int, 3)
		join := func() {
			go func() {
				response, err := s.join(t.Context())
				if err != nil {
					t.Error(err)
				}
				responses <- response
			}()
			synctest.Wait()
		}
		join()
		inProgress := s.take()
		join()
		join()
		inProgress.finish(1, nil)
		if got := <-responses; got != 1 {
			t.Errorf("%d", got)
		}
		s.take().finish(2, nil)
		if a, b := <-responses, <-responses; a != 2 || b != 2 {
			t.Errorf("%d, %d", a, b)
		}
		if s.take() != nil {
			t.Error("two requests did not share one answer")
		}
	})
}

// The leader reads its commit index and asks the voters whether it still leads. Before they
// respond, a write is committed and another node begins a linearizable read. For this read the
// leader must read its commit index again. In a cluster of five, the read needs a round.
func TestStrongRead_SeesWriteDuringEarlierRound(t *testing.T) {
	simulate(t, 5, nil, func(s *sim) {
		leader := s.leader()
		reader := s.others(leader.id)[0]
		for i := range 5 { // vary the time, because the nodes also request proofs periodically
			s.mustSet(leader, "k", "old")
			s.mustRead(reader, "k", "old", 0, true)
			time.Sleep(time.Duration(i) * freshnessInterval / 5)
			taken, goOn := make(chan struct{}), make(chan struct{})
			stand := sync.OnceFunc(func() { close(taken); <-goOn })
			leader.node.freshness.roundTaken.Store(&stand)
			asked := make(chan error, 1)
			go func() {
				_, err := s.read(leader, "k", 0, true, 5*time.Second)
				asked <- err
			}()
			<-taken
			apply := reader.machine.pause()
			s.mustSet(leader, "k", "new")
			got := make(chan string, 1)
			go func() {
				value, _ := s.read(reader, "k", 0, true, 5*time.Second)
				got <- value
			}()
			synctest.Wait()
			close(goOn)
			time.Sleep(20 * time.Millisecond)
			apply()
			if value := <-got; value != "new" {
				t.Errorf("a strong read that began after a write gave %q", value)
			}
			if err := <-asked; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestStrongRead_WaitersShareRoundsAndAreBounded(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		cut := s.others(leader.id)[0]
		s.isolate(cut.id)
		var all sync.WaitGroup
		for range maxFreshnessWaiters {
			all.Go(func() { _, _ = s.read(cut, "k", 0, true, 10*time.Second) })
		}
		synctest.Wait()
		began := time.Now()
		if _, err := s.read(cut, "k", 0, true, 10*time.Second); !errors.Is(err, ErrOverloaded) || time.Since(began) > time.Millisecond {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
		rounds := countRounds(leader.node)
		s.net.HealAll()
		all.Wait()
		if asked := countRounds(leader.node) - rounds; asked > 200 {
			t.Errorf("%d waiters took %v rounds", maxFreshnessWaiters, asked)
		}
	})
}

func TestFreshness_NodeStartsStale(t *testing.T) {
	bubble(t, 3, nil, func(s *sim) {
		n := s.start("n1")
		if n.Ready() == nil || n.Now() != 0 {
			t.Error("a node that knows nobody is ready")
		}
		for i, limit := range []time.Duration{50 * time.Millisecond, time.Second} {
			if _, err := s.read(s.nodes["n1"], "k", 0, i == 0, limit); err == nil {
				t.Error("it serves")
			}
		}
		if _, err := s.set(s.nodes["n1"], "k", "v", 100*time.Millisecond); !errors.Is(err, ErrNoLeader) {
			t.Error(err)
		}
	})
}

func TestErrors_CarryTheirReason(t *testing.T) {
	for err, reason := range map[error]string{
		ErrNoLeader.because(context.Canceled):                     "no_leader",
		ErrStale.because(ErrRemoved):                              "stale_node",
		fmt.Errorf("wrapped: %w", ErrDraining):                    "draining",
		fmt.Errorf("wrapped: %w", ErrOverloaded):                  "overloaded",
		proposeError(errAttemptUnknown, context.DeadlineExceeded): "outcome_unknown",
		proposeError(errNotExecuted, context.DeadlineExceeded):    "no_leader",
		proposeError(errAttemptUnknown, ErrDraining):              "outcome_unknown",
		proposeError(errNotExecuted, ErrDraining):                 "draining",
	} {
		coded, ok := errors.AsType[interface {
			error
			Unavailable() string
		}](err)
		if !ok || coded.Unavailable() != reason {
			t.Errorf("%v carries no %s", err, reason)
		}
	}
	if !errors.Is(ErrStale.because(ErrRemoved), ErrRemoved) {
		t.Error("the cause is lost")
	}
}

// The tasks of a leader may end long after its term. In this test, the leader's check
// that it still leads is paused until the node leads again in a later term. The late
// check must not disturb that term.
func TestFreshness_LateRoundLeavesNextTermAlone(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		old := s.leader()
		s.mustSet(old, "k", "old")
		paused, resume := make(chan struct{}), make(chan struct{})
		goOn := sync.OnceFunc(func() { close(resume) })
		defer goOn()
		var once atomic.Bool
		hook := func() {
			if once.CompareAndSwap(false, true) {
				close(paused)
				<-resume
			}
		}
		old.node.freshness.roundTaken.Store(&hook)
		<-paused
		s.isolate(old.id)
		next := s.leader(old.id)
		s.net.HealAll()
		s.eventually(5*time.Second, "the old leader follows", func() bool {
			return old.node.raft.Load().State() == raft.Follower
		})
		must.Do(t, next.node.awaitFuture(next.node.raft.Load().LeadershipTransferToServer(
			raft.ServerID(old.id), raft.ServerAddress(old.id))))
		s.eventually(5*time.Second, "the old leader is elected again", func() bool {
			return old.node.raft.Load().State() == raft.Leader
		})
		time.Sleep(100 * time.Millisecond)
		goOn()
		for _, id := range s.ids {
			s.mustRead(s.nodes[id], "k", "old", 0, true)
		}
		s.converge()
	})
}

func TestClose_DoesNotWaitForHungPeers(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		s.mustSet(leader, "k", "v")
		s.isolate(leader.id)
		time.Sleep(200 * time.Millisecond) // calls to both other nodes are now in progress
		began := time.Now()
		s.kill(leader.id)
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("it took %s", took)
		}
	})
}

// After its shutdown, Raft doesn't complete the futures of entries that wait for the state machine.
func TestClose_ReturnsAfterASlowApply(t *testing.T) {
	for _, reason := range []error{nil, ErrDiverged} {
		simulate(t, 1, nil, func(s *sim) {
			leader := s.leader()
			node := leader.node
			time.AfterFunc(3*time.Second, leader.machine.pause())
			for range 40 { // before each one, Raft chooses at random between it and the shutdown
				node.tasks.Go(func() { _, _ = node.commit([][]byte{[]byte("r set k v")}) })
				time.Sleep(time.Millisecond)
			}
			if reason != nil {
				node.stop(reason)
			}
			defer time.AfterFunc(time.Minute, func() { t.Error("Close still waits") }).Stop()
			s.kill(leader.id)
		})
	}
}
