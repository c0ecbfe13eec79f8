package fault

import (
	"context"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// powerCut cuts the power of all given nodes at once. When the fault is undone, the nodes start again with the data that is
// still on their disks.
func (s *Injection) powerCut(nodes ...int) error {
	s.addHit(nodes...)
	s.killed = append(s.killed, nodes...)
	proof, err := s.PowerCut(nodes...)
	if err != nil {
		return err
	}
	s.addProof("%s", proof)
	for _, n := range nodes {
		s.onUndo(func() error { return s.Start(n) })
	}
	return nil
}

func powerCutLeader(ctx context.Context, s *Injection) error {
	if err := s.powerCut(s.leader); err != nil {
		return err
	}
	return s.AwaitSuccessor(ctx, s.leader)
}

func powerCutAll(_ context.Context, s *Injection) error { return s.powerCut(s.all()...) }

// breakDisk returns a fault that breaks the leader's disk with the given function. Another node must become the leader, and
// the old leader must log the given reason and end itself.
func breakDisk(reason string, harm func(context.Context, *Injection) (mend func() error, err error)) func(context.Context, *Injection) error {
	return func(ctx context.Context, s *Injection) error {
		s.addHit(s.leader)
		mend, err := harm(ctx, s)
		if err != nil {
			return err
		}
		s.onUndo(func() error { return s.restart(ctx, s.leader) })
		s.onUndo(mend)
		began := time.Now()
		if err := s.AwaitSuccessor(ctx, s.leader); err != nil {
			return err
		}
		took := time.Since(began).Round(time.Millisecond)
		if err := s.awaitLog(ctx, s.leader, reason); err != nil {
			return err
		}
		s.addProof("%s logged %q, and another node led after %v", s.id(s.leader), reason, took)
		return nil
	}
}

func freezeDisk(_ context.Context, s *Injection) (func() error, error) { return s.Hang(s.leader) }

// The files that a node syncs.
const (
	logFile   = "raft.journal"
	tableFile = "table.db"
)

// breakSyncs returns a function that makes the leader's syncs of one file fail or hang. The effect is in the notation of
// strace.
func breakSyncs(file, effect string) func(context.Context, *Injection) (func() error, error) {
	return func(ctx context.Context, s *Injection) (func() error, error) {
		return s.Trace(ctx, s.leader, filepath.Join(s.Nodes[s.leader].Dir, file), effect)
	}
}

// nearlyFull is how many bytes the faults leave free on a disk. That is less than the nodes' --disk-low-bytes.
const nearlyFull = 12 << 20

// fill fills a node's disk until the node notices it.
func (s *Injection) fill(ctx context.Context, node int) error {
	s.addHit(node)
	makeRoom, err := s.Fill(node, nearlyFull)
	if err != nil {
		return err
	}
	s.onUndo(func() error { return s.awaitLog(ctx, node, "the disk has enough free space again") })
	s.onUndo(makeRoom)
	s.addProof("%s had %d MiB of free space, and logged it", s.id(node), nearlyFull>>20)
	return s.awaitLog(ctx, node, "the disk is nearly full")
}

// fillLeader fills the leader's disk. The leader must transfer its leadership.
func fillLeader(ctx context.Context, s *Injection) error {
	if err := s.fill(ctx, s.leader); err != nil {
		return err
	}
	if err := s.AwaitSuccessor(ctx, s.leader); err != nil {
		return err
	}
	return harness.Pause(ctx, 2*time.Second)
}

// fillAll fills all disks. The cluster must keep a leader and must still accept logouts.
func fillAll(ctx context.Context, s *Injection) error {
	for n := range s.Size() {
		if err := s.fill(ctx, n); err != nil {
			return err
		}
	}
	return harness.Pause(ctx, time.Second)
}
