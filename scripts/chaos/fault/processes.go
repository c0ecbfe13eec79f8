package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

func killLeader(ctx context.Context, s *Injection) error {
	s.kill(s.leader)
	return s.AwaitSuccessor(ctx, s.leader)
}

// kill ends a node with SIGKILL. The node is restarted when the fault is undone.
func (s *Injection) kill(node int) {
	s.addHit(node)
	s.killed = append(s.killed, node)
	s.Kill(node)
	s.addProof("%s: %v", s.id(node), s.Nodes[node].Child().State())
	s.onUndo(func() error { return s.Start(node) })
}

// stop sends SIGTERM to a node and waits until it has ended. The node is restarted when the fault is undone.
func (s *Injection) stop(ctx context.Context, node int) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	s.addHit(node)
	err := s.Terminate(ctx, node)
	s.addProof("%s shut down: %v", s.id(node), s.Nodes[node].Child().State())
	s.onUndo(func() error { return s.Start(node) })
	return err
}

// rollingRestart restarts the nodes one by one, the leader last.
func rollingRestart(ctx context.Context, s *Injection) error {
	for _, n := range append(s.followers(), s.leader) {
		if err := s.restartInOrder(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// restartInOrder restarts one node. Then it waits for the cluster and for the load balancer, as the manual tells operators to.
func (s *Injection) restartInOrder(ctx context.Context, node int) error {
	if err := s.stop(ctx, node); err != nil {
		return err
	}
	if err := s.undoAll(); err != nil {
		return err
	}
	if err := s.AwaitHealth(ctx); err != nil {
		return err
	}
	return s.AwaitBalancer(ctx)
}

// upgradeAndRollBack upgrades all nodes from the previous release, and then rolls all of them back.
func upgradeAndRollBack(ctx context.Context, s *Injection) error {
	if err := s.switchRelease(ctx, false); err != nil {
		return err
	}
	// Wait before the rollback, so that a feature level that rises too early shows.
	if err := harness.Pause(ctx, 6*time.Second); err != nil {
		return err
	}
	if err := s.switchRelease(ctx, true); err != nil {
		return err
	}
	s.proofs = []string{fmt.Sprintf("all %d nodes were upgraded and rolled back", s.Size())}
	return nil
}

// upgradeAndFinish upgrades all nodes from the previous release, and finishes the upgrade. No node can go back afterward.
func upgradeAndFinish(ctx context.Context, s *Injection) error {
	if err := s.switchRelease(ctx, false); err != nil {
		return err
	}
	if _, err := s.Verb(ctx, "cluster", "finish-upgrade", "--addr", s.Nodes[0].HTTPAddr, "--key", s.Operator); err != nil {
		return err
	}
	err := harness.Poll(ctx, 10*time.Second, func() error {
		status, err := s.Status(ctx, s.Nodes[0])
		if err != nil {
			return err
		}
		if known := status.Members[0].FeatureLevel; status.FeatureLevel != known {
			return fmt.Errorf("the feature level is %d instead of %d", status.FeatureLevel, known)
		}
		s.proofs = []string{fmt.Sprintf("all %d nodes were upgraded, and the feature level is %d", s.Size(), status.FeatureLevel)}
		return nil
	})
	if err != nil {
		return err
	}
	return harness.Pause(ctx, 3*time.Second) // the clients use the new level
}

// switchRelease restarts the nodes in random order, with the previous release or the current one.
func (s *Injection) switchRelease(ctx context.Context, older bool) error {
	for _, n := range s.all() {
		s.SetOlder(n, older)
		if err := s.restartInOrder(ctx, n); err != nil {
			return err
		}
		if err := s.pauseRandomly(ctx, 200*time.Millisecond, 3*time.Second); err != nil {
			return err
		}
	}
	return nil
}

// pause stops a node's process with SIGSTOP. A virtual machine that is being migrated stops in the same way.
func (s *Injection) pause(node int) error {
	s.addHit(node)
	s.signals.Lock()
	defer s.signals.Unlock()
	child := s.Nodes[node].Child()
	s.paused = child
	if err := child.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("pause %s: %w", s.id(node), err)
	}
	began := time.Now()
	s.onUndo(func() error {
		s.addProof("%s was paused for %v", s.id(node), time.Since(began).Round(time.Millisecond))
		return child.Signal(syscall.SIGCONT)
	})
	return nil
}

// signalUnlessLost sends a signal to a node, unless this fault has paused it or it has ended.
func (s *Injection) signalUnlessLost(node int, signal syscall.Signal) error {
	s.signals.Lock()
	defer s.signals.Unlock()
	child := s.Nodes[node].Child()
	if child == s.paused {
		return nil
	}
	if err := child.Signal(signal); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// pauseLeader pauses the leader for 0.1 to 30 s, usually for a few seconds. The resumed node must not respond from its
// outdated state.
func pauseLeader(ctx context.Context, s *Injection) error {
	if err := s.pause(s.leader); err != nil {
		return err
	}
	return s.pauseRandomly(ctx, 100*time.Millisecond, 30*time.Second)
}

func freezeFollower(ctx context.Context, s *Injection) error {
	if err := s.pause(s.followers()[0]); err != nil {
		return err
	}
	return s.pauseRandomly(ctx, 35*time.Second, 40*time.Second)
}

// slowFollower throttles a follower, as a container's CPU limit does. The node still responds within a second.
func slowFollower(ctx context.Context, s *Injection) error {
	node := s.followers()[0]
	for range 15 {
		if err := cmp.Or(s.pause(node), harness.Pause(ctx, 720*time.Millisecond), s.undoAll(), harness.Pause(ctx, 80*time.Millisecond)); err != nil {
			return err
		}
	}
	s.proofs = []string{fmt.Sprintf("%s was paused %d times", s.id(node), len(s.proofs))}
	return nil
}

// pauseRepeatedly pauses the current leader for about an election timeout, several times. Some requests are then paused
// after the node has checked that its data is up to date, but before it responds.
func pauseRepeatedly(ctx context.Context, s *Injection) error {
	for range 6 {
		leader, err := s.Leader(ctx)
		if err != nil {
			return err
		}
		if err := s.pause(leader); err != nil {
			return err
		}
		if err := harness.Pause(ctx, 200*time.Millisecond+time.Duration(s.Random.Int64N(int64(900*time.Millisecond)))); err != nil {
			return err
		}
		if err := s.undoAll(); err != nil {
			return err
		}
	}
	return nil
}

// removeLeader removes the leader from the cluster and replaces it with a new node on an empty disk.
func removeLeader(ctx context.Context, s *Injection) error {
	s.addHit(s.leader)
	through := s.Nodes[s.followers()[0]]
	if err := s.Operate(ctx, through, http.MethodDelete, "/cluster/nodes/"+s.id(s.leader)+"/"); err != nil {
		return err
	}
	if err := s.AwaitSuccessor(ctx, s.leader); err != nil {
		return err
	}
	if err := s.awaitLog(ctx, s.leader, "this node was removed from the cluster"); err != nil {
		return err
	}
	s.addProof("%s was removed and logged it", s.id(s.leader))
	s.onUndo(func() error {
		if err := s.awaitEnd(ctx, s.leader); err != nil { // until then, the node may write to its directory
			return err
		}
		if err := os.RemoveAll(s.Nodes[s.leader].Dir); err != nil {
			return err
		}
		return s.Start(s.leader)
	})
	return nil
}

// restart waits until a node has ended by itself, and starts it again.
func (s *Injection) restart(ctx context.Context, node int) error {
	if err := s.awaitEnd(ctx, node); err != nil {
		return err
	}
	return s.Start(node)
}

// awaitEnd waits until a node has ended by itself.
func (s *Injection) awaitEnd(ctx context.Context, node int) error {
	select {
	case <-s.Nodes[node].Child().Done():
		return nil
	case <-time.After(30 * time.Second):
		return fmt.Errorf("%s did not end within 30 s", s.id(node))
	case <-ctx.Done():
		return ctx.Err()
	}
}
