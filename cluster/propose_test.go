package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// setAll proposes more commands in one call than fit into one batch.
func (s *sim) setAll(one *simNode, limit time.Duration) []error {
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	var commands [][]byte
	for i := range maxBatchCommands + 100 {
		s.request++
		commands = append(commands, fmt.Appendf(nil, "r%d set k%d %d", s.request, i, s.request))
	}
	replies, indexes, errs := one.node.ProposeAll(ctx, commands)
	for i, err := range errs {
		if want := fmt.Sprint("ok ", s.request-len(commands)+i+1); err == nil && (string(replies[i]) != want || indexes[i] == 0) {
			s.t.Errorf("command %d: got %q at %d, want %q", i, replies[i], indexes[i], want)
		}
	}
	return errs
}

func TestProposeAll_AppliesOnceAcrossLeaders(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		for _, id := range s.ids {
			if err := errors.Join(s.setAll(s.nodes[id], 10*time.Second)...); err != nil {
				t.Errorf("through %s: %v", id, err)
			}
		}
		// The other nodes still follow a leader that they can no longer reach.
		old := s.leader()
		s.isolate(old.id)
		if err := errors.Join(s.setAll(s.others(old.id)[0], 10*time.Second)...); err != nil {
			t.Error(err)
		}
		s.net.HealAll()
		s.converge()
	})
}

func TestProposeAll_CutOffLeaderLeavesOutcomeUnknown(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		old := s.leader()
		s.isolate(old.id)
		for i, err := range s.setAll(old, 100*time.Millisecond) {
			if !errors.Is(err, ErrOutcomeUnknown) {
				t.Fatalf("command %d: %v", i, err)
			}
		}
		s.net.HealAll()
		s.converge()
	})
}

func TestProposeAll_OversizedCommandRejectsAll(t *testing.T) {
	simulate(t, 1, nil, func(s *sim) {
		leader := s.leader()
		_, _, errs := leader.node.ProposeAll(t.Context(), [][]byte{[]byte("r1 set k v"), make([]byte, MaxCommandBytes+1)})
		for _, err := range errs {
			if !errors.Is(err, ErrCommandTooLarge) {
				t.Error(err)
			}
		}
		s.mustRead(leader, "k", "", 0, true)
		began := time.Now()
		if replies, _, errs := leader.node.ProposeAll(context.Background(), nil); len(replies)+len(errs) != 0 || time.Since(began) != 0 {
			t.Errorf("no commands: %q, %v after %s", replies, errs, time.Since(began))
		}
	})
}
