package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Without a leader, commands wait up to a limit. They leave when there is a leader, and when their
// callers give up.
func TestPropose_LimitsCommandsWaitingForLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		one := s.others(s.leader().id)[0]
		s.isolate(one.id)
		time.Sleep(2 * time.Second)
		propose := func(commands int, limit time.Duration) error {
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			_, _, errs := one.node.ProposeAll(ctx, slices.Repeat([][]byte{[]byte("once set k v")}, commands))
			return errors.Join(errs...)
		}
		long, short := make(chan error), make(chan error)
		go func() { long <- propose(maxPending-1, time.Minute) }()
		go func() { short <- propose(1, time.Second) }()
		synctest.Wait()
		if err := propose(1, time.Second); !errors.Is(err, ErrOverloaded) || one.node.queuedCommands() != maxPending {
			t.Errorf("one more than %d commands: %v", one.node.queuedCommands(), err)
		}
		if err := <-short; !errors.Is(err, ErrNoLeader) || one.node.queuedCommands() != maxPending-1 {
			t.Errorf("without a leader: %v, and %d commands still wait", err, one.node.queuedCommands())
		}
		s.net.HealAll()
		if err := <-long; err != nil || one.node.queuedCommands() != 0 {
			t.Errorf("with a leader: %.200v, and %d commands still wait", err, one.node.queuedCommands())
		}
	})
}

func TestMergeAttempt_RetriesFailedAndKeepsUnknown(t *testing.T) {
	commands := bytes.Fields([]byte("a b c d"))
	results := slices.Repeat([]commandResult{{err: errNotExecuted}}, len(commands))
	for _, c := range []struct {
		attempt []commandResult
		left    string
	}{
		{[]commandResult{{err: errAttemptUnknown}, {index: 1}, {err: errNotExecuted}, {err: errAttemptUnknown}}, "acd"},
		{[]commandResult{{err: errNotExecuted}, {err: errNotExecuted}, {index: 2}}, "ac"},
	} {
		if left := bytes.Join(mergeAttempt(commands, results, c.attempt), nil); string(left) != c.left {
			t.Errorf("%q are left, want %q", left, c.left)
		}
	}
	want := []commandResult{{err: errAttemptUnknown}, {index: 1}, {err: errNotExecuted}, {index: 2}}
	if diff := cmp.Diff(want, results, compareResults); diff != "" {
		t.Error(diff)
	}
}

// The sender of the commands may know the leader. So a node that does not lead rejects them at once,
// whether or not it knows a leader itself.
func TestForward_NeverForwardsTwice(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		rejects := func(one *simNode) {
			t.Helper()
			began := time.Now()
			response := must.Get(one.node.serveForwarded(context.Background(), raftstore.AppendCommands(nil, [][]byte{[]byte("id set k v")})))(t)
			if results := must.Get(decodeResults(response))(t); !errors.Is(results[0].err, errNotExecuted) || time.Since(began) > 0 {
				t.Errorf("%s after %s: %+v", one.id, time.Since(began), results)
			}
		}
		rejects(follower)
		s.isolate(leader.id)
		time.Sleep(2 * time.Second)
		rejects(leader)
	})
}

// A firewall can forget a connection. Then nothing arrives any more, and neither node is told.
func TestForward_ReplacesDeadConnection(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		follower := s.others(leader.id)[0]
		s.mustSet(follower, "k", "old")
		term := leader.node.raft.Load().CurrentTerm()
		for i := range 5 { // a node has several connections to the leader
			s.net.Stall(follower.id, leader.id)
			began := time.Now()
			s.mustSet(follower, "k", fmt.Sprint(i))
			s.mustRead(follower, "k", fmt.Sprint(i), 0, true)
			if took := time.Since(began); took > raftnet.CallTimeout+electionTimeout {
				t.Errorf("a write and a read took %s", took)
			}
			time.Sleep(time.Second)
		}
		if now := s.leader().node.raft.Load().CurrentTerm(); now != term {
			t.Errorf("term %d became %d", term, now)
		}
	})
}

func TestProposeAll_EmptyListNeedsNoLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		one := s.others(s.leader().id)[0]
		s.isolate(one.id)
		time.Sleep(2 * time.Second)
		began := time.Now()
		one.node.ProposeAll(context.Background(), nil)
		if took := time.Since(began); took > 0 {
			t.Errorf("it waited for %s", took)
		}
	})
}

// The wait for a leader belongs to an earlier pause, which must not be counted again.
func TestWritePause_StartsWhenCommandWasSent(t *testing.T) {
	simulate(t, 1, nil, func(s *sim) {
		n := s.leader().node
		time.Sleep(time.Minute)
		before := n.pauses.sum()
		failed := []commandResult{{err: errAttemptUnknown, sent: time.Now().Add(-time.Second)}}
		n.recordAttempt(context.Background(), time.Now().Add(-30*time.Second), "n2", failed)
		if got := n.pauses.sum() - before; got != time.Second {
			t.Errorf("a pause of %s", got)
		}
	})
}

// The leader's state machine stalls, so forwarded writes time out one after another. Proofs succeed in between.
func TestWritePause_CountsNoTimeTwice(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.RequestTimeout = time.Second }, func(s *sim) {
		leader := s.leader()
		n := s.others(leader.id)[0].node
		defer leader.machine.pause()()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		began := time.Now()
		for range 10 {
			n.tasks.Go(func() { _, _, _ = n.Propose(ctx, []byte("r set k v")) })
			time.Sleep(300 * time.Millisecond)
		}
		if paused, took := n.pauses.sum(), time.Since(began); paused > took || paused < took/2 {
			s.t.Errorf("writes paused for %s within %s", paused, took)
		}
	})
}
